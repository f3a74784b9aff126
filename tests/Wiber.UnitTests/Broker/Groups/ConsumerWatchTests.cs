using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Broker.Groups;

/// <summary>A queue without a worker, and a Kafka group without progress, are reported only after their grace periods.</summary>
public sealed class ConsumerWatchTests
{
    [Theory]
    [InlineData(true, ConsumerWatch.GraceMs)]
    [InlineData(false, ConsumerWatch.PeriodicGraceMs)]
    public void A_worker_restarts_the_grace_period_and_a_pause_ends_the_report(bool crashes, long graceMs)
    {
        using var bench = new SqliteBench();
        bench.Publish([new TestMessage("job")]);
        var watch = new ConsumerWatch(bench.Broker.Groups, () => []);
        foreach (long startMs in (long[])[0, 2 * graceMs])
        {
            bench.Apply(new JoinGroup("q", "m", "", 1_000, ["t"]) { IsQueue = true });
            bench.Apply(new LeaveGroup("q", "m", LogIndex.Zero, crashes ? LeaveReason.Expired : LeaveReason.Left));
            Assert.Empty(Scan(startMs));
            Assert.Empty(Scan(startMs + graceMs - 1));
            Assert.Equal(["q"], Scan(startMs + graceMs));
        }

        bench.Apply(new PauseGroup("q", true));
        Assert.Empty(Scan(4 * graceMs));

        string[] Scan(long nowMs)
        {
            Assert.Empty(watch.Run(nowMs));
            return watch.UnattendedQueues;
        }
    }

    [Fact]
    public void A_postponed_job_needs_no_worker()
    {
        var queue = new Jobs.QueueBench("a");
        queue.Publish("a", key: 0);
        queue.Lease("a");
        queue.Send(queue.Command("a") with
        {
            Results = [new(new(queue.Partition, 0), 1, JobResultKind.Postponed) { DelayMs = 3_600_000 }]
        });
        queue.Crash("a");
        var watch = new ConsumerWatch(queue.Groups.Groups, () => []);

        Assert.Empty(watch.Run(0).Concat(watch.Run(ConsumerWatch.GraceMs)));

        Assert.Empty(watch.UnattendedQueues);
    }

    [Fact]
    public void A_Kafka_group_is_stalled_while_a_consumer_keeps_returning_to_one_offset()
    {
        const long Limit = KafkaProgress.StalledMs;
        var bench = new GroupBench();
        bench.CreateTopic("t", 1, endOffset: 3);
        var watch = new ConsumerWatch(bench.Groups, () => []);
        var profile = new KafkaProfile("k", "pod");
        Join();
        Assert.Equal((false, false), (IsStuck(0), IsStuck(Limit)));

        ResumeAt(1);
        Assert.False(IsStuck(2 * Limit));
        bench.Leave(profile.MemberName);
        Assert.False(IsStuck((3 * Limit) - 1));
        Join();
        Assert.True(IsStuck(3 * Limit));

        ResumeAt(2);
        Assert.Equal((false, true), (IsStuck(4 * Limit), IsStuck(5 * Limit)));
        bench.Leave(profile.MemberName);
        Assert.False(IsStuck(6 * Limit));

        ResumeAt(3);
        Assert.Equal((false, false), (IsStuck(7 * Limit), IsStuck(8 * Limit)));

        void Join() => bench.Apply(new UpdateKafkaMember("g", profile, 0, 45_000, ["t"], []));

        void ResumeAt(long offset)
        {
            bench.Leave(profile.MemberName);
            bench.Apply(new ResetOffsets("g", [new(bench.Find("t", 0), offset)]));
            Join();
        }

        bool IsStuck(long nowMs)
        {
            Assert.Empty(watch.Run(nowMs));
            return watch is { StuckGroups: ["g"], StalledGroups: ["g"] };
        }
    }
}
