using Wiber.Node.Broker;
using Wiber.Node.Broker.Lookups;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Jobs.Delays;

/// <summary>
/// On the leader, delivers messages when their time has come. A message is first stored in its topic and then removed from those that
/// wait. Whoever leads next begins with those that are left: what was stored already is a duplicate then.
/// </summary>
internal sealed class DelayedDelivery : IAsyncDisposable
{
    /// <summary>Messages that may wait: their places take 48 MB of memory.</summary>
    public const int WaitingMax = 2_000_000;

    private static readonly TimeSpan IdlePause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMinutes(1);

    /// <summary>When a message that its topic does not take is tried again, microseconds.</summary>
    private const long RefusedPauseUs = 60_000_000;

    /// <summary>When a message that was delivered, and perhaps not removed, is looked at again, microseconds.</summary>
    private const long RemovalPauseUs = 1_000_000;

    private readonly MessageBroker _broker;
    private readonly ReplicaLoop _loop;
    private readonly SynchronizedClock _clock;
    private readonly DiskBudget _disk;
    private readonly ILogger _logger;
    private readonly Action<Exception> _onFatal;
    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _turn = new(1);
    private readonly SemaphoreSlim _woken = new(0);
    private readonly DelaySchedule _schedule;
    private readonly WaitingMessages _waiting;
    private int _isWoken;
    private Term _ledTerm;
    private long _renewedMs = Environment.TickCount64;
    private Task _run = Task.CompletedTask;

    public DelayedDelivery(
        MessageBroker broker, ReplicaLoop loop, SynchronizedClock clock, DiskBudget disk, ILogger logger, Action<Exception> onFatal)
    {
        _broker = broker;
        _loop = loop;
        _clock = clock;
        _disk = disk;
        _logger = logger;
        _onFatal = onFatal;
        _schedule = new DelaySchedule(broker);
        _waiting = new WaitingMessages(broker, loop, _stop.Token);
    }

    /// <summary>The clock that decides when a message is due: cluster time, which does not jump when a wall clock is set.</summary>
    public ClockReading Now => _clock.Read();

    public void Start() => _run = Task.Run(RunAsync);

    /// <summary>There are new messages, or this node has another role.</summary>
    public void Wake()
    {
        if (Interlocked.Exchange(ref _isWoken, 1) == 0)
        {
            _woken.Release();
        }
    }

    /// <summary>Nothing is delivered until the answer is disposed of: what is cancelled meanwhile is not on its way.</summary>
    public async Task<IDisposable> HoldAsync(CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        return new Turn(_turn);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        try
        {
            while (true)
            {
                TimeSpan pause = await WorkOrWaitForRepairAsync();
                await _woken.WaitAsync(pause, _stop.Token);
                Interlocked.Exchange(ref _isWoken, 0);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The node stops.
        }
        catch (Exception exception)
            when (exception is BrokerStoreException or StorageException or IOException or InvariantException)
        {
            _onFatal(exception);
        }
    }

    private async Task<TimeSpan> WorkOrWaitForRepairAsync()
    {
        try
        {
            return await WorkAsync();
        }
        catch (ArchiveCorruptException exception)
        {
            _logger.LogWarning("DELAY -> waiting for the archive to be repaired: {Reason}", exception.Message);
            return IdlePause;
        }
    }

    /// <summary>Does what there is to do, and says how long there will be nothing.</summary>
    private async Task<TimeSpan> WorkAsync()
    {
        _schedule.TakeIn();
        if (_loop.Status.Role != Role.Leader || _schedule.NextDueUs is null || !_disk.HasReserve)
        {
            return IdlePause;
        }

        if (!IsReady())
        {
            return ShortPause;
        }

        using (await HoldAsync(_stop.Token))
        {
            if (Environment.TickCount64 - _renewedMs >= RenewalInterval.TotalMilliseconds
                && !(_waiting.IsRenewalDue(Now.TimeUs) && await _waiting.RenewAsync()))
            {
                _renewedMs = Environment.TickCount64;
            }

            if (_schedule.NextDueUs <= Now.TimeUs && !await DeliverAsync(Now.TimeUs))
            {
                return ShortPause;
            }
        }

        // Timers go by whole milliseconds, and none is to end before its time.
        double leftMs = Math.Ceiling(((_schedule.NextDueUs ?? long.MaxValue) - Now.TimeUs) / 1_000.0);
        return TimeSpan.FromMilliseconds(Math.Clamp(leftMs, 0, IdlePause.TotalMilliseconds));
    }

    /// <summary>
    /// Whether this node knows the time, and what the leaders before it did: it has applied an entry of its own term. Before that it
    /// could deliver what was cancelled.
    /// </summary>
    private bool IsReady()
    {
        Term term = _loop.Status.Term;
        if (_ledTerm != term && _broker.FindEntry(_broker.AppliedIndex)?.Term == term)
        {
            _ledTerm = term;
        }

        return _ledTerm == term && Now.BoundUs is not null;
    }

    /// <summary>Delivers what is due, as much as goes together; false if it could not be done now.</summary>
    private async Task<bool> DeliverAsync(long nowUs)
    {
        var round = new DeliveryRound(_broker);
        while (!round.IsFull && _schedule.TryTakeDue(nowUs, out DuePlace place))
        {
            try
            {
                round.Add(place);
            }
            catch (ArchiveCorruptException)
            {
                // The archiver reports and repairs the block. Other messages are delivered in the meantime.
                _schedule.Put(place with { DueUs = nowUs + RemovalPauseUs });
            }
        }

        DeliveryPart[] parts = [.. round.Parts.Where(part => part.Places.Count > 0)];
        Proposal[] proposals = [.. parts.Select(part => part.ToProposal())];
        _disk.Charge(proposals.Sum(proposal => (long)proposal.Record.Length));
        IReadOnlyList<ProposalResult> results = await _waiting.ProposeAsync(proposals);
        List<DuePlace> done = round.Homeless;
        if (done.Count > 0)
        {
            _logger.LogWarning("DELAY -> dropped {Count} delayed messages because their target topics were deleted", done.Count);
        }

        Postpone(round.TooLarge, nowUs, ApplyStatus.MessageTooLarge);
        Postpone(round.Keyless, nowUs, ApplyStatus.MissingKey);
        bool isDone = true;
        foreach ((DeliveryPart part, ProposalResult result) in parts.Zip(results))
        {
            if (result.Outcome is { IsStored: true })
            {
                done.AddRange(part.Places);
            }
            else if (result.Outcome is null or { Status: ApplyStatus.PartitionsChanged or ApplyStatus.UnknownTopic })
            {
                // Another leader may do it, or this one, who looks again what there is.
                part.Places.ForEach(_schedule.Put);
                isDone = false;
            }
            else
            {
                Postpone(part.Places, nowUs, result.Outcome.Status);
            }
        }

        if (done.Count > 0 && !await _waiting.RemoveAsync(done))
        {
            // They are duplicates when they are delivered again.
            done.ForEach(place => _schedule.Put(place with { DueUs = nowUs + RemovalPauseUs }));
            isDone = false;
        }

        return isDone;
    }

    private void Postpone(List<DuePlace> places, long nowUs, ApplyStatus status)
    {
        if (places.Count > 0)
        {
            _logger.LogWarning(
                "DELAY -> {Count} delayed messages cannot be delivered ({Status}); retrying in a minute", places.Count, status);
            places.ForEach(place => _schedule.Put(place with { DueUs = nowUs + RefusedPauseUs }));
        }
    }

    private sealed class Turn(SemaphoreSlim turn) : IDisposable
    {
        public void Dispose() => turn.Release();
    }
}
