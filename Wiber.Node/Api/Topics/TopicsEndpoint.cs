using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Topics;

/// <summary>
/// <c>GET /v1/topics</c> and <c>GET /v1/topics/{topic}</c>: the topics with their settings and partitions.
/// <c>POST /v1/topics</c>, <c>PATCH</c> and <c>DELETE /v1/topics/{topic}</c>: make, alter and delete them;
/// <c>DELETE /v1/topics/{topic}/messages</c>: deletes its messages, and with <c>/{offset}</c> one of them. Changes are answered by the leader when they are
/// committed.
/// </summary>
/// <remarks>
/// A topic is <c>{"topic", "partitions": [{"partition", "firstOffset", "endOffset", "messageCount"}], "messageCount", "bytes",
/// "retentionMs", "retentionBytes", "retentionMessages", "messageBytesMax", "acks", "cleanupPolicy"}</c>;
/// in the body of POST and PATCH
/// <c>partitions</c> is their number. Errors: 307 not_leader, 400 invalid_topic, 404 unknown_topic, unknown_partition,
/// unknown_message, 409 topic_exists, too_many_topics, too_many_partitions, 503 no_leader, overloaded, 504 outcome_unknown.
/// </remarks>
internal sealed class TopicsEndpoint(
    MessageBroker broker, ReadGate gate, TopicChanges changes, AdmissionControl admission, UsageMeter usage)
{
    public async Task HandleListAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "consistency");
        await gate.PassReadAsync(context);
        await gate.RequireCompleteListAsync(context.RequestAborted);
        var caller = Caller.Of(context.Request);
        TopicMetadata[] topics = [.. broker.ListTopics()
            .Where(each => caller.May(ClientAction.DescribeTopic, each.Name)).OrderBy(each => each.Name, StringComparer.Ordinal)];
        await JsonAnswer.WriteAsync(context.Response, new TopicList { Topics = Describe(topics, caller) }, WiberJsonContext.Default.TopicList);
    }

    public async Task HandleOneAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "consistency");
        string name = Query.Topic(context);
        await gate.PassReadAsync(context);
        if (broker.FindConfig(name) is null)
        {
            await gate.ConfirmAbsenceAsync(context.RequestAborted);
        }

        TopicMetadata topic = broker.FindTopic(name) ?? throw new ProblemException(Problem.UnknownTopic(name));
        await RespondAsync(context, topic);
    }

    public async Task HandleCreateAsync(HttpContext context)
    {
        NewTopic wanted = await SmallBody.ReadAsync(context.Request, RequestJsonContext.Default.NewTopic, Invalid);
        var caller = Caller.Of(context.Request);
        bool hasSettings = wanted != new NewTopic { Topic = wanted.Topic };
        admission.Require(new Operation(caller, hasSettings ? ClientAction.CreateTopic : ClientAction.AutoCreateTopic, wanted.Topic));
        CompactionSettings.RequireEffective(TopicConfig.Default, wanted);
        (TopicMetadata topic, bool isNew) = await changes.CreateAsync(caller, wanted);
        context.Response.StatusCode = isNew ? StatusCodes.Status201Created : StatusCodes.Status200OK;
        await RespondAsync(context, topic);
    }

    public async Task HandleAlterAsync(HttpContext context)
    {
        string name = Query.Topic(context);
        TopicSettings wanted = await SmallBody.ReadAsync(context.Request, RequestJsonContext.Default.TopicSettings, Invalid);
        if (broker.FindTopic(name) is { } known)
        {
            CompactionSettings.RequireEffective(known.Config, wanted);
        }

        TopicMetadata topic = await changes.AlterAsync(Caller.Of(context.Request), name, wanted, context.RequestAborted);
        await RespondAsync(context, topic);
    }

    public async Task HandleDeleteAsync(HttpContext context)
    {
        await changes.DeleteAsync(Caller.Of(context.Request), Query.Topic(context));
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    public async Task HandleEmptyAsync(HttpContext context)
    {
        await changes.EmptyAsync(Caller.Of(context.Request), Query.Topic(context), context.RequestAborted);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    public async Task HandleDeleteMessageAsync(HttpContext context)
    {
        string topic = Query.Topic(context);
        Query.AllowOnly(context.Request, "partition");
        int partition = Query.Partition(context.Request) ?? 0;
        await changes.DeleteMessageAsync(context, topic, partition, Query.Offset(context));
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static Problem Invalid(string detail) => TopicProblems.InvalidSettings(
        $"{detail}; expected {{\"topic\", \"partitions\"?, \"retentionMs\"?, \"retentionBytes\"?, \"retentionMessages\"?, "
        + $"\"messageBytesMax\"?, \"acks\"?, \"cleanupPolicy\"?, \"tombstoneRetentionMs\"?, \"compactionLagMs\"?, "
        + "\"keyHash\"?, \"deleteFinished\"?}, where ? marks an optional field");

    private Task RespondAsync(HttpContext context, TopicMetadata topic) => JsonAnswer.WriteAsync(
        context.Response, Describe([topic], Caller.Of(context.Request))[0], WiberJsonContext.Default.TopicDescription);

    private TopicDescription[] Describe(TopicMetadata[] topics, Caller caller)
    {
        Dictionary<int, TopicHold> holds = broker.FindHolds(topics, group => caller.May(ClientAction.DescribeGroup, group));
        IReadOnlyDictionary<int, SpaceUsage> spaces = usage.Topics;
        return [.. topics.Select(topic => Describe(topic, spaces.GetValueOrDefault(topic.Number), holds.GetValueOrDefault(topic.Number)))];
    }

    private TopicDescription Describe(TopicMetadata topic, SpaceUsage space, TopicHold hold)
    {
        TopicConfig config = topic.Config;
        var kafkaConfigs = config.Kafka.All.Where(each => !Kafka.TopicSetting.IsNative(each.Name)).ToDictionary(each => each.Name, each => each.Value);
        return new()
        {
            Topic = topic.Name,
            Partitions = [.. topic.Partitions.Select(Describe)],
            MessageCount = topic.Partitions.Sum(partition => partition.MessageCount),
            Bytes = broker.CountBytes(topic.Number),
            LiveBytes = space.LiveBytes,
            DiskBytes = space.Bytes,
            ReclaimableBytes = space.DeadBytes,
            RetentionMs = config.RetentionMs,
            RetentionBytes = config.RetentionBytes,
            RetentionMessages = config.RetentionMessages,
            MessageBytesMax = config.MessageBytesMax,
            Acks = AcksText.Of(config.Acks),
            CleanupPolicy = CompactionSettings.PolicyOf(config),
            TombstoneRetentionMs = config.Compaction?.TombstoneRetentionMs,
            CompactionLagMs = config.Compaction?.LagMs,
            DeleteFinished = config.DeletesFinished,
            HeldBy = config.DeletesFinished ? hold.Group : null,
            UnclaimedCount = config.DeletesFinished ? hold.UnclaimedCount : 0,
            KeyHash = config.KeyHash == KeyHashKind.Crc32C ? null : KeyHashText.Of(config.KeyHash),
            KafkaConfigs = kafkaConfigs.Count == 0 ? null : kafkaConfigs,
        };
    }

    private static PartitionDescription Describe(PartitionMetadata partition) => new()
    {
        Partition = partition.Partition,
        FirstOffset = partition.FirstOffset,
        EndOffset = partition.EndOffset,
        HighWatermark = partition.UnstableCount > 0 ? partition.EndOffset + partition.UnstableCount : null,
        MessageCount = partition.MessageCount,
    };
}

/// <summary>Puts the settings that a client gives over those that there are.</summary>
internal static class TopicConfigReader
{
    /// <exception cref="ProblemException">A setting cannot be; the detail names it.</exception>
    public static TopicConfig Merge(TopicConfig config, TopicSettings settings) => config with
    {
        Partitions = (int)Check(settings.Partitions, "partitions", 1, BrokerLimits.PartitionsPerTopic, config.Partitions),
        RetentionMs = Check(settings.RetentionMs, "retentionMs", 0, TopicConfig.RetentionMsMax, config.RetentionMs),
        RetentionBytes = Check(settings.RetentionBytes, "retentionBytes", 0, long.MaxValue, config.RetentionBytes),
        RetentionMessages = Check(settings.RetentionMessages, "retentionMessages", 0, long.MaxValue, config.RetentionMessages),
        MessageBytesMax = (int)Check(
            settings.MessageBytesMax, "messageBytesMax", 1, MessageBatchLimits.PayloadBytesMax, config.MessageBytesMax),
        DeletesFinished = settings.DeleteFinished ?? config.DeletesFinished,
        Compaction = CompactionSettings.Merge(config, settings),
        KeyHash = settings.KeyHash is null ? config.KeyHash : KeyHashText.Parse(settings.KeyHash),
        Acks = settings.Acks is null ? config.Acks
            : AcksText.TryParse(settings.Acks, out TopicAcks acks) ? acks
            : throw new ProblemException(TopicProblems.InvalidSettings(
                $"acks must be one of {string.Join(", ", AcksText.All)}, not \"{settings.Acks}\"")),
    };

    /// <exception cref="ProblemException">The value is out of range.</exception>
    public static long Check(long? value, string name, long min, long max, long otherwise) =>
        value is null ? otherwise
        : value >= min && value <= max ? value.Value
        : throw new ProblemException(TopicProblems.InvalidSettings($"{name} must be between {min} and {max}, not {value}"));
}
