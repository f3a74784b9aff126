using Wiber.Client.Api;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.Compaction;
using Wiber.Node.Broker.Groups.Classic;
using Wiber.Node.Broker.Lookups;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.Retention.Legacy;
using Wiber.Node.Broker.Snapshots;
using Wiber.Node.Jobs.Archiving;
using Wiber.Node.Jobs.Legacy;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Jobs;

/// <summary>
/// Enforces retention and compaction, and deletes groups that Kafka clients abandoned. The leader decides which messages go and
/// proposes that, so every node's partitions begin at the same offset. Each node then deletes the segments that it has archived
/// or, in a cluster without an archive, that a <see cref="TrimLog"/> released. The job also verifies segments that were not read
/// at startup.
/// </summary>
internal sealed class RetentionJob : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SnapshotIdleTime = TimeSpan.FromMinutes(5);

    private readonly RetentionJobParts _parts;
    private readonly Func<RetentionLimits> _limits;
    private readonly SegmentTimes _times;
    private readonly PendingTrims _trims = new();
    private readonly LogHold _hold = new();
    private readonly FullDiskReclaim _reclaim = new();
    private readonly ILogger _logger;
    private readonly Action<Exception> _onFatal;
    private readonly CancellationTokenSource _stop = new();
    private Task _run = Task.CompletedTask;

    public RetentionJob(RetentionJobParts parts, Func<RetentionLimits> limits, ILogger logger, Action<Exception> onFatal)
    {
        _parts = parts;
        _limits = limits;
        _times = new SegmentTimes(parts.Log);
        _logger = logger;
        _onFatal = onFatal;
    }

    public void Start() => _run = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        _parts.Ages.Save();
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        using var timer = new PeriodicTimer(Interval);
        var removals = new RetryLog("segment_removal", _logger);
        TimeSpan sinceSnapshots = TimeSpan.Zero;
        try
        {
            while (await timer.WaitForNextTickAsync(_stop.Token))
            {
                _parts.Ages.Look();
                await ProposeTrimsAsync();
                RemoveTrimmed();
                removals.Record(_parts.Log.RemovalFailure, Environment.TickCount64);

                // What was not read at start is checked bit by bit: 64 MiB a second leave the disk to those who wait for it.
                _parts.Log.CheckOne();
                sinceSnapshots += Interval;
                if (sinceSnapshots >= SnapshotIdleTime)
                {
                    sinceSnapshots = TimeSpan.Zero;
                    _parts.Snapshots.CloseUnused();
                }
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

    private async Task ProposeTrimsAsync()
    {
        if (_parts.Loop.Status.Role != Role.Leader)
        {
            return;
        }

        if (_parts.Broker.PlanRetention(_parts.Ages.FindExpired) is { } retention)
        {
            await ProposeAsync(retention);
        }

        foreach (CompactPartitions compaction in
            _parts.Broker.PlanCompaction(_parts.Ages.FindExpired, _parts.Log.Segments[^1].First.Previous))
        {
            await ProposeAsync(compaction);
        }

        foreach (ExpireGroup unused in _parts.Broker.Groups.ListUnused(_parts.Ages.FindExpired(ClassicLimits.UnusedMsMax)))
        {
            if (await ProposeAsync(unused))
            {
                _logger.LogInformation("GROUP -> deleted the Kafka consumer group {Group}: it was unused for 7 days", unused.Group);
            }
        }

        if (!_parts.Broker.HasArchive)
        {
            await TrimLogAsync(_limits());
            return;
        }

        await EnforceLogLimitsAsync(_limits());
        if (_reclaim.IsDue(_parts.Budget.FullDisk is not null, CountLiveBytes, Environment.TickCount64))
        {
            await ProposeAsync(new Reclaim());
        }
    }

    private long CountLiveBytes() => _parts.Broker.CountLiveBytes(LogIndex.Zero, _parts.Broker.AppliedIndex);

    private async Task EnforceLogLimitsAsync(RetentionLimits limits)
    {
        LogIndex sealedThrough = _parts.Log.Segments[^1].First.Previous;
        for (int left = BrokerLimits.PartitionsMax; left > 0; left -= BrokerLimits.PartitionsPerTrim)
        {
            if (_parts.Broker.PlanLogRetention(limits, _parts.Ages.FindExpired, sealedThrough) is not { } trim
                || !await ProposeAsync(trim)
                || trim.Beginnings.Count < BrokerLimits.PartitionsPerTrim)
            {
                return;
            }
        }
    }

    /// <summary>While a member runs a build without an archive, only the front of the log can be removed.</summary>
    private async Task TrimLogAsync(RetentionLimits limits)
    {
        RetainedSegment[] segments = _times.Of(_parts.Log.Segments, withTimes: limits.AgeMsMax > 0);
        if (RetentionPolicy.FindTrim(segments, limits, _parts.Ages.FindExpired, _parts.Broker.FindDead()) is { } due
            && _parts.Broker.PlanTrim(LogIndex.Min(due, FindFree())) is { } trim
            && await ProposeAsync(trim))
        {
            _logger.LogInformation("TRIM -> retention removed log entries up to index {Index}", trim.LastRemoved);
        }
    }

    /// <summary>
    /// The last entry that may go. A message that waits for its time was acknowledged, and has not been delivered yet: it stays,
    /// whatever the limits say. So that it holds the log no longer than a day, see <see cref="Delays.WaitingMessages"/>.
    /// </summary>
    private LogIndex FindFree() => LogIndex.Min(
        _parts.Broker.AppliedIndex,
        _parts.Broker.FindFirstEntry(PlannedDelivery.WaitingTopic)?.Previous ?? _parts.Broker.AppliedIndex);

    /// <summary>
    /// Refused or not known: then it is found due again, and a trim that is there already changes nothing.
    /// </summary>
    private async Task<bool> ProposeAsync(BrokerCommand command)
    {
        var pending = new PendingProposal(Proposal.Of(EntryKind.Command, command.Encode()));
        return _parts.Loop.TryPropose(pending)
            && (await pending.Task.AsTask().WaitAsync(_stop.Token)).Status == ProposalStatus.Applied;
    }

    private void RemoveTrimmed()
    {
        _trims.Note(_parts.Broker.Trim);
        try
        {
            if (!_trims.IsEmpty)
            {
                _trims.Flushed(_parts.Store.Flush());
            }
        }
        catch (BrokerStoreFullException)
        {
            // Removing segments would make room, but not before the state they led to is safe. The checkpointer reports it.
            return;
        }

        lock (_parts.Backups.Gate)
        {
            IReadOnlyList<SegmentExtent> segments = _parts.Log.Segments;
            LogIndex upTo = HoldBack(LogIndex.Max(_trims.Removable, _parts.Archiver.Removable), segments);
            if (segments.Count > 1 && segments[0].Last <= upTo)
            {
                _parts.Storage.RequestRemovePrefix(upTo);
            }
        }
    }

    private LogIndex HoldBack(LogIndex removable, IReadOnlyList<SegmentExtent> segments)
    {
        bool waitsForInactive = _parts.Broker.HasArchive && !_parts.Archiver.IsReclaiming;
        var needs = new LogNeeds(segments, _parts.Loop.Status.Followers, _parts.Backups.IsTaken, _limits().BytesMax, waitsForInactive);
        return _parts.Space.IsAtReserve ? removable : _hold.Limit(removable, needs, Environment.TickCount64);
    }
}

/// <summary>What the retention job works with.</summary>
internal sealed record RetentionJobParts(
    MessageBroker Broker,
    IBrokerStore Store,
    LogStore Log,
    StorageThread Storage,
    ReplicaLoop Loop,
    SnapshotSource Snapshots,
    BackupHold Backups,
    EntryAgeWatch Ages,
    Archiver Archiver,
    DiskSpace Space,
    DiskBudget Budget);

/// <summary>
/// Trims that were applied, in order, until the state that knows of them survives a power loss. Under load there is always a
/// newer
/// one that does not yet, so the newest alone would never be ready.
/// </summary>
internal sealed class PendingTrims
{
    private const int TrimsMax = 256;

    private readonly Queue<LogTrim> _pending = new();
    private LogTrim _newest;

    /// <summary>Entries up to here are not needed by anything that is on the disk.</summary>
    public LogIndex Removable { get; private set; }

    public bool IsEmpty => _pending.Count == 0;

    /// <summary>Takes note of the broker's newest trim.</summary>
    public void Note(LogTrim trim)
    {
        if (trim != _newest && _pending.Count < TrimsMax)
        {
            _newest = trim;
            _pending.Enqueue(trim);
        }
    }

    /// <summary>The state after this entry survives a power loss.</summary>
    public void Flushed(LogIndex durable)
    {
        while (_pending.TryPeek(out LogTrim oldest) && oldest.AppliedAt <= durable)
        {
            Removable = LogIndex.Max(Removable, oldest.LastRemoved);
            _pending.Dequeue();
        }
    }
}
