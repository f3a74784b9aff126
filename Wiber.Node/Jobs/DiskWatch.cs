using System.Globalization;
using Wiber.Node.Broker;
using Wiber.Node.Jobs.Archiving;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Jobs;

/// <summary>
/// Measures this node's disk, polls the other voters for theirs, and keeps the <see cref="DiskBudget"/> current. Followers do so
/// too, so that a new leader knows the budget from its first request.
/// </summary>
internal sealed class DiskWatch(DiskWatchParts parts, DiskBudget budget, ILogger logger) : IJob, IAsyncDisposable
{
    /// <summary>Peers are polled when they connect, at every fifth tick, and by the leader at every tick while a disk is low.</summary>
    private const int PollTicks = 5;

    private const int MaintenanceTicks = 25;

    /// <summary>A report that could not be renewed for this long is dropped.</summary>
    private const long ReportLifetimeMs = 10_000;

    private const long WarningIntervalMs = 60 * 60 * 1000;

    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, (PeerDisk Disk, long ReceivedMs)> _reports = [];
    private readonly Dictionary<NodeId, Task> _polls = [];
    private readonly HashSet<NodeId> _polled = [];
    private readonly DiskRecovery _recovery = new();
    private bool _wasRejecting;
    private long _nextWarningMs;
    private long _tick;

    public string Name => "disk_watch";

    public int IntervalMs => 200;

    public DiskBudget Budget => budget;

    public DiskSpace Space => parts.Space;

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

    /// <summary>Sets the budget before the node accepts its first request.</summary>
    public void Start()
    {
        parts.Space.Maintain();
        Update();
        budget.MeasurementDue += UpdateIfFull;
    }

    /// <summary>Measures this node's disk.</summary>
    public PeerDisk Report()
    {
        // The position is read first: an entry that is applied in between then counts twice, and not zero times.
        var report = new PeerDisk { Node = parts.Self.Value, LogBytes = parts.Broker.LogBytes, IsExhausted = parts.IsWaitingForSpace() };
        return parts.Space.Measure() is not { } usage ? report : report with
        {
            FreeBytes = usage.FreeBytes,
            ReserveBytes = usage.ReserveBytes,
            ReserveBytesPerNode = usage.ReserveBytes / usage.Nodes,
            HeadroomBytes = usage.HeadroomBytes,
            IsLow = usage.IsLow,
            IsExhausted = report.IsExhausted || usage.IsExhausted,
            IsRecovering = usage.ReserveBytes > 0 && _recovery.Update(
                report.IsExhausted || usage.IsExhausted,
                parts.Archiver.HasTemporaryCopies,
                parts.Archiver.WriteCount,
                Environment.TickCount64),
        };
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_polls.Values);
        _stop.Dispose();
    }

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (++_tick % MaintenanceTicks == 0 && !parts.IsWaitingForSpace())
        {
            parts.Space.Maintain();
        }

        bool isAnyLow = Update();
        PollVoters(isDue: _tick % PollTicks == 0 || (isAnyLow && parts.Loop.Status.Role == Role.Leader));
        return [];
    }

    /// <summary>Each voter has at most one request in flight, so a silent one delays no other.</summary>
    private void PollVoters(bool isDue)
    {
        foreach (NodeId done in _polls.Where(poll => poll.Value.IsCompleted).Select(poll => poll.Key).ToList())
        {
            _polls.Remove(done);
        }

        foreach (Member member in parts.Loop.Status.Membership.Members)
        {
            if (member.Role == MemberRole.Voter && member.Id != parts.Self && !_polls.ContainsKey(member.Id)
                && parts.Peers.IsConnected(member.Id) && (isDue || !WasPolled(member.Id)))
            {
                _polls[member.Id] = PollAsync(member);
            }
        }
    }

    private bool WasPolled(NodeId id)
    {
        lock (_gate)
        {
            return _polled.Contains(id);
        }
    }

    private async Task PollAsync(Member member)
    {
        try
        {
            PeerDisk? disk = await parts.Client.GetDiskAsync(parts.Addresses.PeerUri(member), _stop.Token);
            if (disk?.Node == member.Id.Value)
            {
                lock (_gate)
                {
                    _reports[member.Id] = (disk, Environment.TickCount64);
                    _polled.Add(member.Id);
                }

                Update();
            }
        }
        catch (Exception exception) when (exception is PeerAnswerException || _stop.IsCancellationRequested)
        {
            // The previous report counts until it expires.
        }

        lock (_gate)
        {
            _polled.Add(member.Id);
        }
    }

    /// <summary>An update forgets the batches that are admitted but not yet in the log, so it is skipped while there is space.</summary>
    private void UpdateIfFull()
    {
        if (parts.Space.Measure() is { ReserveBytes: > 0, HeadroomBytes: <= 0 })
        {
            Update();
        }
    }

    /// <summary>Sets the budget. Returns true if a voter's disk is low.</summary>
    private bool Update()
    {
        lock (_gate)
        {
            long expiredMs = Environment.TickCount64 - ReportLifetimeMs;
            foreach (NodeId expired in _reports.Where(each => each.Value.ReceivedMs < expiredMs).Select(each => each.Key).ToList())
            {
                _reports.Remove(expired);
            }

            _polled.RemoveWhere(id => !_reports.ContainsKey(id) && !parts.Peers.IsConnected(id));
            PeerDisk own = Report();
            ReplicaStatus status = parts.Loop.Status;
            IReadOnlyList<NodeId> all = status.Membership.Voters;

            // A voter without a report counts as able to write, which suits a release that sends none, but not one that was never asked.
            VoterDisk[] voters =
            [
                .. all.Where(id => id == parts.Self || (parts.Peers.IsConnected(id) && _polled.Contains(id)))
                    .Select(id => new VoterDisk(id, id == parts.Self ? own : FindReport(id))),
            ];
            long unapplied = status.LastIndex > parts.Broker.AppliedIndex ? status.UnappliedBytes : 0;
            bool isBallastLow = own.IsExhausted && parts.Space.IsBallastLow;
            budget.Update(voters, (all.Count / 2) + 1, parts.Broker.LogBytes + unapplied, isBallastLow, status.Role == Role.Leader);
            LogChanges(own, status.Role);
            return voters.Any(voter => voter.Disk is { IsLow: true } or { IsExhausted: true });
        }
    }

    private PeerDisk? FindReport(NodeId id) => _reports.TryGetValue(id, out (PeerDisk Disk, long ReceivedMs) report)
        ? DiskRecovery.Expire(report.Disk, Environment.TickCount64 - report.ReceivedMs)
        : null;

    private void LogChanges(PeerDisk own, Role role)
    {
        if (own.IsLow && Environment.TickCount64 >= _nextWarningMs)
        {
            logger.LogWarning(
                "DISK -> low: {Free} MiB free, of which {Reserve} MiB are reserved", own.FreeBytes >> 20, own.ReserveBytes >> 20);
            _nextWarningMs = Environment.TickCount64 + WarningIntervalMs;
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
internal sealed record DiskWatchParts(
    NodeId Self,
    DiskSpace Space,
    Func<bool> IsWaitingForSpace,
    Archiver Archiver,
    MessageBroker Broker,
    ReplicaLoop Loop,
    PeerNetwork Peers,
    PeerClient Client,
    NodeAddresses Addresses);
