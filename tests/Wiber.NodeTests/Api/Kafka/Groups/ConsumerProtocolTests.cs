using System.Net;
using Wiber.Client;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Model;
using Wiber.NodeTests.Api.Kafka.Transactions;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka.Groups;

/// <summary>KIP-848 requests at the Kafka port of a node in this process, and how they interact with classic groups.</summary>
public sealed class ConsumerProtocolTests(KafkaConformance kafka) : IClassFixture<KafkaConformance>
{
    private readonly string _group = $"g{Guid.NewGuid():N}";

    [Fact]
    public async Task A_partition_moves_after_its_owner_has_released_it_even_across_a_restart()
    {
        WireConsumer a = await StartAsync("a+/"), b = await JoinAsync("z");
        int epoch = a.Epoch;
        await a.BeatAsync();
        await kafka.RestartAsync();
        await TestCluster.WaitUntilAsync(async () => await a.BeatAsync() == KafkaError.None, "the coordinator to load");
        await b.BeatAsync();
        Assert.Equal(("0,1", "", epoch), (a.Assigned, b.Assigned, a.Epoch));
        Assert.Equal(KafkaError.None, await a.CommitAsync());
        ConsumerGroupDescribeResponse.DescribedGroup moving = await DescribeAsync();
        Assert.Equal(("Reconciling", "a+/"), (moving.GroupState, moving.Members[0].MemberId));
        Assert.Equal([2, 3], moving.Members[1].TargetAssignment!.TopicPartitions[0].Partitions);

        await a.AcknowledgeAsync();
        await b.BeatAsync();
        Assert.Equal(("0,1", "2,3", "consumer Stable"), (a.Assigned, b.Assigned, await ListAsync()));

        int generation = (await DescribeAsync()).GroupEpoch;
        await b.AcknowledgeAsync();
        await a.BeatAsync();
        Assert.Equal(generation, (await DescribeAsync()).GroupEpoch);
    }

    [Fact]
    public async Task A_partition_that_its_owner_never_saw_moves_without_an_acknowledgement()
    {
        (WireConsumer a, WireConsumer b) = await ShareAsync();
        await b.CloseAsync();
        WireConsumer c = await JoinAsync("c");
        await a.BeatAsync();
        await c.BeatAsync();
        Assert.Equal(("0,1", "2,3"), (a.Assigned, c.Assigned));
    }

    [Fact]
    public async Task A_member_sees_partitions_that_are_revoked_before_its_response_is_written()
    {
        (WireConsumer a, WireConsumer b) = await ShareAsync();
        await b.CloseAsync();
        var c = new WireConsumer(kafka, _group, "c");
        await a.BeatAroundAsync(() => c.JoinAsync());

        // Clients acknowledge only a change, so the member would never release partitions that it was not sent.
        Assert.Equal("0,1,2,3", a.Assigned);
        await a.BeatAsync();
        await a.AcknowledgeAsync();
        await c.BeatAsync();
        Assert.Equal(("0,1", "2,3"), (a.Assigned, c.Assigned));
    }

    [Fact]
    public async Task A_stale_epoch_is_fenced_unless_only_the_response_was_lost()
    {
        (WireConsumer a, _) = await ShareAsync();
        using KafkaWire wire = await KafkaWire.ConnectAsync(kafka.Node);
        WireProducer producer = await BeginAsync(wire);
        a.Epoch = 1;
        Assert.Equal(KafkaError.StaleMemberEpoch, await a.CommitAsync(partition: 3));
        Assert.Equal(KafkaError.StaleMemberEpoch, await a.FetchOffsetsAsync());
        Assert.Equal(KafkaError.None, await producer.StageAsync(_group, _group, 1, "a", a.Epoch));
        Assert.Equal(KafkaError.IllegalGeneration, await producer.StageAsync(_group, _group, 1, "b", a.Epoch));
        Assert.Equal(KafkaError.FencedMemberEpoch, await a.BeatAsync());

        Assert.Equal(KafkaError.None, await a.AcknowledgeAsync());
        Assert.Equal(KafkaError.None, await a.FetchOffsetsAsync());
        Assert.Equal(KafkaError.UnsupportedVersion, await a.CommitAsync(version: 8));
        Assert.Equal(KafkaError.None, await producer.StageAsync(_group, _group, 1, "a", a.Epoch));
        Assert.Equal(KafkaError.None, await producer.EndAsync(isCommit: true));
        Assert.Equal(1, kafka.Node.Broker.Groups.FindOffsets(_group)!.Values.Single().Offset);
        Assert.Equal(KafkaError.UnknownMemberId, await new WireConsumer(kafka, _group, "") { Epoch = -1 }.CommitAsync());
    }

    [Fact]
    public async Task An_older_epoch_commits_only_the_partitions_that_the_member_has_kept_since()
    {
        (WireConsumer a, WireConsumer b) = await ShareAsync();
        await b.CloseAsync();
        await a.BeatAsync();
        int current = a.Epoch;
        Assert.Equal(KafkaError.None, await a.CommitAsync(partition: 3));

        a.Epoch = 1;
        Assert.Equal(KafkaError.None, await a.CommitAsync());
        Assert.Equal(KafkaError.StaleMemberEpoch, await a.CommitAsync(partition: 3));
        a.Epoch = current + 1;
        Assert.Equal(KafkaError.StaleMemberEpoch, await a.CommitAsync());

        byte[] stored = kafka.Node.Broker.Groups.FindKafkaMember(_group, "a")!.Kafka!.Encode();
        Assert.Equal([0, 1], KafkaMember.Decode(stored).KeptSince(1).Select(each => each.Partition));
    }

    [Fact]
    public async Task A_static_member_keeps_its_partitions_until_an_admin_removes_it()
    {
        (WireConsumer a, WireConsumer b) = await ShareAsync(instanceId: "pod");
        var successor = new WireConsumer(kafka, _group, "successor", "pod");
        int epoch = a.Epoch;
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, await successor.JoinAsync());
        await b.CloseAsync();
        await successor.JoinAsync();
        await a.BeatAsync();
        Assert.Equal(("2,3", epoch), (successor.Assigned, a.Epoch));
        Assert.Equal(KafkaError.FencedInstanceId, await b.CloseAsync());

        await RemoveAsync("pod");
        await a.BeatAsync();
        Assert.Equal("0,1,2,3", a.Assigned);
    }

    [Fact]
    public async Task An_instance_id_is_rejected_only_if_its_member_has_sent_two_heartbeats_since_the_first_attempt()
    {
        (_, WireConsumer holder) = await ShareAsync(instanceId: "pod");
        WireConsumer duplicate = new(kafka, _group, "duplicate", "pod"), restarted = new(kafka, _group, "restarted", "pod");
        for (int heartbeats = 0; heartbeats < 2; heartbeats++)
        {
            Assert.Equal(KafkaError.CoordinatorLoadInProgress, await duplicate.JoinAsync());
            Assert.Equal(KafkaError.None, await holder.BeatAsync());
        }

        Assert.Equal(KafkaError.UnreleasedInstanceId, await duplicate.JoinAsync());
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, await restarted.JoinAsync());
    }

    [Fact]
    public async Task A_member_that_does_not_release_within_its_rebalance_timeout_is_removed()
    {
        WireConsumer a = await StartAsync("a"), b = await JoinAsync("b");
        await a.BeatAsync(request => request.RebalanceTimeoutMs = 1);
        await TestCluster.WaitUntilAsync(async () => await a.BeatAsync() == KafkaError.UnknownMemberId, "the removal");
        await b.BeatAsync();
        Assert.Equal("0,1,2,3", b.Assigned);
    }

    [Fact]
    public async Task A_pattern_matches_whole_names_of_new_topics_and_range_copartitions_them()
    {
        WireConsumer a = new(kafka, _group, "a"), b = new(kafka, _group, "b");
        await a.JoinAsync(Subscribe);
        await b.JoinAsync(Subscribe);
        foreach (string suffix in (string[])["1", "2", "33"])
        {
            await kafka.CreateAsync($"{_group}-{suffix}", 3);
        }

        await a.BeatAsync();
        await b.BeatAsync();
        Assert.Equal(("0,1 0,1", "2 2"), (a.Assigned, b.Assigned));

        void Subscribe(ConsumerGroupHeartbeatRequest request) =>
            (request.SubscribedTopicNames, request.SubscribedTopicRegex, request.ServerAssignor) = (null, $"{_group}-.", "range");
    }

    [Fact]
    public async Task The_first_member_gets_its_named_topics_before_the_matches_of_its_pattern()
    {
        await kafka.CreateAsync(_group);
        await kafka.CreateAsync($"{_group}-1", 2);
        var a = new WireConsumer(kafka, _group, "a");
        await a.JoinAsync(request => request.SubscribedTopicRegex = $"{_group}-.");
        Assert.Equal("0", a.Assigned);
        await a.AcknowledgeAsync();
        Assert.Equal("0 0,1", a.Assigned);
    }

    [Fact]
    public async Task An_invalid_join_creates_no_group()
    {
        var a = new WireConsumer(kafka, _group, "a") { Epoch = 1 };
        foreach (string pattern in (string[])["[a", @"(a)\1", "a)|(b", "[[:digit:]]"])
        {
            Assert.Equal(KafkaError.InvalidRegularExpression, await a.JoinAsync(each => each.SubscribedTopicRegex = pattern));
        }

        Assert.Equal(KafkaError.UnknownMemberId, await a.JoinAsync(request => request.RebalanceTimeoutMs = -1));
        Assert.Equal(KafkaError.UnsupportedAssignor, await a.JoinAsync(request => request.ServerAssignor = "own"));
        Assert.Equal(KafkaError.InvalidRequest, await a.JoinAsync(request => request.SubscribedTopicNames = null));
        Assert.Equal(KafkaError.InvalidRequest, await a.JoinAsync(request => request.RackId = "\0"));
        Assert.Equal(KafkaError.UnknownMemberId, await a.BeatAsync());
        Assert.Equal(KafkaError.GroupIdNotFound, await a.CommitAsync());
        Assert.Equal(KafkaError.IllegalGeneration, await a.CommitAsync(version: 8));
        Assert.Null(await ListAsync());
    }

    [Fact]
    public async Task Each_protocol_waits_for_the_members_of_the_other_and_an_empty_group_remains()
    {
        WireConsumer a = await StartAsync("a");
        using HttpResponseMessage wiber =
            await kafka.Node.Http.PutAsJsonAsync($"/v1/groups/{_group}/members/m", new { topics = (string[])[_group] });
        Assert.Equal(HttpStatusCode.Conflict, wiber.StatusCode);
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, (KafkaError)(await JoinClassicAsync()).ErrorCode);
        await a.CloseAsync();
        Assert.Equal("consumer Empty", await ListAsync());

        await SyncAsync(await JoinClassicAsync());
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, await a.JoinAsync());
        Assert.Equal(KafkaError.GroupIdNotFound, (KafkaError)(await DescribeAsync()).ErrorCode);
        await RemoveAsync("classic");
        Assert.Equal("classic Empty", await ListAsync());
        Assert.Contains(kafka.Node.Broker.Groups.ListUnused(long.MinValue, long.MaxValue), each => each.Group == _group);

        var delete = new DeleteGroupsRequest { GroupsNames = [_group] };
        await kafka.CallAsync<DeleteGroupsResponse>(DeleteGroupsRequest.ApiKey, 2, delete.Write);
        Assert.Null(await ListAsync());
    }

    [Fact]
    public async Task A_transaction_commits_offsets_while_a_classic_group_awaits_its_assignment()
    {
        await kafka.CreateAsync(_group);
        using KafkaWire wire = await KafkaWire.ConnectAsync(kafka.Node);
        WireProducer producer = await BeginAsync(wire);
        string member = "";
        for (int generation = 1; generation <= 2; generation++)
        {
            JoinGroupResponse joined = await JoinClassicAsync(member);
            member = joined.MemberId;
            Assert.Equal("classic CompletingRebalance", await ListAsync());
            Assert.Equal(KafkaError.None, await producer.StageAsync(_group, _group, 1, member, generation));
            Assert.Equal(KafkaError.IllegalGeneration, await producer.StageAsync(_group, _group, 1, member, generation - 1));
            await SyncAsync(joined);
        }
    }

    [Fact]
    public async Task A_member_must_join_again_before_it_commits_to_a_recreated_topic()
    {
        WireConsumer a = await StartAsync("a");
        await DeleteTopicAsync();
        await kafka.CreateAsync(_group, 4);
        Assert.Equal(KafkaError.UnknownMemberId, await a.CommitAsync());
        Assert.Equal(KafkaError.FencedMemberEpoch, await a.BeatAsync());

        await a.JoinAsync();
        Assert.Equal((KafkaError.None, "0,1,2,3"), (await a.CommitAsync(), a.Assigned));
        await DeleteTopicAsync();
        Assert.Equal((KafkaError.None, ""), (await a.BeatAsync(), a.Assigned));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_classic_member_is_removed_when_its_topic_is_recreated(bool commits)
    {
        await kafka.CreateAsync(_group);
        JoinGroupResponse joined = await JoinClassicAsync();
        await SyncAsync(joined);
        await DeleteTopicAsync();
        Assert.Equal(KafkaError.None, await BeatAsync());

        await kafka.CreateAsync(_group);
        var member = new WireConsumer(kafka, _group, joined.MemberId) { Epoch = joined.GenerationId };
        Assert.Equal(KafkaError.UnknownMemberId, await (commits ? member.CommitAsync() : BeatAsync()));

        async Task<KafkaError> BeatAsync()
        {
            var request = new HeartbeatRequest { GroupId = _group, MemberId = joined.MemberId, GenerationId = joined.GenerationId };
            return (KafkaError)(await kafka.CallAsync<HeartbeatResponse>(HeartbeatRequest.ApiKey, 3, request.Write)).ErrorCode;
        }
    }

    private async Task DeleteTopicAsync()
    {
        using WiberClient client = kafka.CreateClient();
        await client.DeleteTopicAsync(_group);
    }

    private async Task<WireProducer> BeginAsync(KafkaWire wire)
    {
        var producer = new WireProducer(wire, _group);
        Assert.Equal(KafkaError.None, await producer.InitAsync());
        return producer;
    }

    private async Task<WireConsumer> StartAsync(string id)
    {
        await kafka.CreateAsync(_group, 4);
        return await JoinAsync(id);
    }

    private async Task<WireConsumer> JoinAsync(string id, string? instanceId = null)
    {
        var consumer = new WireConsumer(kafka, _group, id, instanceId);
        Assert.Equal(KafkaError.None, await consumer.JoinAsync());
        return consumer;
    }

    private async Task<(WireConsumer A, WireConsumer B)> ShareAsync(string? instanceId = null)
    {
        WireConsumer a = await StartAsync("a"), b = await JoinAsync("b", instanceId);
        await a.BeatAsync();
        await a.AcknowledgeAsync();
        await b.BeatAsync();
        return (a, b);
    }

    private Task<JoinGroupResponse> JoinClassicAsync(string member = "")
    {
        var request = new JoinGroupRequest
        {
            GroupId = _group, MemberId = member, GroupInstanceId = "classic", SessionTimeoutMs = 300_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = ConsumerProtocol.WriteTopics([_group]) }],
        };
        return kafka.CallAsync<JoinGroupResponse>(JoinGroupRequest.ApiKey, 5, request.Write);
    }

    private async Task SyncAsync(JoinGroupResponse joined)
    {
        var request = new SyncGroupRequest
        {
            GroupId = _group, MemberId = joined.MemberId, GenerationId = joined.GenerationId,
            Assignments = [new() { MemberId = joined.MemberId, Assignment = ConsumerProtocol.WritePartitions([(_group, 0)]) }],
        };
        Assert.Equal(0, (await kafka.CallAsync<SyncGroupResponse>(SyncGroupRequest.ApiKey, 3, request.Write)).ErrorCode);
    }

    private Task<LeaveGroupResponse> RemoveAsync(string instanceId)
    {
        var request = new LeaveGroupRequest { GroupId = _group, Members = [new() { GroupInstanceId = instanceId }] };
        return kafka.CallAsync<LeaveGroupResponse>(LeaveGroupRequest.ApiKey, 4, request.Write);
    }

    private async Task<ConsumerGroupDescribeResponse.DescribedGroup> DescribeAsync()
    {
        var request = new ConsumerGroupDescribeRequest { GroupIds = [_group] };
        var response =
            await kafka.CallAsync<ConsumerGroupDescribeResponse>(ConsumerGroupDescribeRequest.ApiKey, 1, request.Write);
        return response.Groups[0];
    }

    private async Task<string?> ListAsync()
    {
        var list = await kafka.CallAsync<ListGroupsResponse>(ListGroupsRequest.ApiKey, 5, new ListGroupsRequest().Write);
        return list.Groups.SingleOrDefault(each => each.GroupId == _group) is { } group
            ? $"{group.GroupType} {group.GroupState}"
            : null;
    }
}
