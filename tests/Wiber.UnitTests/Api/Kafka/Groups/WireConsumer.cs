using Wiber.Node.Api.Kafka.Protocol;
using Request = Wiber.Node.Api.Kafka.Protocol.ConsumerGroupHeartbeatRequest;

namespace Wiber.UnitTests.Api.Kafka.Groups;

/// <summary>A KIP-848 consumer whose requests a test sends one by one. By default, its topic has the name of its group.</summary>
internal sealed class WireConsumer(KafkaConformance kafka, string group, string id, string? instanceId = null)
{
    private IReadOnlyList<ConsumerGroupHeartbeatResponse.TopicPartitions> _assigned = [];

    public int Epoch { get; set; }

    /// <summary>The last assignment, such as <c>0,1 0</c> for two topics.</summary>
    public string Assigned => string.Join(' ', _assigned.Select(topic => string.Join(',', topic.Partitions)));

    public Task<KafkaError> JoinAsync(Action<Request>? change = null) => BeatAsync(request =>
    {
        (request.MemberEpoch, request.RebalanceTimeoutMs) = (0, 300_000);
        (request.SubscribedTopicNames, request.TopicPartitions) = ([group], []);
        change?.Invoke(request);
    });

    public Task<KafkaError> AcknowledgeAsync() => BeatAsync(request => request.TopicPartitions =
        [.. _assigned.Select(
            topic => new Request.TopicPartitionsStruct { TopicId = topic.TopicId, Partitions = topic.Partitions })]);

    public Task<KafkaError> CloseAsync() => BeatAsync(request => request.MemberEpoch = instanceId is null ? -1 : -2);

    public async Task<KafkaError> BeatAsync(Action<Request>? change = null)
    {
        var request = new Request
        {
            GroupId = group, MemberId = id, InstanceId = instanceId, MemberEpoch = Epoch,
            SubscribedTopicNames = null, TopicPartitions = null,
        };
        change?.Invoke(request);
        var response = await kafka.CallAsync<ConsumerGroupHeartbeatResponse>(Request.ApiKey, 1, request.Write);
        Epoch = response.ErrorCode == 0 ? response.MemberEpoch : Epoch;
        _assigned = response.Assignment?.TopicPartitions ?? _assigned;
        return (KafkaError)response.ErrorCode;
    }

    public async Task<KafkaError> CommitAsync(short version = 9, int partition = 0)
    {
        var request = new OffsetCommitRequest
        {
            GroupId = group, MemberId = id, GenerationIdOrMemberEpoch = Epoch,
            Topics = [new() { Name = group, Partitions = [new() { PartitionIndex = partition, CommittedOffset = 7 }] }],
        };
        var response = await kafka.CallAsync<OffsetCommitResponse>(OffsetCommitRequest.ApiKey, version, request.Write);
        return (KafkaError)response.Topics[0].Partitions[0].ErrorCode;
    }

    public async Task<KafkaError> FetchOffsetsAsync()
    {
        var request = new OffsetFetchRequest { Groups = [new() { GroupId = group, MemberId = id, MemberEpoch = Epoch }] };
        var response = await kafka.CallAsync<OffsetFetchResponse>(OffsetFetchRequest.ApiKey, 9, request.Write);
        return (KafkaError)response.Groups[0].ErrorCode;
    }
}
