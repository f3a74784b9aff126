using System.Text;
using Wiber.Client.Api.Groups;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups.Queues;
using Wiber.Node.Background.Leases;
using Wiber.Node.Broker.Queues;

namespace Wiber.UnitTests.Broker.Groups.Queues.Model;

/// <summary>Compares the model with what the API's readers return to a user.</summary>
internal sealed class ModelComparer(ModelWorld world)
{
    private ModelQueue Model => world.Model;

    public void Compare()
    {
        JobReader reader = OpenReader();

        // The counts cover every ended job, so a sample of those is enough here.
        foreach (ModelJob job in Model.Jobs.Values.Where(job => job.Current.IsOpen || world.Chance(25)))
        {
            CompareJob(job.Current, reader.Describe(ModelWorld.Topic, reader.Find(ModelWorld.Topic, job.Position)));
        }

        CompareCounts();
        CompareStateList(world.Pick<JobStatus?>([null, .. Enum.GetValues<JobStatus>().Where(state => state != JobStatus.Unknown)]));
        if (world.Pick(Model.Current) is { } sample)
        {
            Assert.Equal(sample.Record?.Output, world.FindRecord(sample));
            CompareSearch(sample);
        }

        world.Node.AssertSameState();
    }

    private static string PositionOf(QueueJob job) => $"{job.Partition}/{job.Offset}";

    private static string PositionOf(ModelJob job) => ModelJob.Describe(job.Position);

    private static bool HasPayload(ModelJob job) => job.Removal is null || job.Letter is not null;

    private static void CompareJob(ModelJob job, QueueJob found)
    {
        Assert.Equal($"{job}", $"{PositionOf(found)} {Enum.Parse<JobStatus>(found.State, ignoreCase: true)}");
        Assert.Equal(HasPayload(job) ? (job.Message.Payload, job.Message.Key) : default, (found.Preview, found.Key));
        if (HasPayload(job) && job.Message.Id is { } id)
        {
            Assert.Equal(id, found.Id);
        }

        if (job.IsOpen)
        {
            Assert.Equal(job.Attempts + (job is { Worker: not null, AwaitsLetter: false } ? 1 : 0), found.Attempts);
        }

        if (job.Worker is not null)
        {
            Assert.Equal(job.Worker, found.Worker);
        }

        if (job.State is JobStatus.Retrying or JobStatus.Postponed)
        {
            long dueUs = (found.NextRetry!.Value - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
            Assert.InRange(dueUs, job.Due.EarliestUs, job.Due.LatestUs);
        }
    }

    private void CompareCounts()
    {
        long Count(params JobStatus[] states) => Model.Current.Count(job => states.Contains(job.State));

        QueueCounts counts = world.Broker.Groups.DescribeGroup(ModelWorld.Queue)!.Jobs!;
        Assert.Equal(
            $"waiting {Count(JobStatus.Waiting, JobStatus.Postponed)}, running {Count(JobStatus.Running, JobStatus.Cancelling)}, "
                + $"retrying {Count(JobStatus.Retrying)}, dead {Count(JobStatus.Dead)}",
            $"waiting {counts.Waiting}, running {counts.Running}, retrying {counts.Retrying}, dead {counts.Dead}");
        Assert.Equal(Model.Totals, (counts.Totals.Done, counts.Totals.Cancelled, counts.Totals.Expired));
    }

    /// <summary>A done job has no row, so it leaves the list with its message.</summary>
    private void CompareStateList(JobStatus? state) => Assert.Equal(
        Model.Current.Where(job => state is null ? job.IsUnfinished : job.State == state && (state != JobStatus.Done || job.Removal is null))
            .Select(PositionOf).Prepend($"{state}"),
        List(new JobQuery(state, Key: null, Id: null)).Prepend($"{state}"));

    private void CompareSearch(ModelJob job)
    {
        if (job.Removal is null && job.Message.Key is { } key)
        {
            Assert.Contains(PositionOf(job), List(new JobQuery(Status: null, Encoding.UTF8.GetBytes(key), Id: null)));
        }

        if (job is { Removal: null, Original: null, Message.Id: { } id })
        {
            Assert.Contains(PositionOf(job), List(new JobQuery(Status: null, Key: null, Encoding.UTF8.GetBytes(id))));
        }
    }

    private List<string> List(JobQuery query)
    {
        var positions = new List<string>();
        string? cursor = null;
        do
        {
            JobPage page = new JobLister(world.Broker, OpenReader(), Caller.Cluster, query)
                .List(JobLister.ParseCursor(cursor), world.Random.Next(1, 6));
            Assert.True(page.Next is null || page.Next != cursor, $"the list does not advance past {cursor}");
            positions.AddRange(page.Jobs.Select(PositionOf));
            cursor = page.Next;
        }
        while (cursor is not null);

        return positions;
    }

    private JobReader OpenReader() => new(world.Broker, world.Node.Clocks, new ProgressTable(), Caller.Cluster, ModelWorld.Queue);
}
