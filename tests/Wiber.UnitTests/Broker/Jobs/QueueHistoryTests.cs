using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.UnitTests.Broker.Jobs.Model;

namespace Wiber.UnitTests.Broker.Jobs;

/// <summary>The done and dead jobs per hour are part of the replicated state.</summary>
public sealed class QueueHistoryTests
{
    [Fact]
    public void The_hours_outlast_a_retry_a_reset_and_a_restore_until_they_are_30_days_old()
    {
        using var bench = new JobBench();
        Array.ForEach(["a", "b", "c"], name => bench.Start(name));
        bench.LeaseAll();
        bench.Acknowledge("a", "b");
        bench.Kill("c");
        AdvanceHours(bench, 3);
        bench.Retry("c");
        bench.LeaseAll();
        bench.Acknowledge("c");
        bench.Reset(offset: 2);
        bench.Restore();

        HourCount[] hours = ListHours(bench);
        Assert.Equal([(0L, 2L, 1L), (3L, 1L, 0L)], hours.Select(each => (each.Hour - hours[0].Hour, each.Done, each.Dead)));

        AdvanceHours(bench, 30 * 24);
        bench.LeaseAll();
        bench.Kill("c");
        Assert.Equal([(3L, 1L, 0L), (723L, 0L, 1L)], ListHours(bench).Select(each => (each.Hour - hours[0].Hour, each.Done, each.Dead)));
    }

    [Fact]
    public void A_cluster_with_older_nodes_counts_nothing()
    {
        using var bench = new JobBench(ClusterVersion.JobRows);
        bench.Start("a");
        bench.LeaseAll();
        bench.Acknowledge("a");

        Assert.Empty(ListHours(bench));
    }

    private static void AdvanceHours(JobBench bench, int hours) => bench.Node.Log.TimestampUs += hours * TimeSpan.MicrosecondsPerHour;

    private static HourCount[] ListHours(JobBench bench) =>
        bench.Node.Broker.Jobs.TryFindJobs(ModelWorld.Queue, jobs => jobs.ListHours(from: 0), out HourCount[] hours) ? hours : [];
}
