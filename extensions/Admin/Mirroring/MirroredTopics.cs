using System.Globalization;
using Wiber.Client;
using Wiber.Client.Messages;

namespace Wiber.Admin.Mirroring;

/// <summary>Creates topics on the target with the source's settings, and warns about every setting that differs.</summary>
internal sealed class MirroredTopics(MirrorContext context)
{
    /// <summary>Kafka's default limit is 1 MiB plus the overhead of a batch.</summary>
    private const int BatchOverheadBytes = 1_024;

    /// <summary>Rejects the names that Wiber allows and Kafka does not, before any topic is created.</summary>
    /// <exception cref="WiberApiException">There is such a name.</exception>
    public static void RequireKafkaNames(IEnumerable<string> topics)
    {
        string[] invalid =
        [
            .. topics.GroupBy(each => each.Replace('.', '_'))
                .Where(alike => alike.Count() > 1 || alike.Key.Contains(':', StringComparison.Ordinal)).SelectMany(alike => alike),
        ];
        if (invalid.Length > 0)
        {
            throw new WiberApiException(
                WiberErrorCodes.InvalidTopic,
                null,
                $"cannot mirror {string.Join(", ", invalid)}: Kafka allows neither ':' in a topic name, nor two names that differ only in "
                + "'.' and '_'. Copy the messages to topics with other names and delete these, or select the others with --topic (-Topic)");
        }
    }

    /// <summary>Creates a topic on the target if it is missing.</summary>
    /// <param name="source">The source topic.</param>
    /// <param name="mayGrow">Whether the topic is already being mirrored, so that missing partitions are added.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The target topic has too few partitions.</exception>
    public async Task RequireAsync(TopicDescription source, bool mayGrow, CancellationToken cancellationToken)
    {
        WiberClient client = context.Target.Client;
        int partitions = source.Partitions.Count;
        if (await context.Target.FindTopicAsync(source.Topic, cancellationToken).ConfigureAwait(false) is not { } target)
        {
            (TopicGuarantees guarantees, _) = await context.Source.GetConfigsAsync(source, cancellationToken).ConfigureAwait(false);
            await client.CreateCopyAsync(ToNewTopic(source), guarantees, cancellationToken).ConfigureAwait(false);
        }
        else if (target.Description.Partitions.Count < partitions)
        {
            await client.AlterTopicAsync(
                source.Topic,
                mayGrow ? new TopicSettings { Partitions = partitions } : throw new WiberApiException(
                    "topic_exists",
                    null,
                    $"topic \"{source.Topic}\" has {partitions} partitions on the source but only "
                        + $"{target.Description.Partitions.Count} on the target; add partitions on the target"),
                cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Warns about the settings that differ, and about keys that will map to other partitions.</summary>
    /// <param name="source">The source topic.</param>
    /// <param name="target">Its copy.</param>
    /// <param name="reportWeaker">Receives the differences by which the target can lose messages.</param>
    public void Compare(TopicDescription source, TopicDescription target, Action<string> reportWeaker)
    {
        foreach ((Setting ours, Setting theirs) in SettingsOf(source).Zip(SettingsOf(target)))
        {
            if (ours.Text != theirs.Text)
            {
                Action<string> report = theirs.Strength < ours.Strength ? reportWeaker : context.Warn;
                report($"topic \"{source.Topic}\": {ours.Name} is {ours.Text} on the source but {theirs.Text} on the target");
            }
        }

        (string sourceHash, string targetHash) = (KeyHashOf(context.Source, source), KeyHashOf(context.Target, target));
        int partitions = target.Partitions.Count;
        if (partitions > source.Partitions.Count || (partitions > 1 && sourceHash != targetHash))
        {
            context.Warn(
                $"topic \"{source.Topic}\": producers on the target map keys to other partitions ({targetHash} modulo "
                + $"{partitions}, not {sourceHash} modulo {source.Partitions.Count}), "
                + "so a key's new messages can overtake its copies");
        }
    }

    /// <summary>Reports the guarantees that the target lacks, and warns about other Kafka configs, which depend on the cluster.</summary>
    public async Task CompareConfigsAsync(
        TopicDescription source, TopicDescription target, Action<string> reportWeaker, CancellationToken cancellationToken)
    {
        (TopicGuarantees guarantees, IReadOnlyDictionary<string, string> ours) =
            await context.Source.GetConfigsAsync(source, cancellationToken).ConfigureAwait(false);
        (TopicGuarantees given, IReadOnlyDictionary<string, string> theirs) =
            await context.Target.GetConfigsAsync(target, cancellationToken).ConfigureAwait(false);
        foreach (string difference in guarantees.FindWeaker(given))
        {
            reportWeaker($"topic \"{source.Topic}\": {difference}");
        }

        if (guarantees.MinInSync is null)
        {
            context.Warn($"topic \"{source.Topic}\": the source does not reveal its settings, so they are not copied");
        }

        foreach ((string name, string value) in ours.Except(theirs).Except(guarantees.ToConfigs()))
        {
            context.Warn($"topic \"{source.Topic}\": the config {name}={value} is not copied");
        }
    }

    /// <summary>On Kafka, each producer chooses its hash. This is the default of Java producers and of the bridge.</summary>
    private static string KeyHashOf(MirroredCluster side, TopicDescription topic) =>
        side.IsKafka ? "murmur2" : topic.KeyHash ?? "crc32c";

    /// <summary>
    /// Kafka reports retention limits for a compacted topic, but does not apply them. DeleteFinished is not copied, because the target
    /// may lack groups, and without it the limits would remove unfinished messages.
    /// </summary>
    private static bool HasRetention(TopicDescription topic) => topic.CleanupPolicy != CleanupPolicies.Compact && !topic.DeleteFinished;

    private Setting[] SettingsOf(TopicDescription topic)
    {
        const int DefaultBytes = MessageBatchLimits.PayloadBytesMax;
        int messageBytes = topic.MessageBytesMax is > DefaultBytes and < DefaultBytes + BatchOverheadBytes
            ? DefaultBytes
            : topic.MessageBytesMax;
        string policy = topic.CleanupPolicy ?? CleanupPolicies.Delete;

        // On Kafka, each producer sets acks, so only the guarantees can be compared.
        string acks = context.Source.IsKafka || context.Target.IsKafka ? nameof(Acks.Quorum) : topic.Acks;
        return
        [
            Limit("retentionMs", topic.RetentionMs),
            Limit("retentionBytes", topic.RetentionBytes),
            Limit("retentionMessages", topic.RetentionMessages),
            new("messageBytesMax", Text(messageBytes)),
            new("acks", acks, -(long)Enum.Parse<Acks>(acks, ignoreCase: true)),
            new("deleteFinished", topic.DeleteFinished ? "true" : "false", topic.DeleteFinished ? 0 : 1),
            new("cleanupPolicy", policy, policy == CleanupPolicies.Delete ? 1 : 0),
            new("tombstoneRetentionMs", Text(topic.TombstoneRetentionMs), topic.TombstoneRetentionMs),
            new("compactionLagMs", Text(topic.CompactionLagMs), topic.CompactionLagMs),
        ];

        Setting Limit(string name, long value) =>
            value > 0 && HasRetention(topic) ? new(name, Text(value), value) : new(name, "unlimited", long.MaxValue);

        static string Text(long? value) => value?.ToString(CultureInfo.InvariantCulture) ?? "unset";
    }

    private NewTopic ToNewTopic(TopicDescription topic)
    {
        // Kafka has neither retention by count nor acks per topic, and its size limit applies to whole batches.
        bool isWiber = !context.Target.IsKafka;
        bool isLarger = topic.MessageBytesMax > MessageBatchLimits.PayloadBytesMax + BatchOverheadBytes;
        return new NewTopic
        {
            Topic = topic.Topic,
            Partitions = topic.Partitions.Count,
            RetentionMs = HasRetention(topic) ? topic.RetentionMs : 0,
            RetentionBytes = HasRetention(topic) ? topic.RetentionBytes : 0,
            RetentionMessages = isWiber && HasRetention(topic) ? topic.RetentionMessages : 0,
            MessageBytesMax = isWiber ? Math.Min(topic.MessageBytesMax, MessageBatchLimits.PayloadBytesMax)
                : isLarger ? topic.MessageBytesMax : null,
            Acks = isWiber && !context.Source.IsKafka ? topic.Acks : null,
            KeyHash = !isWiber ? null : context.Source.IsKafka ? KeyHashOf(context.Source, topic) : topic.KeyHash,
            CleanupPolicy = topic.CleanupPolicy,
            TombstoneRetentionMs = topic.TombstoneRetentionMs,
            CompactionLagMs = topic.CompactionLagMs,
        };
    }

    /// <summary>A setting of a topic. With a lower strength, the topic keeps fewer messages.</summary>
    private readonly record struct Setting(string Name, string Text, long? Strength = null);
}
