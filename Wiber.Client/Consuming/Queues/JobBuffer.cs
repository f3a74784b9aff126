using System.Runtime.ExceptionServices;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Holds the leased jobs that have not started, and determines how many more to lease: one for each free slot, plus the
/// <see cref="PrefetchLimit"/>. Thread-safe.
/// </summary>
/// <param name="slots">The number of jobs that the worker runs at once.</param>
/// <param name="time">The clock.</param>
internal sealed class JobBuffer(int slots, TimeProvider time)
{
    private readonly object _gate = new();
    private readonly Queue<(LeasedJob Job, Deadline StartBy)> _jobs = new();
    private readonly Queue<TaskCompletionSource> _takers = new();
    private readonly PrefetchLimit _prefetch = new(slots);
    private TaskCompletionSource? _demand;
    private ExceptionDispatchInfo? _error;
    private int _freeSlots;
    private int _expected;
    private bool _isCompleted;

    /// <summary>Whether a slot is free and no job is buffered or expected for it.</summary>
    public bool IsStarved
    {
        get
        {
            lock (_gate)
            {
                return _freeSlots > 0 && _jobs.Count + _expected == 0;
            }
        }
    }

    public bool IsEmpty
    {
        get
        {
            lock (_gate)
            {
                return _jobs.Count == 0;
            }
        }
    }

    /// <inheritdoc cref="PrefetchLimit.IsDistant"/>
    public bool IsDistant
    {
        get
        {
            lock (_gate)
            {
                return _prefetch.IsDistant;
            }
        }
    }

    /// <summary>Whether the queue limits its running jobs or its rate. A prefetched job would take another's turn.</summary>
    public bool IsLimited { get; set; }

    private int Prefetch => IsLimited ? 0 : _prefetch.Count;

    /// <summary>Refills only below half of the prefetch limit, so that leases stay large.</summary>
    private int Demand => !_isCompleted && _jobs.Count + _expected < _freeSlots + ((Prefetch + 1) / 2)
        ? _freeSlots + Prefetch - _jobs.Count - _expected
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
                if (_jobs.TryDequeue(out var next))
                {
                    SignalDemand();
                    return next.Job;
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

    /// <summary>Changes the number of jobs that are leased but have not been added yet.</summary>
    public void Expect(int change)
    {
        lock (_gate)
        {
            _expected += change;
            SignalDemand();
        }
    }

    /// <summary>Adds the jobs of a lease. Those that wait too long for a slot are released to the other workers.</summary>
    /// <param name="jobs">The jobs.</param>
    /// <param name="download">How long they took to arrive.</param>
    public void Add(IEnumerable<LeasedJob> jobs, TimeSpan download)
    {
        TimeSpan waitMax;
        lock (_gate)
        {
            _prefetch.RecordDownload(download);
            waitMax = _prefetch.WaitMax;
            Deadline startBy = Deadline.After(waitMax, time);
            foreach (LeasedJob job in jobs)
            {
                _jobs.Enqueue((job, startBy));
            }

            WakeTakers();
        }

        _ = ExpireLaterAsync(waitMax);
    }

    public void RecordRoundTrip(TimeSpan duration)
    {
        lock (_gate)
        {
            _prefetch.RecordRoundTrip(duration);
        }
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

    private async Task ExpireLaterAsync(TimeSpan waitMax)
    {
        // The margin covers the resolution of the timer.
        await Task.Delay(waitMax * 1.1, time).ConfigureAwait(false);
        lock (_gate)
        {
            ReleaseIfExpired();
        }
    }

    /// <summary>Releases every job if the oldest has expired, because the later ones would wait even longer.</summary>
    private void ReleaseIfExpired()
    {
        if (_jobs.TryPeek(out var oldest) && (oldest.StartBy.HasPassed(time) || !oldest.Job.IsHeld))
        {
            _prefetch.Reset();
            while (_jobs.TryDequeue(out var next))
            {
                next.Job.Session.Results.Release(next.Job);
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
/// <param name="IsSuspect">Whether the job is suspected of crashing workers, so that its start must be reported.</param>
internal sealed record LeasedJob(Message Message, QueueSession Session, int TopicNumber, int Attempt, bool IsSuspect)
{
    public long Lease { get; init; }

    /// <inheritdoc cref="Api.Message.Run"/>
    public RunSummary? Run { get; init; }

    /// <summary>Whether it is certain that no other worker has received the job, so that it may start.</summary>
    public bool IsHeld => !Session.Ended.IsCancellationRequested && Session.Timer.IsConfirmed;

    public JobRange ToRange() =>
        new() { Topic = Message.Topic, TopicNumber = TopicNumber, Partition = Message.Partition, Offset = Message.Offset };
}

/// <summary>
/// A deadline that passes when either clock reaches it: the monotonic clock stops while the machine sleeps, and the wall clock
/// can be set back.
/// </summary>
internal readonly record struct Deadline(long MonotonicMs, DateTimeOffset Time)
{
    public bool HasPassed(TimeProvider time) => time.NowMs() >= MonotonicMs || time.GetUtcNow() >= Time;

    public static Deadline After(TimeSpan delay, TimeProvider time) =>
        new(time.NowMs() + (long)delay.TotalMilliseconds, time.GetUtcNow() + delay);
}
