using Wiber.Client.Api;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>The latest dead letters of all groups and queues, newest first.</summary>
internal sealed record DeadLettersPage(IReadOnlyList<DeadLetter> Letters) : FilterablePage(KeyScope.List | KeyScope.DeadLetters)
{
    public IReadOnlyList<DeadLetter> Rows => Sort(
        Letters.Where(letter => Matches(letter.Topic) || Matches(letter.Group) || Matches(letter.Reason)),
        letter => Order == "attempts" ? letter.Attempts : -letter.Message.Timestamp?.UtcTicks);

    public DeadLetter? Chosen => Rows.ElementAtOrDefault(Place);

    public override int Count => Rows.Count;

    protected override string Name => "Latest dead letters";

    protected override string NoRowsText => "No topic named *.dead has a dead letter.";

    protected override string[] Orders => ["attempts", "age"];

    public DeadLettersPage Show(IReadOnlyList<DeadLetter> letters)
    {
        DeadLettersPage next = this with { Letters = letters, IsLoading = false, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, letter => (letter.Message.Topic, letter.Message.Partition, letter.Message.Offset)) };
    }
}
