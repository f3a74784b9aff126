using Wiber.Admin.Queues;
using Wiber.Protocol.Text;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>A list that is filtered in the monitor while the user types. Messages are filtered by the nodes instead.</summary>
internal abstract record FilterablePage(KeyScope Scope) : ListPage(Scope, 0)
{
    /// <summary>The text that a row must contain, ignoring case; empty for all rows.</summary>
    public string Filter { get; private init; } = "";

    /// <summary>One of <see cref="Orders"/>, or null for the order in which the rows were loaded.</summary>
    public string? Order { get; private init; }

    public sealed override string Title =>
        TerminalText.Escape(Name + (Order is null ? "" : $", by {Order}") + (Filter.Length == 0 ? "" : $" /{Filter}"));

    public override string EmptyText =>
        Filter.Length == 0 ? NoRowsText : $"Nothing matches \"{TerminalText.Escape(Filter)}\". Esc clears the filter.";

    protected abstract string Name { get; }

    protected abstract string NoRowsText { get; }

    protected virtual string[] Orders => [];

    public FilterablePage WithNextOrder() => this with { Order = Orders.ElementAtOrDefault(Array.IndexOf(Orders, Order) + 1), Selected = 0 };

    public FilterablePage WithFilter(string text) => text.Trim() == Filter ? this : this with { Filter = text.Trim(), Selected = 0 };

    /// <summary>Puts the rows with the highest value of the current order first.</summary>
    protected IReadOnlyList<TRow> Sort<TRow>(IEnumerable<TRow> rows, Func<TRow, long?> valueOf) =>
        [.. Order is null ? rows : rows.OrderByDescending(valueOf)];

    protected bool Matches(string? text) => (text ?? "").Contains(Filter, StringComparison.OrdinalIgnoreCase);

    /// <summary>The index of the selected row after a refresh, so that the selection stays on the same item.</summary>
    protected int Reselect<TRow, TKey>(IReadOnlyList<TRow> before, IReadOnlyList<TRow> after, Func<TRow, TKey> keyOf)
    {
        int index = before.Count == 0 ? -1 : after.Select(keyOf).ToList().IndexOf(keyOf(before[Place]));
        return index < 0 ? Place : index;
    }
}

/// <summary>A list that omits what belongs to queues, until the user requests it.</summary>
internal abstract record FoldedPage(KeyScope Scope) : FilterablePage(Scope | KeyScope.Folded)
{
    public bool IsUnfolded { get; init; }

    /// <summary>Null until it is loaded.</summary>
    public OwnTopics? Own { get; init; }

    /// <summary>The line that says what is omitted, or null if nothing is.</summary>
    public abstract string? Omission { get; }
}

/// <summary>The topics.</summary>
internal sealed record TopicsPage(IReadOnlyList<TopicDescription> Topics) : FoldedPage(KeyScope.List)
{
    public IReadOnlyList<TopicDescription> Rows => Sort(
        Topics.Where(topic => Matches(topic.Topic) && !IsOmitted(topic)), topic => Order == "messages" ? topic.MessageCount : topic.DiskBytes);

    public override string? Omission => Topics.Count(topic => Matches(topic.Topic) && IsOmitted(topic)) is > 0 and var count
        ? $"i also shows the topics of queues ({count})"
        : null;

    public override int Count => Rows.Count;

    protected override string Name => "Topics";

    protected override string NoRowsText => Topics.Count == 0 ? "There are no topics yet." : "All topics belong to queues.";

    protected override string[] Orders => ["messages", "disk"];

    public TopicsPage Show(IReadOnlyList<TopicDescription> topics, OwnTopics? own)
    {
        TopicsPage next = this with { Topics = topics, Own = own, IsLoading = false, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, topic => topic.Topic) };
    }

    private bool IsOmitted(TopicDescription topic) => !IsUnfolded && Own?.FindQueue(topic.Topic) is not null;
}

/// <summary>The consumer groups.</summary>
internal sealed record GroupsPage(IReadOnlyList<GroupDescription> Groups) : FilterablePage(KeyScope.List | KeyScope.Groups)
{
    /// <summary>Each group's lag takes a request, so only this many of the matching groups are loaded.</summary>
    public const int GroupsMax = 50;

    public IReadOnlyList<GroupDescription> Rows =>
        Sort(Groups.Where(group => Matches(group.Group) || Matches(group.DisplayState)), group => group.Lag);

    public override int Count => Rows.Count;

    protected override string Name => Groups.Count < GroupsMax ? "Consumer groups" : $"Consumer groups (first {GroupsMax})";

    protected override string NoRowsText => "There are no consumer groups. Q lists the queues.";

    protected override string[] Orders => ["lag"];

    public GroupsPage Show(IReadOnlyList<GroupDescription> groups)
    {
        GroupsPage next = this with { Groups = groups, IsLoading = false, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, group => group.Group) };
    }
}

/// <summary>The offsets of a consumer group in each partition.</summary>
internal sealed record GroupPage(GroupDescription Group) : FilterablePage(KeyScope.List | KeyScope.Groups)
{
    public IReadOnlyList<GroupPartition> Rows =>
        Sort(Group.Partitions.Where(partition => Matches(partition.Topic) || Matches(MemberOf(partition))), partition => partition.Lag);

    public override int Count => Rows.Count;

    /// <summary>The oldest unfinished job; null if there is none, or until it is loaded.</summary>
    public Message? Oldest { get; init; }

    protected override string Name =>
        Group.Jobs is null
            ? $"Group {Group.Group}: {Group.DisplayState}, {Group.Members.Count} members, lag {Group.Lag}"
            : $"Queue {Group.Group} ({Group.DisplayState}): topics and partitions";

    protected override string NoRowsText => "The group has no partitions.";

    protected override string[] Orders => ["lag"];

    public string MemberOf(GroupPartition partition) => Group.NameOf(partition.Member ?? "-");

    public GroupPage Show(GroupDescription group, Message? oldest)
    {
        GroupPage next = this with { Group = group, Oldest = oldest, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, partition => (partition.Topic, partition.Partition)) };
    }
}

/// <summary>The events since the monitor started.</summary>
internal sealed record NotesPage(IReadOnlyList<Note> Notes) : FilterablePage(KeyScope.Events)
{
    public IReadOnlyList<Note> Rows => [.. Notes.Where(note => Matches(note.Text))];

    public override int Count => Rows.Count;

    protected override string Name => "Events";

    protected override string NoRowsText => "There are no events yet.";

    public NotesPage Show(IReadOnlyList<Note> notes)
    {
        NotesPage next = this with { Notes = notes };
        return next with { Selected = Reselect(Rows, next.Rows, note => note) };
    }
}
