using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Client.Mirroring;

/// <summary>Creates topics on the target with the source's settings, and warns about every setting that differs.</summary>
internal sealed class MirroredTopics(MirrorContext context)
{
    /// <summary>Kafka's default limit is 1 MiB plus the overhead of a batch.</summary>
    private const int BatchOverheadBytes = 1_024;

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
            NewTopic topic = ToNewTopic(source);
            try
            {
                await client.CreateTopicAsync(topic, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error)
                when (topic.KeyHash is not null && (error.IsOfRequestItself || error.Code == "not_ready"))
            {
                // Release 0.2.0 has only one key hash. The comparison warns of that.
                await client.CreateTopicAsync(topic with { KeyHash = null }, cancellationToken).ConfigureAwait(false);
            }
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
    public void Compare(TopicDescription source, TopicDescription target)
    {
        foreach (((string name, string ours), (_, string theirs)) in SettingsOf(source).Zip(SettingsOf(target)))
        {
            if (ours != theirs)
            {
                context.Warn($"topic \"{source.Topic}\": {name} is {ours} on the source but {theirs} on the target");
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

    /// <summary>Warns about the Kafka configs that the target lacks. They depend on the cluster, so none is copied.</summary>
    public async Task CompareConfigsAsync(TopicDescription source, TopicDescription target, CancellationToken cancellationToken)
    {
        IReadOnlyDictionary<string, string>? ours =
            await context.Source.GetConfigsAsync(source, cancellationToken).ConfigureAwait(false);
        IReadOnlyDictionary<string, string>? theirs =
            ours?.Count > 0 ? await context.Target.GetConfigsAsync(target, cancellationToken).ConfigureAwait(false) : null;
        if (ours is null)
        {
            context.Warn($"topic \"{source.Topic}\": the source does not reveal its settings, so they are not copied");
            return;
        }

        foreach ((string name, string value) in ours.Where(each => theirs?.GetValueOrDefault(each.Key) != each.Value))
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

    private static (string Name, string Value)[] SettingsOf(TopicDescription topic)
    {
        const int DefaultBytes = MessageBatchLimits.PayloadBytesMax;
        int messageBytes = topic.MessageBytesMax is > DefaultBytes and < DefaultBytes + BatchOverheadBytes
            ? DefaultBytes
            : topic.MessageBytesMax;
        return
        [
            ("retentionMs", Limit(topic.RetentionMs)),
            ("retentionBytes", Limit(topic.RetentionBytes)),
            ("retentionMessages", Limit(topic.RetentionMessages)),
            ("messageBytesMax", Text(messageBytes)),
            ("acks", topic.Acks),
            ("deleteFinished", topic.DeleteFinished ? "true" : "false"),
            ("cleanupPolicy", topic.CleanupPolicy ?? CleanupPolicies.Delete),
            ("tombstoneRetentionMs", Text(topic.TombstoneRetentionMs)),
            ("compactionLagMs", Text(topic.CompactionLagMs)),
        ];

        string Limit(long value) => value > 0 && HasRetention(topic) ? Text(value) : "unlimited";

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
            RetentionMs = HasRetention(topic) ? topic.RetentionMs : null,
            RetentionBytes = HasRetention(topic) ? topic.RetentionBytes : null,
            RetentionMessages = isWiber && HasRetention(topic) ? topic.RetentionMessages : null,
            MessageBytesMax = isWiber ? Math.Min(topic.MessageBytesMax, MessageBatchLimits.PayloadBytesMax)
                : isLarger ? topic.MessageBytesMax : null,
            Acks = isWiber ? topic.Acks : null,
            KeyHash = !isWiber ? null : context.Source.IsKafka ? KeyHashOf(context.Source, topic) : topic.KeyHash,

            // Older nodes reject the field.
            CleanupPolicy = topic.CleanupPolicy == CleanupPolicies.Delete ? null : topic.CleanupPolicy,
            TombstoneRetentionMs = topic.TombstoneRetentionMs,
            CompactionLagMs = topic.CompactionLagMs,
        };
    }
}
