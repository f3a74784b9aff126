namespace Wiber.Benchmarks.Reports;

/// <summary>The table of all goals: what was measured, and whether it is enough.</summary>
internal static class GoalTable
{
    public static IEnumerable<string> Write(ResultSet results) => TextTable.Align(
    [
        ["workload", "metric", "measured", "goal", "met"],
        .. Goal.All.SelectMany(goal => results.Workloads
            .Where(goal.IsFor)
            .Select(workload => Row(goal, workload, goal.Measure(results.Of(workload))))),
    ],
    textColumns: 2);

    private static string[] Row(Goal goal, WorkloadKey workload, double? measured) =>
    [
        workload.Name,
        goal.Name,
        measured is null ? TextTable.NotMeasured : $"{TextTable.Number(measured)} {goal.Unit}",
        $"{(goal.IsMost ? "at most" : "at least")} {goal.Limit:#,0.##} {goal.Unit}",
        measured is { } figure ? (goal.IsMetBy(figure) ? "yes" : "**no**") : TextTable.NotMeasured,
    ];
}
