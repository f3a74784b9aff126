using System.Globalization;
using Wiber.Client.Processes;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>A row for every node.</summary>
internal static class NodeTable
{
    private static readonly GridColumn[] Columns =
    [
        new("NODE"), new("STATE"), new("ROLE"), new("TERM", true), new("COMMIT", true), new("APPLIED", true, 5),
        new("LAG", true), new("DISK", true, 4), new("CLOCK MS", true, 1), new("UPTIME", true, 3), new("PID", true, 2),
        new("URL", false, 6),
    ];

    public static GridRows Of(Look look, MonitorState state) =>
        new(Columns, state.Nodes.Length, index => Row(look, state, state.Nodes[index], index));

    /// <summary>The width of the columns that matter more than the charts: those up to the clock.</summary>
    public static int MeasureEssentials(Look look, MonitorState state)
    {
        Cell[][] rows = [.. state.Nodes.Select((node, index) => Row(look, state, node, index))];
        return Columns.Index().Where(column => column.Item.Rank <= 1).Sum(
            column => 1 + Math.Max(column.Item.Title.Length, rows.Max(row => TextColumns.Width(row[column.Index].Text))));
    }

    private static Cell[] Row(Look look, MonitorState state, NodeState node, int index)
    {
        // What a node said before it fell silent stays readable, and faint.
        bool isKnown = node.Run is not (null or NodeRunState.Down) && node.Role is not null;
        Tone tone = node.Answers ? Tone.Plain : Tone.Faint;
        string pointer = index == state.Focus && state.ShowsSelectedNode ? look.Pointer : " ";
        Cell Known(string text) => isKnown ? new Cell(text, tone) : new Cell("-", Tone.Faint);
        long? lag = state.LagOf(node);
        return
        [
            new Cell(
                string.Create(CultureInfo.InvariantCulture, $"{pointer}{index + 1} {node.Id}{(node.IsLeader ? " *" : "")}"),
                node.IsLeader ? Tone.Good : Tone.Plain),
            State(node),
            isKnown ? new Cell(node.Role!, node.IsLeader ? Tone.Good : tone) : new Cell("-", Tone.Faint),
            Known(ShortText.Of(node.Term)),
            Known(ShortText.Of(node.CommitIndex)),
            Known(ShortText.Of(node.AppliedIndex)),
            isKnown && node.Answers && lag > 0 ? new Cell(ShortText.Of(lag), Tone.Warning) : Known(ShortText.Of(lag)),
            Known(Cell.OfBytes(node.DiskBytes).Text),
            isKnown ? Clock(node.Clock, tone, look) : new Cell("-", Tone.Faint),
            node.StartedAt is { } started ? new Cell(ShortText.Of(state.Now - started), tone) : new Cell("-", Tone.Faint),
            new Cell(ShortText.Of(node.Pid)),
            new Cell(node.Url.GetLeftPart(UriPartial.Authority), Tone.Faint),
        ];
    }

    private static Cell State(NodeState node) => node switch
    {
        { Activity: not NodeActivity.None } => new Cell(node.Activity.ToString().ToLowerInvariant(), Tone.Warning),
        { Run: null } => new Cell("?", Tone.Faint),
        { Run: NodeRunState.Down } => new Cell("down", Tone.Bad),
        { Run: NodeRunState.Suspended } => new Cell("suspended", Tone.Warning),
        { Answers: false } => new Cell(node.HealthReason ?? "no response", Tone.Warning),
        { IsolatedFrom.Length: > 0 } => new Cell($"isolated from {node.IsolatedFrom}", Tone.Warning),
        { HealthReason: { } reason } => new Cell(reason, Tone.Warning),
        { Slowdown: not null } => new Cell("slowed", Tone.Warning),
        { ClockSkewMs: not 0 } => new Cell("skewed", Tone.Warning),
        _ => new Cell("up", Tone.Good),
    };

    /// <summary>How far the wall clock is from cluster time, and how far that may be wrong.</summary>
    private static Cell Clock(ClockSummary? clock, Tone tone, Look look) => clock switch
    {
        null => new Cell("-", Tone.Faint),
        { BoundUs: not { } } => new Cell("not synced", Tone.Warning),
        { BoundUs: { } boundUs } => new Cell(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{clock.WallAheadUs / 1000.0:+0.00;-0.00;0.00}{look.PlusMinus}{boundUs / 1000.0:0.00}"),
            clock.InBound is false ? Tone.Bad : clock.State == "holdover" ? Tone.Warning : tone),
    };
}
