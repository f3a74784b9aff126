using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Commands;

namespace Wiber.UnitTests.Api.Kafka.Groups;

/// <summary>
/// Goal: a group answers joins, syncs, heartbeats and commits as Kafka does, whatever it is at. Method: a row for each state of Kafka's
/// protocol, then what goes wrong; all with times that are set by hand.
/// </summary>
public sealed class CoordinatedGroupTests
{
    private readonly CoordinatorBench _bench = new();

    private CoordinatedPhase Phase => _bench.Group.Phase;

    [Fact]
    public void Without_members_nobody_is_known_and_anybody_may_commit()
    {
        Assert.Equal(CoordinatedPhase.Empty, Phase);
        Assert.Equal(KafkaError.UnknownMemberId, _bench.Beat("m"));
        Assert.Equal(KafkaError.UnknownMemberId, ErrorOf(_bench.Sync(new JoinGroupResponse { MemberId = "m" })));
        Assert.Equal(KafkaError.UnknownMemberId, ErrorOf(_bench.Join("m")));
        Assert.Equal(KafkaError.UnknownMemberId, _bench.Commit("m", 1));
        Assert.Equal(KafkaError.None, _bench.Commit("", -1));
        Assert.True(_bench.Group.IsIdle);
    }

    [Fact]
    public void The_first_members_wait_a_moment_for_more()
    {
        Task<JoinGroupResponse> first = _bench.JoinAnew().Answer;
        _bench.Pass(CoordinatedGroup.GatheringMs - 50);
        Task<JoinGroupResponse> second = _bench.JoinAnew().Answer;
        _bench.Pass(CoordinatedGroup.GatheringMs - 50);
        Assert.False(first.IsCompleted);
        Assert.Equal(CoordinatedPhase.PreparingRebalance, Phase);

        _bench.Pass(50);
        Assert.Equal((1, 1), (first.Now().GenerationId, second.Now().GenerationId));
        Assert.Equal(first.Now().MemberId, second.Now().Leader);
        Assert.Equal(2, first.Now().Members.Count);
        Assert.Empty(second.Now().Members);
        Assert.Equal("range", second.Now().ProtocolName);
        Assert.Equal(CoordinatedPhase.CompletingRebalance, Phase);
    }

    [Fact]
    public void The_first_members_do_not_wait_for_ever_while_more_come()
    {
        Task<JoinGroupResponse> first = _bench.JoinAnew().Answer;
        for (int waited = 0; waited < CoordinatedGroup.GatheringMsMax; waited += 100)
        {
            Assert.False(first.IsCompleted);
            _bench.JoinAnew();
            _bench.Pass(100);
        }

        Assert.True(first.IsCompleted);
    }

    [Fact]
    public void While_members_join_all_are_told_to_and_may_commit_what_they_had()
    {
        JoinGroupResponse[] members = _bench.Gather(2);
        Task<JoinGroupResponse> third = _bench.JoinAnew().Answer;
        Assert.Equal(CoordinatedPhase.PreparingRebalance, Phase);
        string id = members[0].MemberId;
        Assert.Equal(KafkaError.RebalanceInProgress, _bench.Beat(id));
        Assert.Equal(KafkaError.RebalanceInProgress, ErrorOf(_bench.Sync(members[0])));
        Assert.Equal(KafkaError.None, _bench.Commit(id, 1));
        Assert.Equal(KafkaError.IllegalGeneration, _bench.Commit(id, 0));
        Assert.Equal(KafkaError.IllegalGeneration, _bench.Beat(id, generation: 0));

        Task<JoinGroupResponse>[] again = [.. members.Select(member => _bench.Join(member.MemberId))];
        Assert.Equal([2, 2], again.Select(join => join.Now().GenerationId));
        Assert.Equal(id, third.Now().Leader);
    }

    [Fact]
    public void Who_does_not_join_in_time_is_left_out()
    {
        JoinGroupResponse[] members = _bench.Gather(2);
        _bench.Join(members[0].MemberId);
        _bench.Pass(59_950, members[1].MemberId);
        Assert.Equal(CoordinatedPhase.PreparingRebalance, Phase);
        _bench.Pass(50, members[1].MemberId);
        Assert.Equal((CoordinatedPhase.CompletingRebalance, 1), (Phase, _bench.Group.MemberCount));
        Assert.Equal(KafkaError.UnknownMemberId, _bench.Beat(members[1].MemberId));
    }

    [Fact]
    public void Until_the_assignments_are_there_members_live_and_may_not_commit()
    {
        Task<JoinGroupResponse> first = _bench.JoinAnew().Answer;
        Task<JoinGroupResponse> second = _bench.JoinAnew().Answer;
        _bench.Pass(CoordinatedGroup.GatheringMs);
        string id = second.Now().MemberId;
        Task<SyncGroupResponse> sync = _bench.Sync(second.Now());
        Assert.False(sync.IsCompleted);
        Assert.Equal(KafkaError.None, _bench.Beat(id));
        Assert.Equal(KafkaError.RebalanceInProgress, _bench.Commit(id, 1));
        Assert.Equal(KafkaError.IllegalGeneration, _bench.Commit(id, 0));

        // Who lost the answer gets it again.
        JoinGroupResponse again = _bench.Join(first.Now().MemberId).Now();
        Assert.Equal((1, 2), (again.GenerationId, again.Members.Count));

        _bench.Sync(first.Now());
        Assert.Equal([1], sync.Now().Assignment.ToArray());
        Assert.Equal(CoordinatedPhase.Stable, Phase);
        Assert.Equal(2, _bench.Logged!.State.Members.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void While_assignments_are_awaited_others_and_other_topics_begin_anew(bool isNew)
    {
        Task<JoinGroupResponse> first = _bench.JoinAnew().Answer;
        Task<JoinGroupResponse> second = _bench.JoinAnew().Answer;
        _bench.Pass(CoordinatedGroup.GatheringMs);
        Task<SyncGroupResponse> sync = _bench.Sync(second.Now());
        _ = isNew ? _bench.JoinAnew().Answer : _bench.Join(first.Now().MemberId, topics: "t u");
        Assert.Equal(KafkaError.RebalanceInProgress, ErrorOf(sync));
        Assert.Equal(CoordinatedPhase.PreparingRebalance, Phase);
    }

    [Fact]
    public void At_rest_a_member_may_ask_again_for_what_it_has()
    {
        JoinGroupResponse[] members = _bench.Gather(2);
        string id = members[1].MemberId;
        Assert.Equal(KafkaError.None, _bench.Beat(id));
        Assert.Equal(KafkaError.None, _bench.Commit(id, 1));
        Assert.Equal(KafkaError.UnknownMemberId, _bench.Commit("", -1));
        Assert.Equal([1], _bench.Sync(members[1]).Now().Assignment.ToArray());
        Assert.Equal(KafkaError.IllegalGeneration, ErrorOf(_bench.Sync(new JoinGroupResponse { MemberId = id, GenerationId = 2 })));
        Assert.Equal(1, _bench.Join(id).Now().GenerationId);
        Assert.Equal(CoordinatedPhase.Stable, Phase);
    }

    [Theory]
    [InlineData("leader")]
    [InlineData("topics")]
    [InlineData("new")]
    public void At_rest_the_leader_other_topics_and_new_members_begin_anew(string who)
    {
        JoinGroupResponse[] members = _bench.Gather(2);
        Task<JoinGroupResponse> join = who switch
        {
            "leader" => _bench.Join(members[0].MemberId),
            "topics" => _bench.Join(members[1].MemberId, topics: "u"),
            _ => _bench.JoinAnew().Answer,
        };
        Assert.False(join.IsCompleted);
        Assert.Equal(CoordinatedPhase.PreparingRebalance, Phase);
    }

    [Fact]
    public void Who_falls_silent_is_given_up_and_the_others_share_anew()
    {
        JoinGroupResponse[] members = _bench.Gather(2);
        _bench.Pass(10_000, members[1].MemberId);
        Assert.Equal(CoordinatedPhase.Stable, Phase);
        _bench.Pass(50, members[1].MemberId);
        Assert.Equal(CoordinatedPhase.PreparingRebalance, Phase);
        Assert.Equal((false, 1), (_bench.Logged!.State.IsWhole, _bench.Logged.State.Members.Count));

        JoinGroupResponse left = _bench.Join(members[1].MemberId).Now();
        Assert.Equal((2, left.MemberId), (left.GenerationId, left.Leader));
    }

    [Fact]
    public void Who_waits_for_others_need_not_say_that_it_lives()
    {
        JoinGroupResponse[] members = _bench.Gather(2);
        Task<JoinGroupResponse> join = _bench.Join(members[0].MemberId);
        _bench.Pass(30_000, members[1].MemberId);
        Assert.False(join.IsCompleted);
        Assert.Equal(2, _bench.Group.MemberCount);
    }

    [Fact]
    public void A_leader_of_the_group_that_never_says_who_gets_what_is_left_out()
    {
        Task<JoinGroupResponse> first = _bench.JoinAnew().Answer;
        Task<JoinGroupResponse> second = _bench.JoinAnew().Answer;
        _bench.Pass(CoordinatedGroup.GatheringMs);
        Task<SyncGroupResponse> sync = _bench.Sync(second.Now());
        _bench.Pass(60_050, first.Now().MemberId);
        Assert.Equal(KafkaError.RebalanceInProgress, ErrorOf(sync));
        Assert.Equal(1, _bench.Group.MemberCount);
        Assert.Equal(second.Now().MemberId, _bench.Join(second.Now().MemberId).Now().Leader);
    }

    [Fact]
    public void When_all_have_left_the_group_is_empty_in_the_log_too()
    {
        JoinGroupResponse[] members = _bench.Gather(2);
        Assert.Equal(KafkaError.None, _bench.Leave(members[0].MemberId));
        Assert.Equal(KafkaError.UnknownMemberId, _bench.Leave(members[0].MemberId));
        Assert.Equal(KafkaError.None, _bench.Leave(members[1].MemberId));
        Assert.Equal(CoordinatedPhase.Empty, Phase);
        Assert.Null(_bench.Logged);
        Assert.True(_bench.Group.IsIdle);
    }

    [Fact]
    public void Who_was_given_an_id_and_does_not_come_is_not_waited_for_long()
    {
        JoinGroupResponse[] members = _bench.Gather(1);
        string given = _bench.Join("").Now().MemberId;
        Task<JoinGroupResponse> join = _bench.Join(members[0].MemberId);
        Assert.False(join.IsCompleted);
        _bench.Pass(CoordinatedGroup.GivenIdMsMax + 50);
        Assert.True(join.IsCompleted);
        Assert.Equal(KafkaError.UnknownMemberId, ErrorOf(_bench.Join(given)));
    }

    [Fact]
    public void An_old_client_gets_its_id_as_it_joins_and_leaves_nothing_behind_if_its_connection_breaks()
    {
        Task<JoinGroupResponse> broken = _bench.Join("", version: 3);
        Assert.True(_bench.Group.AbandonJoin(broken, _bench.NowMs));
        Assert.Equal((CoordinatedPhase.Empty, 0), (Phase, _bench.Group.MemberCount));

        Task<JoinGroupResponse> join = _bench.Join("", version: 3);
        _bench.Pass(CoordinatedGroup.GatheringMs);
        Assert.StartsWith("app-", join.Now().MemberId, StringComparison.Ordinal);
        Assert.False(_bench.Group.AbandonJoin(join, _bench.NowMs));
    }

    [Fact]
    public void A_client_whose_connection_breaks_while_it_joins_has_a_moment_to_come_back()
    {
        JoinGroupResponse[] members = _bench.Gather(3);
        Task<JoinGroupResponse>[] joins = [.. members[..2].Select(member => _bench.Join(member.MemberId))];
        Assert.True(_bench.Group.AbandonJoin(joins[1], _bench.NowMs));
        _bench.Join(members[2].MemberId);
        _bench.Pass(CoordinatedGroup.BrokenMsMax);
        Assert.False(joins[0].IsCompleted);
        _bench.Pass(50);
        Assert.Equal(2, joins[0].Now().Members.Count);
    }

    [Fact]
    public void Only_clients_that_know_a_common_way_of_sharing_are_in_a_group()
    {
        _bench.Join("", version: 3, protocols: ["sticky", "range"]);
        Assert.Equal(KafkaError.InconsistentGroupProtocol, ErrorOf(_bench.Join("", protocols: ["own"])));
        Assert.Equal(KafkaError.InconsistentGroupProtocol, ErrorOf(_bench.Join("", type: "connect")));
        Assert.Equal(KafkaError.InconsistentGroupProtocol, ErrorOf(_bench.Join("", type: "")));
        Task<JoinGroupResponse> second = _bench.Join("", version: 3, protocols: ["range", "own"]);
        _bench.Pass(CoordinatedGroup.GatheringMs);
        Assert.Equal("range", second.Now().ProtocolName);
    }

    [Fact]
    public void Where_consumers_of_Wiber_are_members_Kafka_clients_are_refused()
    {
        _bench.Log.Join("own", "t");
        Assert.Equal(KafkaError.InconsistentGroupProtocol, ErrorOf(_bench.Join("")));
        _bench.Log.Leave("own");

        // It came while they joined.
        Task<JoinGroupResponse> join = _bench.JoinAnew().Answer;
        _bench.Log.Join("own", "t");
        _bench.Pass(CoordinatedGroup.GatheringMs);
        Assert.Equal(KafkaError.InconsistentGroupProtocol, ErrorOf(_bench.Sync(join.Now())));
        Assert.Equal(CoordinatedPhase.Empty, Phase);
    }

    [Fact]
    public void What_the_log_did_not_take_has_members_join_again()
    {
        Task<JoinGroupResponse> join = _bench.JoinAnew().Answer;
        _bench.Pass(CoordinatedGroup.GatheringMs);
        _bench.IsStuck = true;
        Task<SyncGroupResponse> sync = _bench.Sync(join.Now());
        GroupCommand command = _bench.Group.FindWrite()!;

        // Nobody knows that it was applied all the same.
        _bench.Log.Apply(command);
        _bench.Group.NoteWritten(command, null, _bench.NowMs);
        _bench.IsStuck = false;
        Assert.Equal(KafkaError.RebalanceInProgress, ErrorOf(sync));
        JoinGroupResponse again = _bench.Join(join.Now().MemberId).Now();
        Assert.Equal(2, again.GenerationId);
        _bench.Share(again);
    }

    [Fact]
    public void A_node_that_stood_still_blames_nobody()
    {
        JoinGroupResponse[] members = _bench.Gather(2);
        _bench.Group.Forgive(_bench.NowMs + 60_000);
        _bench.Group.Tick(_bench.NowMs + 60_000);
        Assert.Equal((CoordinatedPhase.Stable, members.Length), (Phase, _bench.Group.MemberCount));
    }

    private static KafkaError ErrorOf(Task<JoinGroupResponse> answer) => (KafkaError)answer.Now().ErrorCode;

    private static KafkaError ErrorOf(Task<SyncGroupResponse> answer) => (KafkaError)answer.Now().ErrorCode;
}
