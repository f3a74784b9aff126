using Wiber.Client.Consuming.Queues;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>The queues with their status and job counts.</summary>
internal sealed record QueuesPage(IReadOnlyList<QueueSummary> Queues) : FilterablePage(KeyScope.List | KeyScope.Queues)
{
    public IReadOnlyList<QueueSummary> Rows => Sort(
        Queues.Where(queue => Matches(queue.Queue) || Matches(queue.Status)), queue => Order == "waiting" ? queue.Waiting : queue.Dead);

    public QueueSummary? Chosen => Rows.ElementAtOrDefault(Place);

    public override int Count => Rows.Count;

    protected override string Name => Queues.Count < GroupsPage.GroupsMax ? "Queues" : $"Queues (first {GroupsPage.GroupsMax})";

    protected override string NoRowsText => "There are no queues. Create one: wiber queue create NAME";

    protected override string[] Orders => ["waiting", "dead"];

    public QueuesPage Show(IReadOnlyList<GroupDescription> groups)
    {
        QueuesPage next = this with { Queues = [.. groups.Select(QueueSummary.Of).OfType<QueueSummary>()], IsLoading = false, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, queue => queue.Queue) };
    }
}
