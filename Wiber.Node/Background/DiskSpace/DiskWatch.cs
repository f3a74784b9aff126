using System.Globalization;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Health;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.DiskSpace;

/// <summary>
/// Measures this node's disk, polls the other voters for theirs, and keeps the <see cref="DiskBudget"/> current. Followers do so
/// too, so that a new leader knows the budget from its first request.
/// </summary>
internal sealed class DiskWatch(DiskWatchParts parts, DiskBudget budget, ILogger logger) : IBackgroundTask
{
    private const long PollIntervalMs = 1_000;

    /// <summary>The leader polls in every round while a voter grants less, because producers could use that up between polls.</summary>
    private const long SmallGrantBytes = 1024 * 1024 * 1024;

    private const long MaintenanceIntervalMs = 5_000;
    private const long WarningIntervalMs = 60 * 60 * 1000;

    private readonly DiskReports _reports = new(parts);
    private readonly SlowStoreCheck _slowStore = new();
    private volatile DiskQuorum? _quorum;
    private bool _wasRejecting;
    private long _nextWarningMs;
    private long _nextMaintenanceMs;
    private long _nextExpiryMs;

    public string Name => "disk_watch";

    public int IntervalMs => 200;

    public DiskBudget Budget => budget;

    public SpaceLedger Space => parts.Space;

    /// <inheritdoc cref="SlowStoreCheck"/>
    public bool IsStoreSlow => _slowStore.IsSlow;

    /// <summary>Describes a disk for an error or a log line.</summary>
    public static string Describe(VoterDisk voter)
    {
        if (voter.Disk is not { ReserveBytes: > 0 } disk)
        {
            return $"the disk of node {voter.Id} is full";
        }

        long lagMebibytes = voter.LagBytes >> 20;
        string lag = lagMebibytes > 0 ? string.Create(CultureInfo.InvariantCulture, $", {lagMebibytes} MiB needed to catch up") : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"the disk of node {voter.Id} is full ({disk.FreeBytes >> 20} MiB free, {disk.ReserveBytes >> 20} MiB reserved{lag})");
    }

    /// <summary>Measures this node's disk, and grants space to the log. For any thread.</summary>
    public PeerDisk Report()
    {
        // The position is read first: an entry that is applied in between then counts twice, and not zero times.
        var report = new PeerDisk
        {
            Node = parts.Self.Value,
            LogBytes = parts.Broker.LogBytes,
            AppliedIndex = parts.Broker.AppliedIndex.Value,
            IsExhausted = parts.IsWaitingForSpace(),
        };
        return parts.Space.Measure() is not { } usage ? report : report with
        {
            FreeBytes = usage.FreeBytes,
            ReserveBytes = usage.ReserveBytes,
            ReserveBytesPerNode = usage.ReserveBytesPerNode,
            HeadroomBytes = parts.Space.GrantToLog(usage),
            CanFallBehind = parts.Broker.HasArchive,
            LiveBytes = parts.Usage.LastSizes?.LiveBytes,
            IsLow = usage.IsLow,
            IsExhausted = report.IsExhausted || usage.Level == SpaceLevel.Exhausted,
        };
    }

    /// <inheritdoc cref="DiskQuorum.MayHoldLog"/>
    public bool MayHoldLog(NodeId follower) => _quorum?.MayHoldLog(follower) != false;

    /// <inheritdoc cref="PeerDisk.IsUnreliable"/>
    public bool IsUnreliable(NodeId peer) => _quorum?.IsUnreliable(peer) == true;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        Update(nowMs);
        return [];
    }

    /// <summary>Runs a round. The first one must precede the node's first request.</summary>
    public void Update(long nowMs)
    {
        MaintainLedger(nowMs);
        _reports.Receive(nowMs);
        var self = new VoterDisk(parts.Self, Report());
        ReplicaStatus status = parts.Status();
        IReadOnlyList<NodeId> all = status.Membership.Voters;
        VoterDisk[] voters = [.. all.Select(id => id == parts.Self ? self : _reports.Find(id)).OfType<VoterDisk>()];
        bool isLeader = status.Role == Role.Leader;
        int majority = (all.Count / 2) + 1;
        long unapplied = status.LastIndex > parts.Broker.AppliedIndex ? status.UnappliedBytes : 0;
        bool isBallastLow = self.Disk!.IsExhausted && parts.Space.IsBallastLow;
        budget.Update(voters, majority, parts.Broker.LogBytes + unapplied, isBallastLow, isLeader);
        var quorum = new DiskQuorum(self.Disk, [.. voters.Where(voter => voter.Id != parts.Self)], majority);
        _quorum = quorum;
        budget.Local = quorum.LimitsProducers ? self : null;
        parts.Space.MayFallBehind = quorum.MayFallBehind(isLeader, unreachable: all.Count - voters.Length);
        parts.Space.CompletesMajority = quorum.CompletesMajority && status.Membership.IsVoter(parts.Self);

        // A new node knows only from its peers that the cluster has an archive.
        LogIndex superseded = voters.Any(voter => voter.Disk is { CanFallBehind: true }) ? status.SupersededIndex : LogIndex.Zero;
        parts.Archiver.Outlook = new SpaceOutlook(FindShortage(quorum.LiveBytes), quorum.LiveBytes, superseded);
        LogChanges(self.Disk, status.Role, nowMs);

        IEnumerable<LogIndex> applied =
            voters.Where(voter => voter.Id != parts.Self).Select(voter => new LogIndex(voter.Disk?.AppliedIndex ?? 0));
        _slowStore.Update(isLeader ? status.ApplicableEnd.Index : null, parts.Broker.AppliedIndex, applied, majority);

        bool isUrgent = _slowStore.AwaitsReports || ((isLeader || self.Disk.IsLow)
            && voters.Any(
                voter => voter.Disk is { IsExhausted: true } or { ReserveBytes: > 0, HeadroomBytes: < SmallGrantBytes }));
        _reports.Poll(status.Membership, nowMs, isUrgent ? IntervalMs / 2 : PollIntervalMs);
    }

    private SpaceShortage FindShortage(long? clusterLiveBytes)
    {
        if (clusterLiveBytes is null || parts.Usage.LastSizes is not { } sizes || parts.Space.Measure() is not { } usage)
        {
            return SpaceShortage.None;
        }

        return clusterLiveBytes > sizes.DiskBytes + usage.HeadroomBytes + (usage.ReserveBytesPerNode / 2) ? SpaceShortage.DiskTooSmall
            : parts.IsWaitingForSpace() ? SpaceShortage.StaleMessages
            : SpaceShortage.None;
    }

    private void MaintainLedger(long nowMs)
    {
        if (nowMs >= _nextExpiryMs)
        {
            _nextExpiryMs = nowMs + DiskReports.LifetimeMs;
            parts.Space.ExpireGrants();
        }

        if (nowMs >= _nextMaintenanceMs && !parts.IsWaitingForSpace())
        {
            _nextMaintenanceMs = nowMs + MaintenanceIntervalMs;
            parts.Space.Maintain();
        }

        parts.Space.PrepareReclaim(() => parts.Archiver.LargestFileBytes);
    }

    private void LogChanges(PeerDisk own, Role role, long nowMs)
    {
        if (own.IsLow && nowMs >= _nextWarningMs)
        {
            logger.LogWarning(
                "DISK -> low: {Free} MiB free, of which {Reserve} MiB are reserved", own.FreeBytes >> 20, own.ReserveBytes >> 20);
            _nextWarningMs = nowMs + WarningIntervalMs;
        }

        VoterDisk? full = budget.FullDisk;
        if (full is not null && !_wasRejecting && role == Role.Leader)
        {
            logger.LogError("DISK -> rejecting producers: {Reason}", Describe(full));
            _wasRejecting = true;
        }
        else if (full is null && _wasRejecting)
        {
            logger.LogInformation("DISK -> accepting producers again");
            _wasRejecting = false;
        }
    }
}

/// <summary>The dependencies of <see cref="DiskWatch"/>.</summary>
internal sealed record DiskWatchParts(NodeId Self, SpaceLedger Space, MessageBroker Broker, Archiver Archiver, UsageMeter Usage)
{
    public required Func<ReplicaStatus> Status { get; init; }

    public required Func<bool> IsWaitingForSpace { get; init; }

    public required Func<NodeId, bool> IsConnected { get; init; }

    /// <summary>Requests a member's report. The callback runs once, on any thread, with null if there is no report.</summary>
    public required Action<Member, Action<PeerDisk?>> Poll { get; init; }
}
