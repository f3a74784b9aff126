using System.Diagnostics;
using System.Threading.Channels;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Replica;

/// <summary>
/// The one event loop of a node. A round of it takes what has queued up, feeds it to the replica, and lets the replica act once
/// for all of it: what queues while the disk works is the next batch, so group commit needs no timer.
/// </summary>
/// <remarks>
/// The loop has no thread of its own. Who brings an event runs the round for it, unless one is under way: to wake another thread
/// takes longer than most rounds (docs/internals/tuning.md). Those that follow go to the thread pool, so that nobody who brings an event is
/// kept; threads that may wait for the disk (<see cref="DiskWait"/>) have time for some of them.
/// </remarks>
internal sealed class ReplicaLoop : IAsyncDisposable
{
    /// <summary>Events that wait; a full queue refuses proposals and slows peers down.</summary>
    public const int EventsMax = 16_384;

    /// <summary>Events handled before the replica acts, so that a flood of one kind does not delay the rest.</summary>
    private const int EventsPerRoundMax = 2_048;

    /// <summary>Rounds in a row before what is committed is applied, and other work of the pool has its turn.</summary>
    private const int RoundsInPoolMax = 16;

    /// <summary>The same for a thread that writes what they lead to itself.</summary>
    private const int PatientRoundsMax = 4;

    /// <summary>A tick while nothing goes on is what an idle node pays for: so many are told at once.</summary>
    private const int IdleTicks = 10;

    /// <summary>As many while something goes on; no timeout is more exact.</summary>
    private const int BusyTicks = 2;

    /// <summary>For so long after something went on they are told often: to ask for that anew wakes the clock.</summary>
    private const int BusyTicksMin = 50;

    private readonly Channel<ReplicaEvent> _events = Channel.CreateBounded<ReplicaEvent>(
        new BoundedChannelOptions(EventsMax) { SingleReader = true, FullMode = BoundedChannelFullMode.Wait });

    private readonly ProposalQueue _proposals = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly WorkTurn _turn = new();
    private readonly Action _onRoundEnded;
    private readonly Action _afterRounds;
    private readonly Action<Exception> _onFatal;
    private readonly Action<object?> _goOn;

    private readonly TickClock _clock;
    private Replica _replica = null!;
    private volatile bool _isRunning;
    private volatile bool _isWriting;
    private int _ticksHeld;
    private int _busyTicksLeft;
    private ulong _durableSequence;
    private ReplicaEvent.PrefixRemoved? _prefixRemoved;
    private volatile ReplicaStatus _status = null!;
    private volatile TaskCompletionSource _leaderKnown = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Never disposed: callers may still hold the token, and a source without a timer owns no resources.
    private volatile CancellationTokenSource _leaderChanged = new();

    /// <param name="tickInterval">How long the core's tick is.</param>
    /// <param name="onRoundEnded">Called behind every round: what the replica sent may go on its way.</param>
    /// <param name="afterRounds">
    /// Called by whoever ran rounds, when another one may run the next already: for what may take longer.
    /// </param>
    /// <param name="onFatal">Told when the replica's state can no longer be trusted.</param>
    public ReplicaLoop(TimeSpan tickInterval, Action onRoundEnded, Action afterRounds, Action<Exception> onFatal)
    {
        _onRoundEnded = onRoundEnded;
        _afterRounds = afterRounds;
        _onFatal = onFatal;
        _goOn = _ => RunRounds(RoundsInPoolMax);
        _clock = new TickClock(tickInterval, RunRound);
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

    /// <inheritdoc cref="Node.Replica.CommitLatency"/>
    public CommitLatency CommitLatency => _replica.CommitLatency;

    /// <inheritdoc cref="IReplicaHost.Attach"/>
    public void Attach(Replica replica) => (_replica, _status) = (replica, replica.Status);

    public void Start()
    {
        _clock.Start();
        _isRunning = true;
    }

    /// <summary>
    /// Queues proposals that are appended all or none, one behind the other. False if the node has too much to do; nothing was
    /// appended then.
    /// </summary>
    public bool TryPropose(params IReadOnlyList<PendingProposal> group)
    {
        if (!_proposals.TryAdd(group))
        {
            return false;
        }

        BeginProposals();
        return true;
    }

    /// <summary>Queues proposals of which each is appended or not; those for which there is no room end so.</summary>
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
        // The last disk that is waited for starts the next round; the barrier keeps the question behind the queuing, or both sides
        // could miss each other.
        Interlocked.MemoryBarrier();
        if (!_isWriting || _proposals.HasLarge)
        {
            RunRound();
        }
    }

    /// <summary>Queues an event. False if the node has too much to do; then it is lost.</summary>
    public bool TryBring(ReplicaEvent next)
    {
        bool isQueued = _events.Writer.TryWrite(next);
        if (isQueued)
        {
            RunRound();
        }

        return isQueued;
    }

    /// <summary>
    /// Queues events that came together, and runs one round for all. For who may block: while the queue is full it waits, which
    /// slows peers down.
    /// </summary>
    /// <exception cref="ChannelClosedException">The node is going down.</exception>
    public void Bring(IReadOnlyList<ReplicaEvent> together)
    {
        for (int i = 0; i < together.Count; i++)
        {
            if (!_events.Writer.TryWrite(together[i]))
            {
                // Elsewhere: who writes to the disk between two of them may find that others bring what comes behind them.
                ThreadPool.UnsafeQueueUserWorkItem(static loop => loop.RunRound(), this, preferLocal: false);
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
        // Threads that write one behind the other may report at the same time.
        ulong known = Volatile.Read(ref _durableSequence);
        while (known < sequence)
        {
            ulong before = Interlocked.CompareExchange(ref _durableSequence, sequence, known);
            known = before == known ? sequence : before;
        }

        RunRound();
    }

    /// <summary>The oldest entries, up to this one, were removed from the disk.</summary>
    public void ReportPrefixRemoved(LogLink last)
    {
        // Beside the queue, like what is durable: the disk's thread cannot wait for room in it.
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

    /// <summary>Runs a round, here and now unless one is under way, which another follows then.</summary>
    private void RunRound()
    {
        if (_isRunning && _turn.Ask())
        {
            RunRounds(DiskWait.OfThisThread is null ? 1 : PatientRoundsMax);
        }
    }

    private void RunRounds(int roundsMax)
    {
        for (int rounds = 0; rounds < roundsMax; rounds++)
        {
            _turn.Begin();
            if (!_ended.Task.IsCompleted)
            {
                HandleWaiting();
            }

            if (_turn.TryEnd())
            {
                _afterRounds();
                return;
            }
        }

        ThreadPool.UnsafeQueueUserWorkItem(_goOn, null, preferLocal: false);
        _afterRounds();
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
            _onRoundEnded();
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

    /// <summary>Tells the time that went by, before what came meanwhile: to a timeout that begins now it does not count.</summary>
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
    /// While the disks write what came before, small proposals would only wait behind it, and cost every follower a message and a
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

    /// <summary>Who waits for a leader waits for nothing else, so this must not wait for the next tick.</summary>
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

    /// <summary>Proposals that came while this round began saw disks at work, and asked for no round of their own.</summary>
    private void NoteWriting()
    {
        bool wasWriting = _isWriting;
        _isWriting = _replica.IsWriting;
        if (wasWriting && !_isWriting && _proposals.Count > 0)
        {
            _turn.Ask();
        }
    }

    /// <summary>Says when time matters again.</summary>
    private void NoteTicks()
    {
        if (_isWriting || _proposals.Count > 0 || _replica.IsBusy || !_replica.IsAt(_status))
        {
            _busyTicksLeft = BusyTicksMin;
        }

        // Whose timeout runs out looks again half way: the whole rest at once could be the time of a pause with messages unread.
        int due = _replica.Role == Role.Leader ? _replica.TicksUntilDue : (_replica.TicksUntilDue + 1) / 2;
        _clock.Need(Math.Min(due, _busyTicksLeft > 0 ? BusyTicks : IdleTicks));
    }

    /// <summary>Answers everyone who still waits, queued or not: the node is going down.</summary>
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

/// <summary>
/// Lets one of many callers do the work of all: who asks first has the turn, and what others ask for meanwhile is done before the
/// turn ends. Nobody waits, and nothing that was asked for is missed.
/// </summary>
internal sealed class WorkTurn
{
    private const int Free = 0;
    private const int Taken = 1;
    private const int AskedFor = 2;

    private int _state;

    /// <summary>Asks for work that is there to see. True if the caller has the turn now and must begin.</summary>
    public bool Ask() => Interlocked.Exchange(ref _state, AskedFor) == Free;

    /// <summary>Before looking for work: what is asked for from now on makes <see cref="TryEnd"/> fail.</summary>
    public void Begin() => Interlocked.Exchange(ref _state, Taken);

    /// <summary>After the work: false if more was asked for, and the caller must begin again.</summary>
    public bool TryEnd() => Interlocked.CompareExchange(ref _state, Free, Taken) == Taken;
}
