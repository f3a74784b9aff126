using System.Collections.Immutable;
using Wiber.Client.Problems;
using Wiber.Client.Processes;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>What the nodes are found to be.</summary>
internal static class StatusReducer
{
    /// <summary>What is seen so soon after something was done from here came of that.</summary>
    private static readonly TimeSpan OwnDoing = TimeSpan.FromSeconds(2);

    /// <summary>A clock is a little different in every answer; the screen need not be drawn anew for each.</summary>
    private static readonly TimeSpan ClockInterval = TimeSpan.FromSeconds(2);

    public static MonitorState Poll(MonitorState state, MonitorEvent.NodePolled polled)
    {
        if (state.Find(polled.Node) is not { } before)
        {
            return state;
        }

        MonitorState next = state.With(polled.Node, node => Apply(node, polled, state.Now));
        next = next with { Margin = ClusterMargin.Of([.. next.Nodes.Select(node => node.Status).OfType<NodeStatus>()]) };
        next = polled.Status is { Role: "leader" } leading ? TakeMissing(next, leading) : next;
        next = TellRun(next, before, next.Find(polled.Node)!);
        next = TellIsolation(next, before, next.Find(polled.Node)!);
        next = TellSlowdown(next, before, next.Find(polled.Node)!);
        return ReportSkew(next, before, next.Find(polled.Node)!);
    }

    public static Step Tick(MonitorState state) => BrowseReducer.Refresh(NoteLatency(state));

    /// <summary>Nothing is noted while nothing was committed within the last minute: the screen then has nothing new.</summary>
    private static MonitorState NoteLatency(MonitorState state)
    {
        double latency = state.Leader?.CommitLatency?.P99Ms ?? 0;
        ImmutableList<double> known = latency == 0 && state.Latencies.All(each => each == 0) ? [] : state.Latencies.Add(latency);
        return known.Count == 0 && state.Latencies.Count == 0
            ? state
            : state with { Latencies = known.Count > MessageRate.SamplesMax ? known.RemoveAt(0) : known };
    }

    private static NodeState Apply(NodeState node, MonitorEvent.NodePolled polled, DateTimeOffset now)
    {
        // A node on another machine has no process here, but it answers.
        NodeRunState run = polled.Process.State == NodeRunState.Down && (polled.Status is not null || polled.IsUnusable)
            ? NodeRunState.Up
            : polled.Process.State;
        NodeState seen = node with
        {
            Run = run,
            Pid = polled.Process.Pid,
            Status = polled.Status,
            HealthReason = polled.IsUnusable ? "not ready" : HealthText.Reason(polled.Status?.Health),
        };
        bool isClockDue = now - node.ClockAt >= ClockInterval;
        return polled.Status is not { } status
            ? run == NodeRunState.Down ? seen with { StartedAt = null, IsolatedFrom = "", Slowdown = null, ClockSkewMs = 0 } : seen
            : seen with
            {
                LastStatus = status,
                AnsweredAt = now,
                Role = status is { Role: "candidate", Raft.IsPreCandidate: true } ? "pre-candidate" : status.Role,
                Term = status.Term,
                CommitIndex = status.CommitIndex,
                AppliedIndex = status.AppliedIndex,
                CommitLatency = status.CommitLatency,
                IsolatedFrom = string.Join(',', status.IsolatedFrom ?? []),
                Slowdown = status.Slowdown,
                ClockSkewMs = status.ClockSkewMs,
                DiskBytes = status.Storage?.DiskBytes + status.Storage?.StateBytes,
                Clock = isClockDue ? status.Clock : node.Clock,
                ClockAt = isClockDue ? now : node.ClockAt,
                StartedAt = Steady(node.StartedAt, status, now),
            };
    }

    /// <summary>What the leader knows its followers to lack. Only a leader knows.</summary>
    private static MonitorState TakeMissing(MonitorState state, NodeStatus leader)
    {
        MonitorState next = state.With(leader.Node, node => node with { Missing = 0 });
        foreach (PeerStatus peer in leader.ReadPeers())
        {
            if (peer.MatchIndex is { } match)
            {
                // A new leader reports 0 until it has probed the follower.
                bool isKnown = match > 0 || peer.LagBytes is not null;
                long? missing = isKnown ? Math.Max(0, leader.CommitIndex - match) : null;
                next = next.With(peer.Id, node => node with { Missing = missing });
            }
        }

        return next;
    }

    /// <summary>When the process began; the same for every answer of one process, though answers take their time.</summary>
    private static DateTimeOffset Steady(DateTimeOffset? known, NodeStatus status, DateTimeOffset now)
    {
        DateTimeOffset began = now - TimeSpan.FromMilliseconds(status.UptimeMs);
        return known is { } same && (same - began).Duration() < TimeSpan.FromSeconds(2) ? same : began;
    }

    /// <summary>Tells of a cut that was made elsewhere; what is done from here is told when it has ended.</summary>
    private static MonitorState TellIsolation(MonitorState state, NodeState before, NodeState after)
    {
        if (before.Role is null || before.IsolatedFrom == after.IsolatedFrom || !after.Answers || IsOurs(state, after))
        {
            return state;
        }

        return after.IsolatedFrom.Length > 0
            ? state.Tell(Tone.Warning, $"{after.Id} is isolated from {after.IsolatedFrom}")
            : state.Tell(Tone.Good, $"{after.Id} is reconnected");
    }

    private static MonitorState TellSlowdown(MonitorState state, NodeState before, NodeState after)
    {
        if (before.Slowdown == after.Slowdown || !after.Answers || IsOurs(state, after))
        {
            return state;
        }

        return after.Slowdown is null
            ? state.Tell(Tone.Good, $"{after.Id} is no longer slowed")
            : state.Tell(Tone.Warning, $"{after.Id} is slowed ({after.Slowdown})");
    }

    private static MonitorState ReportSkew(MonitorState state, NodeState before, NodeState after) =>
        before.ClockSkewMs == after.ClockSkewMs || !after.Answers || IsOurs(state, after)
            ? state
            : state.Tell(after.ClockSkewMs == 0 ? Tone.Good : Tone.Warning, ActionText.OfSkew(after.Id, after.ClockSkewMs));

    private static bool IsOurs(MonitorState state, NodeState node) =>
        node.Activity != NodeActivity.None || state.Now - node.SteeredAt < OwnDoing;

    private static MonitorState TellRun(MonitorState state, NodeState before, NodeState after)
    {
        // What is done from here is told when it has ended.
        if (before.Run is null || before.Run == after.Run || IsOurs(state, after))
        {
            return state;
        }

        string what = after.Run switch
        {
            NodeRunState.Down => "is down",
            NodeRunState.Suspended => "is suspended",
            _ => "is up",
        };
        if (after.Run == NodeRunState.Up)
        {
            return state.Tell(Tone.Good, $"{after.Id} {what}");
        }

        // The other nodes can elect a leader between two polls of this one, and the cause must still come first.
        Note? effect = state.Notes.Find(note => note.Event?.Peer == after.Id && note.Time >= before.AnsweredAt);
        return state.Tell(new Note(effect?.Time ?? state.Now, Tone.Bad, $"{after.Id} {what}"), note => ReferenceEquals(note, effect));
    }
}
