using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.UnitTests.Broker.Groups;

/// <summary>
/// Goal: groups of Kafka clients go by Kafka's rules, beside those of Wiber's consumers, and a group is never both. Method: entries one by
/// one; after each it is seen what the group is.
/// </summary>
public sealed class ClassicGroupTests
{
    private readonly GroupBench _bench = new();

    public ClassicGroupTests() => _bench.CreateTopic("t", 3, endOffset: 100);

    private ClassicView View => _bench.Groups.FindClassic("g")!;

    [Fact]
    public void A_rebalance_says_who_the_members_are_and_what_they_have()
    {
        GroupOutcome outcome = Rebalance(1, Member("a", 0, 1), Member("b", 2));
        Assert.Equal((GroupStatus.Joined, 1), (outcome.Status, outcome.Generation));
        Assert.Equal(["a", "b"], View.State.Members.Select(member => member.Id));

        GroupMetadata shown = _bench.Describe();
        Assert.Equal((GroupKind.Kafka, GroupPhase.Stable, "consumer"), (shown.Kind, shown.Phase, shown.ProtocolType));
        Assert.Equal(["a", "a", "b"], shown.Partitions.Select(partition => partition.Ownership!.Value.Owner));
        Assert.Equal([2, 1], shown.Members.Select(member => member.PartitionCount));
        Assert.Equal(["t"], shown.Members[0].Member.Topics);
        Assert.Equal("app (10.0.0.1)", shown.Members[0].Member.Client);
        Assert.Equal(["g"], _bench.Groups.ListClassic());
        Assert.Equal(2, _bench.Groups.ListGroups()[0].MemberCount);
    }

    [Fact]
    public void An_earlier_rebalance_does_not_count()
    {
        Rebalance(5, Member("a", 0));
        Assert.Equal(GroupStatus.OtherGeneration, Rebalance(5, Member("b", 0)).Status);
        Assert.Equal(GroupStatus.OtherGeneration, Rebalance(4, Member("b", 0)).Status);
        Assert.Equal(GroupStatus.Joined, Rebalance(6, Member("b", 0)).Status);
        Assert.Equal("b", Assert.Single(View.State.Members).Id);
    }

    [Fact]
    public void A_group_has_members_of_one_kind()
    {
        _bench.Join("own", "t");
        Assert.True(View.IsTaken);
        Assert.Equal(GroupStatus.OtherKind, Rebalance(7, Member("a", 0)).Status);

        // Once it is empty, whoever comes first decides.
        Commit(null, -1, 3);
        _bench.Commit("own", At(0, 5));
        _bench.Leave("own");
        Assert.Equal(GroupStatus.Joined, Rebalance(7, Member("a", 0)).Status);
        Assert.Equal(GroupStatus.OtherKind, _bench.Join("own", "t").Status);
        Assert.Equal(GroupStatus.GroupActive, _bench.Commit(null, At(0, 6)).Status);
        Assert.Equal(GroupStatus.GroupActive, _bench.Apply(new ResetOffsets("g", [At(0, 6)])).Status);
        Assert.Equal(GroupStatus.GroupActive, _bench.Apply(new DeleteGroup("g")).Status);

        _bench.Apply(new RemoveClassicMembers("g", ["a"]));
        Assert.Equal(GroupKind.Kafka, _bench.Describe().Kind);
        Assert.Equal(GroupStatus.Joined, _bench.Join("own", "t").Status);
        Assert.Equal(GroupKind.Wiber, _bench.Describe().Kind);
        Assert.Equal(5, _bench.Describe().Partitions[0].Committed!.Value.Offset);
    }

    [Fact]
    public void Others_keep_what_they_have_when_a_member_is_gone_until_they_share_anew()
    {
        Rebalance(1, Member("a", 0), Member("b", 1), Member("c", 2));
        GroupOutcome left = _bench.Apply(new RemoveClassicMembers("g", ["b", "x"]));
        Assert.Equal((GroupStatus.Left, 1), (left.Status, left.Generation));
        Assert.Equal((false, 2), (View.State.IsWhole, View.State.Members.Count));
        Assert.Equal(GroupPhase.Rebalancing, _bench.Describe().Phase);
        Assert.Equal(GroupStatus.UnknownMember, _bench.Apply(new RemoveClassicMembers("g", ["b"])).Status);
        Assert.Equal(GroupStatus.Committed, Commit("a", 1, 3).Status);

        Rebalance(2, Member("a", 0, 1), Member("c", 2));
        Assert.Equal(GroupPhase.Stable, _bench.Describe().Phase);
    }

    [Fact]
    public void A_group_without_members_and_offsets_is_gone()
    {
        Rebalance(1, Member("a", 0));
        _bench.Apply(new RemoveClassicMembers("g", ["a"]));
        Assert.Null(_bench.Groups.FindClassic("g"));
        Assert.Equal(GroupStatus.UnknownGroup, _bench.Apply(new RemoveClassicMembers("g", ["a"])).Status);
    }

    [Fact]
    public void A_static_member_that_came_back_has_what_it_had_and_shuts_the_earlier_one_out()
    {
        Rebalance(1, Member("a-1", 0) with { InstanceId = "a" }, Member("b", 1));
        ClassicMember back = View.State.Members[0] with { Id = "a-2" };
        Assert.Equal(GroupStatus.Joined, _bench.Apply(new ReplaceClassicMember("g", "a-1", back)).Status);
        Assert.Equal(("a-2", "a-2", true), (View.State.Members[0].Id, View.State.Leader, View.State.IsWhole));
        Assert.Equal(GroupStatus.UnknownMember, Commit("a-1", 1, 3).Status);
        Assert.Equal(GroupStatus.Committed, Commit("a-2", 1, 3).Status);
        Assert.Equal(GroupStatus.UnknownMember, _bench.Apply(new ReplaceClassicMember("g", "a-1", back)).Status);
    }

    [Fact]
    public void Commits_count_for_members_of_this_generation_and_may_go_back_and_beyond_the_end()
    {
        Rebalance(1, Member("a", 0));
        Assert.Equal(GroupStatus.Committed, Commit("a", 1, 50).Status);
        Assert.Equal(GroupStatus.Committed, Commit("a", 1, 20).Status);
        Assert.Equal(20, OffsetOf(0));
        Assert.Equal(GroupStatus.Committed, Commit("a", 1, 500).Status);
        Assert.Equal((500, 0), (OffsetOf(0), _bench.Describe().Partitions[0].Lag));

        Rebalance(2, Member("a", 0));
        Assert.Equal(GroupStatus.OtherGeneration, Commit("a", 1, 60).Status);
        Assert.Equal(GroupStatus.UnknownMember, Commit("b", 2, 60).Status);
        Assert.Equal(GroupStatus.GroupActive, Commit(null, -1, 60).Status);
        Assert.Equal(500, OffsetOf(0));
    }

    [Fact]
    public void Without_members_anybody_may_commit_and_a_new_group_is_one_of_Kafka_clients()
    {
        Assert.Equal(GroupStatus.Committed, Commit(null, -1, 60).Status);
        Assert.Equal((GroupKind.Kafka, GroupPhase.Empty, ""), (_bench.Describe().Kind, _bench.Describe().Phase, _bench.Describe().ProtocolType));

        GroupOutcome outcome = _bench.Apply(new CommitClassicOffsets(
            "g", null, -1, [At(0, 70), At(9, 1), new PartitionOffset(new TopicPartition(9, 0), 1), At(1, -1)]));
        Assert.Equal(
            [GroupStatus.UnknownPartition, GroupStatus.UnknownPartition, GroupStatus.OffsetOutOfRange],
            outcome.Refused.Select(refused => refused.Status));
        Assert.Equal(70, OffsetOf(0));
    }

    [Fact]
    public void A_consumer_of_Wiber_begins_at_the_end_where_a_Kafka_client_committed_behind_it()
    {
        Commit(null, -1, 500);
        _bench.Join("own", "t");
        Assert.Equal(100, _bench.Groups.FindAssignment("g", "own")!.Partitions[0].Committed!.Value.Offset);
    }

    [Fact]
    public void Offsets_are_forgotten_but_for_topics_that_members_want()
    {
        _bench.CreateTopic("u", 1, endOffset: 10);
        TopicPartition other = _bench.Find("u", 0);
        _bench.Apply(new CommitClassicOffsets("g", null, -1, [At(0, 5), new PartitionOffset(other, 5)]));
        Rebalance(1, Member("a", 0));
        GroupOutcome outcome = _bench.Apply(new ForgetOffsets("g", [_bench.Find("t", 0), other]));
        Assert.Equal([new RefusedPartition(_bench.Find("t", 0), GroupStatus.GroupActive)], outcome.Refused);
        Assert.Equal([_bench.Find("t", 0)], _bench.Groups.FindOffsets("g")!.Keys);

        _bench.Apply(new RemoveClassicMembers("g", ["a"]));
        Assert.Equal(GroupStatus.Reset, _bench.Apply(new ForgetOffsets("g", [_bench.Find("t", 0)])).Status);
        Assert.Equal(GroupStatus.UnknownGroup, _bench.Apply(new ForgetOffsets("g", [other])).Status);
    }

    [Fact]
    public void A_group_that_nobody_uses_is_forgotten()
    {
        _bench.TimestampUs = 10;
        Commit(null, -1, 60);
        Rebalance("own", 1, Member("a", 0));
        Assert.Empty(_bench.Groups.ListUnused(9));
        ExpireGroup unused = Assert.Single(_bench.Groups.ListUnused(10));

        // Whoever uses it in that moment has it.
        _bench.TimestampUs = 20;
        Commit(null, -1, 70);
        Assert.Equal(GroupStatus.GroupActive, _bench.Apply(unused).Status);
        Assert.Equal(70, OffsetOf(0));

        _bench.TimestampUs = 30;
        Rebalance(1, Member("a", 0));
        Assert.Empty(_bench.Groups.ListUnused(long.MaxValue));
        Assert.Equal(GroupStatus.UnknownGroup, _bench.Apply(unused).Status);
        _bench.Apply(new RemoveClassicMembers("g", ["a"]));
        Assert.Empty(_bench.Groups.ListUnused(29));
        Assert.Equal(GroupStatus.Deleted, _bench.Apply(_bench.Groups.ListUnused(30)[0]).Status);
        Assert.Null(_bench.Groups.FindClassic("g"));
    }

    [Fact]
    public void More_data_in_all_groups_than_there_may_be_is_refused()
    {
        ClassicMember large = Member("a", 0) with { Assignment = new byte[ClassicLimits.DataBytesPerGroup - 100] };
        int count = (int)(ClassicLimits.DataBytesOfAllMax / large.Assignment.Length);
        Assert.All(Enumerable.Range(0, count), group => Assert.Equal(GroupStatus.Joined, Rebalance($"g{group}", 1, large)));
        Assert.Equal(GroupStatus.TooMuchMetadata, Rebalance("other", 1, large));
        Assert.Equal(GroupStatus.Joined, Rebalance("g0", 2, large));
    }

    [Fact]
    public void More_members_in_all_groups_than_there_may_be_are_refused()
    {
        ClassicMember[] many = [.. Enumerable.Range(0, GroupLimits.MembersPerGroup).Select(member => Member($"m{member}"))];
        int full = GroupLimits.MembersMax / many.Length;
        Assert.All(Enumerable.Range(0, full), group => Assert.Equal(GroupStatus.Joined, Rebalance($"h{group}", 1, many)));
        Assert.Equal(GroupStatus.TooManyMembers, Rebalance("h", 1, many));
    }

    [Fact]
    public void A_stored_group_is_the_same_again()
    {
        Rebalance(3, Member("a", 0), Member("b", 1, 2));
        Commit("a", 3, 7);
        GroupDelta delta = _bench.Groups.Freeze(_bench.Changes);
        var restored = new ConsumerGroups();
        restored.Restore(_bench.Topics, delta.Changed);
        Assert.Equal(View, restored.FindClassic("g"));
    }

    private static ClassicMember Member(string id, params int[] partitions) => new(
        id,
        null,
        "app",
        "10.0.0.1",
        10_000,
        60_000,
        ConsumerProtocol.WriteTopics(["t"]),
        ConsumerProtocol.WritePartitions(partitions.Select(partition => ("t", partition))));

    private PartitionOffset At(int partition, long offset) => new(_bench.Find("t", partition), offset);

    private long OffsetOf(int partition) => _bench.Groups.FindOffsets("g")![_bench.Find("t", partition)].Offset;

    private GroupOutcome Commit(string? member, int generation, long offset) =>
        _bench.Apply(new CommitClassicOffsets("g", member, generation, [At(0, offset)]));

    private GroupOutcome Rebalance(int generation, params ClassicMember[] members) => _bench.Apply(
        new CompleteRebalance("g", generation, new ClassicGroup(ConsumerProtocol.Type, "range", members[0].Id, true, members)));

    private GroupStatus Rebalance(string group, int generation, params ClassicMember[] members) => _bench.Apply(
        new CompleteRebalance(group, generation, new ClassicGroup(ConsumerProtocol.Type, "range", members[0].Id, true, members))).Status;
}
