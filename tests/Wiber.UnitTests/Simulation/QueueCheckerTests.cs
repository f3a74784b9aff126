using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Simulation;

/// <summary>The reference model follows commands that change a queue without naming it.</summary>
public sealed class QueueCheckerTests
{
    private readonly ModeledBroker _node = new();
    private readonly ExchangeJobs _exchange;

    public QueueCheckerTests()
    {
        var compaction = new CompactionConfig(HasRetention: false, TombstoneRetentionMs: 60_000, LagMs: 0);
        _node.Apply(new CreateTopic("t", TopicConfig.Default with { Compaction = compaction }));
        LogIndex joinedAt = _node.Apply(new JoinGroup(QueueChecker.Name, "m", "", 10_000, ["t"]) { IsQueue = true }).Entry.Index;
        _exchange = new ExchangeJobs(QueueChecker.Name, "m", joinedAt, LogIndex.Zero) { Backoff = new RetryBackoff(1_000, 60_000) };
        _node.Publish("t", "key");
        _node.Apply(_exchange with { Scan = _node.Broker.ScanJobs(QueueChecker.Name, new TopicBacklog("t", 0, [0], 0), 1) });
    }

    private long Offset => _node.Broker.Groups.FindOffsets(QueueChecker.Name)![default].Offset;

    [Fact]
    public void Deleting_a_message_ends_its_waiting_job()
    {
        _node.Apply(new DeleteMessage(Topic: 0, Partition: 0, Offset: 0));

        Assert.Equal(1, Offset);
    }

    [Fact]
    public void A_reclaim_ends_a_superseded_job_in_backoff()
    {
        LogIndex lease = _node.Apply(_exchange with { Max = 1 }).Entry.Index;
        _node.Apply(_exchange with { After = lease, Failures = [new FailedAttempt(new JobId(default, 0), AttemptsMax: 3)] });
        _node.Publish("t", "key");

        _node.Apply(new Reclaim());

        Assert.Equal(1, Offset);
    }
}
