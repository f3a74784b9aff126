using System.Text;
using Confluent.Kafka;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Requests;

namespace Wiber.KafkaTests;

/// <summary>A leader reports only what the next leader will also know. The requests are raw, because clients would retry elsewhere.</summary>
public sealed class DeposedLeaderTests(KafkaNodes nodes) : IClassFixture<KafkaNodes>
{
    private static readonly ErrorCode[] Redirects =
        [ErrorCode.NotLeaderForPartition, ErrorCode.GroupCoordinatorNotAvailable, ErrorCode.NotCoordinatorForGroup];

    [Fact]
    public async Task A_leader_without_a_majority_only_redirects()
    {
        string topic = await nodes.CreateTopicAsync();
        NodeConfig leader = nodes.Cluster.Address(await nodes.Cluster.WaitForLeaderAsync());
        (string, object)[] member = await JoinAndSyncAsync(leader, "stable");
        (string, object)[] leaving = await JoinAndSyncAsync(leader, "leaving");
        (string, object)[] stranger = [("MemberId", "given by the next leader"), .. member];
        await JoinAndSyncAsync(leader, "restarting");
        RawRequest[] requests =
        [
            Join("restarting"),
            Join("new"),
            new("SyncGroup", 3, member),
            new("Heartbeat", 3, member),
            new("Heartbeat", 3, stranger),
            new("LeaveGroup", 1, leaving),
            new("LeaveGroup", 3, stranger),
            new("OffsetCommit", 7, [("Name", topic), .. stranger]),
            new("OffsetCommit", 7, ("GroupId", "new"), ("Name", "new")),
            new("OffsetFetch", 3, member),
            new("OffsetDelete", 0, ("GroupId", "new")),
            new("DescribeGroups", 0, ("Groups", "new")),
            new("DeleteGroups", 0, ("GroupsNames", "stable")),
            new("ListGroups", 0),
            new("ConsumerGroupHeartbeat", 1, ("GroupId", "new"), ("MemberId", "m"), ("MemberEpoch", 1)),
            new("ConsumerGroupDescribe", 0, ("GroupIds", "new")),
            new("ListTransactions", 0),
            new("DescribeTransactions", 0, ("TransactionalIds", "new")),
            new("AddPartitionsToTxn", 0, ("V3AndBelowTransactionalId", "new"), ("Name", topic), ("Partitions", 1)),
            new("DescribeProducers", 0, ("Name", topic)),
            new("Produce", 3, ("Acks", -1), ("Name", topic), ("Index", 1)),
            new("Fetch", 4, ("Topic", topic), ("FetchOffset", 1)),
            new("Fetch", 4, ("Topic", topic), ("FetchOffset", -1)),
            new("ListOffsets", 1, ("Name", topic), ("Timestamp", -1)),
            new("DeleteRecords", 0, ("Name", topic)),
        ];

        await nodes.Cluster.Client.IsolateAsync(leader.ClientUri);
        ILookup<string, object?>[] responses = await Task.WhenAll(requests.Select(request => request.SendAsync(leader)));
        await nodes.Cluster.Client.HealAsync(leader.ClientUri);
        await nodes.Cluster.WaitForAllToFollowAsync();

        string[] answered =
        [
            .. requests.Zip(responses.Select(ErrorOf)).Where(each => !Redirects.Contains(each.Second)).Select(each => $"{each}"),
        ];
        Assert.True(answered.Length == 0, string.Join('\n', answered));
    }

    [Fact]
    public async Task A_leader_without_a_majority_lists_all_brokers()
    {
        NodeConfig leader = nodes.Cluster.Address(await nodes.Cluster.WaitForLeaderAsync());

        await nodes.Cluster.Client.IsolateAsync(leader.ClientUri);
        ILookup<string, object?> response = await new RawRequest("DescribeCluster", 0).SendAsync(leader);
        await nodes.Cluster.Client.HealAsync(leader.ClientUri);
        await nodes.Cluster.WaitForAllToFollowAsync();

        Assert.Equal(nodes.Cluster.NodeIds.Count(), response["BrokerId"].Count());
    }

    [Fact]
    public async Task A_consumer_that_fetches_its_offsets_from_the_former_leader_starts()
    {
        var partition = new TopicPartition(await nodes.CreateTopicAsync(), 0);
        using IProducer<Null, int> producer = new ProducerBuilder<Null, int>(new ProducerConfig { BootstrapServers = nodes.Bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        await producer.ProduceAsync(partition, new() { Value = 7 });
        var config = new ConsumerConfig { BootstrapServers = nodes.Bootstrap, GroupId = "starting", EnableAutoCommit = false };
        using IConsumer<Null, int> consumer = new ConsumerBuilder<Null, int>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Commit([new TopicPartitionOffset(partition, 0)]);

        // Without a subscription there are no heartbeats, so the consumer keeps its coordinator.
        await nodes.Cluster.Client.MoveLeaderAsync();
        await nodes.Cluster.WaitForAllToFollowAsync();
        consumer.Assign(partition);

        Assert.Equal(7, consumer.Consume(TimeSpan.FromSeconds(60))?.Message.Value);
    }

    [Fact]
    public async Task A_static_member_keeps_the_id_that_it_got_in_an_unfinished_rebalance()
    {
        string leader = await nodes.Cluster.WaitForLeaderAsync();
        await JoinAndSyncAsync(nodes.Cluster.Address(leader), "rebalancing");

        // Another assignor makes the group rebalance, and without a SyncGroup the generation never reaches the log.
        ILookup<string, object?> restarted = await Join("rebalancing", assignor: "sticky").SendAsync(nodes.Cluster.Address(leader));
        Assert.Equal(ErrorCode.NoError, ErrorOf(restarted));
        await nodes.Cluster.Node(leader).KillAsync();
        await nodes.Cluster.Node(leader).StartAsync();

        var error = ErrorCode.NoError;
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                NodeConfig next = nodes.Cluster.Address(await nodes.Cluster.WaitForLeaderAsync());
                error = ErrorOf(await Join("rebalancing", IdOf(restarted), "sticky").SendAsync(next));
                return !Redirects.Contains(error);
            },
            "the next coordinator");
        await nodes.Cluster.WaitForAllToFollowAsync();
        Assert.Equal(ErrorCode.NoError, error);
    }

    [Fact]
    public async Task A_static_member_that_cleared_its_id_during_a_failover_is_not_fenced()
    {
        NodeConfig leader = nodes.Cluster.Address(await nodes.Cluster.WaitForLeaderAsync());
        (string, object)[] member = await JoinAndSyncAsync(leader, "timed-out");

        ILookup<string, object?> response = await new RawRequest("Heartbeat", 3, [("MemberId", ""), .. member]).SendAsync(leader);

        Assert.Equal(ErrorCode.UnknownMemberId, ErrorOf(response));
    }

    private static RawRequest Join(string group, string id = "", string assignor = "range") => new(
        "JoinGroup", 5, ("GroupId", group), ("MemberId", id), ("GroupInstanceId", "pod"), ("SessionTimeoutMs", 600_000),
        ("ProtocolType", "test"), ("Name", assignor));

    /// <summary>Returns the fields that identify the member.</summary>
    private static async Task<(string, object)[]> JoinAndSyncAsync(NodeConfig leader, string group)
    {
        ILookup<string, object?>? joined = null;
        await TestCluster.WaitUntilAsync(async () => ErrorOf(joined = await Join(group).SendAsync(leader)) == ErrorCode.NoError, "a join");
        (string, object)[] member =
            [("GroupId", group), ("MemberId", IdOf(joined!)), ("GroupInstanceId", "pod"), ("GenerationId", joined!["GenerationId"].First()!)];
        Assert.Equal(ErrorCode.NoError, ErrorOf(await new RawRequest("SyncGroup", 3, member).SendAsync(leader)));
        return member;
    }

    private static string IdOf(ILookup<string, object?> joined) => Encoding.UTF8.GetString((byte[])joined["MemberId"].First()!);

    private static ErrorCode ErrorOf(ILookup<string, object?> response) =>
        (ErrorCode)response["ErrorCode"].Cast<long>().FirstOrDefault(code => code != 0);
}
