using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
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

    public override IReadOnlyList<string> Lines(int width) => [.. Cells(width).Select(line => string.Concat(line.Select(cell => cell.Text)))];

    public override IReadOnlyList<Cell[]> Cells(int width) => Problems is not { Count: > 0 }
        ? [[DescribeEmpty(Problems is not null)]]
        : [.. Problems.SelectMany(problem => Wrap(Describe(problem), width).Concat(WrapRemedy(problem.Finding.Action ?? "", width)))];

    private static IEnumerable<Cell[]> Wrap(Cell cell, int width) =>
        TextColumns.Wrap(cell.Text, width, Indent).Select(line => (Cell[])[cell with { Text = line }]);

    /// <summary>A remedy marks its keys and commands with backticks. They are shown in bold instead, also across lines.</summary>
    private static IEnumerable<Cell[]> WrapRemedy(string remedy, int width)
    {
        int marks = 0;
        foreach (string line in TextColumns.Wrap(new string(' ', Indent) + ActionText.Line(remedy), width, Indent))
        {
            Cell[] spans = [.. line.Split('`').Select((text, i) => new Cell(text, (marks + i) % 2 == 1 ? Tone.Strong : Tone.Plain))];
            marks += spans.Length - 1;
            yield return spans;
        }
    }
}
