namespace Wiber.Node.Broker;

/// <summary>
/// A change in how entries are applied, or a command that every member must support before any member uses it. This is the table of the
/// cluster version that introduced each one. Stored logs are replayed with it, so never change a released row. Only the code that applies
/// entries or reads old data names a feature below <see cref="Baseline"/>.
/// </summary>
/// <param name="Since">The first <see cref="ClusterVersion"/> that has the feature.</param>
internal readonly record struct ClusterFeature(int Since)
{
    /// <summary>Everything that release 0.8.0 supports.</summary>
    public static ClusterFeature Baseline => new(ClusterVersion.Baseline);

    /// <summary>A KIP-848 member records since when it has each partition (KIP-1251).</summary>
    public static ClusterFeature AssignmentEpochs => new(ClusterVersion.Clocks);

    /// <summary>A Kafka group without members and offsets remains until it expires.</summary>
    public static ClusterFeature EmptyKafkaGroups => new(ClusterVersion.Schedules);

    /// <summary>Entries leave the log through the archive instead of <c>TrimLog</c>.</summary>
    public static ClusterFeature Archive => new(ClusterVersion.Archive);

    public static ClusterFeature Compaction => new(ClusterVersion.Archive);

    /// <summary>Compaction can be disabled, and enabled for a topic with messages.</summary>
    public static ClusterFeature CompactionChanges => new(ClusterVersion.Schedules);

    /// <summary>A tombstone counts with its key and headers.</summary>
    public static ClusterFeature TombstoneSizes => new(ClusterVersion.JobRecords);

    /// <summary>See <see cref="DeletedTopics"/>.</summary>
    public static ClusterFeature DeletedTopics => new(ClusterVersion.JobRecords);

    /// <summary>Cluster time follows steps of calendar time, so a reclaim does not measure a compaction lag by its own timestamp.</summary>
    public static ClusterFeature TimeGaps => new(ClusterVersion.JobRecords);

    /// <summary>A trim counts the messages that groups have not finished, and a topic can keep them.</summary>
    public static ClusterFeature GroupRetention => new(ClusterVersion.Schedules);

    public static ClusterFeature ReplicatedTokens => new(ClusterVersion.Archive);

    /// <summary>Queues count and record how jobs end, cancel and postpone jobs, and limit the running ones.</summary>
    public static ClusterFeature JobControl => new(ClusterVersion.Schedules);

    /// <summary>A failure records its time and client, backoffs have jitter, and a job that is retried by hand always runs.</summary>
    public static ClusterFeature FailureDetails => new(ClusterVersion.JobRecords);

    /// <summary>Producers expire through <c>ExpireProducers</c> instead of the timestamps of other entries.</summary>
    public static ClusterFeature ProducerExpiry => new(ClusterVersion.JobRecords);

    /// <summary>A schedule records the messages of its last runs.</summary>
    public static ClusterFeature RecentRuns => new(ClusterVersion.JobRecords);

    /// <summary>A job that cannot run, or has ended without success, has a row in the state store, and keeps its position.</summary>
    public static ClusterFeature JobRows => new(ClusterVersion.JobRows);

    /// <summary>
    /// A follow-up waits again after a retry or a replay, a run counts the jobs that were dead, and a trim or the end of a wait
    /// changes a bounded number of jobs.
    /// </summary>
    public static ClusterFeature JobConditions => new(ClusterVersion.JobConditions);

    /// <summary>A queue has an offset in each partition that is added to its topics, even while it has no worker.</summary>
    public static ClusterFeature AddedPartitions => new(ClusterVersion.JobConditions);

    /// <summary>The retention of a declared queue removes the letter of a cancelled job.</summary>
    public static ClusterFeature LetterRetention => new(ClusterVersion.JobConditions);

    /// <summary>The error of a job that missed its deadline states whether a worker was connected.</summary>
    public static ClusterFeature DeadlineReasons => new(ClusterVersion.DeadlineReasons);

    /// <summary>An ended job whose message was deleted does not delay the retention of the jobs that ended after it.</summary>
    public static ClusterFeature DeletedJobRetention => new(ClusterVersion.DeadlineReasons);

    /// <summary>An id is stored with the checksum of its payload, see <see cref="Model.MessagePlace"/>.</summary>
    public static ClusterFeature IdChecksums => new(ClusterVersion.DeadlineReasons);

    /// <summary>The end of a worker's session, and a replay, change a bounded number of the jobs in memory.</summary>
    public static ClusterFeature BoundedReturns => new(ClusterVersion.DeadlineReasons);

    /// <summary>A queue counts its done and dead jobs per hour.</summary>
    public static ClusterFeature QueueHistory => new(ClusterVersion.JobConditions);

    /// <summary>A bootstrap or a restore begins a <see cref="Model.ClusterHistory"/>.</summary>
    public static ClusterFeature Histories => new(ClusterVersion.Archive);

    /// <summary>The state store keeps message ids as hashes in a trie.</summary>
    public static ClusterFeature IdTrie => new(ClusterVersion.Archive);

    /// <summary>A partition records how far the producers' timestamps are ahead of the log's.</summary>
    public static ClusterFeature TimestampLeads => new(ClusterVersion.Archive);

    /// <summary>See <see cref="Model.CommittedOffset.StartOffset"/>.</summary>
    public static ClusterFeature StartOffsets => new(ClusterVersion.Clocks);

    /// <summary>A schedule records which occurrences it has published.</summary>
    public static ClusterFeature RunHistories => new(ClusterVersion.Clocks);

    /// <summary>The limit on groups is 100,000 instead of 1,000.</summary>
    public static ClusterFeature ManyGroups => new(ClusterVersion.Schedules);

    /// <summary>The offset index of a slow partition grows with the logarithm of its age.</summary>
    public static ClusterFeature GeometricIndex => new(ClusterVersion.Schedules);

    public bool IsIn(int clusterVersion) => clusterVersion >= Since;
}
