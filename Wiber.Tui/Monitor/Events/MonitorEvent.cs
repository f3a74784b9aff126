using Wiber.Admin.Queues;
using Wiber.Client.Problems;
using Wiber.Client.Processes;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Events;

/// <summary>Something that the state may have to change for.</summary>
internal abstract record MonitorEvent
{
    public sealed record KeyPressed(KeyStroke Key) : MonitorEvent;

    /// <summary>Something was chosen by its name: in a menu, in the list of commands, in the line of keys.</summary>
    public sealed record Commanded(MonitorCommand Command) : MonitorEvent;

    /// <param name="Node">The index of a node whose row or log was clicked.</param>
    public sealed record NodeChosen(int Node) : MonitorEvent;

    /// <summary>The wheel was turned over a log; up is negative.</summary>
    public sealed record LogScrolled(int Node, int Lines) : MonitorEvent;

    /// <summary>The wheel was turned over what is in the place of the logs.</summary>
    public sealed record PageScrolled(int Rows) : MonitorEvent;

    /// <param name="Row">The row that was clicked.</param>
    /// <param name="IsOpened">Clicked twice.</param>
    public sealed record RowChosen(int Row, bool IsOpened) : MonitorEvent;

    /// <summary>The confirmation prompt has been drawn.</summary>
    public sealed record QuestionShown : MonitorEvent;

    /// <summary>The text in the input line changed.</summary>
    public sealed record TextTyped(string Text) : MonitorEvent;

    /// <summary>A line was written to its end: a filter, a search.</summary>
    public sealed record LineWritten(string Text) : MonitorEvent;

    public sealed record MessageWritten(string Topic, string Payload, OutgoingMessage Message) : MonitorEvent;

    /// <summary>A second has passed.</summary>
    public sealed record Ticked : MonitorEvent;

    /// <summary>A node was looked at.</summary>
    /// <param name="Node">Its id.</param>
    /// <param name="Process">Its process on this machine.</param>
    /// <param name="Status">What it answered; null if it was not asked or did not answer.</param>
    /// <param name="IsUnusable">The node returned a reason instead of its status, such as corrupt data.</param>
    public sealed record NodePolled(string Node, NodeProcessState Process, NodeStatus? Status, bool IsUnusable = false) : MonitorEvent;

    /// <summary>Nodes were added or taken out; these are there now, in the order in which they are shown.</summary>
    public sealed record NodesKnown(IReadOnlyList<KnownNode> Nodes) : MonitorEvent;

    public sealed record LogRead(string Node, IReadOnlyList<string> Lines) : MonitorEvent;

    /// <summary>New events in a node's record.</summary>
    public sealed record RaftEventsRead(IReadOnlyList<RaftEvent> Events) : MonitorEvent;

    /// <summary>The wheel was turned over the replicated log; up is negative.</summary>
    public sealed record RaftScrolled(int Events) : MonitorEvent;

    public sealed record ProblemsFound(IReadOnlyList<ClusterProblem> Problems) : MonitorEvent;

    /// <summary>How many messages all topics have had.</summary>
    public sealed record MessagesCounted(long Total) : MonitorEvent;

    /// <param name="Node">Which node it was done to; null for all or none.</param>
    /// <param name="Text">What came of it.</param>
    /// <param name="IsFailure">Whether it failed.</param>
    public sealed record ActionEnded(string? Node, string Text, bool IsFailure) : MonitorEvent;

    /// <summary>The outcome of a page's request.</summary>
    public abstract record Response(int Request) : MonitorEvent;

    public sealed record TopicsLoaded(int Request, IReadOnlyList<TopicDescription> Topics, OwnTopics? Own = null) : Response(Request);

    /// <param name="Request">The number of the request.</param>
    /// <param name="Groups">The matching groups.</param>
    /// <param name="Oldest">The oldest unfinished job of the opened group, or null.</param>
    public sealed record GroupsLoaded(int Request, IReadOnlyList<GroupDescription> Groups, Message? Oldest = null) : Response(Request);

    /// <param name="Request">Of which request.</param>
    /// <param name="Answer">A page.</param>
    /// <param name="IsOlder">True for one in front of those that were loaded before.</param>
    public sealed record MessagesLoaded(int Request, FetchAnswer Answer, bool IsOlder) : Response(Request);

    public sealed record JobsLoaded(int Request, GroupDescription? Queue, JobPage Jobs) : Response(Request)
    {
        public IReadOnlyList<QueueHour> History { get; init; } = [];
    }

    public sealed record CausesLoaded(int Request, JobCauseList Causes) : Response(Request);

    public sealed record JobLoaded(int Request, QueueJob Job) : Response(Request);

    /// <summary>The lines of a record replace all earlier ones.</summary>
    public sealed record LinesArrived(Effect.FollowJob Request, JobLinePage Page, bool IsRecord = false) : MonitorEvent;

    public sealed record SchedulesLoaded(int Request, IReadOnlyList<Schedule> Schedules, OwnTopics? Own = null) : Response(Request);

    public sealed record DeadLettersLoaded(int Request, IReadOnlyList<DeadLetter> Letters, OwnTopics? Own = null) : Response(Request);

    public sealed record MessageArrived(int Request, Message Message) : MonitorEvent;

    /// <summary>What a page asked for did not come.</summary>
    public sealed record LoadFailed(int Request, string Text) : Response(Request);

    /// <summary>Something to tell on the event line.</summary>
    public sealed record Told(string Text, Tone Tone = Tone.Warning) : MonitorEvent;
}

/// <summary>A node that there is.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Url">Base address of its client API.</param>
/// <param name="IsConfigured">False for a member of the cluster that cluster.toml does not name.</param>
internal sealed record KnownNode(string Id, Uri Url, bool IsConfigured);
