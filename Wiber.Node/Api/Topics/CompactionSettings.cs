using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Topics;

/// <summary>Translates between the compaction settings of clients and <see cref="CompactionConfig"/>.</summary>
internal static class CompactionSettings
{
    public static string PolicyOf(TopicConfig config) => config.Compaction switch
    {
        null => CleanupPolicies.Delete,
        { HasRetention: true } => CleanupPolicies.CompactAndDelete,
        _ => CleanupPolicies.Compact,
    };

    /// <summary>Applies the settings that a client specified. Returns null if the topic is not compacted.</summary>
    /// <exception cref="ProblemException">A setting is invalid.</exception>
    public static CompactionConfig? Merge(TopicConfig config, TopicSettings settings)
    {
        CompactionConfig known = config.Compaction ?? CompactionConfig.Default;
        var merged = new CompactionConfig(
            false,
            CheckTime(settings.TombstoneRetentionMs, "tombstoneRetentionMs", known.TombstoneRetentionMs),
            CheckTime(settings.CompactionLagMs, "compactionLagMs", known.LagMs));
        string policy = settings.CleanupPolicy ?? PolicyOf(config);
        return policy.Split(',', StringSplitOptions.TrimEntries).Distinct().Order(StringComparer.Ordinal).ToArray() switch
        {
            [CleanupPolicies.Delete] => null,
            [CleanupPolicies.Compact] => merged,
            [CleanupPolicies.Compact, CleanupPolicies.Delete] => merged with { HasRetention = true },
            _ => throw Invalid($"the cleanup policy must be \"delete\", \"compact\" or \"compact,delete\", not \"{policy}\""),
        };
    }

    /// <summary>
    /// Rejects settings that the resulting policy would ignore. Kafka clients send those routinely, and are exempt.
    /// </summary>
    /// <exception cref="ProblemException">A setting would have no effect.</exception>
    public static void RequireEffective(TopicConfig config, TopicSettings settings)
    {
        CompactionConfig? merged = Merge(config, settings);
        if (merged is null && (settings.TombstoneRetentionMs ?? settings.CompactionLagMs) is not null)
        {
            throw Invalid(
                "the tombstone retention and the compaction lag apply only to compacted topics; also enable compaction");
        }

        if (merged is { HasRetention: false } && CleanupPolicies.CompactWith(settings) == CleanupPolicies.CompactAndDelete)
        {
            throw Invalid(
                "retention limits do not apply to a topic with the cleanup policy \"compact\"; to apply them, also specify "
                + "--compact, -Compact, or the cleanup policy \"compact,delete\"");
        }
    }

    /// <exception cref="ProblemException">The key index of a compacted topic is incomplete.</exception>
    public static void RequireIndexed(MessageBroker broker, string topic)
    {
        if (KeyRules.DescribeIndexing(broker, topic) is { } indexing)
        {
            throw new ProblemException(Problem.NotReady(indexing));
        }
    }

    private static long CheckTime(long? value, string name, long otherwise) =>
        TopicConfigReader.Check(value, name, 0, TopicConfig.RetentionMsMax, otherwise);

    private static ProblemException Invalid(string detail) => new(Problem.InvalidArgument(detail));
}
