using Wiber.Client.Diagnostics;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>The problems with their remedies. The list is null until the first check.</summary>
internal sealed record ProblemsPage(IReadOnlyList<ClusterProblem>? Problems, int Top = 0) : TextPage(Top, KeyScope.Text | KeyScope.Problems)
{
    private const int Indent = 5;

    public override string Title => "Problems";

    public static Cell Describe(ClusterProblem problem) => problem.Finding.Severity == FindingSeverity.Error
        ? new Cell(ActionText.Line($"fail {problem}"), Tone.Bad)
        : new Cell(ActionText.Line($"warn {problem}"), Tone.Warning);

    public static Cell DescribeEmpty(bool isChecked) =>
        isChecked ? new Cell("no problems", Tone.Good) : new Cell("checking for problems", Tone.Faint);

    public override IReadOnlyList<string> Lines(int width) => [.. Cells(width).Select(cell => cell.Text)];

    public override IReadOnlyList<Cell> Cells(int width) => Problems is not { Count: > 0 } ? [DescribeEmpty(Problems is not null)] :
    [
        .. from problem in Problems
           from cell in (Cell[])[Describe(problem), new Cell(new string(' ', Indent) + ActionText.Line(problem.Finding.Action ?? ""))]
           from row in TextColumns.Wrap(cell.Text, width, Indent)
           select new Cell(row, cell.Tone),
    ];
}
