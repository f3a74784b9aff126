using Wiber.Node.Broker.Groups;
using Wiber.Node.Jobs;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Broker.Groups;

/// <summary>A queue is reported only after its jobs have had no worker for the whole grace period.</summary>
public sealed class ConsumerWatchTests
{
    [Fact]
    public void A_worker_restarts_the_grace_period_and_a_pause_ends_the_report()
    {
        const long Grace = ConsumerWatch.GraceMs;
        using var bench = new SqliteBench();
        bench.Publish([new TestMessage("job")]);
        var watch = new ConsumerWatch(bench.Broker.Groups);
        foreach (long startMs in (long[])[0, 2 * Grace])
        {
            bench.Apply(new JoinGroup("q", "m", "", 1_000, ["t"]) { IsQueue = true });
            Assert.Empty(Scan(startMs));
            bench.Apply(new LeaveGroup("q", "m", LogIndex.Zero, LeaveReason.Left));
            Assert.Empty(Scan(startMs));
            Assert.Empty(Scan(startMs + Grace - 1));
            Assert.Equal(["q"], Scan(startMs + Grace));
        }

        bench.Apply(new PauseGroup("q", true));
        Assert.Empty(Scan(4 * Grace));

        string[] Scan(long nowMs)
        {
            Assert.Empty(watch.Run(nowMs));
            return watch.UnattendedQueues;
        }
    }
}
