using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Api.Groups;
using Wiber.UnitTests.Broker.Groups;

namespace Wiber.UnitTests.Broker.Jobs;

/// <summary>A partition is added while a queue without a policy has no worker, and receives two jobs.</summary>
public sealed class AddedPartitionTests
{
    private readonly GroupBench _bench = new QueueBench("a").Groups;

    private TopicPartition Added => _bench.Find("t", 1);

    [Theory]
    [InlineData(ClusterVersion.JobRows)]
    [InlineData(ClusterVersion.Newest)]
    public void A_reset_to_latest_counts_them_as_cancelled(int addedAtVersion)
    {
        AddPartition(addedAtVersion);

        _bench.Apply(new ResetOffsets("g", [new(Added, 2)]) { SkipsJobs = true });

        Assert.Equal((2L, JobStatus.Cancelled), (_bench.Describe().Jobs!.Totals.Cancelled, FindStatus(0)));
    }

    [Fact]
    public void One_can_be_cancelled()
    {
        AddPartition(ClusterVersion.Newest);

        _bench.Apply(new SteerJobs("g") { Cancelled = [new JobId(Added, 1)] });

        Assert.Equal((JobStatus.Waiting, JobStatus.Cancelled), (FindStatus(0), FindStatus(1)));
    }

    private void AddPartition(int version)
    {
        _bench.Groups.SetVersion(version);
        _bench.Leave("a");
        _bench.GrowTopic("t", 2);
        _bench.Topics.SetBounds(Added, 0, 2);
        _bench.Groups.SetVersion(ClusterVersion.Newest);
    }

    private JobStatus FindStatus(long offset)
    {
        _bench.Groups.Jobs.TryFindJobs("g", jobs => jobs.Find(new JobId(Added, offset)).Status, out JobStatus status);
        return status;
    }
}
