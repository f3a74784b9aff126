using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Host;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Protocol.Processes;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;
using Wiber.Simulation.Storage;

namespace Wiber.Simulation.Cluster;

// Runs the real lifecycle, scrub and recovery.
internal sealed partial class SimulatedNode
{
    private NodeLifecycle _lifecycle = new();
    private OwnedDisk? _owned;
    private FolderRecovery? _recovery;
    private LogIndex _refetchesThrough;
    private (long FromUs, long UntilUs) _recoveryDiskWait;

    public CopyCensus Census { private get; set; } = null!;

    /// <summary>Whether the process serves or recovers.</summary>
    public bool IsRunning => IsUp || _recovery is not null;

    public RecoveryAction.Wait? Wait => IsUp ? Runtime.Health.Recovery.Wait : _recovery?.Wait;

    public bool IsInConflict => _recovery?.Fault is DataFault.Conflict;

    public bool HasUncertainEnd => UncertainEnd.IsRecorded(_disk) || (_mayBeTorn && _recovery is not null);

    public bool HasCutWrite => IsUp && Log.TornBytes > 0;

    public bool HasCountedRepair => _disk.Paths.Contains(RepairHistory.Path);

    public LogIndex StoredIndex => _brokerStore.Load().Applied.Index;

    /// <summary>Whether the recovery's next step is due, and only the disk delays it.</summary>
    private bool IsRecoveryBlocked => _recovery is not null
        && _recoveryDiskWait.FromUs <= _world.Events.NowUs && _world.Events.NowUs < _recoveryDiskWait.UntilUs;

    private bool IsRefetching => _disk.Paths.Any(path => path.StartsWith(ReplacedFolder.Name, StringComparison.Ordinal));

    /// <summary>Does what <c>wiber node accept-loss</c> does.</summary>
    public void AcceptLoss(LogIndex after) => _disk.WriteAll($"{NodeFiles.AcceptedLossPrefix}{after}", []);

    private void RunPhase() => Guard(() =>
    {
        Life++;
        try
        {
            _mount = new MountPoint(_disk, hidesSwap: _world.Mutant == Mutant.FolderSwapUnnoticed);
            _owned = OwnedDisk.Claim(_mount, ((ulong)Number << 32) + (ulong)Life);
            OpenLedger();
            if (_lifecycle.Phase == NodePhase.Starting)
            {
                _lifecycle.Complete();
            }

            Record.MayDiffer |= _isDamaged;
            (_lifecycle.Phase == NodePhase.Serving ? (Action)Serve : Recover)();
            _disk.PowerLossAt = null;
        }
        catch (Exception exception) when (exception is IDiskFullError)
        {
            _world.Tally.Add("starts without room");
            Kill();
        }
    });

    private void Serve()
    {
        LogEnd[] before = _isDamaged ? [.. IntactEntries] : [];
        Open();
        Census.CheckKept(this, before);
        (_isDamaged, _mayBeTorn) = (IsRotten, false);
        TakeCopy();
    }

    private void Recover()
    {
        var ports = new RecoveryPorts(_owned!, AskLogs, () => Config!.Nodes, () => Clock.WallUs / 1_000, NullLogger.Instance);
        _recovery = new FolderRecovery(ports.CreateParts(CreateLogOptions()), StoredIndex, _lifecycle.Unusable);
        ScheduleRecoveryStep(_lifecycle.DelayMs);
    }

    private void ScheduleRecoveryStep(int delayMs)
    {
        long dueUs = _world.Events.NowUs + (delayMs * 1_000L);
        _recoveryDiskWait = (dueUs, dueUs + DiskDelayUs());
        After(_recoveryDiskWait.UntilUs - _world.Events.NowUs, StepRecovery);
    }

    /// <summary>The node may report corruption only where the simulator has caused some.</summary>
    private bool IsExplained(Exception failure) => failure switch
    {
        DivergedException => _altered is not null,
        StateFetchedException => Record.AwaitsState,
        StorageException { IsCorruption: true } when ConflictMark.Read(_disk) is not null => _checker.IsForked,
        StorageException { IsCorruption: true } => _isDamaged || (_mayBeTorn && !IsUp) || _mount?.Mounted is not null,
        ArchiveCorruptException { InnerException: { } cause } => IsExplained(cause),
        _ => false,
    };

    private void Fail(Exception failure)
    {
        _world.Trace.Line(Name, $"closes its files: {failure.Message}");
        _world.Tally.Add("states fetched without a leader", failure is StateFetchedException ? 1 : 0);
        _lifecycle.Fail(failure, NowMs);
        Kill();
        RunPhase();
    }

    private void StepRecovery()
    {
        if (_world.Plan.PowerLossInterval > 0 && _world.Chance(100))
        {
            _disk.PowerLossAt = _disk.Operations + _world.Random.Next(1, 40);
        }

        if (TryStepRecovery() is not { } action)
        {
            Kill();
            return;
        }

        _disk.PowerLossAt = null;
        _world.Trace.Line(Name, $"recovers from {_recovery!.Fault?.Cause}: {action.GetType().Name} {(action as RecoveryAction.Wait)?.Reason}");
        _world.Tally.Add($"recovery steps: {action.GetType().Name}");
        _lifecycle.Recovered(action, NowMs);
        if (_lifecycle.Phase == NodePhase.Recovering)
        {
            ScheduleRecoveryStep(_recovery!.IntervalMs);
            return;
        }

        Kill();
        RunPhase();
    }

    /// <summary>Returns null if the process ends, or starts over for lack of space.</summary>
    private RecoveryAction? TryStepRecovery()
    {
        LogEnd[] before = [.. IntactEntries];
        LogIndex synced = CommitMark.Read(_disk, null);
        bool isAccepted = _disk.Paths.Any(path => path.StartsWith(NodeFiles.AcceptedLossPrefix, StringComparison.Ordinal));
        try
        {
            RecoveryAction action = _recovery!.Step(NowMs);
            if (!isAccepted)
            {
                CheckRepair(action, before, synced);
            }
            else if (action is RecoveryAction.Rebuild && CapacityBytes is not null)
            {
                DeleteCorruptFolder();
            }

            return action;
        }
        catch (StorageException exception) when (exception is DiskFullException or RecoveryStoppedException)
        {
            _world.Trace.Line(Name, $"ends its recovery: {exception.Message}");
            return null;
        }
        finally
        {
            FollowRepair();
        }
    }

    private void CheckRepair(RecoveryAction action, LogEnd[] before, LogIndex synced)
    {
        // Dropping even a corrupt record would turn the loss of its last copy into a silent one.
        IEnumerable<LogEnd> dropped = action is RecoveryAction.Cut { Gap.After.Index: var kept }
            ? Record.Links.Where(link => link.Index > kept && link.Index <= synced).Select(LogEnd.Of)
                .Where(entry => !Census.IsHiddenByRevert(this, entry))
            : [];
        Census.CheckKept(this, action is RecoveryAction.Wait ? [] : before.Concat(dropped));
        if (action is RecoveryAction.Rebuild)
        {
            Check.That(_recovery!.Fault is DataFault.Unusable, $"{Name} rebuilds although it has its vote: {_recovery.Fault!.Cause}");
            Check.That(
                _checker.IsForked || _checker.MembershipsInForce.Any(members =>
                    2 * members.Voters.Count(id => Calls.Find(id) is { IsUp: true, KnowsOfArchiveLoss: false }) > members.Voters.Count),
                $"{Name} rebuilds although no majority has all archived messages");
        }
    }

    /// <summary>Updates the simulator's expectations from the disk, because a power loss can end a repair at any point.</summary>
    private void FollowRepair()
    {
        IReadOnlyList<string> paths = _disk.Paths;
        if (!paths.Any(path => IsIrreplaceable(path) || path.StartsWith($"{StorageLayout.LogFolder}/0", StringComparison.Ordinal)))
        {
            ForgetData();
        }
        else if (_recovery!.Fault is not null)
        {
            (Record.MayDiffer, _isDamaged, _refetchesThrough) = (true, true, _checker.Committed);
            Record.AwaitsState |= _recovery.Fault is DataFault.Dispensable;
            _archiveRecord = _recovery.Fault is DataFault.Manifest
                ? new ArchiveRecord(Name) { CorruptFile = _archiveRecord.CorruptFile, MayLackFiles = true }
                : _archiveRecord;
        }
    }

    public IReadOnlyList<PeerLog> AskLogs(IReadOnlyList<Member> members, PeerLogRequest request) => IsFetchBlocked && request.Messages is not null
        ? []
        : [.. members.Select(member => Calls.Connect(this, member.Id.Value)?.Respond(PeerLogCodec.Encode(request))).OfType<PeerLog>()];

    private PeerLog? Respond(byte[] body)
    {
        PeerLogRequest request = PeerLogCodec.DecodeRequest(body)!.Value;
        PeerLog? log = null;
        Guard(() => log = IsUp ? Runtime.Health.Recovery.Report(request) : _recovery!.Report(request));
        _world.Tally.Add("files searched for another node", log?.Messages is null ? 0 : 1);
        return log is null ? null : PeerLogCodec.DecodeResponse(PeerLogCodec.Encode(_world.Mutant switch
        {
            Mutant.RebuildIgnoresArchives => log with { Traits = log.Traits | PeerTraits.Complete | PeerTraits.Healthy },
            Mutant.CorruptTakenForAbsent => log with { Synced = default, Possible = default, Committed = default, Entries = [] },
            _ => log,
        }));
    }
}
