using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;

namespace Wiber.UnitTests.Api.Kafka.Groups;

/// <summary>Rules of Kafka's <c>GroupMetadataManager</c> and <c>ClassicGroup</c>, for classic groups.</summary>
public sealed class CoordinatorParityTests
{
    private readonly CoordinatorBench _bench = new();

    [Fact]
    public void A_static_member_restarts_without_a_rebalance_although_its_metadata_differs()
    {
        _bench.Share(Join(["range"], ["range"]));
        _bench.UserData = [1, 2, 3];
        Assert.Equal(1, _bench.Join("", "pod-0").Now().GenerationId);
        Assert.Equal(CoordinatedPhase.Stable, _bench.Group.Phase);
    }

    [Fact]
    public void The_majority_selects_the_protocol_and_a_static_restart_that_changes_it_rebalances()
    {
        JoinGroupResponse[] members = _bench.Share(Join(["sticky", "range"], ["range", "sticky"], ["range", "sticky"]));
        Assert.Equal("range", members[0].ProtocolName);
        _bench.Join("", "pod-1", protocols: ["sticky", "range"]);
        Assert.Equal(CoordinatedPhase.PreparingRebalance, _bench.Group.Phase);
    }

    [Fact]
    public void The_session_restarts_after_a_long_wait_for_the_assignment()
    {
        JoinGroupResponse[] members = Join(["range"], ["range"]);
        _bench.Sync(members[1]);
        _bench.Pass(20_000, members[0].MemberId);
        _bench.Sync(members[0]);
        _bench.Pass(1_000);
        Assert.Equal(2, _bench.Group.MemberCount);
    }

    [Fact]
    public void A_member_that_never_fetches_its_assignment_is_removed()
    {
        JoinGroupResponse[] members = Join(["range"], ["range"]);
        _bench.Sync(members[0]);
        _bench.Pass(60_050, members[0].MemberId, members[1].MemberId);
        Assert.Equal(KafkaError.UnknownMemberId, _bench.Beat(members[1].MemberId));
    }

    [Fact]
    public void Requests_of_another_generation_do_not_extend_the_session()
    {
        string member = _bench.Gather(1)[0].MemberId;
        _bench.Pass(9_000);
        _bench.Beat(member, generation: 0);
        _bench.Commit(member, 0);
        _bench.Pass(2_000);
        Assert.Equal(0, _bench.Group.MemberCount);
    }

    [Fact]
    public void A_commit_counts_in_a_generation_whose_rebalance_was_interrupted()
    {
        string member = _bench.Gather(1)[0].MemberId;
        var request =
            new OffsetCommitRequest { MemberId = member, GenerationIdOrMemberEpoch = _bench.Join(member).Now().GenerationId };
        _bench.JoinAnew();
        CommitPermit permit = _bench.Group.CheckCommit(request, isTransactional: false, _bench.NowMs);
        var commit = new CommitClassicOffsets("g", permit.Member, permit.Generation, [new(_bench.Log.Find("t", 0), 5)]);
        Assert.Equal(GroupStatus.Committed, _bench.Log.Apply(commit).Status);
        Assert.All(_bench.Group.Describe().Members, each => Assert.True(each.MemberAssignment.IsEmpty));
    }

    [Fact]
    public void An_empty_group_accepts_a_commit_without_a_generation_from_any_member_id() =>
        Assert.Equal(KafkaError.None, _bench.Commit("former", -1));

    private JoinGroupResponse[] Join(params string[][] protocols)
    {
        Task<JoinGroupResponse>[] joins =
            [.. protocols.Select((each, number) => _bench.Join("", $"pod-{number}", protocols: each))];
        _bench.Pass(CoordinatedGroup.GatheringMs);
        return [.. joins.Select(join => join.Now())];
    }
}
