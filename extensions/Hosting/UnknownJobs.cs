using Microsoft.Extensions.Logging;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Client.Hosting;

/// <summary>
/// Leaves the jobs of a type that a worker does not know to the other workers, which may be of another version. A postponement
/// uses no attempt. The cluster does not know the workers' types, so a job that keeps returning fails after a grace period.
/// </summary>
internal sealed class UnknownJobs(WiberClient client, string queue, DeployTiming timing, ILogger logger)
{
    private const int TrackedJobsMax = 100_000;

    private static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan WorkerCountAgeMax = TimeSpan.FromSeconds(1);

    // Also the lock of the other fields.
    private readonly Dictionary<(int Partition, long Offset), Sighting> _jobs = [];
    private readonly long _createdAt = client.Time.GetTimestamp();
    private TimeSpan _prunedAt;
    private TimeSpan? _countedAt;
    private TimeSpan? _aloneSince;
    private TimeSpan? _othersIdleSince;

    private TimeSpan Now => client.Time.GetElapsedTime(_createdAt);

    /// <summary>Returns false if the job's grace period is over.</summary>
    public async Task<bool> TryPostponeAsync(Message job, CancellationToken cancellationToken)
    {
        await CountWorkersAsync(cancellationToken).ConfigureAwait(false);
        TimeSpan now = Now;
        TimeSpan age;
        lock (_jobs)
        {
            Prune(now);

            // An attempt number that has already failed shows a retry by hand.
            if (!_jobs.TryGetValue((job.Partition, job.Offset), out Sighting seen) || job.Attempt <= seen.FailedAttempt)
            {
                seen = new Sighting(now, now, FailedAttempt: 0);
            }

            age = now - seen.First;
            bool isOver = age >= timing.BusyGrace
                || (age >= timing.SharedGrace && now - _othersIdleSince >= timing.SharedGrace)
                || (age >= timing.SoleGrace && now - _aloneSince >= timing.SoleGrace);
            if (_jobs.Count < TrackedJobsMax || age > TimeSpan.Zero)
            {
                _jobs[(job.Partition, job.Offset)] = new Sighting(seen.First, now, isOver ? job.Attempt : seen.FailedAttempt);
            }

            if (isOver)
            {
                return false;
            }
        }

        if (age == TimeSpan.Zero)
        {
            logger.LogInformation(
                "Left job {Id} to the other workers, because this one has no handler for its type {Type}",
                job.Id,
                JobType.Read(job)!.Name);
        }

        job.Postpone(TimeSpan.FromTicks(Math.Clamp(age.Ticks / 4, DelayMin.Ticks, DelayMax.Ticks)));
        return true;
    }

    /// <summary>A job can return rarely in a queue with a backlog, and forgetting it restarts its grace period.</summary>
    private void Prune(TimeSpan now)
    {
        if (_jobs.Count >= TrackedJobsMax && now - _prunedAt > timing.ForgetAfter)
        {
            _prunedAt = now;
            foreach (((int, long) job, _) in _jobs.Where(each => now - each.Value.Last > timing.ForgetAfter).ToArray())
            {
                _jobs.Remove(job);
            }
        }
    }

    private async Task CountWorkersAsync(CancellationToken cancellationToken)
    {
        lock (_jobs)
        {
            if (Now - _countedAt < WorkerCountAgeMax)
            {
                return;
            }

            _countedAt = Now;
        }

        (bool isAlone, bool areOthersIdle) = (false, false);
        try
        {
            GroupDescription group = await client.GetGroupAsync(queue, cancellationToken).ConfigureAwait(false);

            // This worker is running the job that it is about to postpone.
            (isAlone, areOthersIdle) = (group.Members.Count <= 1, group.Members.Count(each => each.Running > 0) <= 1);
        }
        catch (WiberApiException)
        {
            // Without a count, the longest grace period applies.
        }

        lock (_jobs)
        {
            _aloneSince = isAlone ? _aloneSince ?? Now : null;
            _othersIdleSince = areOthersIdle ? _othersIdleSince ?? Now : null;
        }
    }

    private readonly record struct Sighting(TimeSpan First, TimeSpan Last, int FailedAttempt);
}

/// <summary>How long a host tolerates what another version of it has left in the cluster.</summary>
internal sealed record DeployTiming
{
    /// <summary>
    /// The grace period of a job of an unknown type while the queue has other workers. It restarts whenever one of them is
    /// running a job, because that worker may have the handler but no capacity.
    /// </summary>
    public TimeSpan SharedGrace { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The grace period of the only worker. A new instance can start a job before its worker has joined.</summary>
    public TimeSpan SoleGrace { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The limit of the restarts, because the other workers may never be idle.</summary>
    public TimeSpan BusyGrace { get; init; } = TimeSpan.FromDays(1);

    /// <summary>A worker that tracks too many jobs of unknown types forgets those that have not returned for this long.</summary>
    public TimeSpan ForgetAfter { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The interval of the <see cref="ScheduleWatch"/>.</summary>
    public TimeSpan ScheduleCheck { get; init; } = TimeSpan.FromSeconds(10);
}
