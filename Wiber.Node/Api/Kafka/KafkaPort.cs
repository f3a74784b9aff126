using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Kafka.Acls;
using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Sasl;
using Wiber.Node.Api.Kafka.Transactions;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Kafka;

/// <summary>What a node answers on its Kafka port, with the versions that clients are told.</summary>
internal sealed class KafkaPort : IAsyncDisposable
{
    private readonly MetadataHandler _metadata;
    private readonly GroupCoordinator _coordinator;
    private readonly AdminForwarder _forwarder;

    public KafkaPort(
        IServiceProvider services, MessageBroker broker, ClusterConfig config, NodeConfig node, SessionServices sessions, ReplicaLoop loop,
        ILogger logger)
    {
        _coordinator = services.Create<GroupCoordinator>();
        services.GetRequiredService<MemberEviction>().Coordinator = _coordinator;
        _forwarder = services.Create<AdminForwarder>();
        var router = new KafkaRouter(_forwarder);
        Forwarded = services.Create<ForwardedAdminEndpoint>(router);
        var eviction = services.Create<KafkaEviction>();
        var cluster = services.Create<KafkaCluster>(eviction);
        _metadata = services.Create<MetadataHandler>(cluster);
        router.Add(VersionsHandler.Of(router));
        SaslLogin.AddTo(router);
        services.Create<ScramCredentialsHandler>(sessions.Tokens is not null).AddTo(router);
        services.Create<AclHandler>(cluster).AddTo(router);

        // Version 12 and below have topics by their names. Where ids would only add work, the versions end there.
        router.Add<MetadataRequest, MetadataResponse>((0, 12), ClientAction.DescribeCluster, _metadata.AnswerAsync);
        router.Add(services.Create<ProduceHandler>(cluster).Api);
        router.Add<FetchRequest, FetchResponse>((4, 16), ClientAction.ReadTopic, services.Create<FetchHandler>(cluster).AnswerAsync);
        var offsets = services.Create<OffsetsHandler>(cluster);
        router.Add<ListOffsetsRequest, ListOffsetsResponse>((1, 7), ClientAction.DescribeTopic, offsets.AnswerAsync);
        var configs = services.Create<ConfigsHandler>(cluster);
        AddTools(router, offsets, configs);
        router.Add<DescribeLogDirsRequest, DescribeLogDirsResponse>(
            (1, 4), ClientAction.DescribeCluster, services.Create<LogDirsHandler>().DescribeAsync);
        AddTopics(router, services.Create<TopicsHandler>(cluster));
        AddMembership(router, new MembershipHandler(_coordinator, config.Limits));
        var groupOffsets = services.Create<GroupOffsetsHandler>(_coordinator);
        LogProposer proposer = services.GetRequiredService<LogProposer>();
        AddGroups(router, groupOffsets, new GroupsHandler(broker.Groups, _coordinator, proposer, cluster.FindCoordinatorAsync));
        AddTransactions(router, services, cluster, groupOffsets);
        AddConsumerProtocol(router, services.Create<ConsumerHeartbeatHandler>(_coordinator), new(broker.Groups, _coordinator));
        Meters = [.. router.Apis.Select(api => api.Meter)];
        Connections = new ConnectionServer(sessions.Fatal, client => new KafkaSession(client, sessions, loop, RouterOf(client), eviction, logger));

        KafkaRouter RouterOf(ClientConnection client) => client.Rejection is { } rejection
            ? KafkaRejection.CreateRouter(_forwarder, router, node.KafkaAddress!, rejection.Reason)
            : router;
    }

    /// <summary>Serves the connections of the port.</summary>
    public ConnectionServer Connections { get; }

    /// <summary>Serves the admin requests that followers forward.</summary>
    public ForwardedAdminEndpoint Forwarded { get; }

    /// <summary>What counts the requests.</summary>
    public IReadOnlyList<KafkaMeter> Meters { get; }

    /// <summary>Begins to look after groups.</summary>
    public void Start() => _coordinator.Start();

    public async ValueTask DisposeAsync()
    {
        await _coordinator.DisposeAsync();
        _forwarder.Dispose();
    }

    private void AddTools(KafkaRouter router, OffsetsHandler offsets, ConfigsHandler configs)
    {
        router.Add<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse>((2, 4), ClientAction.DescribeTopic, offsets.FindEndsAsync);
        router.Add<DescribeClusterRequest, DescribeClusterResponse>((0, 1), ClientAction.DescribeCluster, _metadata.DescribeAsync);
        router.Add<DescribeConfigsRequest, DescribeConfigsResponse>((1, 4), ClientAction.DescribeSettings, configs.DescribeAsync);
        router.Add<AlterConfigsRequest, AlterConfigsResponse>((0, 2), ClientAction.ConfigureTopic, configs.ReplaceAsync);
        router.Add<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(
            (0, 1), ClientAction.ConfigureTopic, configs.ChangeAsync);
    }

    private static void AddTopics(KafkaRouter router, TopicsHandler topics)
    {
        router.Add<CreateTopicsRequest, CreateTopicsResponse>((2, 7), ClientAction.CreateTopic, topics.CreateAsync);
        router.Add<DeleteTopicsRequest, DeleteTopicsResponse>((1, 6), ClientAction.ManageTopic, topics.DeleteAsync);
        router.Add<CreatePartitionsRequest, CreatePartitionsResponse>((0, 3), ClientAction.GrowTopic, topics.GrowAsync);
        router.Add<DeleteRecordsRequest, DeleteRecordsResponse>((0, 2), ClientAction.ManageTopic, topics.DeleteRecordsAsync);
    }

    private void AddTransactions(KafkaRouter router, IServiceProvider services, KafkaCluster cluster, GroupOffsetsHandler offsets)
    {
        var handler = services.Create<TransactionHandler>(_coordinator, offsets);
        var tools = services.Create<TransactionTools>(cluster, _coordinator);
        router.Add<InitProducerIdRequest, InitProducerIdResponse>(
            (0, 5), ClientAction.Publish, services.Create<ProducerIdHandler>(handler).AnswerAsync);
        router.Add<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>((0, 3), ClientAction.Transact, handler.AddPartitionsAsync);
        router.Add<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>((0, 4), ClientAction.Transact, handler.AddOffsetsAsync);
        router.Add<EndTxnRequest, EndTxnResponse>((0, 5), ClientAction.Transact, handler.EndAsync);
        router.Add<TxnOffsetCommitRequest, TxnOffsetCommitResponse>((0, 5), ClientAction.Consume, handler.CommitOffsetsAsync);
        router.Add<DescribeProducersRequest, DescribeProducersResponse>((0, 0), ClientAction.ReadTopic, tools.DescribeProducersAsync);
        router.Add<DescribeTransactionsRequest, DescribeTransactionsResponse>(
            (0, 0), ClientAction.DescribeTransaction, tools.DescribeAsync);
        router.Add<ListTransactionsRequest, ListTransactionsResponse>((0, 1), ClientAction.DescribeCluster, tools.ListAsync);
    }

    private static void AddConsumerProtocol(KafkaRouter router, ConsumerHeartbeatHandler heartbeats, ConsumerDescribeHandler descriptions)
    {
        router.Add<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>((0, 1), ClientAction.Consume, heartbeats.HandleAsync);
        router.Add<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>(
            (0, 1), ClientAction.DescribeGroup, descriptions.HandleAsync);
    }

    private static void AddMembership(KafkaRouter router, MembershipHandler members)
    {
        router.Add<JoinGroupRequest, JoinGroupResponse>((0, 9), ClientAction.Consume, members.JoinAsync);
        router.Add<SyncGroupRequest, SyncGroupResponse>((0, 5), ClientAction.Consume, members.SyncAsync);
        router.Add<HeartbeatRequest, HeartbeatResponse>((0, 4), ClientAction.Consume, members.BeatAsync);
        router.Add<LeaveGroupRequest, LeaveGroupResponse>((0, 5), ClientAction.Consume, members.LeaveAsync);
    }

    private static void AddGroups(KafkaRouter router, GroupOffsetsHandler offsets, GroupsHandler groups)
    {
        router.Add<OffsetCommitRequest, OffsetCommitResponse>((2, 9), ClientAction.Consume, offsets.CommitAsync);
        router.Add<OffsetFetchRequest, OffsetFetchResponse>((1, 9), ClientAction.DescribeGroup, offsets.FetchAsync);
        router.Add<OffsetDeleteRequest, OffsetDeleteResponse>((0, 0), ClientAction.ManageGroup, offsets.DeleteAsync);
        router.Add<FindCoordinatorRequest, FindCoordinatorResponse>((0, 4), ClientAction.DescribeGroup, groups.FindCoordinatorAsync);
        router.Add<ListGroupsRequest, ListGroupsResponse>((0, 5), ClientAction.DescribeCluster, groups.ListAsync);
        router.Add<DescribeGroupsRequest, DescribeGroupsResponse>((0, 5), ClientAction.DescribeGroup, groups.DescribeAsync);
        router.Add<DeleteGroupsRequest, DeleteGroupsResponse>((0, 2), ClientAction.ManageGroup, groups.DeleteAsync);
    }
}
