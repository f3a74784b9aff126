using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Kafka;

/// <summary>Creates, grows and deletes topics, and deletes their first messages, on the leader.</summary>
internal sealed class TopicsHandler(
    LiveSettings settings, MessageBroker broker, ReplicaLoop loop, KafkaCluster cluster, TopicChanges topics)
{
    private const int ByDefault = -1;
    private const long ToTheEnd = -1;
    private const sbyte SetForTopic = 1;
    private const sbyte DefaultConfig = 5;

    private readonly TopicConfigEdit _edit = new(loop);

    public async ValueTask<CreateTopicsResponse> CreateAsync(CreateTopicsRequest request, KafkaCall call)
    {
        var results = new List<CreateTopicsResponse.CreatableTopicResult>();
        foreach (CreateTopicsRequest.CreatableTopic topic in request.Topics)
        {
            var result = new CreateTopicsResponse.CreatableTopicResult { Name = topic.Name };
            (result.ErrorCode, result.ErrorMessage) = await TryAsync(call, topic.Name, async () =>
            {
                call.RequireFirstChange(topic.Name);
                TopicConfig config = Read(topic);
                (TopicMetadata? created, bool isNew) =
                    await topics.CreateAsync(
                        call.Access.Caller, new CreateTopic(topic.Name, config), request.ValidateOnly, call.Ended);
                if (!isNew)
                {
                    throw new ProblemException(TopicProblems.Exists(topic.Name));
                }

                result.TopicId = created is null ? Guid.Empty : KafkaCluster.TopicId(created.Number);
                result.NumPartitions = config.Partitions;
                result.ReplicationFactor = (short)loop.Status.Membership.Members.Count;
                result.Configs = Describe(config);
                call.Memory.ReserveResponse(TopicSetting.All.Count);
            });
            results.Add(result);
        }

        return new CreateTopicsResponse { Topics = results };
    }

    public async ValueTask<DeleteTopicsResponse> DeleteAsync(DeleteTopicsRequest request, KafkaCall call)
    {
        // From version 6 on a topic is named by its name or its id.
        IEnumerable<(string? Name, Guid Id)> named = request.Topics.Select(topic => (topic.Name, topic.TopicId));
        IEnumerable<(string? Name, Guid Id)> all = named.Concat(request.TopicNames.Select(name => ((string?)name, Guid.Empty)));
        KafkaError unknownId = named.Any(topic => topic.Name is null && cluster.FindTopic(topic.Id) is null)
            ? await cluster.ConfirmUnknownIdAsync(call.Ended)
            : KafkaError.UnknownTopicId;
        KafkaException NotFound(Guid id) => unknownId == KafkaError.UnknownTopicId
            ? new KafkaException(unknownId, $"no topic has the id {id}")
            : new KafkaException(KafkaError.NotController, "this node is not the leader, or is not up to date; retry shortly");
        var results = new List<DeleteTopicsResponse.DeletableTopicResult>();
        foreach ((string? given, Guid id) in all.Distinct())
        {
            string? name = given ?? cluster.FindTopic(id);
            if (given is null && name is not null && !call.May(ClientAction.DescribeTopic, name))
            {
                // The response must not reveal the topic's name.
                results.Add(new() { Name = null, TopicId = id, ErrorCode = (short)KafkaError.TopicAuthorizationFailed });
                continue;
            }

            var result = new DeleteTopicsResponse.DeletableTopicResult { Name = name, TopicId = id };
            (result.ErrorCode, result.ErrorMessage) = await TryAsync(call, name, () => name is null
                ? throw NotFound(id)
                : topics.DeleteAsync(call.Access.Caller, name));
            results.Add(result);
        }

        return new DeleteTopicsResponse { Responses = results };
    }

    public async ValueTask<CreatePartitionsResponse> GrowAsync(CreatePartitionsRequest request, KafkaCall call)
    {
        var results = new List<CreatePartitionsResponse.CreatePartitionsTopicResult>();
        foreach (CreatePartitionsRequest.CreatePartitionsTopic topic in request.Topics)
        {
            var result = new CreatePartitionsResponse.CreatePartitionsTopicResult { Name = topic.Name };
            (result.ErrorCode, result.ErrorMessage) = await TryAsync(call, topic.Name, async () =>
            {
                call.RequireFirstChange(topic.Name);
                await topics.AlterAsync(
                    call.Access.Caller, topic.Name, config => Grow(config, topic), request.ValidateOnly, call.Ended);
            });
            results.Add(result);
        }

        return new CreatePartitionsResponse { Results = results };
    }

    public async ValueTask<DeleteRecordsResponse> DeleteRecordsAsync(DeleteRecordsRequest request, KafkaCall call)
    {
        Task<KafkaError>? confirmed = null;
        var results = new List<DeleteRecordsResponse.DeleteRecordsTopicResult>();
        foreach (DeleteRecordsRequest.DeleteRecordsTopic topic in request.Topics)
        {
            var partitions = new List<DeleteRecordsResponse.DeleteRecordsPartitionResult>();
            foreach (DeleteRecordsRequest.DeleteRecordsPartition partition in topic.Partitions)
            {
                var result = new DeleteRecordsResponse.DeleteRecordsPartitionResult { PartitionIndex = partition.PartitionIndex };
                (result.ErrorCode, _) = await TryAsync(
                    call,
                    topic.Name,
                    async () => result.LowWatermark = await DeleteRecordsAsync(
                        topic.Name, partition.PartitionIndex, partition.Offset, call, confirmed ??= cluster.ConfirmAsync(call.Ended).AsTask()));
                partitions.Add(result);
            }

            results.Add(new() { Name = topic.Name, Partitions = partitions });
        }

        return new DeleteRecordsResponse { Topics = results };
    }

    private async Task<long> DeleteRecordsAsync(string topic, int partition, long before, KafkaCall call, Task<KafkaError> confirmed)
    {
        KafkaError refusal = cluster.Leader.IsHere ? await confirmed : KafkaError.NotLeaderOrFollower;
        if (refusal != KafkaError.None)
        {
            throw new KafkaException(refusal, "this node is not the leader, or has not yet confirmed its leadership; retry shortly");
        }

        if (broker.FindTopic(topic) is not { } known || broker.FindBounds(topic, partition) is not { } bounds)
        {
            throw new KafkaException(KafkaError.UnknownTopicOrPartition, $"partition {partition} of topic \"{topic}\" does not exist");
        }

        if (known.Config.Compaction is { HasRetention: false })
        {
            throw new KafkaException(
                KafkaError.PolicyViolation,
                $"topic \"{topic}\" has cleanup.policy=compact, which forbids DeleteRecords; "
                + "set cleanup.policy=compact,delete first");
        }

        long first = before == ToTheEnd ? bounds.EndOffset : before;
        if (first < 0 || first > bounds.EndOffset)
        {
            throw new KafkaException(
                KafkaError.OffsetOutOfRange, $"offset {first} is out of range: the partition's end offset is {bounds.EndOffset}");
        }

        if (first <= bounds.FirstOffset)
        {
            return bounds.FirstOffset;
        }

        await topics.TrimAsync(call.Access.Caller, topic, [new PartitionBeginning(known.Number, partition, first)]);
        return broker.FindBounds(topic, partition)?.FirstOffset ?? first;
    }

    private TopicConfig Read(CreateTopicsRequest.CreatableTopic topic)
    {
        int members = loop.Status.Membership.Members.Count;
        if (topic.ReplicationFactor is 0 or < ByDefault || topic.ReplicationFactor > members)
        {
            throw new KafkaException(
                KafkaError.InvalidReplicationFactor,
                $"replication factor {topic.ReplicationFactor} is invalid: Wiber replicates every topic to all {members} nodes; "
                + $"specify {members}, or -1 for the default");
        }

        int partitions = topic.Assignments.Count > 0 ? topic.Assignments.Count : topic.NumPartitions;
        partitions = partitions == ByDefault ? settings.Topics.Partitions : partitions;
        RequirePartitions(partitions, min: 1);
        if (!topic.Assignments.Select(each => each.PartitionIndex).Order()
            .SequenceEqual(Enumerable.Range(0, topic.Assignments.Count)))
        {
            throw new KafkaException(
                KafkaError.InvalidReplicaAssignment, "the assigned partitions must be consecutive, starting at 0");
        }

        RequireReplicas(topic.Assignments.Select(each => each.BrokerIds));
        TopicConfig config = TopicDefaults.Of(topic.Name, partitions);
        return _edit.Apply(
            topic is { Assignments.Count: 0, NumPartitions: ByDefault } ? config : config with { Partitions = partitions },
            [.. topic.Configs.Select(each => new ConfigChange(each.Name, each.Value))]);
    }

    private TopicConfig Grow(TopicConfig config, CreatePartitionsRequest.CreatePartitionsTopic topic)
    {
        RequirePartitions(topic.Count, min: config.Partitions + 1);
        if (topic.Assignments is { Count: > 0 } assignments && assignments.Count != topic.Count - config.Partitions)
        {
            throw new KafkaException(
                KafkaError.InvalidReplicaAssignment,
                $"the request adds {topic.Count - config.Partitions} partitions, but assigns {assignments.Count}");
        }

        RequireReplicas(topic.Assignments?.Select(each => each.BrokerIds) ?? []);
        return config with { Partitions = topic.Count };
    }

    private static void RequirePartitions(int count, int min)
    {
        if (count < min || count > BrokerLimits.PartitionsPerTopic)
        {
            throw new KafkaException(
                KafkaError.InvalidPartitions,
                $"the partition count must be at least {min} and at most {BrokerLimits.PartitionsPerTopic}, not {count}");
        }
    }

    /// <summary>Validates replica assignments. They have no effect, because every node has every partition.</summary>
    private void RequireReplicas(IEnumerable<IReadOnlyList<int>> assignments)
    {
        int[] brokers = [.. cluster.Nodes.Select(each => each.NodeId)];
        if (assignments.Any(replicas => replicas.Count == 0 || replicas.Intersect(brokers).Count() < replicas.Count))
        {
            throw new KafkaException(
                KafkaError.InvalidReplicaAssignment,
                $"a replica assignment must list one or more of the brokers {string.Join(", ", brokers)}, each at most once");
        }
    }

    private CreateTopicsResponse.CreatableTopicConfigs[] Describe(TopicConfig config) =>
    [
        .. from setting in TopicSetting.All
           let found = _edit.Read(setting, config)
           select new CreateTopicsResponse.CreatableTopicConfigs
           {
               Name = setting.Name, Value = found.Value, ConfigSource = found.IsSet ? SetForTopic : DefaultConfig,
           },
    ];

    private static async ValueTask<(short Error, string? Text)> TryAsync(KafkaCall call, string? topic, Func<Task> change)
    {
        try
        {
            call.Require(topic);
            await change();
            return ((short)KafkaError.None, null);
        }
        catch (KafkaException exception)
        {
            return ((short)exception.Error, call.ErrorMessage(exception.Message));
        }
        catch (ProblemException exception) when (exception.Problem.Code == WiberErrorCodes.TopicExists)
        {
            return ((short)KafkaError.TopicAlreadyExists, call.ErrorMessage($"Topic '{topic}' already exists."));
        }
        catch (ProblemException exception)
        {
            return ((short)KafkaProblems.OfTopic(exception.Problem), call.ErrorMessage(exception.Message));
        }
    }
}
