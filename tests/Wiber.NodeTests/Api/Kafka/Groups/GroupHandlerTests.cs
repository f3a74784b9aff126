using System.Net;
using System.Text.Json;
using Wiber.Client.Configuration;
using Wiber.Node;
using Wiber.Node.Api;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Security;
using Wiber.Node.Broker.Model;
using Wiber.Node.Replica;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka.Groups;

/// <summary>
/// Goal: Kafka clients find their coordinator, share partitions, commit and leave at a real node, in every version that it serves, and groups
/// of both kinds are seen by both sides. Method: a node within this process; each answer is also written in its version.
/// </summary>
public sealed class GroupHandlerTests : IClassFixture<SingleNode>, IAsyncLifetime
{
    private static readonly KafkaClient Client = new("app", "10.0.0.1");
    private static readonly KafkaAddress Leader = new(1, "localhost", 9092);

    private readonly SingleNode _node;
    private readonly GroupCoordinator _coordinator;
    private readonly MembershipHandler _membership;
    private readonly GroupOffsetsHandler _offsets;
    private readonly GroupsHandler _groups;

    public GroupHandlerTests(SingleNode node)
    {
        _node = node;
        LogProposer proposer = node.Get<LogProposer>();
        var gate = new ReadGate(node.Get<ReplicaLoop>(), node.Get<Leadership>(), node.Get<Applier>(), node.Broker, CancellationToken.None);
        _coordinator = new GroupCoordinator(node.Broker, node.Get<ReplicaLoop>(), proposer, gate, node.Get<FatalErrors>());
        _membership = new MembershipHandler(_coordinator, node.Cluster.Limits);
        _offsets = new GroupOffsetsHandler(node.Broker, _coordinator, proposer);
        _groups = new GroupsHandler(node.Broker.Groups, _coordinator, proposer, _ => new(Leader));
    }

    public async ValueTask InitializeAsync()
    {
        _coordinator.Start();
        await TestCluster.WaitUntilAsync(
            async () => await _coordinator.EnterAsync(CancellationToken.None) == KafkaError.None, "the cluster to take Kafka clients");
        using HttpResponseMessage made = await _node.Http.PostAsJsonAsync("/v1/topics", new { topic = "t", partitions = 2 });
        Assert.True(made.IsSuccessStatusCode || made.StatusCode == HttpStatusCode.Conflict);
    }

    public async ValueTask DisposeAsync() => await _coordinator.DisposeAsync();

    [Fact]
    public async Task Two_members_share_a_topic_in_every_version()
    {
        for (short version = 0; version <= 9; version++)
        {
            string group = $"shared-{version}";
            JoinGroupResponse[] joined = await Task.WhenAll(JoinAsync(group, version), JoinAsync(group, version));
            Assert.All(joined, join => Assert.Equal(KafkaError.None, (KafkaError)join.ErrorCode));
            SyncGroupResponse[] synced = await Task.WhenAll(joined.Select(join => SyncAsync(group, join, version)));
            Assert.Equal(
                [("t", 0), ("t", 1)], synced.SelectMany(sync => ConsumerProtocol.ReadPartitions(sync.Assignment.Span)!).Order());
            foreach (JoinGroupResponse member in joined)
            {
                Assert.Equal(KafkaError.None, await BeatAsync(group, member, version));
                Assert.Equal(KafkaError.None, await CommitAsync(group, member, version));
            }

            foreach (JoinGroupResponse member in joined)
            {
                await LeaveAsync(group, member.MemberId, version);
                Assert.Equal(KafkaError.UnknownMemberId, await BeatAsync(group, member, version));
            }

            long[] offsets = await FetchAsync(group, version);
            Assert.Equal([7, -1], offsets);
            await DeleteAsync(group, version, KafkaError.None);
            await DeleteAsync(group, version, KafkaError.GroupIdNotFound);
        }
    }

    [Fact]
    public async Task Both_kinds_of_groups_are_seen_from_both_sides()
    {
        JoinGroupResponse member = await JoinAsync("of-kafka", 9);
        await SyncAsync("of-kafka", member, 9);
        using HttpResponseMessage refused = await _node.Http.PutAsJsonAsync("/v1/groups/of-kafka/members/m", new { topics = (string[])["t"] });
        Assert.Equal(HttpStatusCode.Conflict, refused.StatusCode);
        Assert.Contains("Kafka clients", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        using HttpResponseMessage joined = await _node.Http.PutAsJsonAsync("/v1/groups/of-wiber/members/m", new { topics = (string[])["t"] });
        Assert.Equal(HttpStatusCode.OK, joined.StatusCode);
        Assert.Equal(KafkaError.InconsistentGroupProtocol, (KafkaError)(await JoinAsync("of-wiber", 9)).ErrorCode);

        JsonElement shown = await _node.Http.GetFromJsonAsync<JsonElement>("/v1/groups/of-kafka");
        Assert.Equal(("kafka", "stable"), (shown.GetProperty("kind").GetString(), shown.GetProperty("state").GetString()));
        Assert.Equal(2, shown.GetProperty("members")[0].GetProperty("partitionCount").GetInt32());
        for (short version = 0; version <= 5; version++)
        {
            ListGroupsResponse list = await _groups.ListAsync(new ListGroupsRequest(), Call(version));
            Written(list.Write, version);
            Assert.Superset(
                new HashSet<string>(["of-kafka consumer Stable", "of-wiber consumer Stable"]),
                list.Groups.Select(group => $"{group.GroupId} {group.ProtocolType} {group.GroupState}").ToHashSet());
            DescribeGroupsResponse described = await _groups.DescribeAsync(
                new DescribeGroupsRequest { Groups = ["of-kafka", "of-wiber", "none"] }, Call(version));
            Written(described.Write, version);
            Assert.Equal(["Stable", "Stable", "Dead"], described.Groups.Select(group => group.GroupState));
            Assert.All(
                described.Groups.Take(2),
                group => Assert.Equal(2, ConsumerProtocol.ReadPartitions(group.Members[0].MemberAssignment.Span)!.Count));
        }

        await DeleteAsync("of-kafka", 2, KafkaError.NonEmptyGroup);
        await DeleteAsync("of-wiber", 2, KafkaError.NonEmptyGroup);
    }

    [Fact]
    public async Task Offsets_of_a_group_at_rest_are_set_and_forgotten()
    {
        var nobody = new JoinGroupResponse { MemberId = "", GenerationId = -1 };
        Assert.Equal(KafkaError.None, await CommitAsync("at-rest", nobody, 8));
        long[] offsets = await FetchAsync("at-rest", 8);
        Assert.Equal([7, -1], offsets);
        OffsetDeleteResponse deleted = await _offsets.DeleteAsync(
            new OffsetDeleteRequest
            {
                GroupId = "at-rest",
                Topics =
                [
                    new() { Name = "t", Partitions = [new() { PartitionIndex = 0 }] },
                    new() { Name = "none", Partitions = [new()] },
                ],
            },
            Call(0));
        Written(deleted.Write, 0);
        Assert.Equal([0, 3], deleted.Topics.Select(topic => (int)topic.Partitions[0].ErrorCode));
        offsets = await FetchAsync("at-rest", 8);
        Assert.Equal([-1, -1], offsets);
    }

    [Fact]
    public async Task A_member_that_went_away_while_it_joined_is_forgotten()
    {
        using var ended = new CancellationTokenSource();
        Task<JoinGroupResponse> join = JoinAsync("broken", 3, ended.Token);
        await ended.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => join);
        JoinGroupResponse next = await JoinAsync("broken", 3);
        Assert.Single(next.Members);
    }

    [Fact]
    public async Task At_the_group_limit_the_join_itself_fails()
    {
        await CommitAsync("first", new JoinGroupResponse { MemberId = "", GenerationId = -1 }, 8);
        var limited = new MembershipHandler(_coordinator, new LimitOptions { GroupsMax = 1 });
        JoinGroupResponse response =
            await limited.JoinAsync(new JoinGroupRequest { GroupId = "one-more", SessionTimeoutMs = 10_000 }, Call(9));
        Assert.Equal(KafkaError.GroupMaxSizeReached, (KafkaError)response.ErrorCode);
    }

    [Theory]
    [InlineData("", 10_000, 24)]
    [InlineData("g", 999, 26)]
    [InlineData("g", 1_800_001, 26)]
    public async Task A_join_that_cannot_be_is_refused(string group, int sessionTimeoutMs, int expected)
    {
        JoinGroupResponse answer = await _membership.JoinAsync(
            new JoinGroupRequest { GroupId = group, SessionTimeoutMs = sessionTimeoutMs, ProtocolType = "consumer" },
            Call(9));
        Assert.Equal(expected, answer.ErrorCode);
    }

    [Fact]
    public async Task The_leader_is_the_coordinator_of_groups_but_not_of_share_groups()
    {
        for (short version = 0; version <= 4; version++)
        {
            var request = new FindCoordinatorRequest { Key = "g", CoordinatorKeys = ["g", "h"] };
            FindCoordinatorResponse found = await _groups.FindCoordinatorAsync(request, Call(version));
            Written(found.Write, version);
            Assert.Equal(version < 4 ? 9092 : 0, found.Port);
            Assert.Equal((int[])(version < 4 ? [] : [9092, 9092]), found.Coordinators.Select(each => each.Port));
        }

        FindCoordinatorResponse refused = await _groups.FindCoordinatorAsync(
            new FindCoordinatorRequest { Key = "x", KeyType = 2 }, Call(2));
        Assert.Equal(KafkaError.InvalidRequest, (KafkaError)refused.ErrorCode);
        Assert.Contains("does not support share groups", refused.ErrorMessage, StringComparison.Ordinal);
    }

    private KafkaCall Call(short version, CancellationToken ended = default) =>
        new(Client, version, new SessionAccess(null, "", () => { }), new ProducerRuns(), ended)
        {
            Admission = _node.Get<AdmissionControl>(),
            Action = ClientAction.Consume,
            Memory = new KafkaMemory(_node.Get<NodeLimits>()),
        };

    private static void Written(Action<KafkaWriter, short> write, short version)
    {
        var writer = new KafkaWriter();
        write(writer, version);
        Assert.False(writer.Written.IsEmpty);
    }

    private async Task<JoinGroupResponse> JoinAsync(string group, short version, CancellationToken ended = default)
    {
        var request = new JoinGroupRequest
        {
            GroupId = group,
            SessionTimeoutMs = 10_000,
            ProtocolType = ConsumerProtocol.Type,
            Protocols = [new() { Name = "range", Metadata = ConsumerProtocol.WriteTopics(["t"]) }],
        };
        JoinGroupResponse answer = await _membership.JoinAsync(request, Call(version, ended));
        Written(answer.Write, version);
        if ((KafkaError)answer.ErrorCode == KafkaError.MemberIdRequired)
        {
            request.MemberId = answer.MemberId;
            answer = await _membership.JoinAsync(request, Call(version, ended));
            Written(answer.Write, version);
        }

        return answer;
    }

    /// <summary>The leader of the group gives each member a partition, or both if it is alone.</summary>
    private async Task<SyncGroupResponse> SyncAsync(string group, JoinGroupResponse joined, short version)
    {
        version = Math.Min(version, (short)5);
        SyncGroupResponse answer = await _membership.SyncAsync(
            new SyncGroupRequest
            {
                GroupId = group,
                MemberId = joined.MemberId,
                GenerationId = joined.GenerationId,
                Assignments =
                [
                    .. joined.Members.Select((member, number) => new SyncGroupRequest.SyncGroupRequestAssignment
                    {
                        MemberId = member.MemberId,
                        Assignment = ConsumerProtocol.WritePartitions(joined.Members.Count == 1 ? [("t", 0), ("t", 1)] : [("t", number)]),
                    }),
                ],
            },
            Call(version));
        Written(answer.Write, version);
        Assert.Equal(KafkaError.None, (KafkaError)answer.ErrorCode);
        return answer;
    }

    private async Task<KafkaError> BeatAsync(string group, JoinGroupResponse member, short version)
    {
        version = Math.Min(version, (short)4);
        HeartbeatResponse answer = await _membership.BeatAsync(
            new HeartbeatRequest { GroupId = group, MemberId = member.MemberId, GenerationId = member.GenerationId },
            Call(version));
        Written(answer.Write, version);
        return (KafkaError)answer.ErrorCode;
    }

    private async Task LeaveAsync(string group, string member, short version)
    {
        version = Math.Min(version, (short)5);
        LeaveGroupResponse answer = await _membership.LeaveAsync(
            new LeaveGroupRequest { GroupId = group, MemberId = member, Members = [new() { MemberId = member }] },
            Call(version));
        Written(answer.Write, version);
        Assert.Equal(0, answer.ErrorCode);
        Assert.All(answer.Members, each => Assert.Equal(0, each.ErrorCode));
    }

    /// <summary>Commits 7 in the first partition.</summary>
    private async Task<KafkaError> CommitAsync(string group, JoinGroupResponse member, short version)
    {
        version = Math.Clamp(version, (short)2, (short)8);
        OffsetCommitResponse answer = await _offsets.CommitAsync(
            new OffsetCommitRequest
            {
                GroupId = group,
                MemberId = member.MemberId,
                GenerationIdOrMemberEpoch = member.GenerationId,
                Topics =
                [
                    new() { Name = "t", Partitions = [new() { PartitionIndex = 0, CommittedOffset = 7, CommittedMetadata = "kept" }] },
                    new() { Name = "none", Partitions = [new() { PartitionIndex = 0, CommittedOffset = 7 }] },
                ],
            },
            Call(version));
        Written(answer.Write, version);
        var error = (KafkaError)answer.Topics[0].Partitions[0].ErrorCode;
        Assert.Equal(
            error == KafkaError.None ? KafkaError.UnknownTopicOrPartition : error, (KafkaError)answer.Topics[1].Partitions[0].ErrorCode);
        return error;
    }

    private async Task<long[]> FetchAsync(string group, short version)
    {
        version = Math.Clamp(version, (short)1, (short)8);
        OffsetFetchResponse answer = await _offsets.FetchAsync(
            new OffsetFetchRequest
            {
                GroupId = group,
                Topics = [new() { Name = "t", PartitionIndexes = [0, 1] }],
                Groups = [new() { GroupId = group, Topics = [new() { Name = "t", PartitionIndexes = [0, 1] }] }],
            },
            Call(version));
        Written(answer.Write, version);
        return version < 8
            ? [.. answer.Topics[0].Partitions.Select(partition => partition.CommittedOffset)]
            : [.. answer.Groups[0].Topics[0].Partitions.Select(partition => partition.CommittedOffset)];
    }

    private async Task DeleteAsync(string group, short version, KafkaError expected)
    {
        version = Math.Min(version, (short)2);
        DeleteGroupsResponse answer = await _groups.DeleteAsync(
            new DeleteGroupsRequest { GroupsNames = [group] }, Call(version));
        Written(answer.Write, version);
        Assert.Equal(expected, (KafkaError)answer.Results[0].ErrorCode);
    }
}
