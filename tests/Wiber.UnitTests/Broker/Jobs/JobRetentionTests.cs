using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Clock;
using Wiber.UnitTests.Broker.Jobs.Model;

namespace Wiber.UnitTests.Broker.Jobs;

public sealed class JobRetentionTests
{
    private const long RetentionMs = 60_000;

    [Theory]
    [InlineData(ClusterVersion.JobConditions, true)]
    [InlineData(ClusterVersion.Newest, false)]
    public void A_deleted_job_delays_the_retention_of_another_only_before_cluster_version_10(int version, bool isKept)
    {
        using var bench = new JobBench(version);
        ModelNode node = bench.Node;
        node.Apply(new AlterTopic(ModelWorld.Topic, bench.Topic.Config with { RetentionMs = RetentionMs, DeletesFinished = true }));
        bench.Start("expired");
        bench.Start("deleted");
        bench.Cancel("deleted");
        bench.Wait(1_000);
        bench.Cancel("expired");
        node.Apply(new DeleteMessage(bench.Topic.Number, 0, 1));
        bench.Wait(RetentionMs + 1_000);
        bench.Start("recent");
        Assert.Equal("recent", bench.LeaseAll());

        node.Apply(new TrimPartitions(node.Broker.PlanFinished(FindExpired, defaultAgeMs: 0)) { KeepsUnfinished = true });
        node.Apply(new MaintainQueue(ModelWorld.Queue) { ExpiredUs = FindExpired(RetentionMs).Us });

        Assert.Equal(isKept, node.Broker.FindMessage(ModelWorld.Topic, 0, 0) is not null);

        Timestamp FindExpired(long ageMs) => new(node.WallUs - (ageMs * 1_000));
    }

    [Fact]
    public void A_queue_without_an_age_limit_keeps_the_row_of_a_deleted_job()
    {
        using var bench = new JobBench();
        ModelNode node = bench.Node;
        node.Apply(new AlterTopic(ModelWorld.Topic, bench.Topic.Config with { RetentionMs = 0 }));
        bench.Start("deleted");
        bench.Cancel("deleted");
        node.Apply(new DeleteMessage(bench.Topic.Number, 0, 0));
        bench.Wait(RetentionMs);

        Assert.False(node.Broker.Jobs.HasUpkeep(new MaintainQueue(ModelWorld.Queue) { ExpiredUs = node.WallUs }));
    }
}
