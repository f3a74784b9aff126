using System.Collections.Concurrent;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Replica;

/// <summary>
/// Applies committed entries to the broker in order, outside the loop's rounds, and completes their proposals. It has no thread:
/// the thread whose round committed the entries applies small jobs, and the thread pool those that are large, or may wait for the
/// state store or a checkpoint. A peer connection or storage thread that blocked would cause an election.
/// </summary>
internal sealed class Applier : IAsyncDisposable
{
    private const int ReadBytesMax = 4 * 1024 * 1024;

    /// <summary>A job within these two limits takes a fraction of a millisecond.</summary>
    private const int LightEntriesMax = 256;

    private const long LightBytesMax = 128 * 1024;

    /// <summary>After this many jobs, the calling thread returns to its connection or its disk.</summary>
    private const int LightJobsMax = 4;

    /// <summary>The proposals that one thread completes in a row.</summary>
    private const int NotifiedTogetherMax = 64;

    // Bounded by the replica, which hands over no more than ReplicaOptions.ApplyInflightMax entries ahead.
    private readonly ConcurrentQueue<ApplierJob> _jobs = new();
    private readonly WorkTurn _turn = new();
    private readonly MessageBroker _broker;
    private readonly LogStore _log;
    private readonly Action<InstallJob> _install;
    private readonly Action<Exception> _onFatal;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Action<object?> _runAll;
    private volatile bool _isOver;
    private ulong _appliedIndex;
    private bool _awaitsSnapshot;

    // The job that was dequeued but left to the thread pool. After a TryPeek, the queue would keep referencing dequeued jobs.
    private ApplierJob? _deferred;

    /// <param name="broker">The state machine.</param>
    /// <param name="log">Where entries are that are no longer in memory.</param>
    /// <param name="install">Puts a received snapshot into the broker.</param>
    /// <param name="onFatal">Notified when the state can no longer be trusted.</param>
    public Applier(MessageBroker broker, LogStore log, Action<InstallJob> install, Action<Exception> onFatal)
    {
        _broker = broker;
        _log = log;
        _install = install;
        _onFatal = onFatal;
        _runAll = _ => Drain(inlineJobsMax: null);
        _appliedIndex = broker.AppliedIndex.Value;
        Signal = new AppliedSignal(broker.AppliedIndex);
    }

    public LogIndex AppliedIndex => new(Volatile.Read(ref _appliedIndex));

    /// <summary>What was applied since the process started.</summary>
    public ApplyCounters Counters { get; } = new();

    /// <summary>For readers that must not answer before an index is applied.</summary>
    public AppliedSignal Signal { get; }

    /// <summary>Queues a job for <see cref="RunQueued"/>. Jobs must be consecutive.</summary>
    public void Enqueue(ApplierJob job) => _jobs.Enqueue(job);

    /// <summary>Runs small jobs on this thread, and moves the others to the thread pool.</summary>
    public void RunQueued(bool mayInline)
    {
        if (!_jobs.IsEmpty && _turn.Ask())
        {
            Drain(mayInline ? LightJobsMax : 0);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _isOver = true;
        if (_turn.Ask())
        {
            Drain(inlineJobsMax: null);
        }

        await _ended.Task;
        _stop.Dispose();
    }

    /// <summary>The limit is null on a thread that may block.</summary>
    private void Drain(int? inlineJobsMax)
    {
        bool isLast;
        var done = new List<ApplyJob>();
        do
        {
            _turn.Begin();
            isLast = _isOver;
            while (TakeNext() is { } job)
            {
                if (inlineJobsMax is null)
                {
                    RunGuarded(job);
                }
                else if (done.Count == inlineJobsMax || !TryRunInline(job))
                {
                    _deferred = job;

                    // The pool thread inherits the turn.
                    ThreadPool.UnsafeQueueUserWorkItem(_runAll, null, preferLocal: false);
                    done.ForEach(Notify);
                    return;
                }

                if (job is ApplyJob apply)
                {
                    done.Add(apply);
                }

                if (inlineJobsMax is null && !_jobs.IsEmpty)
                {
                    // These responses must not wait for the remaining jobs.
                    ThreadPool.UnsafeQueueUserWorkItem(static jobs => jobs.ForEach(Notify), done, preferLocal: false);
                    done = [];
                }
            }
        }
        while (!_turn.TryEnd());

        done.ForEach(Notify);
        if (isLast)
        {
            // Those who take the turn later find that nothing may be applied any more.
            _ended.TrySetResult();
        }
    }

    private ApplierJob? TakeNext()
    {
        ApplierJob? job = _deferred;
        _deferred = null;
        return job is not null || _jobs.TryDequeue(out job) ? job : null;
    }

    private bool TryRunInline(ApplierJob job) =>
        IsLight(job) && _broker.TryApplyInMemory(((ApplyJob)job).Entries!, () => RunGuarded(job));

    private bool IsLight(ApplierJob job) => job is ApplyJob { Bytes: <= LightBytesMax, Entries.Count: <= LightEntriesMax }
        && !_broker.MayWait;

    /// <summary>Completes the proposals of a job: the last ones on this thread, and the others in the thread pool.</summary>
    private static void Notify(ApplyJob job)
    {
        int first = 0;
        for (; job.Waiting.Count - first > NotifiedTogetherMax; first += NotifiedTogetherMax)
        {
            ThreadPool.UnsafeQueueUserWorkItem(
                static part => Notify(part.Waiting, part.first, NotifiedTogetherMax), (job.Waiting, first), preferLocal: false);
        }

        Notify(job.Waiting, first, job.Waiting.Count - first);
    }

    private static void Notify(IReadOnlyList<PendingProposal> waiting, int first, int count)
    {
        for (int i = first; i < first + count; i++)
        {
            waiting[i].Notify(mayInline: true);
        }

        for (int i = first; i < first + count; i++)
        {
            waiting[i].FlushResponses();
        }
    }

    private void RunGuarded(ApplierJob job)
    {
        if (_isOver)
        {
            SettleRest(job);
            return;
        }

        try
        {
            Execute(job);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The broker waited for room on the disk; what was not applied is applied at the next start.
        }
#pragma warning disable CA1031 // Whatever it was, this node's state can no longer be trusted: it reports it and goes down.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            _isOver = true;
            _onFatal(exception);
        }
    }

    /// <summary>Runs one job on the calling thread. The simulator uses it instead of the queue.</summary>
    internal void Run(ApplierJob job)
    {
        Execute(job);
        foreach (PendingProposal pending in job is ApplyJob apply ? apply.Waiting : [])
        {
            pending.Notify(mayInline: false);
        }
    }

    private void Execute(ApplierJob job)
    {
        try
        {
            if (job is InstallJob install)
            {
                Install(install);
            }
            else if (!_awaitsSnapshot && job is ApplyJob { Entries.Count: > 1 } several && IsLight(job))
            {
                _broker.WakeReadersAfter(() => Apply(several));
            }
            else if (!_awaitsSnapshot)
            {
                Apply((ApplyJob)job);
            }
        }
        finally
        {
            SettleRest(job);
        }
    }

    private void Install(InstallJob job)
    {
        _install(job);
        _awaitsSnapshot = false;
        Invariant.Require(_broker.AppliedIndex == job.StateIndex);
        Volatile.Write(ref _appliedIndex, job.StateIndex.Value);
        Signal.Reached(job.StateIndex);
    }

    private void Apply(ApplyJob job)
    {
        int answered = 0;
        LogIndex next = job.From;
        while (next <= job.To && !_stop.IsCancellationRequested)
        {
            IReadOnlyList<LogEntry> entries = job.Entries ?? _log.Read(next, job.To, ReadBytesMax);
            if (entries.Count == 0)
            {
                // The log was emptied to begin behind a snapshot, which comes next.
                _awaitsSnapshot = true;
                return;
            }

            foreach (LogEntry entry in entries)
            {
                ApplyOutcome outcome = _broker.Apply(entry, _stop.Token);
                Volatile.Write(ref _appliedIndex, entry.Index.Value);
                Counters.Note(outcome);
                if (answered < job.Waiting.Count && job.Waiting[answered].Index == entry.Index)
                {
                    job.Waiting[answered++].Settle(new ProposalResult(ProposalStatus.Applied, outcome));
                }

                next = entry.Index.Next;
            }

            Signal.Reached(next.Previous);
        }
    }

    /// <summary>A proposal that its job has not reached has an unknown outcome.</summary>
    private static void SettleRest(ApplierJob job)
    {
        foreach (PendingProposal pending in job is ApplyJob apply ? apply.Waiting : [])
        {
            pending.Settle(new ProposalResult(ProposalStatus.OutcomeUnknown));
        }
    }
}

/// <summary>What the state machine has to do next.</summary>
internal abstract record ApplierJob;

/// <summary>Committed entries for the state machine, in order and without a gap from job to job.</summary>
/// <param name="From">The first entry.</param>
/// <param name="To">The last entry.</param>
/// <param name="Entries">The entries, or nothing when they have to be read from disk.</param>
/// <param name="Waiting">Proposals among them that this node made, in order of their index.</param>
internal sealed record ApplyJob(
    LogIndex From, LogIndex To, IReadOnlyList<LogEntry>? Entries, IReadOnlyList<PendingProposal> Waiting) : ApplierJob
{
    /// <summary>Bytes of the entries, or nothing when they have to be read from disk.</summary>
    public long? Bytes { get; } = Entries is null ? null : LogEntry.MeasureBytes(Entries);
}

/// <summary>The snapshot that was received replaces the state machine's state.</summary>
/// <param name="SnapshotId">Which snapshot.</param>
/// <param name="StateIndex">It is the state after this entry; the next job goes on behind it.</param>
internal sealed record InstallJob(ulong SnapshotId, LogIndex StateIndex) : ApplierJob;

/// <summary>Lets readers wait until the state machine has reached an index.</summary>
internal sealed class AppliedSignal(LogIndex applied)
{
    private readonly Lock _gate = new();
    private readonly PriorityQueue<TaskCompletionSource, ulong> _waiting = new();
    private LogIndex _applied = applied;

    /// <summary>Completes once <paramref name="index"/> is applied.</summary>
    public Task WaitAsync(LogIndex index, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            if (index <= _applied)
            {
                return Task.CompletedTask;
            }

            var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(waiter, index.Value);
            return waiter.Task.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Everything up to <paramref name="index"/> is applied.</summary>
    public void Reached(LogIndex index)
    {
        lock (_gate)
        {
            _applied = index;
            while (_waiting.TryPeek(out TaskCompletionSource? waiter, out ulong wanted) && wanted <= index.Value)
            {
                _waiting.Dequeue();
                waiter.SetResult();
            }
        }
    }
}
