using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups;

// The queues that need an operator.
internal sealed partial class ConsumerGroups
{
    /// <summary>The queues that are <see cref="Groups.State.ConsumerGroup.IsFailing"/>, by name. It scans no jobs.</summary>
    public QueueFailures[] ListFailing() =>
    [
        .. Read(_ => _table.Queues.Where(group => group.IsFailing).Select(group => DescribeFailures(group.Name, group.Queue!)).ToArray())
            .OrderBy(each => each.Queue, StringComparer.Ordinal),
    ];

    /// <summary>
    /// The entry of a queue's <see cref="JobQueue.LastLeave"/>, and whether its worker may be periodic. After a restart of the node, that
    /// applies to every queue that has finished a job.
    /// </summary>
    public (ulong Index, bool MayBePeriodic) FindLastLeave(string queue) => Read(_ => _table.Find(queue) is { Queue.LastLeave: var leave } group
        ? (leave.Index, leave.Index > 0 ? leave.Reason == LeaveReason.Left : group.Totals.Done > 0)
        : default);

    public bool IsPaused(string group) => Read(_ => _table.Find(group)?.IsPaused == true);

    public int FindMaxRunning(string queue) => Read(_ => _table.Find(queue)?.Queue?.MaxRunning ?? 0);

    /// <summary>The queues with letters from before cluster version 8, by name, each with the number of dead jobs that it forgot.</summary>
    public (string Queue, long ForgottenCount, OldLetters[] Letters)[] ListOldLetters() => Read(_ => _table.Queues
        .Select(each => (each.Name, each.Queue!.DeadCount, Letters: each.Queue.ListOldLetters().ToArray()))
        .Where(each => each.Letters.Length > 0).OrderBy(each => each.Name, StringComparer.Ordinal).ToArray());

    private static QueueFailures DescribeFailures(string name, JobQueue queue)
    {
        static FailedJobs Describe(long count, JobSpan? latest) =>
            latest is { } job
                ? new FailedJobs((int)Math.Min(count, int.MaxValue), new FoundJob(job.Id, JobFinder.StatusOf(job.State.Phase), job.State))
                : default;

        return new QueueFailures(
            name,
            Describe(queue.KnownDeadCount, queue.FindLastFailure(isDead: true)),
            Describe(queue.FailingCount, queue.FindLastFailure(isDead: false)));
    }
}

/// <summary>The dead jobs of a queue, and its unfinished jobs that keep failing.</summary>
internal sealed record QueueFailures(string Queue, FailedJobs Dead, FailedJobs Failing);

/// <summary>A number of jobs, and the one that failed last.</summary>
internal readonly record struct FailedJobs(int Count, FoundJob Latest);
