using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Simulation.Checks.Jobs;

// No second has more starts than the rate limit and a tenth, and no job misses its deadline early. No time counts toward a deadline
// while the queue is at a limit, and no overdue job starts.
internal sealed partial class QueueChecker
{
    /// <summary>The limit and the deadline that workers declare. The model does not trust those in the log.</summary>
    public const int StartsPerSecond = 10;

    public const int StartWithinMs = 3_000;

    /// <summary>Timestamps run a tenth slower while they are ahead, and the clocks drift.</summary>
    private const long WaitUsMin = StartWithinMs * 800L;

    /// <summary>A start this soon after the previous one is as early as the rate limit allows.</summary>
    private const long PacedUsMax = 1_500_000 / StartsPerSecond;

    private readonly Queue<long> _startsUs = new();

    /// <summary>The ticks, and the leases that reached a limit, in log order.</summary>
    private readonly List<(LogIndex Index, string? Limit)> _ticksAndLimits = [];
    private long _totalMs;

    /// <summary>The total before the latest tick with time. That tick can have been in flight when the leader proposed a lease.</summary>
    private long _knownTotalMs;

    public int LimitedStartCount { get; private set; }

    public int OverdueCount { get; private set; }

    /// <summary>Checks a tick that a leader proposes. Returns the limit that a lease has reached since the previous tick, or null.</summary>
    public string? CheckTick(LogIndex applied, long waitedMs)
    {
        (LogIndex index, string? limit) = _ticksAndLimits.FindLast(each => each.Index <= applied);
        Check.That(limit is null || waitedMs == 0, $"{waitedMs} ms count toward the deadline, although entry {index} reached the {limit}");
        return limit;
    }

    private void CheckRate(LogIndex index)
    {
        if (_policy is not { Rate.IsLimit: true })
        {
            return;
        }

        LimitedStartCount++;
        if (_startsUs.Count > 0 && _nowUs - _startsUs.Last() <= PacedUsMax)
        {
            _ticksAndLimits.Add((index, "rate limit"));
        }

        _startsUs.Enqueue(_nowUs);
        while (_nowUs - _startsUs.Peek() >= TimeSpan.MicrosecondsPerSecond)
        {
            _startsUs.Dequeue();
        }

        Check.That(_startsUs.Count <= StartsPerSecond * 11 / 10, $"entry {index} exceeds the rate limit: {_startsUs.Count} starts in a second");
    }

    private void NoteRunningLimit(LogIndex index)
    {
        if (_model.MaxRunning > 0 && _jobs.Count(job => job.Worker is not null) == _model.MaxRunning)
        {
            _ticksAndLimits.Add((index, "running limit"));
        }
    }

    /// <summary>The lease of a job that has failed for good only stores its letter.</summary>
    private void CheckDeadline(LogIndex index, LoggedJob job)
    {
        long waitedMs = _knownTotalMs - (job.RunnableSince?.TotalMs ?? _knownTotalMs);
        Check.That(
            job.HasFailedForGood || waitedMs < StartWithinMs, $"entry {index} starts {job.Position} after its deadline, after {waitedMs} ms");
    }

    private void RestartDeadlines() => _jobs.ForEach(job => job.RunnableSince = null);

    private void Tick(LogIndex index, long waitedMs)
    {
        _ticksAndLimits.Add((index, null));
        if (_model.IsPaused || _policy is not { StartWithinMs: > 0 })
        {
            return;
        }

        _knownTotalMs = waitedMs > 0 ? _totalMs : _knownTotalMs;
        _totalMs += waitedMs;
        foreach (LoggedJob job in _jobs.Where(job => job.RunnableSince is null && Owns(job) && _balance.IsVisible(job.Position)))
        {
            bool canRun = IsScanned(job.Position)
                ? FindTracked(job.Position)?.CanRunSince(_nowUs) == true
                : job is { Message.Key: null, HeaderDueUs: null, DelayedUntilUs: null, WokeUnderDeadline: false };
            job.RunnableSince = canRun ? (_nowUs, _totalMs) : null;
        }
    }

    private void NoteWaiting()
    {
        foreach (LoggedJob job in _jobs)
        {
            job.WaitingSinceUs = job is { Worker: null, DelayedUntilUs: null } ? job.WaitingSinceUs ?? _nowUs : null;
        }
    }

    private GroupStatus Enforce(LogIndex index, EnforceDeadline command)
    {
        _scan = command.Scan;
        if (command.WaitedMs is { } waitedMs)
        {
            Tick(index, waitedMs);
        }

        foreach (LoggedJob job in FindJobs(command.Overdue).Where(job => job is { IsUnfinished: true, HasFailedForGood: false }))
        {
            if (FindTracked(job.Position) is { HasFailedForGood: true })
            {
                long waitedUs = _nowUs - Math.Max(job.WaitingSinceUs ?? _nowUs, job.State == JobStatus.Postponed ? job.Due.EarliestUs : 0);
                Check.That(!_model.IsPaused && waitedUs >= WaitUsMin, $"entry {index} ends {job.Position} before its deadline, after {waitedUs} us");
                job.HasFailedForGood = true;
                _withResult.Add(job.Position);
                OverdueCount++;
            }
        }

        foreach ((JobId id, JobId? letter) in command.Dead)
        {
            if (_all[id] is { IsUnfinished: true } job && Find(id).Status == JobStatus.Dead)
            {
                Check.That(job is { HasFailedForGood: true, Worker: null }, $"entry {index} ends {id}, which is not overdue");
                Bury(job, letter);
            }
        }

        return GroupStatus.Steered;
    }
}
