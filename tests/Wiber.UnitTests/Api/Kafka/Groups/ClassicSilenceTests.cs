using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Api.Kafka.Groups;

/// <summary>The silence of a classic member adds up across leaders.</summary>
public sealed class ClassicSilenceTests
{
    [Fact]
    public void Only_a_dead_member_expires_while_each_leader_is_killed_before_the_timeout()
    {
        var bench = new CoordinatorBench();
        JoinGroupResponse[] members = bench.Gather(2);
        ConsumerGroups groups = bench.Log.Groups;
        for (int term = 0; term < 4; term++)
        {
            Assert.Equal(2, bench.Group.MemberCount);
            var sessions = new GroupSessions(groups, () => bench.NowMs, pauseMsMax: 1_000);
            groups.ClassicSilence = null;
            sessions.FindExpired(new Term(1));
            Assert.Null(sessions.TakeReport());

            bench.ChangeLeader();
            bench.Group.Inherit(groups.Silence);
            bench.Pass(5_000, members[0].MemberId);
            groups.ClassicSilence = bench.Group.ListSilent(bench.NowMs);
            groups.Silence = sessions.TakeReport()!.Members;
        }

        Assert.Equal(members[0].MemberId, Assert.Single(bench.Logged!.State.Members).Id);
        Assert.Empty(groups.Silence);
    }
}
