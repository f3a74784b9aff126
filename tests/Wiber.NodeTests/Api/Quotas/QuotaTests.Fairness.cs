using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Fixtures.Broker;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Clock;
using Wiber.NodeTests.Api.Kafka;
using Wiber.Protocol.Messages;
using Wiber.Simulation.StateStore;

namespace Wiber.NodeTests.Api.Quotas;

// How the protocols apply the rules that the simulator's quota drill checks.
public sealed partial class QuotaTests
{
    [Theory]
    [InlineData(-1, 1)]
    [InlineData(0, 3)]
    public async Task A_closed_connections_queued_requests_are_dropped_unless_they_expect_no_response(short acks, int stored)
    {
        using Team shop = await node.AddTeamAsync(("publish_rate", 1));
        KafkaWire wire = await ThrottleAsync(shop);
        await wire.SendAsync(ProduceRequest.ApiKey, 9, Produce(shop.Name, 10, acks).Write);
        await wire.SendAsync(ProduceRequest.ApiKey, 9, Produce(shop.Name, 10, acks).Write);

        wire.Dispose();
        await WaitAsync(() => acks == 0 || shop.Used(OwnedResource.Connections) == 0);
        await shop.Admin.SetQuotasAsync(shop.Name, [], ["publish_rate"], [], default);

        await WaitAsync(() => node.Broker.FindBounds(shop.Name, 0)?.EndOffset == stored);
    }

    [Fact]
    public async Task A_backlog_that_would_time_out_closes_the_connection_and_is_not_stored()
    {
        using Team shop = await node.AddTeamAsync(("publish_rate", 1));
        KafkaWire wire = await ThrottleAsync(shop);
        await wire.SendAsync(ProduceRequest.ApiKey, 9, Produce(shop.Name, 10, timeoutMs: 1).Write);
        await wire.SendAsync(ProduceRequest.ApiKey, 9, Produce(shop.Name, 10, timeoutMs: 1).Write);

        Assert.Null(await wire.ReceiveAsync());
        Assert.Equal(1, node.Broker.FindBounds(shop.Name, 0)?.EndOffset);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_steady_backlog_is_overdue_only_if_the_client_may_hold_more(bool isInputFull)
    {
        var backlog = new RequestBacklog();
        for (int second = 0; second < 60; second++)
        {
            Assert.Equal(isInputFull && second >= 30, backlog.IsOverdue(500_000, isInputFull, 30_000, second * 1_000));
            backlog.NoteRead(100_000);
        }
    }

    [Fact]
    public async Task A_small_message_passes_a_Kafka_import_and_a_throttled_client_reports_it()
    {
        using Team shop = await node.AddTeamAsync(("publish_rate", 1_000));
        await ThrottleAsync(shop);
        string? notice = null;
        using var client = new WiberClient(
            [node.Http.BaseAddress!],
            new WiberClientOptions { Token = shop.Token, CallTimeout = TimeSpan.FromMinutes(5), ReportThrottling = text => notice = text });
        using var stop = new CancellationTokenSource();

        Assert.Equal(200, (await shop.SendAsync($"POST /v1/topics/{shop.Name}/messages", """{"payload":1}""")).Status);
        Task large = client.PublishAsync(shop.Name, OutgoingMessage.Text(new string('x', 500_000)), cancellationToken: stop.Token);

        await WaitAsync(() => notice is not null);
        Assert.Matches($"^publishing is throttled: .*token \"{shop.Name}\"", notice);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => large);
    }

    [Fact]
    public async Task A_team_that_holds_all_response_memory_stops_only_itself()
    {
        using Team shop = await node.AddTeamAsync();
        using Team billing = await node.AddTeamAsync();
        await billing.Client.PublishAsync(billing.Name, "small");
        FairMemory memory = node.Get<NodeLimits>().AnswerBytes;
        using MemoryUse held = memory.Hold(shop.Name, memory.Total.Max);

        Assert.Equal(503, (await shop.SendAsync($"GET /v1/topics/{shop.Name}/messages")).Status);
        Assert.Equal(200, (await billing.SendAsync($"GET /v1/topics/{billing.Name}/messages")).Status);
    }

    [Fact]
    public async Task Members_of_both_Kafka_protocols_count_even_before_their_first_assignment()
    {
        using Team shop = await node.AddTeamAsync(("group_members", 1));
        KafkaWire wire = await shop.ConnectAsync();

        Assert.Equal(KafkaError.None, await BeatAsync("a"));
        Assert.Equal(KafkaError.None, await BeatAsync("a"));
        Assert.Equal(KafkaError.GroupMaxSizeReached, await BeatAsync("b"));
        await shop.Admin.SetQuotasAsync(shop.Name, [("group_members", 2)], [], [], default);
        Assert.Equal(KafkaError.None, await JoinAsync("c"));
        Assert.Equal(KafkaError.None, await JoinAsync("c"));
        Assert.Equal(KafkaError.PolicyViolation, await JoinAsync("d"));

        async Task<KafkaError> BeatAsync(string member)
        {
            var beat = new ConsumerGroupHeartbeatRequest
            {
                GroupId = shop.Name, MemberId = member, RebalanceTimeoutMs = 300_000, SubscribedTopicNames = [shop.Name], TopicPartitions = [],
            };
            return (KafkaError)(await wire.CallAsync<ConsumerGroupHeartbeatResponse>(ConsumerGroupHeartbeatRequest.ApiKey, 1, beat.Write))
                .ErrorCode;
        }

        async Task<KafkaError> JoinAsync(string member)
        {
            var join = new JoinGroupRequest
            {
                GroupId = shop.Name + member,
                GroupInstanceId = member,
                SessionTimeoutMs = 300_000,
                RebalanceTimeoutMs = 300_000,
                ProtocolType = "consumer",
                Protocols = [new() { Name = "range" }],
            };
            return (KafkaError)(await wire.CallAsync<JoinGroupResponse>(JoinGroupRequest.ApiKey, 5, join.Write)).ErrorCode;
        }
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(61, 1)]
    public void A_superseded_value_counts_during_the_compaction_lag(int seconds, int values)
    {
        var log = new TestLog();
        MessageBroker broker = TestBroker.Open(new MemoryBrokerStore(), log);
        var value = new TestMessage(new string('x', 1_000), Key: "k");
        broker.Apply(log.AppendTopic("t", TopicConfig.Default with { Compaction = CompactionConfig.Default with { LagMs = 60_000 } }));
        broker.Apply(log.AppendMessages("t", value, value));
        long visited = 0;

        Assert.Equal(values, broker.MeasureTopic("t", () => new Timestamp(log.TimestampUs + (seconds * 1_000_000L)), ref visited) / 1_000);
    }

    [Fact]
    public void A_superseded_value_counts_while_an_open_transaction_blocks_compaction()
    {
        var log = new TestLog();
        MessageBroker broker = TestBroker.Open(new MemoryBrokerStore(), log);
        var value = new TestMessage(new string('x', 1_000), Key: "k");
        broker.Apply(log.AppendTopic("t", TopicConfig.Default with { Compaction = CompactionConfig.Default with { LagMs = 0 } }));
        ProducerEpoch producer =
            broker.Apply(log.AppendCommand(new InitTransactions("p", ProducerEpoch.None, 1_000))).Transaction!.Producer;
        RecordNumbers numbers = TransactionMark.Add(new RecordNumbers(producer.ProducerId, producer.Epoch, 0), mayOpen: true);
        broker.Apply(log.AppendNumbered("t", numbers, new TestMessage("", Key: "other")));
        broker.Apply(log.AppendMessages("t", value, value));
        long visited = 0;

        Assert.Equal(2, broker.MeasureTopic("t", () => default, ref visited) / 1_000);
    }

    [Theory]
    [InlineData("live unknown", true)]
    [InlineData("live live live", false, 200)]
    [InlineData("live", false, 1_000)]
    [InlineData("deleted", false)]
    public void Tombstones_are_a_deletion_if_they_remove_half_their_size(string keys, bool isDeletion, int headerBytes = 0)
    {
        var log = new TestLog();
        MessageBroker broker = TestBroker.Open(new MemoryBrokerStore(), log);
        broker.Apply(log.AppendTopic("t", TopicConfig.Default with { Compaction = CompactionConfig.Default }));
        broker.Apply(log.AppendMessages("t", new TestMessage(new string('x', 200), Key: "live"), Tombstone("deleted")));
        TestMessage[] tombstones = [.. keys.Split(' ').Select(Tombstone)];

        Assert.True(MessageBatchReader.TryOpen(log.AppendMessages("t", tombstones).Body.Span, out MessageBatchReader batch, out _));
        Assert.Equal(isDeletion, broker.DeletesValues(batch));

        TestMessage Tombstone(string key) => new("", Key: key) { IsTombstone = true, Headers = [new("h", new string('x', headerBytes))] };
    }

    [Fact]
    public void A_tombstone_counts_with_its_headers_until_it_is_superseded()
    {
        var log = new TestLog();
        MessageBroker broker = TestBroker.Open(new MemoryBrokerStore(), log);
        var tombstone = new TestMessage("", Key: "a") { IsTombstone = true, Headers = [new("h", new string('x', 1_000))] };
        broker.Apply(log.AppendTopic("t", TopicConfig.Default with { Compaction = CompactionConfig.Default with { LagMs = 0 } }));
        long visited = 0;

        broker.Apply(log.AppendMessages("t", tombstone, tombstone with { Key = "b" }));
        Assert.Equal(2, broker.MeasureTopic("t", () => default, ref visited) / 1_000);
        broker.Apply(log.AppendMessages("t", new TestMessage("small", Key: "a")));
        Assert.Equal(1, broker.MeasureTopic("t", () => default, ref visited) / 1_000);
    }

    [Fact]
    public void Expired_tombstones_of_a_stored_block_leave_the_size_of_its_values()
    {
        LiveBlock block = default(LiveBlock).Add(new(0, 0, -5_000)).Add(new(0, 1, 70)).Add(new(0, 2, 0));
        block = LiveBlock.Unpack(0, block.Visible, block.Latest, block.Tombstones, block.PackedLatestBytes, 0);

        Assert.Equal((5_102, 70), (block.Bytes, block.Keep(~block.Tombstones).Bytes));
    }

    [Fact]
    public async Task A_throttled_request_without_memory_stays_unread_until_its_turn()
    {
        using Team shop = await node.AddTeamAsync(("publish_rate", 1));
        NodeLimits limits = node.Get<NodeLimits>();
        using MemoryUse held = limits.ThrottledBytes.Hold(shop.Name, limits.ThrottledBytes.Total.Max);
        KafkaWire wire = await ThrottleAsync(shop);
        long polls = limits.ThrottledBytes.Total.Refused;

        Task<ProduceResponse> call = wire.CallAsync<ProduceResponse>(ProduceRequest.ApiKey, 9, Produce(shop.Name, 900_000).Write);
        await WaitAsync(() => limits.ThrottledBytes.Total.Refused > polls + 2);

        Assert.InRange(limits.RequestBytes.Used, 0, 100_000);
        await shop.Admin.SetQuotasAsync(shop.Name, [], ["publish_rate"], [], default);
        Assert.Equal(1, (await call).Responses[0].PartitionResponses[0].BaseOffset);
    }

    [Fact]
    public void A_small_first_batch_does_not_wait_for_all_of_a_large_one()
    {
        var rate = new FairRate(0);
        rate.Advance(10_000, 0);
        for (ulong id = 1; id <= 8; id++)
        {
            Assert.Equal(id > 1, rate.FindDelayMs(new RateKey(null, id), 1_000_000, 0) > 0);
            rate.Charge(new RateKey(null, id), 1_000_000, 0);
        }

        var small = new RateKey(null, 9);
        Assert.Equal(300, rate.FindDelayMs(small, 1_000, 0));
        rate.Advance(10_000, 2_000);
        Assert.Equal(0, rate.FindDelayMs(small, 1_000, 2_000));
    }

    /// <summary>Returns a connection that is far ahead of the team's rate.</summary>
    private static async Task<KafkaWire> ThrottleAsync(Team team)
    {
        await team.Admin.CreateTopicAsync(new NewTopic { Topic = team.Name });
        KafkaWire wire = await team.ConnectAsync();
        await wire.CallAsync<ProduceResponse>(ProduceRequest.ApiKey, 9, Produce(team.Name, 900_000).Write);
        return wire;
    }

    private static ProduceRequest Produce(string topic, int bytes, short acks = -1, int timeoutMs = 600_000)
    {
        using var batch = new RecordBatchWriter();
        batch.Begin(0, -1, 0);
        batch.Add(0, 1, [], hasKey: false, new byte[bytes], hasValue: true, headerCount: 0);
        batch.End();
        return new ProduceRequest
        {
            Acks = acks,
            TimeoutMs = timeoutMs,
            TopicData = [new() { Name = topic, PartitionData = [new() { Records = batch.Written.ToArray() }] }],
        };
    }
}
