using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Background;
using Wiber.Node.Background.Backups;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Leases;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage.Space;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// The node's real background jobs.
internal sealed partial class SimulatedNode
{
    /// <summary>Low enough that runs reach it.</summary>
    private const int HeldKeysMax = 200;

    private SimulatedLane? _delivery;

    public SimulatedDispatcher Dispatcher { get; private set; } = null!;

    private long NowMs => _world.Events.NowUs / 1000;

    public FailingWorkers FailingWorkers { get; private set; } = null!;

    public void WakeDelayedDelivery() => _delivery?.Wake();

    private void StartJobs(HybridClock times)
    {
        Dispatcher = new SimulatedDispatcher(_world, Broker);
        FailingWorkers = new FailingWorkers(Broker.Groups, () => ReadStatus().Role == Role.Leader);
        StartLane(FailingWorkers);
        StartDiskWatch();
        _digestTimer!.Wake();
        StartRetention(times);
        StartLane(new VersionRaiser(Broker, ReadStatus, () => _world.Load.VersionAt(_world.Events.NowUs), NullLogger.Instance));
        _sessions = new GroupSessions(Broker.Groups, () => NowMs, (long)GroupSessionWatch.PauseMax.TotalMilliseconds);
        if (_world.Mutant != Mutant.SilenceUnnoticed)
        {
            StartLane(new GroupSessionWatch(Broker, _sessions, ReadStatus, NullLogger.Instance));
        }

        if (_world.Mutant != Mutant.TransactionTimeoutIgnored)
        {
            StartLane(new TransactionWatch(Broker, ReadStatus, NullLogger.Instance, HeldKeysMax));
        }

        var delays = new DelayedDelivery(ReadCalendar, WakeDelayedDelivery);
        _delivery = StartLane(new DelayedDeliveryJob(Broker, ReadStatus, delays, Budget, NullLogger.Instance));
    }

    private void StartRetention(HybridClock times)
    {
        SynchronizedClock clock = _synchronizer?.Clock ?? new SynchronizedClock(Clock, new DriftLimit(DriftPpmMax));
        var expiry = new ExpiryClock(_owned!, clock, ReadRetentionClock, () => new ElapsedTime(_world.Events.NowUs), () => times.LatestUs)
        {
            HasLeader = () => ReadStatus().Leader is not null,
        };
        var ages = new EntryAgeWatch(_owned!, Broker, _store!, times, expiry, ReadRetentionClock);
        var parts = new RetentionParts(Broker, _store!, _snapshots!, new BackupHold(), ages, NullLogger.Instance)
        {
            Status = ReadStatus,
            Limits = () => _profile.Retention,
            FlushState = () => _world.Mutant == Mutant.PrefixRemovedBeforeFlush ? Broker.AppliedIndex : _brokerStore.Flush(),
            Archived = FindArchived,
            IsReclaiming = () => _archiver!.IsReclaiming,
            IsAtReserve = () => !_profile.WaitsForFollowers || _brokerStore.IsFull || _space.Level >= SpaceLevel.Reserve,
            MayHoldLog = follower => _diskWatch?.MayHoldLog(follower) != false,
            IsDiskFull = () => _brokerStore.IsFull || Budget.FullDisk is not null,
            IsStateConfirmed = () => Digests.IsConfirmed,
            IsTopicConfirmed = topic => _world.Mutant == Mutant.RetentionNotConfirmed || Digests.IsTopicConfirmed(topic),
            RequestRemovePrefix = _storage!.RequestRemovePrefix,
            FinishedAgeMs = 500,
            SnapshotIdleMs = 20 * _profile.CompactionUs / 1000,
        };
        var lane = new JobLane(NullLogger.Instance, parts.CreateJobs());
        lane.Succeeded += job =>
        {
            foreach (SeenTime seen in job == ages ? ages.Seen : [])
            {
                _checker.Dated(Name, seen.TimestampUs, seen.SeenUs + _world.Events.NowUs - expiry.Read().RunningUs);
            }
        };
        new SimulatedLane(_world, this, lane, _profile.CompactionUs).Wake();
        StartLane(new KeyIndexJob(parts, messagesPerChunk: 16));
    }

    private SimulatedLane StartLane(IJob job)
    {
        var lane = new SimulatedLane(_world, this, new JobLane(NullLogger.Instance, job));
        lane.Wake();
        return lane;
    }

    private ReplicaStatus ReadStatus() => _replica!.Status;
}
