using Microsoft.Extensions.Logging;
using Wiber.Client.Api;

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

    /// <summary>A job that has not returned for this long has ended, or waits for a long backoff.</summary>
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromMinutes(5);

    // Also the lock of the other fields.
    private readonly Dictionary<(int Partition, long Offset), Sighting> _jobs = [];
    private readonly long _createdAt = client.Time.GetTimestamp();
    private TimeSpan _prunedAt;
    private TimeSpan? _countedAt;
    private TimeSpan? _aloneSince;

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
            bool isOver = age >= timing.SharedGrace || (age >= timing.SoleGrace && now - _aloneSince >= timing.SoleGrace);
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

    private void Prune(TimeSpan now)
    {
        if (now - _prunedAt > ForgetAfter)
        {
            _prunedAt = now;
            foreach (((int, long) job, _) in _jobs.Where(each => now - each.Value.Last > ForgetAfter).ToArray())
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

        bool isAlone = false;
        try
        {
            isAlone = (await client.GetGroupAsync(queue, cancellationToken).ConfigureAwait(false)).Members.Count <= 1;
        }
        catch (WiberApiException)
        {
            // Without a count, the longer grace period applies.
        }

        lock (_jobs)
        {
            _aloneSince = isAlone ? _aloneSince ?? Now : null;
        }
    }

    private readonly record struct Sighting(TimeSpan First, TimeSpan Last, int FailedAttempt);
}

/// <summary>How long a host tolerates what another version of it has left in the cluster.</summary>
internal sealed record DeployTiming
{
    /// <summary>The grace period of a job of an unknown type while the queue has other workers.</summary>
    public TimeSpan SharedGrace { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The same without other workers. A new instance can start a job before its own worker has joined.</summary>
    public TimeSpan SoleGrace { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The interval of the <see cref="ScheduleWatch"/>.</summary>
    public TimeSpan ScheduleCheck { get; init; } = TimeSpan.FromSeconds(10);
}
