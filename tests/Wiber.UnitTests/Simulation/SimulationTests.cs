using Wiber.Fixtures;
using Wiber.Simulation.Runs;

namespace Wiber.UnitTests.Simulation;

/// <summary>
/// The short form of the simulator, whole nodes in a simulated world: some fixed seeds find nothing, a seed repeats itself
/// exactly, and a bug that is put in is
/// found, so that "nothing" means something. The long form is tests/Wiber.Simulation.
/// </summary>
public sealed class SimulationTests
{
    private const int Ticks = 3_000;

    [Theory]
    [InlineData(3, 1, 30)]
    [InlineData(5, 31, 30)]
    public void Fixed_seeds_find_nothing(int nodes, int firstSeed, int seeds)
    {
        for (int seed = firstSeed; seed < firstSeed + SeededSearch.Scale(seeds); seed++)
        {
            SimulationResult result = SimulationRun.Run(new SimulationOptions(seed, Ticks, nodes));
            Assert.True(
                result.Failure is null,
                $"{result.Failure}\nreplay: dotnet run -c Release --project tests/Wiber.Simulation -- "
                + $"--seed {seed} --ticks {Ticks} --nodes {nodes} --trace");
        }
    }

    /// <summary>Every fifth seed has reverts.</summary>
    [Fact]
    public void A_run_that_a_disaster_ends_early_is_complete_without_disasters()
    {
        foreach (SimulationOptions options in Enumerable.Range(1, 20).Select(i => new SimulationOptions(5 * i, Ticks, Nodes: 3)))
        {
            SimulationResult result = SimulationRun.Run(options with { HasDisasters = true });
            Assert.True(result.Failure is null, $"seed {options.Seed}: {result.Failure}");
            if (result.EarlyEnd is not null)
            {
                result = SimulationRun.Run(options);
                Assert.Null(result.Failure ?? result.EarlyEnd);
                Assert.Contains(result.Counts, count => count is { Key: "folders reverted", Value: > 0 });
                return;
            }
        }

        Assert.Fail("no disaster has ended a run");
    }

    [Fact]
    public void The_same_seed_gives_the_same_trace_whether_it_is_written_or_not()
    {
        var options = new SimulationOptions(Seed: 17, SeededSearch.Scale(Ticks));
        SimulationResult first = SimulationRun.Run(options);
        using var trace = new StringWriter();
        SimulationResult second = SimulationRun.Run(options, trace);
        SimulationResult other = SimulationRun.Run(options with { Seed = 18 });

        Assert.Equal(first.TraceHash, second.TraceHash);
        Assert.Equal(first.Counts, second.Counts);
        Assert.NotEqual(first.TraceHash, other.TraceHash);
        Assert.Contains("is Leader in term", trace.ToString());
    }

    [Fact]
    public void A_disk_that_acknowledges_before_it_syncs_is_found()
    {
        SimulationResult result = SimulationRun.Run(new SimulationOptions(Seed: 1, Ticks, Mutant: Mutant.AcknowledgeBeforeSync));

        Assert.NotNull(result.Failure);
    }

    /// <summary>The search starts at a seed that finds the bug, and continues if a change has altered that seed.</summary>
    [FullSearchTheory]
    [InlineData(Mutant.ArchiveFileNotSynced, 6)]
    [InlineData(Mutant.ManifestNotDurable, 8)]
    [InlineData(Mutant.CheckpointNotSynced, 25)]
    [InlineData(Mutant.SegmentsRemovedBeforeArchived, 3)]
    [InlineData(Mutant.SnapshotBeforeFetch, 4)]
    [InlineData(Mutant.FetchedBlockDropped, 1)]
    [InlineData(Mutant.ReplacedFileKept, 1)]
    [InlineData(Mutant.ReclaimReportedEarly, 2)]
    [InlineData(Mutant.ReclaimNotStored, 4)]
    [InlineData(Mutant.OmissionsNotReported, 13)]
    [InlineData(Mutant.KeysNotStored, 3)]
    [InlineData(Mutant.LatestBitsNotStored, 3)]
    [InlineData(Mutant.CompactionProgressNotStored, 20)]
    public void A_bug_in_the_archive_is_found(Mutant mutant, int firstSeed) => Assert.Contains(
        Enumerable.Range(firstSeed, 100),
        seed => SimulationRun.Run(new SimulationOptions(seed, Ticks, Nodes: 3, mutant)).Failure is not null);

    [FullSearchTheory]
    [InlineData("bootstrap", 1)]
    [InlineData("cluster_version", 9)]
    [InlineData("archive", 9)]
    [InlineData("disk_watch", 9)]
    [InlineData("segment_removal", 9)]
    [InlineData("recovery", 3)]
    [InlineData("scrub", 186)]
    [InlineData("state_digest", 1)]
    [InlineData("delayed_delivery", 2)]
    public void A_missing_background_job_is_found(string job, int firstSeed) => Assert.Contains(
        Enumerable.Range(0, 20),
        i => SimulationRun.Run(new SimulationOptions(firstSeed + (60 * i), Ticks: 1_500, Nodes: 3) { OmittedJob = job }).Failure is not null);

    [FullSearchTheory]
    [InlineData(3)]
    public void A_replaced_write_counts_as_durable_only_with_the_bug(int firstSeed)
    {
        SimulationOptions found = Enumerable.Range(firstSeed, 100)
            .Select(seed => new SimulationOptions(seed, Ticks, Nodes: 3, Mutant.CountsReplacedWrites))
            .First(options => SimulationRun.Run(options).Failure?.Contains("as durable", StringComparison.Ordinal) == true);

        Assert.Null(SimulationRun.Run(found with { Mutant = Mutant.None, ProbesHaveEntries = true }).Failure);
    }

    /// <summary>Every tenth seed has small disks.</summary>
    [FullSearchTheory]
    [InlineData(Mutant.LogIgnoresReserve, 9, "exhausted its own disk")]
    [InlineData(Mutant.FreedSpaceIgnored, 9, "publishing resumes")]
    public void A_bug_in_the_use_of_disk_space_is_found(Mutant mutant, int firstSeed, string failure) => Assert.Contains(
        Enumerable.Range(0, 100),
        i => SimulationRun.Run(new SimulationOptions(firstSeed + (10 * i), Ticks, Nodes: 3, mutant)).Failure?
            .Contains(failure, StringComparison.Ordinal) == true);

    /// <summary>Every fifth seed has reverts.</summary>
    [FullSearchTheory]
    [InlineData(Mutant.IgnoresRevert, 15, "at rest")]
    [InlineData(Mutant.TrustsLateRejection, 7, "which has lost nothing")]
    public void A_bug_in_the_detection_of_reverts_is_found(Mutant mutant, int firstSeed, string failure) => Assert.Contains(
        Enumerable.Range(0, 100),
        i => SimulationRun.Run(new SimulationOptions(firstSeed + (5 * i), Ticks, Nodes: 3, mutant)).Failure?
            .Contains(failure, StringComparison.Ordinal) == true);

    /// <summary>Every fifteenth seed has both reverts and a queue.</summary>
    [FullSearchTheory]
    [InlineData(975)]
    public void A_queue_bug_is_reported_right_after_a_blind_vote(int firstSeed) => Assert.Contains(
        Enumerable.Range(0, 100),
        i => SimulationRun.Run(new SimulationOptions(firstSeed + (15 * i), Ticks, Nodes: 3, Mutant.ScanSkipsJobAfterBlindVote)).Failure?
            .Contains("is lost", StringComparison.Ordinal) == true);

    /// <summary>Every fourth seed ends with a disk drill, which needs no long run before it.</summary>
    [FullSearchTheory]
    [InlineData(Mutant.LeaderIgnoresItsDisk, "still leads with a hanging disk")]
    [InlineData(Mutant.LeaderIgnoresItsDisk, "still leads with a slow disk")]
    [InlineData(Mutant.LeaderIgnoresOtherDisks, "although all disks hang")]
    public void A_bug_in_the_handover_is_found(Mutant mutant, string failure) => Assert.Contains(
        Enumerable.Range(0, 100),
        i => SimulationRun.Run(new SimulationOptions(1 + (4 * i), Ticks: 100, Nodes: 3, mutant)).Failure?
            .Contains(failure, StringComparison.Ordinal) == true);

    /// <summary>Every fourth seed ends with a digest drill, which needs only a few messages.</summary>
    [FullSearchTheory]
    [InlineData(Mutant.DigestsIgnored, "runs retention on its altered state")]
    [InlineData(Mutant.RetentionNotConfirmed, "runs retention on its altered state")]
    [InlineData(Mutant.DivergedLeaderStays, "the altered nodes rebuild")]
    public void A_bug_in_the_comparison_of_digests_is_found(Mutant mutant, string failure) => Assert.Contains(
        Enumerable.Range(0, 100),
        i => SimulationRun.Run(new SimulationOptions(2 + (4 * i), Ticks: 300, Nodes: 3, mutant)).Failure?
            .Contains(failure, StringComparison.Ordinal) == true);

    /// <summary>Every seventh seed has conditional writers if it has a compacted topic.</summary>
    [FullSearchTheory]
    [InlineData(Mutant.ConditionCheckedBeforeLog, 56, "lost update")]
    [InlineData(Mutant.ConditionalRetryNotRecognized, 56, "received a conflict")]
    public void A_bug_in_conditional_publishing_is_found(Mutant mutant, int firstSeed, string failure) => Assert.Contains(
        Enumerable.Range(0, 100),
        i => SimulationRun.Run(new SimulationOptions(firstSeed + (7 * i), Ticks: 1_000, Nodes: 3, mutant)).Failure?
            .Contains(failure, StringComparison.Ordinal) == true);

    [FullSearchTheory]
    [InlineData(Mutant.FolderSwapUnnoticed, 3, "has changed a folder that is not its own")]
    [InlineData(Mutant.CorruptTakenForAbsent, 7, "Leader Completeness")]
    [InlineData(Mutant.CopyDisplacesMember, 1, "has disturbed its cluster")]
    [InlineData(Mutant.CutWriteForgotten, 11, "Leader Completeness")]
    [InlineData(Mutant.VotesBeforeAskingPeers, 15, "Leader Completeness")]
    [InlineData(Mutant.RebuildIgnoresArchives, 16, "no majority has all archived messages")]
    public void A_bug_in_recovery_is_found(Mutant mutant, int firstSeed, string failure) => Assert.Contains(
        Enumerable.Range(0, 40).Select(i => SimulationRun.Run(new SimulationOptions(firstSeed + (20 * i), 1_000, 3, mutant))),
        result => result.Failure?.Contains(failure, StringComparison.Ordinal) == true);

    [FullSearchTheory]
    [InlineData(Mutant.RemovalNotReported, 13, "every former member retires")]
    [InlineData(Mutant.RetirementNeverEnds, 54, ", retired")]
    public void A_bug_in_retirement_is_found(Mutant mutant, int firstSeed, string failure) => Assert.Contains(
        Enumerable.Range(firstSeed, 100),
        seed => SimulationRun.Run(new SimulationOptions(seed, Ticks, Nodes: 3, mutant)).Failure?
            .Contains(failure, StringComparison.Ordinal) == true);

    /// <summary>Every third seed has transactions.</summary>
    [FullSearchTheory]
    [InlineData(Mutant.AbortsNotStored, 1)]
    [InlineData(Mutant.HeldKeysNotStored, 25)]
    [InlineData(Mutant.TransactionsNotStored, 4)]
    [InlineData(Mutant.BatchNotMarked, 4)]
    [InlineData(Mutant.TransactionTimeoutIgnored, 1)]
    [InlineData(Mutant.OwnersNotStored, 10)]
    public void A_bug_in_transactions_is_found(Mutant mutant, int firstSeed) => Assert.Contains(
        Enumerable.Range(0, 100),
        i => SimulationRun.Run(new SimulationOptions(firstSeed + (3 * i), Ticks, Nodes: 3, mutant)).Failure is not null);

    /// <summary>Every third seed has a queue, and another third has delayed messages.</summary>
    [FullSearchTheory]
    [InlineData(Mutant.ScanSkipsJob, 3, "is lost")]
    [InlineData(Mutant.ScanOmitsKeys, 3, "which has its key")]
    [InlineData(Mutant.LostLeaseNotRepeated, 3, "never received it")]
    [InlineData(Mutant.FailedDispatchNotEnded, 3, "withholds jobs")]
    [InlineData(Mutant.FailedLetterIgnored, 3, "has no result")]
    [InlineData(Mutant.CancelOmitsJob, 3, "after its cancellation")]
    [InlineData(Mutant.PostponeDropsDelay, 3, "Postponed was leased, but is not due")]
    [InlineData(Mutant.LimitOneTooHigh, 12, "or at its limit")]
    [InlineData(Mutant.RateLimitDoubled, 12, "exceeds the rate limit")]
    [InlineData(Mutant.DeadlineCountsDouble, 93, "before its deadline")]
    [InlineData(Mutant.ScanOmitsGaps, 3, "counts do not add up")]
    [InlineData(Mutant.ReplayDropsEarlierJobs, 3, "is lost")]
    [InlineData(Mutant.DelayedJobWokenEarly, 3, "woken early")]
    [InlineData(Mutant.JobIgnoresItsRun, 3, "neither finished nor tracked")]
    [InlineData(Mutant.JobRowsNotStored, 3, "another than that of a node before it")]
    [InlineData(Mutant.AcknowledgementsNotStored, 3, "the groups queue")]
    [InlineData(Mutant.DelayedDeliveredEarly, 2, "delivered early")]
    [InlineData(Mutant.DelayedRemovedUndelivered, 2, "removed undelivered")]
    [InlineData(Mutant.ScheduleSkipsOccurrence, 5, "the schedule ")]
    public void A_bug_in_a_queue_or_in_delayed_delivery_is_found(Mutant mutant, int firstSeed, string failure) => Assert.Contains(
        Enumerable.Range(0, 100),
        i => SimulationRun.Run(new SimulationOptions(firstSeed + (3 * i), Ticks, Nodes: 3, mutant)).Failure?
            .Contains(failure, StringComparison.Ordinal) == true);
}
