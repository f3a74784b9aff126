using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// On the leader, delivers messages when their time has come. A message is first stored in its topic and then removed from those that
/// wait. Whoever leads next begins with those that are left: what was stored already is a duplicate then.
/// It also publishes the occurrences of schedules, and ends the delays of jobs.
/// </summary>
internal sealed class DelayedDeliveryJob(
    MessageBroker broker,
    Func<ReplicaStatus> status,
    DelayedDelivery delays,
    DiskBudget disk,
    ILogger logger,
    Func<ScheduleDefinition, bool>? mustWait = null) : IBackgroundTask
{
    private const int IdleIntervalMs = 1_000;
    private const int RetryIntervalMs = 5;

    /// <summary>When a message that its topic does not take is tried again, microseconds.</summary>
    private const long RefusedPauseUs = 60_000_000;

    /// <summary>When a message that was delivered, and perhaps not removed, is looked at again, microseconds.</summary>
    private const long RemovalPauseUs = 1_000_000;

    private readonly DelaySchedule _schedule = new(broker, delays.Tally);
    private readonly DelayedWork _work = new(broker, delays.Tally);
    private readonly WaitingMessages _waiting = new(broker);
    private readonly ScheduleRewind _rewind = new(broker, delays, logger);
    private readonly WriteContext _writes = new(broker, delays, status);
    private (string Queue, long DueUs)[] _delayedJobs = [];
    private ElapsedTime _elapsed;
    private Term _ledTerm;
    private LogIndex _inDoubtThrough;
    private bool _needsRetry;
    private int _droppedCount;

    public string Name => "delayed_delivery";

    public int IntervalMs { get; private set; }

    private DueSchedules Recurring => field ??= new(_writes, disk, mustWait ?? (_ => false), logger);

    /// <summary>When there is work next. Removing orphans frees space, so it continues while a disk is full.</summary>
    private long NextDueUs => _schedule.HasOrphans && !disk.IsDepleted
        ? 0
        : Math.Min(
            Math.Min((disk.HasReserve ? _schedule.NextDueUs : null) ?? long.MaxValue, Recurring.NextDueUs ?? long.MaxValue),
            _delayedJobs is [var first, ..] ? first.DueUs : long.MaxValue);

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        CalendarTime started = delays.Now;
        _elapsed = new ElapsedTime(nowMs * 1_000);
        IntervalMs = IdleIntervalMs;

        bool isReady;
        try
        {
            _delayedJobs = status().Role == Role.Leader ? broker.Jobs.ListNextDelays() : [];

            // Checked first, so that the schedule includes every entry that the check waits for.
            isReady = status().Role == Role.Leader
                && (broker.FindTopic(PlannedDelivery.WaitingTopic) is not null
                    || Recurring.NextDueUs is not null
                    || _delayedJobs.Length > 0)
                && IsReady();

            // This can take long after a restart, so it runs outside the hold.
            _schedule.TakeIn();
            _schedule.ReleaseRetries(_elapsed);
            delays.Tally.Prune(broker, nowMs);
            if (delays.IsTimeAgreed)
            {
                delays.Late.Update(_work, delays.Now, _elapsed);
            }
        }
        catch
        {
            // A request may have handed the hold to this job.
            delays.TryHold()?.Dispose();
            throw;
        }

        using IDisposable? turn = delays.TryHold();
        if (turn is null || NextDueUs == long.MaxValue || status().Role != Role.Leader)
        {
            yield break;
        }

        _needsRetry = !isReady || status().Term != _ledTerm;
        foreach (ProposalBatch batch in _needsRetry ? [] : Plan())
        {
            yield return batch;
            if (!batch.IsApplied)
            {
                (_inDoubtThrough, _needsRetry) = (status().LastIndex, true);
            }
        }

        // Timers count whole milliseconds, and must not fire early.
        double dueMs = Math.Ceiling((NextDueUs - started.Us) / 1_000.0);
        IntervalMs = _needsRetry ? RetryIntervalMs : (int)Math.Clamp(dueMs, 0, IdleIntervalMs);
    }

    /// <summary>
    /// Whether this node knows the time, and what the leaders before it did: it has applied an entry of its own term. Before that it
    /// could deliver what was cancelled. Its own proposals must be settled too, because they decide the id of a repeated delivery.
    /// </summary>
    private bool IsReady()
    {
        Term term = status().Term;
        if (_ledTerm != term && broker.FindEntry(broker.AppliedIndex)?.Term == term)
        {
            _ledTerm = term;
            _schedule.Displaced.Clear();
        }

        return _ledTerm == term
            && broker.IsWritable
            && broker.AppliedIndex >= LogIndex.Min(_inDoubtThrough, status().LastIndex)
            && delays.IsTimeAgreed;
    }

    private IEnumerable<ProposalBatch> Plan()
    {
        IEnumerable<ProposalBatch> deliveries = _schedule.NextDueUs is not null && disk.HasReserve ? Deliver() : [];
        return deliveries.Concat(disk.HasReserve ? _rewind.Run(_ledTerm) : []).Concat(Recurring.Run(delays.Now)).Concat(DropOrphans())
            .Concat(WakeJobs());
    }

    private IEnumerable<ProposalBatch> WakeJobs()
    {
        long nowUs = delays.Now.Us;
        if (_delayedJobs is [var first, ..] && first.DueUs <= nowUs)
        {
            yield return ProposalBatch.Of(
                _delayedJobs.TakeWhile(each => each.DueUs <= nowUs).Select(each => new MaintainQueue(each.Queue) { CalendarUs = nowUs }));
            _delayedJobs = broker.Jobs.ListNextDelays();
        }
    }

    private IEnumerable<ProposalBatch> DropOrphans()
    {
        List<DuePlace> orphans = _schedule.HasOrphans && !disk.IsDepleted ? _schedule.TakeOrphans() : [];
        LogDropped(orphans);
        foreach (ProposalBatch removal in Remove(orphans))
        {
            yield return removal;
        }
    }

    /// <summary>Logs one line for a deleted topic, however many rounds it takes.</summary>
    private void LogDropped(List<DuePlace> places)
    {
        _droppedCount += places.Count;
        if (_droppedCount > 0 && !_schedule.HasOrphans)
        {
            logger.LogWarning("DELAY -> dropped {Count} delayed messages because their target topics were deleted", _droppedCount);
            _droppedCount = 0;
        }
    }

    private DeliveryRound TakeDue(CalendarTime now)
    {
        var round = new DeliveryRound(broker, _schedule);
        long deferred = delays.FirstDeferred;
        while (!round.IsFull && _schedule.TryTakeDue(now, out DuePlace place))
        {
            if (place.Offset >= deferred)
            {
                // The round ends here, to keep the order of delivery.
                _schedule.Put(place);
                _needsRetry = true;
                break;
            }

            try
            {
                round.Add(place);
            }
            catch (Exception exception) when (FailurePolicy.IsTransient(exception))
            {
                // The archiver reports and repairs a corrupt block. Other messages are delivered in the meantime.
                Retry(place, RemovalPauseUs);
            }
        }

        return round;
    }

    private IEnumerable<ProposalBatch> Deliver()
    {
        CalendarTime now = delays.Now;
        if (_schedule.NextDueUs > now.Us)
        {
            yield break;
        }

        DeliveryRound round = TakeDue(now);
        DeliveryPart[] parts = [.. round.Parts.Where(part => part.Places.Count > 0)];
        var write = new WriteOperation(_writes, WritePolicy.Generated, Array.ConvertAll(parts, part => part.Seal()));
        disk.Charge(write.Parts.Sum(part => (long)part.Batch.Proposal.Record.Length));
        foreach (ProposalBatch step in write.Run())
        {
            yield return step;
        }

        round.Blocked.ForEach(place => Retry(place, RemovalPauseUs));
        List<DuePlace> done = round.Homeless;
        LogDropped(done);
        Postpone(round.TooLarge, ApplyStatus.MessageTooLarge);
        Postpone(round.Keyless, ApplyStatus.MissingKey);
        foreach ((int index, DeliveryPart part) in parts.Index())
        {
            ApplyOutcome? outcome = write.Result?.Outcomes.ElementAtOrDefault(index);
            if (outcome is { IsStored: true })
            {
                done.AddRange(TakeDelivered(part.Places, write.Result!, index));
            }
            else if (outcome?.Status is null or ApplyStatus.PartitionsChanged or ApplyStatus.UnknownTopic)
            {
                // The next round repeats the delivery, on this leader or on another.
                part.Places.ForEach(_schedule.Put);
                _needsRetry = true;
            }
            else
            {
                Postpone(part.Places, outcome.Status);
            }
        }

        foreach (ProposalBatch removal in Remove(done))
        {
            yield return removal;
        }
    }

    /// <summary>Returns the messages that their topic has, and schedules another delivery of those whose id has another payload.</summary>
    private List<DuePlace> TakeDelivered(List<DuePlace> places, WriteResult result, int part)
    {
        try
        {
            foreach (DuePlace place in places.Where((_, position) => result.Describe(new(part, position)).PayloadDiffers))
            {
                _schedule.Displaced.Add(place.Offset);
                Retry(place, RemovalPauseUs);
            }

            return places.FindAll(place => !_schedule.Displaced.Contains(place.Offset));
        }
        catch (Exception exception) when (FailurePolicy.IsTransient(exception))
        {
            places.ForEach(place => Retry(place, RemovalPauseUs));
            return [];
        }
    }

    private IEnumerable<ProposalBatch> Remove(List<DuePlace> done)
    {
        if (done.Count == 0)
        {
            yield break;
        }

        ProposalBatch removal = _waiting.PlanRemoval(done);
        yield return removal;
        if (!WaitingMessages.IsRemoved(removal))
        {
            // They are duplicates when they are delivered again.
            done.ForEach(place => Retry(place, RemovalPauseUs));
            _needsRetry = true;
        }
    }

    private void Retry(DuePlace place, long pauseUs) => _schedule.RetryAt(place, new ElapsedTime(_elapsed.Us + pauseUs));

    private void Postpone(List<DuePlace> places, ApplyStatus status)
    {
        if (places.Count > 0)
        {
            logger.LogWarning(
                "DELAY -> {Count} delayed messages cannot be delivered ({Status}); retrying in a minute", places.Count, status);
            places.ForEach(place => Retry(place, RefusedPauseUs));
        }
    }
}
