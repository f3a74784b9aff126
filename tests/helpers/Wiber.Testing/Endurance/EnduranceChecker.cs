namespace Wiber.Testing.Endurance;

/// <summary>The result of one check, which passed if it has no findings.</summary>
public sealed record EnduranceVerdict(string Check, IReadOnlyList<string> Findings);

/// <summary>Judges an endurance trial from its records alone.</summary>
/// <remarks>
/// <para>It checks that:</para>
/// <list type="bullet">
/// <item>messages, jobs, transactions, schedules and quotas keep their guarantees, and the state digests match;</item>
/// <item>none of Wiber's clients waits more than 5 s. A consumer must progress in every partition, and a group counts as one
/// client. Kafka clients, which have their own timeouts, must resume within a minute. Time does not count while a majority is
/// down or has no space, or while the whole machine stalls. A killed client, and the group of a killed worker, get 10 s, which is
/// the session timeout;</item>
/// <item>memory, open files and disk use are bounded. In runs of at least twelve minutes, their peak in the last third is also at
/// most 1.25 times that in the first, plus 32 MiB, 20 files, and 4 MiB and the kept messages respectively. Each disk is compared
/// with the fullest disk of the first third. In runs of at least 50 minutes, the node that is not restarted must level off: its
/// median anonymous memory in the last third exceeds the higher of the other two by at most 3 % of its median RSS in the first
/// third. Mapped files are excluded, because the kernel can reclaim them at any time.</item>
/// </list>
/// </remarks>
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
