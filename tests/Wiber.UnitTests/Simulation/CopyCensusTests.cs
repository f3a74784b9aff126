using Wiber.Node.Raft;
using Wiber.Simulation.Checks;

namespace Wiber.UnitTests.Simulation;

public sealed class CopyCensusTests
{
    [Fact]
    public void Only_the_copy_of_a_learner_that_is_down_does_not_count_for_an_election()
    {
        static Membership With(MemberRole role) => new(
            [new Member(new NodeId("n1", 1), MemberRole.Voter, "host", 1, 2), new Member(new NodeId("n2", 2), role, "host", 3, 4)]);

        Assert.All(
            Enum.GetValues<MemberRole>(),
            role => Assert.Equal(role != MemberRole.Learner, CopyCensus.CountsForElection([With(role)], "n2", isUp: false)));
        Assert.True(CopyCensus.CountsForElection([With(MemberRole.Learner)], "n2", isUp: true));
        Assert.True(CopyCensus.CountsForElection([With(MemberRole.Voter), With(MemberRole.Learner)], "n2", isUp: false));
        Assert.False(CopyCensus.CountsForElection([With(MemberRole.Voter)], "n3", isUp: true));
    }
}
