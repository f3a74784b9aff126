using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Security;
using Wiber.Node.Broker.Groups;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api.Kafka.Groups;

/// <summary>A KIP-848 consumer whose requests a test sends one by one. By default, its topic has the name of its group.</summary>
internal sealed class WireConsumer(KafkaConformance kafka, string group, string id, string? instanceId = null)
{
    private IReadOnlyList<ConsumerGroupHeartbeatResponse.TopicPartitions> _assigned = [];

    public int Epoch { get; set; }

    /// <summary>The last assignment, such as <c>0,1 0</c> for two topics.</summary>
    public string Assigned => string.Join(' ', _assigned.Select(topic => string.Join(',', topic.Partitions)));

    public Task<KafkaError> JoinAsync(Action<ConsumerGroupHeartbeatRequest>? change = null) => BeatAsync(request =>
    {
        (request.MemberEpoch, request.RebalanceTimeoutMs) = (0, 300_000);
        (request.SubscribedTopicNames, request.TopicPartitions) = ([group], []);
        change?.Invoke(request);
    });

    public Task<KafkaError> AcknowledgeAsync() => BeatAsync(request => request.TopicPartitions =
        [.. _assigned.Select(
            topic => new ConsumerGroupHeartbeatRequest.TopicPartitionsStruct { TopicId = topic.TopicId, Partitions = topic.Partitions })]);

    public Task<KafkaError> CloseAsync() => BeatAsync(request => request.MemberEpoch = instanceId is null ? -1 : -2);

    public async Task<KafkaError> BeatAsync(Action<ConsumerGroupHeartbeatRequest>? change = null)
    {
        ConsumerGroupHeartbeatRequest request = CreateHeartbeat();
        change?.Invoke(request);
        return Receive(await kafka.CallAsync<ConsumerGroupHeartbeatResponse>(ConsumerGroupHeartbeatRequest.ApiKey, 1, request.Write));
    }

    /// <summary>
    /// Runs another request after a heartbeat has got its next epoch and before its response is built, as if both entries were
    /// applied in one batch. It calls the handler directly, because a connection cannot pause it.
    /// </summary>
    public async Task BeatAroundAsync(Func<Task> other)
    {
        SingleNode node = kafka.Node;
        var handler = new ConsumerHeartbeatHandler(
            node.Cluster, node.Broker, node.Get<LogProposer>(), node.Get<GroupSessions>(), node.Get<MemberEviction>().Coordinator!,
            NullLogger.Instance);
        using var access = new SessionAccess(tokens: null, howTo: "", onRevoked: () => { });
        using var call = new KafkaCall(new KafkaClient("", ""), Version: 1, access, new ProducerRuns(), CancellationToken.None)
        {
            Admission = node.Get<AdmissionControl>(), Action = ClientAction.Consume, Memory = new KafkaMemory(node.Get<NodeLimits>()),
        };
        var once = new Lazy<Task>(other);
        var context = new PausingContext(
            () => node.Broker.Groups.FindKafkaMember(group, id)!.Kafka!.Epoch > Epoch ? once.Value : Task.CompletedTask);
        var response = new TaskCompletionSource<Task<ConsumerGroupHeartbeatResponse>>(TaskCreationOptions.RunContinuationsAsynchronously);
        context.Post(_ => response.SetResult(handler.HandleAsync(CreateHeartbeat(), call).AsTask()), null);
        Receive(await await response.Task);

        // The handler does not pause if its entry is applied before it awaits the result.
        await once.Value;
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

    private ConsumerGroupHeartbeatRequest CreateHeartbeat() => new()
    {
        GroupId = group, MemberId = id, InstanceId = instanceId, MemberEpoch = Epoch,
        SubscribedTopicNames = null, TopicPartitions = null,
    };

    private KafkaError Receive(ConsumerGroupHeartbeatResponse response)
    {
        Epoch = response.ErrorCode == 0 ? response.MemberEpoch : Epoch;
        _assigned = response.Assignment?.TopicPartitions ?? _assigned;
        return (KafkaError)response.ErrorCode;
    }

    /// <summary>Awaits a task before each continuation.</summary>
    private sealed class PausingContext(Func<Task> pause) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => _ = Task.Run(async () =>
        {
            await pause().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            SetSynchronizationContext(this);
            d(state);
        });
    }
}
