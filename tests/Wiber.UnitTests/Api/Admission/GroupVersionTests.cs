using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Raft;
using Wiber.Simulation.Lookups;
using Wiber.UnitTests.Api.OpenApi;
using Wiber.UnitTests.Broker;

namespace Wiber.UnitTests.Api.Admission;

/// <summary>A released node stops at a command that it cannot decode, so none may be proposed during a rolling upgrade.</summary>
public sealed class GroupVersionTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public void Queues_and_pausing_are_rejected_until_all_nodes_are_upgraded()
    {
        var log = new TestLog();
        var broker = new MessageBroker(new MemoryBrokerStore(), log);
        var rules = new CommandRules(node.Context.Settings, broker);
        var join = new JoinGroup("g", "m", "", 10_000, ["t"]);
        GroupCommand[] added =
            [join with { IsQueue = true }, new ExchangeJobs("g", "m", LogIndex.Zero, LogIndex.Zero), new PauseGroup("g", true)];

        broker.Apply(log.AppendCommand(new RaiseVersion(ClusterVersion.Kafka, LogIndex.Zero)));
        Assert.Null(rules.ValidateGroupVersion(join));
        Assert.All(added, command => Assert.Equal(ProblemCode.NotReady, rules.ValidateGroupVersion(command)?.Code));

        broker.Apply(log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero)));
        Assert.Null(rules.ValidateGroupVersion(added[0]));
    }

    [Fact]
    public void A_member_that_outlived_a_restore_by_an_older_version_can_commit_after_the_upgrade()
    {
        var log = new TestLog();
        var joinedAt = new LogIndex(1);
        var broker = new MessageBroker(new MemoryBrokerStore(), log) { RestoredTo = joinedAt };
        var rules = new CommandRules(node.Context.Settings, broker);
        var commit = new CommitOffsets("g", "m", joinedAt, []);

        broker.Apply(log.AppendCommand(new JoinGroup("g", "m", "", 10_000, ["t"])));
        Assert.NotNull(rules.ValidateSession(commit));

        broker.Apply(log.AppendCommand(new RaiseVersion(ClusterVersion.Kafka, joinedAt)));
        Assert.Null(rules.ValidateSession(commit));

        broker.Apply(log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, joinedAt)));
        Assert.Null(rules.ValidateSession(commit));
    }
}
