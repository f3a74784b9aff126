using Wiber.Fixtures.Raft.Harness;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Raft;

/// <summary>Member 3 has no space to fetch the archive, and the leader has deleted every entry that could confirm its log.</summary>
public sealed class TermHistoryTests
{
    [Theory]
    [InlineData(new ulong[] { 1, 1 }, 2)]
    [InlineData(new ulong[] { 1, 1, 1, 3 }, 4)]
    [InlineData(new ulong[] { 1, 1, 1, 1, 1, 1, 1, 1 }, 3)]
    [InlineData(new ulong[] { 1, 1, 2, 2 }, 2)]
    public void A_full_follower_commits_the_matching_entries_and_truncates_the_others(ulong[] terms, ulong matching)
    {
        RaftGroup group = WithFollower(terms).Heal().Tick(3 * RaftGroup.ElectionTimeoutTicksMax);

        Assert.Equal((matching, matching), (group[3].Commit, group[3].Last));
        Assert.Equal((int)matching, group[3].Disk.Entries.Count);
    }

    [Theory]
    [InlineData(false, 0, 4)]
    [InlineData(true, 2, 2)]
    public void A_follower_keeps_the_entries_whose_terms_it_does_not_receive(bool hasTerms, ulong commit, ulong last)
    {
        InstallSnapshot? request = null;
        RaftGroup first = WithFollower([1, 1, 2, 2]);
        first.Delivering += envelope => request ??= envelope.Message as InstallSnapshot;
        first.Heal().Tick(3 * RaftGroup.ElectionTimeoutTicksMax);
        RaftGroup group = WithFollower([1, 1, 2, 2]);

        group[3].Step(group[1].Id, hasTerms ? request! : request! with { Base = request.Base with { Terms = TermHistory.Empty } });

        Assert.Equal((commit, last), (group[3].Commit, group[3].Last));
    }

    private static RaftGroup WithFollower(ulong[] terms)
    {
        ulong[] committed = [1, 1, 1, 3, 3];
        RaftGroup group = RaftGroup.WithFoundedLogs(
            [committed, committed, terms], term: 3, options => options with { HasMessagesThrough = _ => false });
        group.Isolate(3).Elect(1).Tick(RaftGroup.HeartbeatTicks + 1);
        group[1].Compact(new LogIndex(2));
        group[1].Compact(new LogIndex(6));
        return group;
    }
}
