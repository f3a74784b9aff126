namespace Wiber.Benchmarks.Reports;

/// <summary>A table of goals: what was measured, and whether it is enough.</summary>
internal static class GoalTable
{
    public static IEnumerable<string> Write(IEnumerable<string[]> rows) =>
        TextTable.Align([["workload", "metric", "measured", "goal", "met"], .. rows], textColumns: 2);

    public static IEnumerable<string[]> Rows(IEnumerable<Goal> goals, ResultSet results) => goals.SelectMany(
        goal => results.Workloads.Where(goal.IsFor).Select(workload => Row(goal, workload, goal.Measure(results.Of(workload)))));

    private static string[] Row(Goal goal, WorkloadKey workload, double? measured) =>
    [
        workload.Name,
        goal.Name,
        measured is null ? TextTable.NotMeasured : $"{TextTable.Number(measured)} {goal.Unit}",
        $"{(goal.IsMost ? "at most" : "at least")} {goal.Limit:#,0.##} {goal.Unit}",
        measured is { } figure ? (goal.IsMetBy(figure) ? "yes" : "**no**") : TextTable.NotMeasured,
    ];
}
