using Wiber.Node.Storage;

namespace Wiber.Node.Background.Recovery;

/// <summary>Logs each finding, wait and repair once, counts the repairs, and backs off while the node waits.</summary>
internal sealed class RecoveryProgress(RecoveryParts parts)
{
    public const int IntervalMsMin = 20;
    public const int IntervalMsMax = 1_000;

    /// <summary>Nodes that start together briefly wait for each other, which needs no operator.</summary>
    private const long ReportAfterMs = 2_000;

    private string? _cause;
    private long? _waitingSinceMs;
    private volatile RecoveryAction.Wait? _wait;

    /// <summary>The time until the next step.</summary>
    public int IntervalMs { get; private set; }

    /// <summary>The current wait, once it has lasted long enough to report. For any thread.</summary>
    public RecoveryAction.Wait? Wait => _wait;

    public static int BackOff(int intervalMs) => Math.Clamp(intervalMs * 3 / 2, IntervalMsMin, IntervalMsMax);

    public void NoteFault(DataFault? fault)
    {
        if (fault is not null && fault.Cause != _cause)
        {
            string kind = fault.IsUnreadable ? "UNREADABLE" : fault is DataFault.Conflict ? "CONFLICT" : "CORRUPT";
            parts.Logger.LogError("[{Node}] {Kind}: {Cause}", parts.LogOptions.NodeId, kind, fault.Cause);
        }

        _cause = fault?.Cause;
    }

    /// <summary>The repair of a torn write is not counted, because a power cut says nothing about the disk.</summary>
    public void NoteAction(RecoveryAction action, long nowMs, bool isTorn = false)
    {
        _waitingSinceMs = action is RecoveryAction.Wait ? _waitingSinceMs ?? nowMs : null;
        IntervalMs = action is RecoveryAction.Serve ? IntervalMsMax : _waitingSinceMs < nowMs ? BackOff(IntervalMs) : IntervalMsMin;
        RecoveryAction.Wait? wait = nowMs - _waitingSinceMs >= ReportAfterMs ? (RecoveryAction.Wait)action : null;
        if (wait is not null && wait != _wait)
        {
            parts.Logger.LogWarning("[{Node}] WAITING: {Reason}", parts.LogOptions.NodeId, wait.Reason);
        }

        _wait = wait;
        if (Describe(action) is { } repair)
        {
            parts.Logger.LogWarning("REPAIR -> {Repair}", repair);
            if (!isTorn)
            {
                parts.Repairs.Record();
            }
        }
    }

    private string? Describe(RecoveryAction action) => action switch
    {
        RecoveryAction.Patch { Entries: [] } patch => $"rewrote the header or the end of {StorageLayout.SegmentPath(patch.Gap.First)}",
        RecoveryAction.Patch { Gap: var gap } => $"replaced log entries {gap.After.Index.Next} to {gap.Through} with intact copies",
        RecoveryAction.Rebase rebase => $"the log now starts after entry {rebase.Start.Link.Index}",
        RecoveryAction.Cut cut => $"removed the log entries after {cut.Gap.After.Index}",
        RecoveryAction.Relist => "rebuilt the manifest from the archive's files",
        RecoveryAction.RestoreIdentity => "restored the file identity, which the membership confirms",
        RecoveryAction.RestoreVote vote => $"restored the file vote with term {vote.State.Term}, which is higher than that of any member",
        RecoveryAction.SetAside file => $"set {file.Path} aside",
        RecoveryAction.Rebuild => $"moved the data to {Path.Combine(parts.Disk.Root, CorruptFolder.Name)} to rebuild it from the other "
            + "nodes; check the disk, and delete that folder when this node has caught up",
        _ => null,
    };
}
