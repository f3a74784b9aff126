using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Fixtures.Broker;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Api.Jobs;

/// <summary>Lease requests after a restore, before the members that came with the backup are removed.</summary>
public sealed class JobRequestTests
{
    [Theory]
    [InlineData(10, WiberErrorCodes.UnknownMember)]
    [InlineData(11, WiberErrorCodes.InvalidArgument)]
    public void An_unknown_lease_makes_only_a_restored_member_rejoin(long joinedAt, string code)
    {
        var broker = new MessageBroker(new MemoryBrokerStore(), new TestLog()) { RestoredTo = new LogIndex(10) };
        var request = new JobRequest("g", "w", new LeaseRequest { JoinedAt = joinedAt, After = 99 });

        Assert.Equal(code, Assert.Throws<ProblemException>(() => request.RequireIssuedLease(broker)).Problem.Code);
    }
}
