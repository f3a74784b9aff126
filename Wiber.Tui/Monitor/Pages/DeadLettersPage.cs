using Wiber.Admin.Queues;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>The latest dead letters of all consumer groups, newest first.</summary>
internal sealed record DeadLettersPage(IReadOnlyList<DeadLetter> Letters) : FoldedPage(KeyScope.List | KeyScope.DeadLetters)
{
    public IReadOnlyList<DeadLetter> Rows => Sort(
        Letters.Where(letter => !IsOmitted(letter) && (Matches(letter.Topic) || Matches(letter.Group) || Matches(letter.Reason))),
        letter => Order == "attempts" ? letter.Attempts : -letter.Message.Timestamp?.UtcTicks);

    public DeadLetter? Chosen => Rows.ElementAtOrDefault(Place);

    public override int Count => Rows.Count;

    public override string? Omission => Letters.Any(IsOmitted) ? "dead jobs are listed with their queues (Q); i also shows their letters" : null;

    protected override string Name => "Latest dead letters";

    protected override string NoRowsText => "No consumer group has a dead letter in a topic named *.dead.";

    protected override string[] Orders => ["attempts", "age"];

    public DeadLettersPage Show(IReadOnlyList<DeadLetter> letters, OwnTopics? own)
    {
        DeadLettersPage next = this with { Letters = letters, Own = own, IsLoading = false, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, letter => (letter.Message.Topic, letter.Message.Partition, letter.Message.Offset)) };
    }

    private bool IsOmitted(DeadLetter letter) => !IsUnfolded && Own?.IsJob(letter) == true;
}
