using System.Diagnostics;
using System.Threading.Channels;
using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>
/// The node's event loop. A round feeds the queued events to the replica, and then sends and queues its output. It never waits for
/// the disk. Proposals that arrive during a write form the next batch, so group commit needs no timer.
/// </summary>
/// <remarks>
/// The loop has no thread, because waking one takes longer than most rounds. The thread that queues an event runs one round, unless a
/// round is in progress. Events that arrive meanwhile are handled in the thread pool.
/// </remarks>
internal sealed class ReplicaLoop : IAsyncDisposable
{
    /// <summary>The length of the core's tick in a daemon.</summary>
    public const int TickMs = 10;

    /// <summary>The limit of each queue. Beyond it, proposals are rejected and peer connections block.</summary>
    public const int EventsMax = 16_384;

    /// <summary>Keeps a flood of one kind of event from delaying the others.</summary>
    private const int EventsPerRoundMax = 2_048;

    /// <summary>After this many rounds, a pool thread applies the committed entries and yields.</summary>
    private const int RoundsInPoolMax = 16;

    /// <summary>The ticks between two wake-ups of an idle node.</summary>
    private const int IdleTicks = 10;

    /// <summary>The ticks between two wake-ups of a busy node, and thus the resolution of its timeouts.</summary>
    private const int BusyTicks = 2;

    /// <summary>A node counts as busy for this long after its last work, because each change to busy wakes the tick thread.</summary>
    private const int BusyTicksMin = 50;

    private readonly Channel<ReplicaEvent> _events = Channel.CreateBounded<ReplicaEvent>(
        new BoundedChannelOptions(EventsMax) { SingleReader = true, FullMode = BoundedChannelFullMode.Wait });

    private readonly ProposalQueue _proposals = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly WorkTurn _turn = new();
    private readonly Action _flushOutput;
    private readonly Action<bool> _applyCommitted;
    private readonly Action<Exception> _onFatal;

    private readonly TickClock _clock;
    private Replica _replica = null!;
    private volatile bool _isRunning;
    private volatile bool _isWriting;
    private bool _isQueuedInPool;
    private int _ticksHeld;
    private int _busyTicksLeft;
    private ulong _durableSequence;
    private ReplicaEvent.PrefixRemoved? _prefixRemoved;
    private volatile ReplicaStatus _status = null!;
    private volatile TaskCompletionSource _leaderKnown = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Never disposed: callers may still hold the token, and a source without a timer owns no resources.
    private volatile CancellationTokenSource _leaderChanged = new();

    /// <param name="tickInterval">The length of the core's tick.</param>
    /// <param name="flushOutput">Starts the sends and the write of a round. It is the round's last step.</param>
    /// <param name="applyCommitted">Runs after the rounds, outside the turn. Its argument is whether this thread may apply entries.</param>
    /// <param name="onFatal">Stops the node.</param>
    public ReplicaLoop(TimeSpan tickInterval, Action flushOutput, Action<bool> applyCommitted, Action<Exception> onFatal)
    {
        _flushOutput = flushOutput;
        _applyCommitted = applyCommitted;
        _onFatal = onFatal;

        // Applying can read the state store, and ticks must continue while a disk hangs.
        _clock = new TickClock(tickInterval, () => RunRounds(roundsMax: 1, mayApply: false));
    }

    /// <summary>The replica's state, at most a tick old; its role and leader are as of the last round.</summary>
    public ReplicaStatus Status => _status;

    /// <summary>Completes when this node leads or knows who does.</summary>
    public Task LeaderKnown => _leaderKnown.Task;

    /// <summary>Canceled when the role or the leader changes next. Read it before <see cref="Status"/>, so no change is missed.</summary>
    public CancellationToken LeaderChanged => _leaderChanged.Token;

    /// <summary>Events that wait.</summary>
    public int QueuedEvents => _events.Reader.Count + _proposals.Count;

    /// <summary>What the loop has done.</summary>
    public LoopCounters Counters { get; } = new();

    /// <inheritdoc cref="Replica.Counters"/>
    public ReplicaCounters ReplicaCounters => _replica.Counters;

    /// <inheritdoc cref="CommitLatencyMeter"/>
    public CommitLatencyMeter CommitLatency => _replica.CommitLatency;

    /// <inheritdoc cref="IReplicaHost.Attach"/>
    public void Attach(Replica replica) => (_replica, _status) = (replica, replica.Status);

    public void Start()
    {
        _clock.Start();
        _isRunning = true;
    }

    /// <summary>Queues proposals to append consecutively, all or none. Returns false if the queue is full.</summary>
    public bool TryPropose(params IReadOnlyList<PendingProposal> group)
    {
        if (!_proposals.TryAdd(group))
        {
            return false;
        }

        BeginProposals();
        return true;
    }

    /// <summary>Queues independent proposals. Those that do not fit complete as overloaded.</summary>
    public void ProposeEach(IReadOnlyList<PendingProposal> proposals)
    {
        foreach (PendingProposal proposal in proposals)
        {
            if (!_proposals.TryAdd([proposal]))
            {
                proposal.End(new ProposalResult(ProposalStatus.Overloaded));
            }
        }

        BeginProposals();
    }

    private void BeginProposals()
    {
        // The end of a write starts the next round. Without the barrier, that round and this thread could miss each other.
        Interlocked.MemoryBarrier();
        if (!_isWriting || _proposals.HasLarge)
        {
            RunRound();
        }
    }

    /// <summary>Queues an event and runs a round. Returns false if the queue is full.</summary>
    public bool TryBring(ReplicaEvent next)
    {
        bool isQueued = _events.Writer.TryWrite(next);
        if (isQueued)
        {
            RunRound();
        }

        return isQueued;
    }

    /// <summary>Queues events and runs one round for all. It blocks while the queue is full, which slows the peer down.</summary>
    /// <exception cref="ChannelClosedException">The node is going down.</exception>
    public void Bring(IReadOnlyList<ReplicaEvent> together)
    {
        for (int i = 0; i < together.Count; i++)
        {
            if (!_events.Writer.TryWrite(together[i]))
            {
                RunRound();
                _events.Writer.WriteAsync(together[i]).AsTask().GetAwaiter().GetResult();
            }
        }

        RunRound();
    }

    /// <summary>Queues an event; waits while the queue is full, which slows peers down.</summary>
    /// <exception cref="ChannelClosedException">The node is going down.</exception>
    public async ValueTask BringAsync(ReplicaEvent next, CancellationToken cancellationToken = default)
    {
        if (!TryBring(next))
        {
            await _events.Writer.WriteAsync(next, cancellationToken);
            RunRound();
        }
    }

    /// <summary>Every write up to this sequence is on disk.</summary>
    public void ReportDurable(ulong sequence)
    {
        Volatile.Write(ref _durableSequence, sequence);
        RunRound();
    }

    /// <summary>The oldest entries, up to this one, were removed from the disk.</summary>
    public void ReportPrefixRemoved(LogLink last)
    {
        // The storage thread must not block on a full queue.
        Volatile.Write(ref _prefixRemoved, new ReplicaEvent.PrefixRemoved(last));
        RunRound();
    }

    /// <summary>Changes the members and waits until the change is committed, refused, or not known.</summary>
    public async Task<MembershipResult> ChangeMembershipAsync(MembershipChange change, CancellationToken cancellationToken)
    {
        var pending = new PendingMembershipChange(change);
        await BringAsync(new ReplicaEvent.MembershipChangeRequested(pending), cancellationToken);
        return await pending.Task.WaitAsync(cancellationToken);
    }

    /// <summary>Hands leadership over. False if this node does not lead or no follower can take it.</summary>
    public async Task<bool> TransferLeadershipAsync(NodeId? target, CancellationToken cancellationToken)
    {
        var request = new ReplicaEvent.TransferRequested(target);
        await BringAsync(request, cancellationToken);
        return await request.Answer.Task.WaitAsync(cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _events.Writer.TryComplete();
        if (_isRunning)
        {
            await _clock.StopAsync();
            RunRound();
            await _ended.Task;
        }

        _stop.Dispose();
    }

    /// <summary>Runs a round on this thread. If one is in progress, it requests another and returns.</summary>
    private void RunRound() => RunRounds(roundsMax: 1, mayApply: true);

    private void RunRounds(int roundsMax, bool mayApply)
    {
        if (!_isRunning || !_turn.Ask())
        {
            return;
        }

        bool isIdle = false;
        for (int rounds = 0; rounds < roundsMax && !isIdle; rounds++)
        {
            _turn.Begin();
            if (!_ended.Task.IsCompleted)
            {
                HandleWaiting();
            }

            isIdle = _turn.TryEnd();
        }

        if (!isIdle)
        {
            // Any thread can run the next round, so a blocked thread pool delays no heartbeat.
            _turn.Release();
            if (!Interlocked.Exchange(ref _isQueuedInPool, true))
            {
                ThreadPool.UnsafeQueueUserWorkItem(static loop => loop.ContinueInPool(), this, preferLocal: false);
            }
        }

        _applyCommitted(mayApply);
    }

    private void ContinueInPool()
    {
        Volatile.Write(ref _isQueuedInPool, false);
        RunRounds(RoundsInPoolMax, mayApply: true);
    }

    private void HandleWaiting()
    {
        try
        {
            if (_stop.IsCancellationRequested)
            {
                EndWaiting();
                return;
            }

            long started = Stopwatch.GetTimestamp();
            Tick();
            int handled = HandleEvents();
            _replica.Persisted(Volatile.Read(ref _durableSequence));
            Interlocked.Exchange(ref _prefixRemoved, null)?.Deliver(_replica);
            handled += HandleProposals();
            _replica.Flush();
            NoteWriting();
            NoteLeader();
            NoteTicks();
            _flushOutput();
            Counters.NoteRound(handled, Stopwatch.GetTimestamp() - started);
        }
#pragma warning disable CA1031
        // Whatever it was, the replica's state can no longer be trusted: the node reports it and goes down.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            EndWaiting();
            _onFatal(exception);
        }
    }

    /// <summary>Delivers elapsed ticks before the events, so that they do not count toward a timeout that an event starts.</summary>
    private void Tick()
    {
        int ticks = _clock.Take();
        for (int i = 0; i < ticks; i++)
        {
            _replica.Tick();
        }

        if (ticks > 0)
        {
            _ticksHeld += ticks;
            _busyTicksLeft -= ticks;
            NoteLeader();
            _status = _replica.Status;
        }
    }

    private int HandleEvents()
    {
        int handled = 0;
        while (handled < EventsPerRoundMax && _events.Reader.TryRead(out ReplicaEvent? next))
        {
            next.Deliver(_replica);
            handled++;
        }

        if (handled == EventsPerRoundMax)
        {
            _turn.Ask();
        }

        return handled;
    }

    /// <summary>
    /// While the disks write what came before, small proposals would only wait for them, and cost every follower a message and a
    /// sync of their own: they wait while <see cref="Replica.IsWriting"/>, and form one batch. A large proposal ends the wait, and
    /// so does a tick, because a disk may hang or be far away.
    /// </summary>
    private int HandleProposals()
    {
        if (_replica.IsWriting && _ticksHeld < BusyTicks && !_proposals.HasLarge)
        {
            return 0;
        }

        _ticksHeld = 0;
        int handled = _proposals.DeliverTo(_replica, EventsPerRoundMax);
        if (handled == EventsPerRoundMax)
        {
            _turn.Ask();
        }

        return handled;
    }

    /// <summary>Publishes a change of the leader immediately, because requests wait for it.</summary>
    private void NoteLeader()
    {
        if (_replica.Role == _status.Role && _replica.Leader == _status.Leader)
        {
            return;
        }

        ReplicaStatus status = _replica.Status;
        if (status.Leader is null && _leaderKnown.Task.IsCompleted)
        {
            // Before anyone can see that there is no leader, and wait for one.
            _leaderKnown = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        _status = status;

        // The callbacks run in the thread pool, not in the round.
        _ = Interlocked.Exchange(ref _leaderChanged, new CancellationTokenSource()).CancelAsync();
        if (status.Leader is not null)
        {
            _leaderKnown.TrySetResult();
        }
    }

    /// <summary>Proposals that were queued during a write requested no round, so the end of the write must.</summary>
    private void NoteWriting()
    {
        bool wasWriting = _isWriting;
        _isWriting = _replica.IsWriting;
        if (wasWriting && !_isWriting && _proposals.Count > 0)
        {
            _turn.Ask();
        }
    }

    /// <summary>Schedules the next wake-up of the tick thread.</summary>
    private void NoteTicks()
    {
        if (_isWriting || _proposals.Count > 0 || _replica.IsBusy || !_replica.IsAt(_status))
        {
            _busyTicksLeft = BusyTicksMin;
        }

        // A follower wakes halfway to its timeout, so that after a pause it reads its messages before the timeout expires.
        int due = _replica.Role == Role.Leader ? _replica.TicksUntilDue : (_replica.TicksUntilDue + 1) / 2;
        _clock.Need(Math.Min(due, _busyTicksLeft > 0 ? BusyTicks : IdleTicks));
    }

    /// <summary>Completes all proposals and events, because the node is stopping.</summary>
    private void EndWaiting()
    {
        _events.Writer.TryComplete();
        _replica.Abandon();
        _proposals.End();
        while (_events.Reader.TryRead(out ReplicaEvent? next))
        {
            next.Abandon();
        }

        _ended.TrySetResult();
    }
}
