using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Api;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.StateStore;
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
        var join = new JoinGroup("g", "m", "", 10_000, ["t"]);
        GroupCommand[] added =
            [join with { IsQueue = true }, new ExchangeJobs("g", "m", LogIndex.Zero, LogIndex.Zero), new PauseGroup("g", true)];

        broker.Apply(log.AppendCommand(new RaiseVersion(ClusterVersion.Kafka, LogIndex.Zero)));
        Assert.Null(CommandRules.ValidateVersion(join, broker.ClusterVersion));
        Assert.All(
            added,
            command => Assert.Equal(ProblemCode.NotReady, CommandRules.ValidateVersion(command, broker.ClusterVersion)?.Code));

        broker.Apply(log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero)));
        Assert.Null(CommandRules.ValidateVersion(added[0], broker.ClusterVersion));
    }

    [Fact]
    public async Task A_declaration_before_the_upgrade_is_rejected_and_creates_nothing()
    {
        // Only admission sees the older version, so the node would apply any command that passed it.
        var log = new TestLog();
        var older = new MessageBroker(new MemoryBrokerStore(), log);
        older.Apply(log.AppendCommand(new RaiseVersion(ClusterVersion.Clocks, LogIndex.Zero)));
        var proposer = new LogProposer(node.Get<ReplicaLoop>(), node.Get<Leadership>(), new AdmissionControl(
            needsTokens: false, node.Get<LiveSettings>(), older, new ClusterLimits(node.Cluster.Limits, older), new DiskBudget(), NullLogger.Instance));
        var gate = node.Get<ReadGate>();
        var topics = new TopicChanges(
            node.Broker, node.Get<Leadership>(), node.Get<LiveSettings>(), proposer, gate, node.Get<DelayedDelivery>(),
            NullLogger.Instance, default);
        var steps = new QueueStepRunner(node.Broker, node.Get<Leadership>(), admission: null!, proposer, publisher: null!);
        var http = new DefaultHttpContext { Request = { RouteValues = { ["group"] = "early" }, Body = new MemoryStream("{}"u8.ToArray()) } };

        var rejected = await Assert.ThrowsAsync<ProblemException>(
            () => new QueuesEndpoint(node.Broker, node.Get<Leadership>(), steps, gate, topics, null!, null!)
                .HandleDeclareAsync(http));

        Assert.Contains("not all nodes are upgraded yet", rejected.Message, StringComparison.Ordinal);
        Assert.Equal((0, 0), (node.Broker.PartitionCount, node.Broker.Groups.Count));
    }

    [Fact]
    public void A_member_that_outlived_a_restore_by_an_older_version_can_commit_after_the_upgrade()
    {
        var log = new TestLog();
        var joinedAt = new LogIndex(1);
        var broker = new MessageBroker(new MemoryBrokerStore(), log) { RestoredTo = joinedAt };
        var rules = new CommandRules(node.Get<LiveSettings>(), broker);
        var commit = new CommitOffsets("g", "m", joinedAt, []);

        broker.Apply(log.AppendCommand(new JoinGroup("g", "m", "", 10_000, ["t"])));
        Assert.NotNull(rules.ValidateSession(commit));

        broker.Apply(log.AppendCommand(new RaiseVersion(ClusterVersion.Kafka, joinedAt)));
        Assert.Null(rules.ValidateSession(commit));

        broker.Apply(log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, joinedAt)));
        Assert.Null(rules.ValidateSession(commit));
    }
}
