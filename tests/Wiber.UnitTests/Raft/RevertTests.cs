using Wiber.Fixtures.Raft.Harness;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Raft;

/// <summary>Followers that restart from an older copy of their disk, and late messages that resemble them.</summary>
public sealed class RevertTests
{
    private const int DetectionTicks = 2 * RaftGroup.HeartbeatTicks;
    private const int ElectionsTicks = 5 * RaftGroup.ElectionTimeoutTicksMax;

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void A_reverted_follower_is_a_joiner_until_it_has_caught_up(int size)
    {
        RaftGroup group = WithThreeEntries(size).Revert(2, kept: 1).Tick(ElectionsTicks);

        Assert.Equal([MemberRole.Voter, MemberRole.Joiner, MemberRole.Voter], RolesOf(group, 2));
        Assert.All(group.Members, member => Assert.Equal((1ul, 5ul), (member.Term, member.Commit)));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Two_reverted_followers_recover_from_the_leader(int size)
    {
        RaftGroup group = WithThreeEntries(size).Revert(2, kept: 1).Revert(3, kept: 2).Tick(ElectionsTicks);

        Assert.Equal(size, group[1].Core.Membership.Voters.Count);
        Assert.All(group.Members, member => Assert.Equal(group[1].Last, member.Commit));
    }

    [Fact]
    public void A_reverted_learner_catches_up_and_stays_a_learner()
    {
        RaftGroup group = WithThreeEntries(3);
        group.Change(RaftGroup.Joining(group.Join().Id, MemberRole.Learner));

        group.Tick(DetectionTicks).Revert(4, kept: 1).Tick(ElectionsTicks);

        Assert.Equal((4ul, 4ul), (group[1].Last, group[4].Commit));
    }

    [Fact]
    public void A_deposed_leader_commits_nothing_with_a_follower_that_forgot_its_successor()
    {
        RaftGroup group = WithThreeEntries(3).Isolate(1).Elect(3);
        group[3].Crash();
        group.Revert(2, kept: 1).Heal();
        group.Propose(1);

        group.Tick(ElectionsTicks);

        Assert.Equal(3ul, group[1].Commit);
        Assert.Null(group.Leader);
        group[3].Start();
        group.Tick(ElectionsTicks);
        Assert.All(group.Members, member => Assert.Equal([1ul, 1, 1, 2, 3], member.LogTerms));
    }

    [Fact]
    public void A_reverted_follower_does_not_count_while_another_change_delays_its_demotion()
    {
        RaftGroup group = WithThreeEntries(3).Isolate(3).Revert(2, kept: 1);
        Assert.Equal(MembershipStatus.Accepted, group.Change(RaftGroup.Joining(group.Join().Id, MemberRole.Learner)));

        group.Tick(DetectionTicks);

        Assert.Equal((4ul, 3ul), (group[2].Last, group[1].Commit));
        Assert.False(group[1].Core.TransferLeadership(RaftGroup.Id(2)));
        group.Heal().Tick(ElectionsTicks);
        Assert.Equal([MemberRole.Voter, MemberRole.Voter, MemberRole.Joiner, MemberRole.Voter], RolesOf(group, 2));
    }

    [Fact]
    public void After_one_heartbeat_a_reverted_follower_elects_no_node_that_lacks_the_lost_entries()
    {
        RaftGroup group = RaftGroup.Of(3).Elect(1).Isolate(3);
        group.Propose(1);
        group.Settle().Revert(2, kept: 1).Tick(RaftGroup.HeartbeatTicks);
        group[1].Crash();

        group.Heal().Tick(ElectionsTicks);

        Assert.Null(group.Leader);
        group[1].Start();
        Assert.Same(group[1], group.Tick(ElectionsTicks).Leader);
    }

    [Fact]
    public void A_late_and_duplicated_rejection_demotes_no_follower()
    {
        RaftGroup group = WithThreeEntries(3).Isolate(2);
        group.Propose(1);
        group.Settle().Heal().TickAlone(1, RaftGroup.HeartbeatTicks).Deliver(group.Network.TakeAll<AppendEntries>(1, 2)[0]);
        Envelope rejection = Assert.Single(group.Network.TakeAll<AppendEntriesReply>(2, 1));
        Assert.False(((AppendEntriesReply)rejection.Message).IsSuccess);

        for (int tick = 0; tick < ElectionsTicks; tick++)
        {
            group.Deliver(rejection).Deliver(rejection).Tick();
        }

        Assert.Equal([MemberRole.Voter], RolesOf(group, 2));
    }

    [Fact]
    public void An_acknowledgement_from_before_the_revert_is_ignored()
    {
        RaftGroup group = WithThreeEntries(3);
        group.Propose(1);
        group.Deliver(group.Network.TakeAll<AppendEntries>(1, 2)[0]);
        Envelope acknowledgement = Assert.Single(group.Network.TakeAll<AppendEntriesReply>(2, 1));
        group.Revert(2, kept: 1)[2].WritesAtOnce = false;

        group.Tick(DetectionTicks).Deliver(acknowledgement);

        Assert.Equal(1ul, group[1].Core.Followers.First().Match.Value);
    }

    [Fact]
    public void A_round_of_the_leaders_earlier_process_confirms_nothing()
    {
        RaftGroup group = WithThreeEntries(3);
        group[1].Do(core => core.RequestRead(1));
        Envelope late = Assert.Single(group.Network.TakeAll<AppendEntries>(1, 2));
        group.Settle().Restart(1).Elect(1).Deliver(late).Settle().Isolate(1);

        group[1].Do(core => core.RequestRead(2));

        Assert.Empty(group[1].Reads);
    }

    private static RaftGroup WithThreeEntries(int size)
    {
        RaftGroup group = RaftGroup.Of(size).Elect(1);
        group.Propose(1);
        group.Propose(1);
        return group.Settle();
    }

    private static IEnumerable<MemberRole> RolesOf(RaftGroup group, int number) => group[1].Disk.Entries
        .Where(entry => entry.Kind == EntryKind.Membership)
        .Select(entry => Membership.Of(entry).Find(RaftGroup.Id(number))!.Role);
}
