using System.Globalization;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>The cluster in a few words at the right of the menus: its name, who leads in which term, how many are up.</summary>
internal sealed class ClusterLine(Look look) : Panel(look)
{
    /// <summary>The term, the leader and the name, in the order in which they make room for the warnings.</summary>
    private static readonly int[] OptionalParts = [3, 2, 1];

    protected override bool HasChanged(MonitorState before, MonitorState now) => !Parts(before).SequenceEqual(Parts(now));

    protected override void Draw(MonitorState state)
    {
        Cell[] parts = Parts(state);
        int Spare() => Viewport.Width - parts.Sum(part => TextColumns.Width(part.Text));
        foreach (int optional in OptionalParts.TakeWhile(_ => Spare() < 0))
        {
            parts[optional] = new Cell("");
        }

        int column = Math.Max(0, Spare());
        foreach (Cell part in parts)
        {
            column = Write(column, 0, part.Text, part.Tone);
        }
    }

    private static Cell[] Parts(MonitorState state)
    {
        NodeState? leader = state.Leader;
        long? term = leader?.Term ?? state.Nodes.Max(node => node.Term);
        int up = state.Nodes.Count(node => node.Answers || node.HealthReason is not null);
        int isolated = state.Nodes.Count(node => node is { Answers: true, IsolatedFrom.Length: > 0 });
        int usable = state.Nodes.Count(node => node is { Answers: true, IsolatedFrom.Length: 0, HealthReason: null });
        string faults = (isolated > 0 ? $", {isolated} isolated" : "") + (up > usable + isolated ? $", {up - usable - isolated} unhealthy" : "");
        return
        [
            new Cell(state.Cluster.IsReadOnly ? "READ-ONLY  " : "", Tone.Warning),
            new Cell($"{state.Cluster.Name}  ", Tone.Strong),
            leader is null ? new Cell("no leader  ", Tone.Bad) : new Cell($"leader {leader.Id}  ", Tone.Good),
            new Cell($"term {ShortText.Of(term)}  "),
            new Cell(
                string.Create(CultureInfo.InvariantCulture, $"{up}/{state.Nodes.Length} up{faults}"),
                usable == state.Nodes.Length ? Tone.Good : state.Margin.HasMajority ? Tone.Warning : Tone.Bad),
            new Cell(up > 0 && !state.Margin.HasMajority ? "  no majority: data may be stale" : "", Tone.Bad),
        ];
    }
}
