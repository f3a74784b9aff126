namespace Wiber.Node.Broker.Model;

/// <summary>How topics begin, as far as nobody says it.</summary>
internal static class TopicDefaults
{
    /// <summary>Who waits for an answer reads one of these: so few are woken by the answers to others.</summary>
    private const int ReplyPartitions = 16;

    /// <summary>An answer is read at once, or by nobody.</summary>
    private const long ReplyRetentionMs = 10 * 60 * 1_000;

    private static readonly TopicConfig OfJobOutput = TopicConfig.Default with
    {
        RetentionMs = 7 * TimeSpan.MillisecondsPerDay,
        RetentionBytes = 1L << 30,
        Compaction = CompactionConfig.Default with { HasRetention = true },
    };

    /// <summary>The configuration of a topic that is made by its name alone.</summary>
    /// <param name="topic">The name.</param>
    /// <param name="partitions">How many partitions topics get in this cluster.</param>
    public static TopicConfig Of(string topic, int partitions) => topic == ReplyAddress.RepliesTopic
        ? TopicConfig.Default with { Partitions = ReplyPartitions, RetentionMs = ReplyRetentionMs }
        : topic.EndsWith(JobOutput.TopicSuffix, StringComparison.Ordinal) ? OfJobOutput
        : TopicConfig.Default with { Partitions = partitions };
}
