using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Background.Recovery;

/// <summary>Applies the <see cref="RecoveryRule"/> to a closed data folder, in steps without a clock or a task.</summary>
/// <param name="parts">The dependencies.</param>
/// <param name="applied">The last entry that the state store has applied.</param>
/// <param name="unusable">Why the node cannot use the folder even if all files are intact; null if it can.</param>
internal sealed class FolderRecovery(RecoveryParts parts, LogIndex applied, string? unusable = null)
{
    /// <summary>An inspection reads the whole log, so a waiting node repeats it less often than its requests.</summary>
    private const long InspectionIntervalMs = 5_000;

    private readonly FactFinder _finder = new(parts);
    private readonly RecoveryProgress _progress = new(parts);
    private readonly LogSurgery _surgery = new(parts.Disk, parts.LogOptions.Group);
    private FolderInspection? _inspection;
    private long _inspectedMs;
    private HashSet<string> _inspectedNames = [];
    private volatile PeerLog? _report;

    /// <inheritdoc cref="RecoveryProgress.IntervalMs"/>
    public int IntervalMs => _progress.IntervalMs;

    /// <inheritdoc cref="RecoveryProgress.Wait"/>
    public RecoveryAction.Wait? Wait => _progress.Wait;

    /// <summary>The fault that the last step found.</summary>
    public DataFault? Fault { get; private set; }

    /// <summary>Responds to another node; null before the first inspection. For any thread.</summary>
    public PeerLog? Report(PeerLogRequest request) => _report is { } report ? _finder.Supply(report, request) : null;

    /// <summary>Decides once, and carries the decision out. After a rebuild, or a decision to serve, the node opens its folder.</summary>
    /// <exception cref="StorageException">The node must stop.</exception>
    public RecoveryAction Step(long nowMs)
    {
        FolderInspection inspection = Inspect(nowMs);
        Fault = inspection.Fault ?? (unusable is null ? null : new DataFault.Unusable(unusable));
        ArchiveListing? listing = Fault is DataFault.Manifest ? new ArchiveListing(parts.Disk) : null;
        Fault = listing is { IsUnreadable: true } ? Fault! with { IsUnreadable = true } : Fault;
        _progress.NoteFault(Fault);
        (RecoveryAction action, RecoveryFacts facts) = _finder.Decide(Fault, inspection.Report, nowMs);
        if (action is RecoveryAction.Wait)
        {
            _report = facts.Survey.Missing.Any() ? _report : inspection.Report;
        }
        else if (_inspectedMs != nowMs)
        {
            // An operator may have put files back since.
            _inspection = null;
            return Step(nowMs);
        }
        else
        {
            (_inspection, _report) = (null, Hopeful(inspection.Report));
            parts.Space.WriteMetadata(action, each => Apply(each, facts, listing));
        }

        _progress.NoteAction(action, nowMs, Fault is DataFault.Entries && inspection.Report.IsOnlyTorn);
        return action;
    }

    /// <summary>Until every member was asked for the missing entries, the others must not conclude that the write was torn.</summary>
    private static PeerLog Hopeful(PeerLog report) => report with { Synced = report.Possible };

    private FolderInspection Inspect(long nowMs)
    {
        // The listing shows a file that an operator has put back, and fails if the path leads to another folder.
        IReadOnlyList<string> names = parts.Disk.List("");
        if (_inspection is null or { Fault.IsUnreadable: true } || nowMs - _inspectedMs >= InspectionIntervalMs
            || !_inspectedNames.SetEquals(names))
        {
            _inspectedNames = [.. names];
            (_inspection, _inspectedMs) = (new FolderInspection(parts.Disk, parts.LogOptions, applied), nowMs);
            _report = Hopeful(_inspection.Report);
        }

        return _inspection;
    }

    private RecoveryAction Apply(RecoveryAction action, RecoveryFacts facts, ArchiveListing? listing)
    {
        IDisk disk = parts.Disk;
        if (action is RecoveryAction.Rebase or RecoveryAction.Cut)
        {
            ForeignFiles.CopyUnlinked(disk, parts.Space, parts.LogOptions.Group, facts.Survey.Self.Id.Disk);
        }

        switch (action)
        {
            case RecoveryAction.Patch patch:
                UncertainEnd.Record(disk, facts.Survey.Self.Possible);
                _surgery.Patch(patch.Gap, patch.Entries);
                break;
            case RecoveryAction.Rebase rebase:
                UncertainEnd.Record(disk, facts.Survey.Self.Possible);
                _surgery.Rebase(rebase.Start);
                break;
            case RecoveryAction.Cut cut:
                UncertainEnd.Record(disk, cut.Required);
                _surgery.Cut(cut.Gap);
                break;
            case RecoveryAction.SetAside { Path: var path }:
                ReplacedFolder.Move(disk, path);
                break;
            case RecoveryAction.Relist relist:
                listing!.Save(relist.OmittedAt);
                break;
            case RecoveryAction.RestoreIdentity:
                NodeIdentity.Of(parts.LogOptions with { NewDisk = facts.Survey.Self.Id.Disk }).Create(disk);
                break;
            case RecoveryAction.RestoreVote vote:
                VoteFile.Replace(disk, vote.State);
                break;
            case RecoveryAction.Rebuild:
                CorruptFolder.SetAside(disk, ForeignFiles.ListUnlinked(disk, parts.LogOptions.Group, facts.Survey.Self.Id.Disk));
                break;
            case RecoveryAction.Stop stop:
                throw new RecoveryStoppedException(
                    $"{Fault!.Cause.TrimEnd('.')}. Node {facts.Survey.Self.Id} cannot rebuild itself, because {stop.Obstacle}. If no other "
                    + "node has the data, restore a backup, or save the readable messages with: "
                    + $"wiber backup FILE --salvage --offline --node {facts.Survey.Self.Id}");
        }

        if (facts.AcceptedLoss is { } loss)
        {
            if (action is RecoveryAction.Cut accepted)
            {
                UncertainEnd.Lower(disk, accepted.Required);
            }

            _finder.ConfirmAccepted(loss);
        }

        return action;
    }
}

/// <summary>The rule has decided to <see cref="RecoveryAction.Stop"/>.</summary>
internal sealed class RecoveryStoppedException(string message) : StorageException(message);
