using System.Text;
using Wiber.Client.Api.Groups;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Jobs;
using Wiber.Protocol.Api.Groups;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Broker.Jobs.Model;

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
            QueueJob found = reader.Describe(ModelWorld.Topic, reader.Find(ModelWorld.Topic, job.Position));
            if (!(found.State == "unknown" && Model.MayBeUnknown(job)) && !(found.State == "expired" && MayShowAsExpired(job.Current)))
            {
                CompareJob(job.Current, found);
            }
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

    /// <summary>One outcome covers all unread messages that a trim removes.</summary>
    private static bool MayShowAsExpired(ModelJob job) => job is { WasDeletedUnread: true, Removal: Removal.Trimmed };

    private static long? ToMicroseconds(DateTimeOffset? time) => (time - DateTimeOffset.UnixEpoch)?.Ticks / TimeSpan.TicksPerMicrosecond;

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

        Assert.Equal(job.IsHeld, found.WaitsFor is not null);
        if (job is { State: JobStatus.Retrying or JobStatus.Postponed, IsHeld: false, Due.LatestUs: > 0 })
        {
            Assert.InRange(ToMicroseconds(found.NextRetry)!.Value, job.Due.EarliestUs, job.Due.LatestUs);
        }

        if (job is { Change: { } change, MayBeForgotten: false })
        {
            long foundUs = ToMicroseconds(found.ChangedAt) ?? 0;
            Assert.Equal((change.By, change.AtUs ?? Math.Max(job.StartedUs, foundUs)), (found.ChangedBy, foundUs));
        }
    }

    private void CompareCounts()
    {
        long Count(params JobStatus[] states) => Model.Current.Count(job => states.Contains(job.State));

        GroupMetadata group = world.Broker.Groups.DescribeGroup(ModelWorld.Queue)!;
        QueueCounts counts = group.Jobs!;
        int uncounted = Model.UncountedDeletions;
        Assert.Equal(
            $"waiting {Count(JobStatus.Waiting, JobStatus.Postponed) + uncounted}, postponed {Count(JobStatus.Postponed)}, "
                + $"running {Count(JobStatus.Running, JobStatus.Cancelling)}, retrying {Count(JobStatus.Retrying)}, "
                + $"dead {Count(JobStatus.Dead)}",
            $"waiting {counts.Waiting}, postponed {counts.Postponed}, running {counts.Running}, "
                + $"retrying {counts.Retrying}, dead {counts.Dead}");
        Assert.Equal(Model.Totals, (counts.Totals.Done, counts.Totals.Cancelled + uncounted, counts.Totals.Expired));
        Assert.Equal(
            Model.Current.Count(job => job is { IsUnfinished: true, IsDelayed: false }) + uncounted,
            group.Partitions.Sum(each => each.Lag));
        Assert.Equal(Model.Letters.Count, world.Broker.FindTopic(ModelWorld.DeadTopic)!.Partitions[0].MessageCount);
    }

    /// <summary>Most done jobs have no row, so they leave the list with their messages.</summary>
    private void CompareStateList(JobStatus? state)
    {
        HashSet<string> optional =
        [
            .. Model.Jobs.Values
                .Where(job => Model.MayBeUnknown(job) || job is { WasDeletedUnread: true } or { State: JobStatus.Done, Removal: not null })
                .Where(job => job.Copy is not null || !job.IsOpen)
                .Select(PositionOf),
        ];
        IEnumerable<string> Required(IEnumerable<string> positions) =>
            positions.Where(each => !optional.Contains(each)).Prepend($"{state}");

        Assert.Equal(
            Required(Model.Current.Where(job => state is null ? job.IsUnfinished : job.State == state).Select(PositionOf)),
            Required(List(new JobQuery(state, Key: null, Id: null))));
    }

    private void CompareSearch(ModelJob job)
    {
        if (job.Removal is null && job.Message.Key is { } key)
        {
            Assert.Contains(PositionOf(job), List(new JobQuery(Status: null, Encoding.UTF8.GetBytes(key), Id: null)));
        }

        // The search finds the id in the first message of a job, or in its letter if a trim has passed that message.
        ModelJob first = job.First;
        bool isFound = first.Current == job
            && HasPayload(job)
            && first is { Removal: null } or { Removal: Removal.Trimmed, MayBeForgotten: false };
        if (isFound && !Model.MayBeUnknown(first) && job.Message.Id is { } id)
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
