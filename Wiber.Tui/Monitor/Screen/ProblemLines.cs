using Terminal.Gui.Input;
using Wiber.Client.Problems;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>One line for each problem. If they do not fit, the last line names the remaining ones.</summary>
internal sealed class ProblemLines(Look look) : Panel(look)
{
    public event Action? Chosen;

    public static int CountRows(MonitorState state, int screenRows) => state.Shown is ProblemsPage
        ? 0
        : Math.Clamp(state.Problems?.Count ?? 0, 1, screenRows switch { < 24 => 1, < 32 => 3, _ => 5 });

    protected override bool HasChanged(MonitorState before, MonitorState now) => !ReferenceEquals(before.Problems, now.Problems);

    protected override void Draw(MonitorState state)
    {
        IReadOnlyList<ClusterProblem> problems = state.Problems ?? [];
        for (int row = 0; row < Math.Min(Viewport.Height, Math.Max(1, problems.Count)); row++)
        {
            Cell line = problems.Count == 0 ? ProblemsPage.DescribeEmpty(state.Problems is not null) : ProblemsPage.Describe(problems[row]);
            bool isCrowded = row == Viewport.Height - 1 && problems.Count > Viewport.Height;
            WriteLine(0, row, isCrowded ? Summarize(problems, row) : line.Text, line.Tone);
        }
    }

    protected override bool OnMouseEvent(Mouse mouse)
    {
        if (mouse.IsSingleClicked && State?.Top is null)
        {
            Chosen?.Invoke();
        }

        return true;
    }

    private static string Summarize(IReadOnlyList<ClusterProblem> problems, int shown)
    {
        IEnumerable<string> names = problems.Skip(shown).Select(each => $"{each.Finding.Check} {each.Finding.Target}").Distinct();
        return ActionText.Line($"{problems.Count - shown} {(shown > 0 ? "more" : "problems")}: {string.Join(", ", names)}");
    }
}
