using Wiber.Client.Processes;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>What happened last, and what to press while the cluster cannot do its work.</summary>
internal sealed class EventLines(Look look) : Panel(look)
{
    protected override bool HasChanged(MonitorState before, MonitorState now) =>
        !ReferenceEquals(before.Notes, now.Notes) || Advice(before) != Advice(now);

    protected override void Draw(MonitorState state)
    {
        int bottom = Viewport.Height - 1;
        if (Advice(state) is { } advice)
        {
            Write(0, bottom, $" {advice} ", Tone.Strong, isReversed: true);
            bottom--;
        }

        int last = state.Notes.Count - 1;
        for (int row = bottom; row >= 0 && last >= 0; row--, last--)
        {
            // Who leads stays in sight while there is room for more than one line.
            bool isTop = row == 0 && bottom > 0;
            Note? leader = state.LeaderNote;
            Note note = isTop && leader is not null && state.Notes.IndexOf(leader) < last ? leader : state.Notes[last];
            int column = Write(0, row, ShortText.ExactTime(note.Time) + " ", Tone.Faint);
            WriteLine(column, row, note.Text, note.Tone);
        }
    }

    private static string? Advice(MonitorState state)
    {
        bool isSteered = state.Nodes.Any(node => node.Run is null || node.Activity != NodeActivity.None);
        if (isSteered || state.Margin.HasMajority || state.Nodes.All(node => node.Run != NodeRunState.Down))
        {
            return null;
        }

        string problem = state.Nodes.All(node => node.Run == NodeRunState.Down)
            ? "The cluster is down."
            : "No majority of the voters is up: publishing fails.";
        return state.FindRejection(MonitorCommand.StartAll) is null ? $"{problem} U starts all nodes." : problem;
    }
}
