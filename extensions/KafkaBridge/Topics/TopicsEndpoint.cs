using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Admin.Mirroring;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using TopicDescription = Wiber.Client.Api.TopicDescription;

namespace Wiber.Kafka.Topics;

/// <summary>Lists, describes, makes, alters and deletes topics of a Kafka cluster, in the documents of Wiber's API.</summary>
internal sealed class TopicsEndpoint(KafkaConnection kafka, TopicOffsets offsets, TopicConfigs topicConfigs)
{
    private const string RetentionMs = "retention.ms";
    private const string RetentionBytes = "retention.bytes";
    private const string MessageBytesMax = TopicConfigs.MessageBytesMax;
    private const string CleanupPolicy = "cleanup.policy";
    private const string TombstoneRetentionMs = "delete.retention.ms";
    private const string CompactionLagMs = "min.compaction.lag.ms";

    /// <summary>What brokers keep for themselves.</summary>
    private const string InternalPrefix = "__";

    /// <summary>How long the brokers may take to tell each other of a change.</summary>
    private static readonly TimeSpan SpreadTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan SpreadPause = TimeSpan.FromMilliseconds(50);

    /// <summary>The configs that a <see cref="TopicDescription"/> includes.</summary>
    public static IReadOnlyList<string> Configs { get; } =
        [RetentionMs, RetentionBytes, MessageBytesMax, CleanupPolicy, TombstoneRetentionMs, CompactionLagMs];

    public async Task ListAsync(HttpContext context)
    {
        Metadata metadata = await Task.Run(() => kafka.Admin.GetMetadata(KafkaTimes.Answer), context.RequestAborted);
        TopicMetadata[] topics =
        [
            .. metadata.Topics.Where(topic => !topic.Topic.StartsWith(InternalPrefix, StringComparison.Ordinal) && !topic.Error.IsError)
                .OrderBy(topic => topic.Topic, StringComparer.Ordinal),
        ];
        var list = new TopicList { Topics = topics.Length == 0
            ? []
            : await DescribeAsync(topics, await offsets.FindOnlineAsync(topics)) };
        await context.Response.WriteAsJsonAsync(list, WiberJsonContext.Default.TopicList, cancellationToken: context.RequestAborted);
    }

    public async Task DescribeAsync(HttpContext context, string topic) => await WriteAsync(context, await DescribeAsync(topic));

    public async Task CreateAsync(HttpContext context)
    {
        NewTopic wanted = await ReadAsync(context, WiberJsonContext.Default.NewTopic);
        RefuseOwnSettings(wanted);
        var topic = new TopicSpecification
        {
            Name = wanted.Topic,

            // -1 selects the brokers' default.
            NumPartitions = wanted.Partitions ?? -1,
            Configs = ToConfigs(wanted),
        };
        if (wanted is { Topic: TopicName.MirrorCheckpoints, CleanupPolicy: CleanupPolicies.Compact })
        {
            // A mirror reads the whole topic when it starts, and Kafka compacts only closed segments. Confluent Cloud allows no less.
            topic.Configs["segment.bytes"] = $"{50 << 20}";
        }

        string? guarantees = context.Request.Query["guarantees"];
        try
        {
            await CreateAsync(topic, guarantees is null ? null : JsonSerializer.Deserialize(guarantees, KafkaTopicJsonContext.Default.TopicGuarantees));
        }
        catch (CreateTopicsException error) when (error.Results.Any(each => each.Error.Code == ErrorCode.TopicAlreadyExists))
        {
            TopicDescription there = await DescribeAsync(wanted.Topic);
            if (!IsLike(there, wanted))
            {
                throw new BridgeProblem(
                    StatusCodes.Status409Conflict,
                    "topic_exists",
                    $"topic \"{wanted.Topic}\" already exists with different settings; alter the topic, or choose another name");
            }
        }

        topicConfigs.Forget(wanted.Topic);
        await WriteAsync(context, await WaitForAsync(wanted.Topic, _ => true));
    }

    public async Task AlterAsync(HttpContext context, string topic)
    {
        TopicSettings changes = await ReadAsync(context, WiberJsonContext.Default.TopicSettings);
        RefuseOwnSettings(changes);
        int partitions = (await offsets.FindAsync(topic)).Partitions.Count;
        Dictionary<string, string> configs = ToConfigs(changes);
        if (configs.Count > 0)
        {
            var resource = new ConfigResource { Type = ResourceType.Topic, Name = topic };
            List<ConfigEntry> entries =
            [
                .. configs.Select(each => new ConfigEntry
                {
                    Name = each.Key, Value = each.Value, IncrementalOperation = AlterConfigOpType.Set,
                }),
            ];
            await kafka.Admin.IncrementalAlterConfigsAsync(
                new Dictionary<ConfigResource, List<ConfigEntry>> { [resource] = entries },
                new IncrementalAlterConfigsOptions { RequestTimeout = KafkaTimes.Change });
            topicConfigs.Forget(topic);
        }

        if (changes.Partitions is { } count && count != partitions)
        {
            await kafka.Admin.CreatePartitionsAsync(
                [new PartitionsSpecification { Topic = topic, IncreaseTo = count }],
                new CreatePartitionsOptions { RequestTimeout = KafkaTimes.Change });
            offsets.Forget(topic);
        }

        await WriteAsync(context, await WaitForAsync(topic, there => IsLike(there, changes)));
    }

    public async Task DeleteAsync(HttpContext context, string topic)
    {
        await kafka.Admin.DeleteTopicsAsync([topic], new DeleteTopicsOptions { RequestTimeout = KafkaTimes.Change });
        offsets.Forget(topic);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static Task WriteAsync(HttpContext context, TopicDescription topic) => context.Response.WriteAsJsonAsync(
        topic, WiberJsonContext.Default.TopicDescription, cancellationToken: context.RequestAborted);

    private static async Task<T> ReadAsync<T>(HttpContext context, JsonTypeInfo<T> type) =>
        await context.Request.ReadFromJsonAsync(DurationFields.AddTo(type), context.RequestAborted) ?? throw BridgeProblem.Invalid(
            "the request body must be a JSON object, not null");

    private static void RefuseOwnSettings(TopicSettings settings)
    {
        if (settings.RetentionMessages > 0)
        {
            throw BridgeProblem.NeedsWiber(
                "Apache Kafka retains messages by age and size only; retention by message count requires a Wiber cluster");
        }

        if (settings.DeleteFinished is true)
        {
            throw BridgeProblem.NeedsWiber(
                "Apache Kafka retains messages by age and size only; deleting finished messages requires a Wiber cluster");
        }

        if (settings.Acks is not null)
        {
            throw BridgeProblem.NeedsWiber(
                "Apache Kafka has no acks setting for a topic, because each producer sets acks; this setting requires a Wiber cluster");
        }
    }

    private static Dictionary<string, string> ToConfigs(TopicSettings settings)
    {
        var configs = new Dictionary<string, string>();
        Add(RetentionMs, settings.RetentionMs is 0 ? -1 : settings.RetentionMs);
        Add(RetentionBytes, settings.RetentionBytes is 0 ? -1 : settings.RetentionBytes);
        Add(MessageBytesMax, settings.MessageBytesMax);
        Add(TombstoneRetentionMs, settings.TombstoneRetentionMs);
        Add(CompactionLagMs, settings.CompactionLagMs);
        if (settings.CleanupPolicy is { } policy)
        {
            configs[CleanupPolicy] = policy;
        }

        return configs;

        void Add(string name, long? value)
        {
            if (value is { } number)
            {
                configs[name] = number.ToString(CultureInfo.InvariantCulture);
            }
        }
    }

    private static bool IsLike(TopicDescription there, TopicSettings wanted) =>
        (wanted.Partitions ?? there.Partitions.Count) == there.Partitions.Count
        && (wanted.RetentionMs ?? there.RetentionMs) == there.RetentionMs
        && (wanted.RetentionBytes ?? there.RetentionBytes) == there.RetentionBytes
        && (wanted.MessageBytesMax ?? there.MessageBytesMax) == there.MessageBytesMax
        && (wanted.CleanupPolicy ?? there.CleanupPolicy) == there.CleanupPolicy
        && (wanted.TombstoneRetentionMs ?? there.TombstoneRetentionMs) == there.TombstoneRetentionMs
        && (wanted.CompactionLagMs ?? there.CompactionLagMs) == there.CompactionLagMs;

    /// <summary>Creates a topic with as many of a mirror's guarantees as the brokers allow, or with their defaults.</summary>
    private async Task CreateAsync(TopicSpecification topic, TopicGuarantees? guarantees)
    {
        int replicas = guarantees?.Replicas ?? 1;
        Dictionary<string, string> configs = topic.Configs = topic.Configs.Concat(guarantees?.ToConfigs() ?? []).ToDictionary();
        while (true)
        {
            // The brokers' defaults are never weaker than one replica.
            topic.ReplicationFactor = (short)(replicas > 1 ? replicas : -1);
            if (replicas <= 1)
            {
                configs.Remove(TopicGuarantees.MinInSyncConfig);
            }

            try
            {
                await kafka.Admin.CreateTopicsAsync([topic], new CreateTopicsOptions { RequestTimeout = KafkaTimes.Change });
                return;
            }
            catch (CreateTopicsException error)
                when (replicas > 1 && error.Results[0].Error.Code is ErrorCode.InvalidReplicationFactor or ErrorCode.PolicyViolation)
            {
                replicas--;
                configs[TopicGuarantees.MinInSyncConfig] = $"{TopicGuarantees.Majority(replicas)}";
            }
            catch (CreateTopicsException error)
                when (error.Results[0].Error.Code == ErrorCode.InvalidConfig && configs.ContainsKey(TopicGuarantees.AfterConfig))
            {
                // Kafka before 3.6 lacks these limits.
                configs.Remove(TopicGuarantees.AfterConfig);
                configs.Remove(TopicGuarantees.BeforeConfig);
            }
        }
    }

    /// <summary>Describes a topic as soon as the broker that is asked has heard of a change.</summary>
    private async Task<TopicDescription> WaitForAsync(string topic, Func<TopicDescription, bool> hasHeard)
    {
        long start = Environment.TickCount64;
        while (true)
        {
            try
            {
                TopicDescription there = await DescribeAsync(topic);
                if (hasHeard(there) || Environment.TickCount64 - start > SpreadTimeout.TotalMilliseconds)
                {
                    return there;
                }
            }
            catch (Exception error) when (
                error is BridgeProblem or KafkaException && Environment.TickCount64 - start < SpreadTimeout.TotalMilliseconds)
            {
                // A new topic has no leaders for a moment, or is not known everywhere.
            }

            await Task.Delay(SpreadPause);
        }
    }

    /// <summary>Unlike the listing, fails if a partition is offline: callers such as the mirror act on these offsets.</summary>
    private async Task<TopicDescription> DescribeAsync(string topic)
    {
        TopicMetadata found = await offsets.FindAsync(topic);
        TopicPartition[] partitions = [.. found.Partitions.Select(each => new TopicPartition(topic, each.PartitionId))];
        TopicOffsets.RequireLeaders([found], partitions);
        Task<IReadOnlyDictionary<TopicPartition, long>> beginnings = offsets.FindAsync(partitions, OffsetSpec.Earliest());
        IReadOnlyDictionary<TopicPartition, long> ends = await offsets.FindAsync(partitions, OffsetSpec.Latest());
        IReadOnlyDictionary<TopicPartition, long> firsts = await beginnings;
        return (await DescribeAsync(
            [found], partitions.ToDictionary(each => each, each => new OffsetRange(firsts[each], ends[each]))))[0];
    }

    private async Task<IReadOnlyList<TopicDescription>> DescribeAsync(
        IReadOnlyList<TopicMetadata> topics, Dictionary<TopicPartition, OffsetRange> ranges)
    {
        ILookup<string, ConfigEntryResult> configs = await topicConfigs.ReadAsync(topics.Select(topic => topic.Topic));
        return [.. topics.Select(topic => Describe(topic, ranges, configs[topic.Topic]))];
    }

    private static TopicDescription Describe(
        TopicMetadata topic, Dictionary<TopicPartition, OffsetRange> ranges, IEnumerable<ConfigEntryResult> entries)
    {
        Dictionary<string, string> configs = entries.ToDictionary(each => each.Name, each => each.Value);
        long? Number(string name) =>
            long.TryParse(configs.GetValueOrDefault(name), CultureInfo.InvariantCulture, out long number) ? number : null;

        string policy = configs.GetValueOrDefault(CleanupPolicy) ?? CleanupPolicies.Delete;
        bool isCompacted = policy.Contains(CleanupPolicies.Compact, StringComparison.Ordinal);
        PartitionDescription[] partitions =
        [
            .. topic.Partitions.Select(each => new TopicPartition(topic.Topic, each.PartitionId)).OrderBy(each => each.Partition.Value)
                .Select(each => new PartitionDescription
                {
                    Partition = each.Partition,
                    Offline = !ranges.TryGetValue(each, out OffsetRange range),
                    FirstOffset = range.First,
                    EndOffset = range.End,
                    MessageCount = TopicDescription.UnknownCount,
                }),
        ];
        return new TopicDescription
        {
            Topic = topic.Topic,
            Partitions = partitions,
            MessageCount = TopicDescription.UnknownCount,
            RetentionMs = Math.Max(0, Number(RetentionMs) ?? 0),
            RetentionBytes = Math.Max(0, Number(RetentionBytes) ?? 0),
            MessageBytesMax = (int)(Number(MessageBytesMax) ?? MessageBatchLimits.PayloadBytesMax),
            Acks = TopicConfigs.GuaranteesOf(topic, configs).IsQuorum ? "quorum" : "leader",
            CleanupPolicy = !isCompacted ? CleanupPolicies.Delete
                : policy.Contains(CleanupPolicies.Delete, StringComparison.Ordinal) ? CleanupPolicies.CompactAndDelete
                : CleanupPolicies.Compact,
            TombstoneRetentionMs = isCompacted ? Number(TombstoneRetentionMs) : null,
            CompactionLagMs = isCompacted ? Number(CompactionLagMs) : null,
        };
    }
}
