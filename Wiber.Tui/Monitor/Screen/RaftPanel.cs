using System.Globalization;
using Terminal.Gui.Input;
using Wiber.Client.Processes;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Reducing;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>The replicated log: each node's vote, timer and latest entries, and below them the events that the nodes have recorded.</summary>
internal sealed class RaftPanel(Look look) : Panel(look)
{
    private const int GaugeColumns = 8;
    private const int TimerColumns = 25;
    private const int TimeColumns = 13;

    /// <summary>The wheel was turned; up is negative.</summary>
    public event Action<int>? Wheeled;

    protected override bool HasChanged(MonitorState before, MonitorState now) =>
        before.Nodes != now.Nodes || (before.RaftEvents, before.RaftBottom) != (now.RaftEvents, now.RaftBottom);

    protected override void Draw(MonitorState state)
    {
        WriteHead(0, "Replicated log", "terms: [applied] (committed) uncommitted !conflicting", isChosen: true);
        int nameColumns = Math.Max("NODE".Length, state.Nodes.Max(node => node.Id.Length)) + 1;
        Write(0, 1, $"{"NODE".PadRight(nameColumns)}{"VOTE".PadRight(nameColumns)}{"TIMER",-(TimerColumns - 6)}INDEX", Tone.Faint);
        foreach ((int row, NodeState node) in state.Nodes.Index())
        {
            Tone tone = node.Answers ? Tone.Plain : Tone.Faint;
            Write(0, row + 2, node.Id, node.IsLeader ? Tone.Good : tone);
            Write(nameColumns, row + 2, node.LastStatus?.Raft?.VotedFor ?? "-", tone);
            Cell timer = DescribeTimer(state, node);
            Write(2 * nameColumns, row + 2, timer.Text, timer.Tone);
        }

        DrawEntries(state, (2 * nameColumns) + TimerColumns);
        DrawEvents(state, state.Nodes.Length + 2);
    }

    protected override bool OnMouseEvent(Mouse mouse)
    {
        if (Wheel(mouse) is not 0 and int events)
        {
            Wheeled?.Invoke(events);
        }

        return true;
    }

    private Cell DescribeTimer(MonitorState state, NodeState node)
    {
        if (node.Status?.Raft is not { } raft)
        {
            string silence = node.Run == NodeRunState.Down ? "down" : "no response";
            string seen = node.LastStatus is null ? "" : "; last log:";
            return new Cell(node.Answers ? "unknown: older version" : silence + seen, Tone.Faint);
        }

        if (raft.CatchUp is { } source)
        {
            PeerStatus? peer = state.Leader?.Status?.ReadPeers().FirstOrDefault(each => each.Id == node.Id);
            string share = peer is { SnapshotBytes: > 0 and long total, SnapshotBytesSent: { } sent } ? $" {100 * sent / total}%" : "";
            return new Cell($"receives {source}{share}", Tone.Warning);
        }

        int full = (int)Math.Min(GaugeColumns, GaugeColumns * raft.TimerMs / Math.Max(1, raft.TimeoutMs));
        string gauge = new string(Look.Gauge.Full, full).PadRight(GaugeColumns, Look.Gauge.Empty);
        double seconds = Math.Max(0, raft.TimeoutMs - raft.TimerMs) / 1000.0;
        return new Cell(
            string.Create(CultureInfo.InvariantCulture, $"{(node.IsLeader ? "quorum" : "election"),-8} {gauge} {seconds,4:0.0}s"),
            !node.IsLeader && full > GaugeColumns / 2 ? Tone.Warning : Tone.Plain);
    }

    private void DrawEntries(MonitorState state, int left)
    {
        var log = new ReplicatedLog(state);
        int termColumns = ShortText.Of(state.Nodes.Max(node => node.Term)).Length + "[]".Length;
        int width = 1 + Math.Max(termColumns, ShortText.Of(log.LastIndex).Length + 1);
        long[] indexes = log.ChooseIndexes((Viewport.Width - left) / width);
        foreach ((int i, long index) in indexes.Index())
        {
            int column = left + (i * width);
            bool followsGap = index > (i == 0 ? 1 : indexes[i - 1] + 1);
            Write(column, 1, $"{(followsGap ? "…" : "")}{ShortText.Of(index)} ".PadLeft(width), Tone.Faint);
            foreach ((int row, NodeState node) in state.Nodes.Index())
            {
                Cell entry = node.LastStatus is { Raft: not null } status ? DescribeEntry(log, status, index) : new Cell("");
                Write(column, row + 2, entry.Text.PadLeft(width), node.Answers ? entry.Tone : Tone.Faint);
            }
        }
    }

    private static Cell DescribeEntry(ReplicatedLog log, NodeStatus node, long index)
    {
        if (index > node.LastLogIndex)
        {
            return new Cell("");
        }

        // The term is a dash if the entry is older than the terms that the node reports.
        string term = ShortText.Of(ReplicatedLog.TermAt(node, index));
        if (index <= node.CommitIndex)
        {
            return index <= node.AppliedIndex ? new Cell($"[{term}]") : new Cell($"({term})", Tone.Accent);
        }

        return log.Conflicts(node, index) ? new Cell($"!{term} ", Tone.Bad) : new Cell($"{term} ", Tone.Warning);
    }

    /// <summary>Draws upwards from the last event, and omits an event that does not fit whole.</summary>
    private void DrawEvents(MonitorState state, int headRow)
    {
        int bottom = RaftReducer.FindBottom(state);
        WriteHead(headRow, "Why", state.RaftBottom is null ? "" : $"{state.RaftEvents.Count - 1 - bottom} below", isChosen: false);

        // The monitor's own events follow, and without a rule they would seem to continue this list.
        int height = Viewport.Height - headRow - 2;
        if (height >= 0)
        {
            WriteHead(Viewport.Height - 1, "Latest", "", isChosen: false);
        }

        var rows = new List<(string Time, Cell Line)>();
        for (int i = bottom; i >= 0 && rows.Count < height && Viewport.Width > 2 * TimeColumns; i--)
        {
            RaftEvent happened = state.RaftEvents[i];
            List<string> lines = [.. TextColumns.Wrap(Look.Adapt(happened.ToString()), Viewport.Width - TimeColumns, indent: 3)];
            if (happened.Kind == RaftEventKinds.Discard)
            {
                lines.Add($"   {RaftReducer.ListEntries(happened)}");
            }

            string time = ShortText.ExactTime(DateTimeOffset.FromUnixTimeMilliseconds(happened.TimeMs));
            rows.InsertRange(0, lines.Select((line, row) => (row == 0 ? time : "", new Cell(line, ToneOf(happened)))));
        }

        foreach ((int row, (string time, Cell line)) in rows.TakeLast(height).SkipWhile(each => each.Time.Length == 0).Index())
        {
            Write(0, headRow + 1 + row, time, Tone.Faint);
            WriteLine(TimeColumns, headRow + 1 + row, line.Text, line.Tone);
        }
    }

    private static Tone ToneOf(RaftEvent happened) => happened.Kind switch
    {
        RaftEventKinds.Leader => Tone.Good,
        RaftEventKinds.Discard => Tone.Bad,
        RaftEventKinds.Refusal or RaftEventKinds.Snapshot => Tone.Warning,
        _ => Tone.Plain,
    };
}
