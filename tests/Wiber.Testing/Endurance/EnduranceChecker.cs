namespace Wiber.Testing.Endurance;

/// <summary>The result of one check, which passed if it has no findings.</summary>
public sealed record EnduranceVerdict(string Check, IReadOnlyList<string> Findings);

/// <summary>Judges an endurance trial from its records alone.</summary>
public static class EnduranceChecker
{
    public static IReadOnlyList<EnduranceVerdict> Check(EnduranceHistory history)
    {
        var delivery = new DeliveryChecker(history);
        var growth = new GrowthChecker(history);
        var doctor = new DoctorChecker(history);
        string flat = growth.JudgesGrowth ? "flat" : "bounded";
        IEnumerable<string> problems = history[Observed.Problem].Select(each => $"{history.At(each.Ms)}: {each.Text}");
        return
        [
            new("every event and process ran", [.. problems, .. delivery.FindIdle()]),
            new("no message lost", [.. delivery.FindLost()]),
            new("no message duplicated", [.. delivery.FindDuplicates()]),
            new("no message reordered", [.. delivery.FindReordered()]),
            new("no message changed", [.. delivery.FindChanged()]),
            new("no message early", [.. delivery.FindEarly()]),
            new("no job skipped", [.. delivery.FindSkippedJobs()]),
            new("no aborted read or lost commit", [.. delivery.FindBrokenTransactions()]),
            new("no occurrence missed or doubled", [.. ScheduleChecker.FindMissedOrDoubled(history)]),
            new("quotas hold", [.. QuotaChecker.FindViolations(history)]),
            new("no pause over 5 s", [.. new PauseChecker(history).FindLong()]),
            new("doctor misses no fault for 10 s", [.. doctor.FindMissed()]),
            new("doctor raises no false alarm", [.. doctor.FindFalseAlarms()]),
            new("doctor claims the true margin", [.. doctor.FindWrongMargins()]),
            new($"memory {flat}", [.. growth.FindInMemory()]),
            new($"open files {flat}", [.. growth.FindInFiles()]),
            new($"disk use {flat}", [.. growth.FindOnDisk()]),
        ];
    }
}
