using System.Collections.Immutable;
using Wiber.Admin.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.Tui.Monitor.State;

/// <summary>All that the monitor knows and shows. Made new for every change; only logs grow in place.</summary>
internal sealed record MonitorState
{
    private const int NotesMax = 500;

    public required ClusterFacts Cluster { get; init; }

    /// <summary>The nodes in the order of cluster.toml, then members that it does not name; never none.</summary>
    public required ImmutableArray<NodeState> Nodes { get; init; }

    /// <summary>Index of the node that keys act on.</summary>
    public int Focus { get; init; }

    /// <summary>When the selection last moved by itself, because the selected node left the cluster.</summary>
    public DateTimeOffset FocusLostAt { get; init; }

    /// <summary>What the log in focus, or what is in the place of the logs, has of the screen.</summary>
    public Room Room { get; init; } = new(80, 20);

    public DateTimeOffset Now { get; init; }

    /// <summary>The action of this monitor that has taken the leader away, until the next leader is elected.</summary>
    public LeaderLoss? LeaderLoss { get; init; }

    /// <summary>The latest events in the records of all nodes, by time.</summary>
    public ImmutableList<RaftEvent> RaftEvents { get; init; } = [];

    /// <summary>Whether the replicated log is shown instead of the log panes. The node keys work in both.</summary>
    public bool ShowsRaft { get; init; }

    /// <summary>The last of <see cref="RaftEvents"/> that is shown; null follows the end.</summary>
    public RaftEvent? RaftBottom { get; init; }

    /// <summary>Whether the log panes show every line in full.</summary>
    public bool ShowsDetails { get; init; }

    /// <summary>Follows each poll of a node, so that a prompt is more current than <see cref="Problems"/>.</summary>
    public ClusterMargin Margin { get; init; } = ClusterMargin.Of([]);

    /// <summary>Null until the first check.</summary>
    public IReadOnlyList<ClusterProblem>? Problems { get; init; }

    public MessageRate Rate { get; init; } = MessageRate.Unknown;

    /// <summary>How long the slowest commits took, second by second over the last minute, the latest last.</summary>
    public ImmutableList<double> Latencies { get; init; } = [];

    /// <summary>What happened, the latest last.</summary>
    public ImmutableList<Note> Notes { get; init; } = [];

    /// <summary>The last change of the leader; null before the first.</summary>
    public Note? LeaderNote { get; init; }

    /// <summary>What is shown in place of the logs; what is asked or written is on top.</summary>
    public ImmutableStack<Page> Pages { get; init; } = [];

    /// <summary>The log in focus alone.</summary>
    public bool IsZoomed { get; init; }

    public bool WrapsLines { get; init; } = true;

    public TimestampForm Timestamps { get; init; }

    /// <summary>Only log lines with this text are shown; null for all.</summary>
    public string? LogFilter { get; init; }

    /// <summary>What is looked for in the log in focus, and marked in all; null for nothing.</summary>
    public string? LogSearch { get; init; }

    /// <summary>True while the terminal reports the mouse.</summary>
    public bool UsesMouse { get; init; } = true;

    /// <summary>What was last done or opened.</summary>
    public CommandText? LastCommand { get; init; }

    /// <summary>The topic that was published to or looked at last.</summary>
    public string LastTopic { get; init; } = "";

    /// <summary>The number of the latest thing that was asked of the cluster for a page; older answers are not taken.</summary>
    public int LatestRequest { get; init; }

    /// <summary>The number of the latest request that has a response or has failed.</summary>
    public int FinishedRequest { get; init; }

    /// <summary>The time zone of the times of a job. Logs and messages are in UTC, as in the CLI.</summary>
    public TimeZoneInfo Zone { get; init; } = TimeZoneInfo.Utc;

    public bool IsOver { get; init; }

    public Page? Top => Pages.IsEmpty ? null : Pages.Peek();

    /// <summary>The page in the place of the logs. A prompt or an input can be on top of it.</summary>
    public Page? Shown => Pages.FirstOrDefault(page => page is not (LinePage or QuestionPage or PublishPage));

    public KeyScope Scope => Top?.Scope ?? KeyScope.Logs;

    /// <summary>Whether the panes show only the story of each node. A filter or a search must show the text that it matched.</summary>
    public bool IsLogBrief => !ShowsDetails && !IsZoomed && LogFilter is null && LogSearch is null;

    public NodeState Focused => Nodes[Focus];

    /// <summary>True in the log view and in what was opened over it. Other pages have their own selection, and no node is marked.</summary>
    public bool ShowsSelectedNode => Pages.All(page => page is LinePage or QuestionPage or PublishPage or CommandsPage);

    /// <summary>The node that leads now, of the highest term if several say so; null if none answers as one.</summary>
    public NodeState? Leader => Nodes.Where(node => node.IsLeader).MaxBy(node => node.Term);

    /// <summary>
    /// How many committed entries a node has still to apply. Answers of two nodes are of different moments, and under load that
    /// looks like a lag; what the leader says of a node in one breath with its own commit index does not, but a new leader may
    /// not have heard of the node yet. Neither is too low, so the lower one is shown.
    /// </summary>
    public long? LagOf(NodeState node)
    {
        if (node.AppliedIndex is not { } applied
            || Nodes.Where(each => each.Answers).Max(each => each.CommitIndex) is not { } end)
        {
            return null;
        }

        long behind = Math.Max(0, end - applied);
        return Leader is not null && node is { Missing: { } missing, CommitIndex: { } committed }
            ? Math.Min(behind, missing + Math.Max(0, committed - applied))
            : behind;
    }

    /// <summary>What the cluster can do, with or without a node.</summary>
    /// <param name="gone">A node that is taken away; null for none.</param>
    public Outlook Without(string? gone) => new(Margin.DescribeWithout(gone), !Margin.LacksMajorityWithout(gone));

    /// <summary>Why a command cannot run now, whether by key, menu, name or click; null if it can.</summary>
    public string? FindRejection(MonitorCommand command) =>
        !command.ChangesCluster() ? null
        : Cluster.IsReadOnly ? "this command is disabled by --read-only"
        : command >= MonitorCommand.Publish || Scope == KeyScope.Logs ? null
        : "this command works only in the log view";

    /// <summary>Whether the panes omit a line as a detail or a repeat.</summary>
    public bool Hides(LogBuffer log, long number) => IsLogBrief && (log[number].Story is null || log.IsRepeat(number));

    public NodeState? Find(string id) => Nodes.FirstOrDefault(node => node.Id == id);

    public MonitorState With(string id, Func<NodeState, NodeState> change)
    {
        if (Find(id) is not { } node)
        {
            return this;
        }

        NodeState changed = change(node);
        return changed == node ? this : this with { Nodes = Nodes.Replace(node, changed) };
    }

    public MonitorState Open(Page page) => this with { Pages = Pages.Push(page) };

    public MonitorState Close() => Pages.IsEmpty ? this : this with { Pages = Pages.Pop() };

    public MonitorState ReplaceTop(Page page) => this with { Pages = Pages.Pop().Push(page) };

    /// <summary>Puts a changed page in the place of its older self, wherever it lies.</summary>
    public MonitorState Update<TPage>(Func<TPage, TPage> change)
        where TPage : Page =>
        Pages.Any(page => page is TPage)
            ? this with { Pages = [.. Pages.Reverse().Select(page => page is TPage found ? change(found) : page)] }
            : this;

    public MonitorState Tell(Tone tone, string text) => Tell(new Note(Now, tone, text));

    /// <summary>Adds a note before the first one that it precedes, or else at the end.</summary>
    public MonitorState Tell(Note note, Predicate<Note>? precedes = null)
    {
        int next = precedes is null ? -1 : Notes.FindIndex(precedes);
        ImmutableList<Note> notes = Notes.Insert(next < 0 ? Notes.Count : next, note);
        return this with { Notes = notes.Count > NotesMax ? notes.RemoveAt(0) : notes };
    }

    /// <summary>Tells what is done from here, as the lines that do the same from a shell.</summary>
    public MonitorState Tell(CommandText text) =>
        (this with { LastCommand = text }).Tell(Tone.Accent, ActionText.Line($"{text.Shell}   {text.Cmdlet}"));
}

/// <summary>Something that happened, for the event line.</summary>
internal sealed record Note(DateTimeOffset Time, Tone Tone, string Text)
{
    /// <summary>The recorded event that it reports, or null.</summary>
    public RaftEvent? Event { get; init; }
}

/// <summary>The start of a failover that the monitor has caused.</summary>
/// <param name="Node">The leader that was taken away.</param>
/// <param name="Term">Its term.</param>
/// <param name="Cause">Such as <c>the kill of n1</c>.</param>
/// <param name="Time">When the action began.</param>
internal sealed record LeaderLoss(string Node, long Term, string Cause, DateTimeOffset Time);

/// <summary>What an event comes to: the next state, and what is to be done outside of it.</summary>
internal readonly record struct Step(MonitorState State, ImmutableArray<Effect> Effects)
{
    public static implicit operator Step(MonitorState state) => new(state, []);

    public static Step Of(MonitorState state, params Effect[] effects) => new(state, [.. effects]);
}

/// <summary>Columns and rows of a part of the screen.</summary>
internal readonly record struct Room(int Width, int Height)
{
    /// <summary>How far a page goes: a line of what was there before stays in sight.</summary>
    public int PageRows => Math.Max(1, Height - 1);
}

/// <summary>The second line of a prompt, and whether a majority will remain.</summary>
internal readonly record struct Outlook(string Text, bool IsEnough = true)
{
    public static Outlook AllDown => new("No node will remain up.", IsEnough: false);
}

/// <summary>What does not change while the monitor runs.</summary>
/// <param name="Name">The cluster's name.</param>
/// <param name="ConfigPath">The file, if its lines have to name it; null for the one that is found without.</param>
/// <param name="AsksFirst">Whether nodes are killed and stopped only after a yes.</param>
/// <param name="IsReadOnly">Whether the commands that change the cluster are disabled.</param>
internal sealed record ClusterFacts(string Name, string? ConfigPath, bool AsksFirst, bool IsReadOnly);

/// <summary>The same thing done from a shell.</summary>
/// <param name="Shell">As a line for sh: <c>wiber</c>, or what does it where that has no verb for it.</param>
/// <param name="Cmdlet">As a line of PowerShell.</param>
internal sealed record CommandText(string Shell, string Cmdlet);

/// <summary>How the times of log lines are shown.</summary>
internal enum TimestampForm
{
    /// <summary>The time of day to the second.</summary>
    Short,

    /// <summary>Date and time to the millisecond, in UTC.</summary>
    Whole,

    None,
}
