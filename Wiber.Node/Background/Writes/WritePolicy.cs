namespace Wiber.Node.Background.Writes;

/// <summary>
/// The documented differences between the ways to write (docs/reference/messages.md). The route of a request chooses the policy, never
/// the content of a message.
/// </summary>
internal sealed record WritePolicy
{
    /// <summary>A publish with one result for each message.</summary>
    public static readonly WritePolicy Default = new();

    /// <summary>A batch that is stored whole or not at all.</summary>
    public static readonly WritePolicy WholeBatch = Default with { DelayedIds = DelayedIdRule.Reject };

    public static readonly WritePolicy Transaction = WholeBatch with { IsTransactional = true };

    /// <summary>Jobs. Their route has moved the delayed messages that have their ids into the queue, so the topic knows those ids.</summary>
    public static readonly WritePolicy Jobs = Default with { DelayedIds = DelayedIdRule.Ignore };

    /// <summary>The ds_messaging API, which cannot report a conflict.</summary>
    public static readonly WritePolicy DsMessaging = Default with { DelayedIds = DelayedIdRule.Ignore };

    /// <summary>Delayed deliveries, manual runs of schedules, dead letters, their copies and job records. No sender could correct them.</summary>
    public static readonly WritePolicy Generated = Default with { DelayedIds = DelayedIdRule.Ignore, ChecksPartition = false };

    /// <summary>A schedule's occurrence. Its entry also advances the schedule, so a new leader would not repeat its clean-up.</summary>
    public static readonly WritePolicy DueSchedule = Generated with { CleansUpFirst = true };

    /// <summary>Kafka producers and mirrors, which keep their own partitions and ids.</summary>
    public static readonly WritePolicy Verbatim = new() { FollowsKeys = false, DelayedIds = DelayedIdRule.Ignore };

    private WritePolicy()
    {
    }

    /// <summary>Whether a write to a compacted topic replaces the values of its keys in all partitions.</summary>
    public bool FollowsKeys { get; private init; } = true;

    /// <summary>Whether a partition that the client chose must be that of the key's value.</summary>
    public bool ChecksPartition { get; private init; } = true;

    /// <summary>Whether the write can still be aborted, so that it must not delete anything.</summary>
    public bool IsTransactional { get; private init; }

    /// <summary>Whether outdated values are also deleted before the append.</summary>
    public bool CleansUpFirst { get; private init; }

    public DelayedIdRule DelayedIds { get; private init; } = DelayedIdRule.Report;

    /// <summary>Whether a rule reads the applied state.</summary>
    public bool ReadsState => FollowsKeys || DelayedIds != DelayedIdRule.Ignore;
}

/// <summary>What happens to a message whose id belongs to a delayed message with another payload.</summary>
internal enum DelayedIdRule
{
    /// <summary>It is not delivered, and its result reports the conflict.</summary>
    Report,

    /// <summary>The whole write is rejected.</summary>
    Reject,

    /// <summary>It takes the id, and the delayed message gets another one at its delivery.</summary>
    Ignore,
}
