using Wiber.Client.Api;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Retention;
using TopicDescription = Wiber.Node.Broker.Topics.TopicDescription;

namespace Wiber.Node.Api.Kafka;

/// <summary>Makes, grows and deletes topics, and removes their first messages. Clients ask the leader for it.</summary>
internal sealed class TopicsAnswer(
    NodeContext node, KafkaCluster cluster, TopicChanges topics, ConfigsAnswer configs, LogProposer proposer)
{
    private const int ByDefault = -1;
    private const long ToTheEnd = -1;

    public async ValueTask<CreateTopicsResponse> CreateAsync(CreateTopicsRequest request, KafkaCall call)
    {
        var results = new List<CreateTopicsResponse.CreatableTopicResult>();
        foreach (CreateTopicsRequest.CreatableTopic topic in request.Topics)
        {
            var result = new CreateTopicsResponse.CreatableTopicResult { Name = topic.Name };
            (result.ErrorCode, result.ErrorMessage) = await TryAsync(call, topic.Name, async () =>
            {
                call.RequireFirstChange(topic.Name);
                NewTopic wanted = Read(topic);
                if (request.ValidateOnly)
                {
                    RequireNew(topic.Name);
                    return;
                }

                (TopicDescription made, bool isNew) = await topics.CreateAsync(call.Access.Caller, wanted);
                if (!isNew)
                {
                    RequireNew(topic.Name);
                }

                result.TopicId = KafkaCluster.TopicId(made.Number);
                result.NumPartitions = made.Partitions.Count;
                result.ReplicationFactor = (short)node.Loop.Status.Membership.Members.Count;
                result.Configs = [];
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
                ? throw new KafkaException(KafkaError.UnknownTopicId, $"no topic has the id {id}")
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
                int count = node.Broker.FindTopic(topic.Name)?.Partitions.Count ?? 0;
                if (count >= topic.Count)
                {
                    throw new KafkaException(
                        KafkaError.InvalidPartitions,
                        $"topic \"{topic.Name}\" already has {count} partitions; the new partition count must be higher");
                }

                if (!request.ValidateOnly)
                {
                    await topics.AlterAsync(call.Access.Caller, topic.Name, new TopicSettings { Partitions = topic.Count }, call.Ended);
                }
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
        KafkaError refusal = await confirmed;
        if (refusal != KafkaError.None)
        {
            throw new KafkaException(refusal, "this node is not the leader, or has not yet confirmed its leadership; retry shortly");
        }

        if (node.Broker.FindTopic(topic) is not { } known || node.Broker.FindBounds(topic, partition) is not { } bounds)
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

        await proposer.ProposeAsync(new TrimPartitions([new PartitionBeginning(known.Number, partition, first)]), call.Access.Caller);
        return node.Broker.FindBounds(topic, partition)?.FirstOffset ?? first;
    }

    private NewTopic Read(CreateTopicsRequest.CreatableTopic topic)
    {
        int members = node.Loop.Status.Membership.Members.Count;
        if (topic.ReplicationFactor is 0 or < ByDefault || topic.ReplicationFactor > members)
        {
            throw new KafkaException(
                KafkaError.InvalidReplicationFactor,
                $"replication factor {topic.ReplicationFactor} is invalid: Wiber replicates every topic to all {members} nodes; "
                + $"specify {members}, or -1 for the default");
        }

        int partitions = topic.Assignments.Count > 0 ? topic.Assignments.Count : topic.NumPartitions;
        if (partitions is 0 or < ByDefault)
        {
            throw new KafkaException(KafkaError.InvalidPartitions, $"a topic must have at least one partition, not {partitions}");
        }

        TopicSettings settings = configs.Read(new TopicSettings(), topic.Configs.Select(each => (each.Name, each.Value)));
        return new NewTopic
        {
            Topic = topic.Name,
            Partitions = partitions == ByDefault ? null : partitions,
            RetentionMs = settings.RetentionMs,
            RetentionBytes = settings.RetentionBytes,
            RetentionMessages = settings.RetentionMessages,
            MessageBytesMax = settings.MessageBytesMax,
            CleanupPolicy = settings.CleanupPolicy,
            TombstoneRetentionMs = settings.TombstoneRetentionMs,
            CompactionLagMs = settings.CompactionLagMs,
        };
    }

    private void RequireNew(string topic)
    {
        if (node.Broker.FindTopic(topic) is not null)
        {
            throw new KafkaException(KafkaError.TopicAlreadyExists, $"topic \"{topic}\" already exists");
        }
    }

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
        catch (ProblemException exception)
        {
            return ((short)KafkaProblems.OfTopic(exception.Problem), call.ErrorMessage(exception.Message));
        }
    }
}
