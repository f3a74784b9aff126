using System.Runtime.ExceptionServices;
using Wiber.Client.Api;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Holds the leased jobs that have not started, and determines how many more to lease: one for each free slot, plus the
/// <see cref="PrefetchLimit"/>. Thread-safe.
/// </summary>
/// <param name="slots">The number of jobs that the worker runs at once.</param>
internal sealed class JobBuffer(int slots)
{
    private readonly object _gate = new();
    private readonly Queue<LeasedJob> _jobs = new();
    private readonly Queue<TaskCompletionSource> _takers = new();
    private readonly PrefetchLimit _prefetch = new(slots);
    private TaskCompletionSource? _demand;
    private ExceptionDispatchInfo? _error;
    private int _freeSlots;
    private bool _isCompleted;

    /// <summary>Whether a slot is free and no job is buffered for it.</summary>
    public bool IsStarved
    {
        get
        {
            lock (_gate)
            {
                return _freeSlots > 0 && _jobs.Count == 0;
            }
        }
    }

    /// <summary>Refills only below half of the prefetch limit, so that leases stay large.</summary>
    private int Demand => !_isCompleted && _jobs.Count < _freeSlots + ((_prefetch.Count + 1) / 2)
        ? _freeSlots + _prefetch.Count - _jobs.Count
        : 0;

    /// <summary>Waits for a job that may start. The caller counts as a free slot meanwhile.</summary>
    /// <returns>The job, or null if the consumer was closed.</returns>
    public async ValueTask<LeasedJob?> TakeAsync(CancellationToken cancellationToken)
    {
        for (bool isFree = false; ; isFree = true)
        {
            TaskCompletionSource added;
            lock (_gate)
            {
                _freeSlots -= isFree ? 1 : 0;
                if (cancellationToken.IsCancellationRequested)
                {
                    // This caller may have been woken for a job.
                    WakeTakers();
                    cancellationToken.ThrowIfCancellationRequested();
                }

                _error?.Throw();
                if (_isCompleted)
                {
                    return null;
                }

                ReleaseIfExpired();
                if (_jobs.TryDequeue(out LeasedJob? job))
                {
                    SignalDemand();
                    return job;
                }

                added = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _takers.Enqueue(added);
                _freeSlots++;
                SignalDemand();
            }

            using (cancellationToken.Register(() => added.TrySetResult()))
            {
                await added.Task.ConfigureAwait(false);
            }
        }
    }

    /// <summary>Waits until the worker needs jobs, and returns how many.</summary>
    public async ValueTask<int> WaitForDemandAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                if (Demand is > 0 and var demand)
                {
                    return demand;
                }

                changed = (_demand ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    public void Add(IEnumerable<LeasedJob> jobs)
    {
        lock (_gate)
        {
            foreach (LeasedJob job in jobs)
            {
                _jobs.Enqueue(job);
            }

            WakeTakers();
        }

        _ = ExpireLaterAsync();
    }

    public void RecordDuration(TimeSpan duration)
    {
        lock (_gate)
        {
            _prefetch.Record(duration);
        }
    }

    public void ResetPrefetch()
    {
        lock (_gate)
        {
            _prefetch.Reset();
        }
    }

    /// <summary>Delivers no more jobs. With an error, <see cref="TakeAsync"/> throws it.</summary>
    public void Complete(Exception? error = null)
    {
        lock (_gate)
        {
            _isCompleted = true;
            _error ??= error is null ? null : ExceptionDispatchInfo.Capture(error);
            WakeTakers();
        }
    }

    private void WakeTakers()
    {
        for (int due = _isCompleted ? _takers.Count : _jobs.Count; due > 0 && _takers.TryDequeue(out var taker);)
        {
            due -= taker.TrySetResult() ? 1 : 0;
        }
    }

    private void SignalDemand()
    {
        if (_demand is not null && Demand > 0)
        {
            _demand.SetResult();
            _demand = null;
        }
    }

    private async Task ExpireLaterAsync()
    {
        // The margin covers the resolution of the timer.
        await Task.Delay(LeasedJob.WaitMax * 1.1).ConfigureAwait(false);
        lock (_gate)
        {
            ReleaseIfExpired();
        }
    }

    /// <summary>Releases every job if the oldest has expired, because the later ones would wait even longer.</summary>
    private void ReleaseIfExpired()
    {
        if (_jobs.TryPeek(out LeasedJob? oldest) && (oldest.StartBy.HasPassed || !oldest.IsHeld))
        {
            _prefetch.Reset();
            while (_jobs.TryDequeue(out LeasedJob? job))
            {
                job.Session.Results.Release(job);
            }

            SignalDemand();
        }
    }
}

/// <summary>A message that a worker has leased.</summary>
/// <param name="Message">The message.</param>
/// <param name="Session">The session that holds the lease.</param>
/// <param name="TopicNumber">Distinguishes the topic from a later one with the same name.</param>
/// <param name="Attempt">The number of this attempt, starting at 1.</param>
/// <param name="IsSuspect">Whether a worker crashed while it held the job, which the node therefore leased alone.</param>
/// <param name="StartBy">When the job has waited <see cref="WaitMax"/>.</param>
/// <param name="ConfirmedUntil">The earliest time at which the node could expire the session and lease the job again.</param>
internal sealed record LeasedJob(
    Message Message,
    QueueSession Session,
    int TopicNumber,
    int Attempt,
    bool IsSuspect,
    Deadline StartBy,
    Deadline ConfirmedUntil)
{
    /// <summary>How long a prefetched job may wait for a slot before it is released to the other workers.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether it is certain that no other worker has received the job, so that it may start.</summary>
    public bool IsHeld => !Session.Ended.IsCancellationRequested && !ConfirmedUntil.HasPassed;
}

/// <summary>
/// A deadline that passes when either clock reaches it: the monotonic clock stops while the machine sleeps, and the wall clock
/// can be set back.
/// </summary>
internal readonly record struct Deadline(long TickCount, DateTime Time)
{
    public bool HasPassed => Environment.TickCount64 >= TickCount || DateTime.UtcNow >= Time;

    public static Deadline After(TimeSpan delay) =>
        new(Environment.TickCount64 + (long)delay.TotalMilliseconds, DateTime.UtcNow + delay);
}
