using Microsoft.Extensions.Logging;

namespace Wiber.Client.Hosting;

/// <summary>
/// Leaves the jobs of a type that a worker does not know to the other workers, which may be of another version. A postponement
/// uses no attempt. The cluster does not know the workers' types, so a job that keeps returning fails after a grace period.
/// </summary>
internal sealed class UnknownJobs(WiberClient client, string queue, TopicTypes types, DeployTiming timing, ILogger logger)
{
    private const int TrackedJobsMax = 100_000;
    private const int LoggedTypesMax = 1_000;

    private static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan WorkerCountAgeMax = TimeSpan.FromSeconds(1);

    // Also the lock of the other fields.
    private readonly Dictionary<(int Partition, long Offset), Sighting> _jobs = [];
    private readonly HashSet<string> _loggedTypes = [];
    private readonly long _createdAt = client.Time.GetTimestamp();
    private TimeSpan _prunedAt;
    private TimeSpan? _countedAt;
    private bool? _wasShared;
    private TimeSpan? _othersIdleSince;

    private TimeSpan Now => client.Time.GetElapsedTime(_createdAt);

    /// <summary>Returns false if the job's grace period is over.</summary>
    public async Task<bool> TryPostponeAsync(Message job, string reason, CancellationToken cancellationToken)
    {
        await CountWorkersAsync(cancellationToken).ConfigureAwait(false);
        JobType type = JobType.Read(job)!;
        bool isOwnType = types.HasUsed(type);
        TimeSpan now = Now;
        TimeSpan age;
        lock (_jobs)
        {
            Prune(now);

            // A job starts over after a retry by hand: it has an attempt number that failed here, or it has been away.
            if (!_jobs.TryGetValue((job.Partition, job.Offset), out Sighting seen) || job.Attempt <= seen.FailedAttempt
                || now - seen.Last > timing.ForgetAfter)
            {
                seen = new Sighting(now, now, FailedAttempt: 0);
            }

            age = now - seen.First;
            bool isOver = age >= timing.BusyGrace
                || (age >= timing.SharedGrace && now - _othersIdleSince >= timing.SharedGrace)
                || (age >= timing.SoleGrace && isOwnType && _wasShared == false);
            if (_jobs.Count < TrackedJobsMax || age > TimeSpan.Zero)
            {
                _jobs[(job.Partition, job.Offset)] = new Sighting(seen.First, now, isOver ? job.Attempt : seen.FailedAttempt);
            }

            if (isOver)
            {
                return false;
            }

            if (_loggedTypes.Count < LoggedTypesMax && _loggedTypes.Add(type.Name))
            {
                logger.LogWarning("Left job {Id} to the other workers: {Reason}. Further such jobs are not logged", job.Id, reason);
            }
        }

        job.Postpone(TimeSpan.FromTicks(Math.Clamp(age.Ticks / 4, DelayMin.Ticks, DelayMax.Ticks)));
        return true;
    }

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

        GroupDescription? group = null;
        try
        {
            group = await client.GetGroupAsync(queue, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException)
        {
            // Without a count, the longest grace period applies.
        }

        // This worker is running the job that it is about to postpone.
        bool areOthersIdle = group?.Members.Count(each => each.Running > 0) <= 1;
        lock (_jobs)
        {
            _wasShared = _wasShared == true || group is null ? _wasShared : group.Members.Count > 1;
            _othersIdleSince = areOthersIdle ? _othersIdleSince ?? Now : null;
        }
    }

    private readonly record struct Sighting(TimeSpan First, TimeSpan Last, int FailedAttempt);
}

/// <summary>How long a host tolerates what another version of it has left in the cluster.</summary>
internal sealed record DeployTiming
{
    /// <summary>
    /// The grace period of a job of an unknown type. It restarts whenever another worker is running a job, because that worker
    /// may have the handler but no capacity.
    /// </summary>
    public TimeSpan SharedGrace { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The grace period if nothing suggests a deploy: the host uses the job's type itself, so that it is not from another version,
    /// and its worker has not seen another one. The developer has then probably forgotten the handler.
    /// </summary>
    public TimeSpan SoleGrace { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The limit of the restarts, because the other workers may never be idle.</summary>
    public TimeSpan BusyGrace { get; init; } = TimeSpan.FromDays(1);

    /// <summary>The grace period of a job restarts if the job has not returned for this long.</summary>
    public TimeSpan ForgetAfter { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>The interval of the <see cref="ScheduleWatch"/>.</summary>
    public TimeSpan ScheduleCheck { get; init; } = TimeSpan.FromSeconds(10);
}
