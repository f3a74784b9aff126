using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Storage;

namespace Wiber.Simulation.Cluster;

// Corrupt and unreadable files, and swapped folders.
internal sealed partial class SimulatedNode
{
    /// <summary>The disk has had corruption or read errors since the last start without any.</summary>
    private bool _isDamaged;
    private bool _mayBeTorn;
    private MountPoint? _mount;
    private SimulatedDisk? _mountedOriginal;

    /// <summary>Whether a file that the node needs may still be corrupt.</summary>
    public bool IsRotten => _isDamaged && (!IsUp || _disk.IsUnreadable is not null || _disk.RottenPaths.Any(IsInUse));

    public bool HasLostVote => _disk.RottenPaths.Any(IsIrreplaceable);

    public IEnumerable<LogEnd> IntactEntries => CopyCensus.Scan(_disk).Select(each => each.Entry);

    /// <summary>Whether the log has an intact record of each entry.</summary>
    public bool IsLogIntact => !_isDamaged || !Record.Links.Select(LogEnd.Of).Except(IntactEntries).Any();

    /// <summary>Losing one of these files is like losing the disk.</summary>
    public static bool IsIrreplaceable(string path) => path is StorageLayout.Identity or StorageLayout.Vote;

    /// <summary>Flips a bit in one of the selected files. Returns false if it has hit none.</summary>
    public bool Rot(Func<string, bool> isSelected) =>
        NoteRot(_disk.Rot(_world.Random, path => IsInUse(path) && !ArchiveDisk.IsArchiveFile(path) && isSelected(path)));

    /// <summary>Flips a bit in the record of an entry. Returns false if the log has no intact and synced one.</summary>
    public bool RotEntry(LogIndex index)
    {
        (_, string? path, int start, int bytes) = CopyCensus.Scan(_disk).LastOrDefault(each => each.Entry.Index == index && IsInUse(each.Path));
        int position = start + _world.Random.Next(bytes);
        return NoteRot(path is not null && _disk.TryRot(path, position) ? $"{path}, byte {position}, in entry {index}" : null);
    }

    /// <summary>All reads of the log fail for a while.</summary>
    public void FailLogReads(long durationUs)
    {
        SimulatedDisk disk = _disk;
        _isDamaged = true;
        disk.IsUnreadable = (path, _, _) => path.Contains(".log", StringComparison.Ordinal);
        _world.Events.After(durationUs, () => disk.IsUnreadable = null);
    }

    /// <summary>Mounts a copy of another node's folder over this node's, until the process ends.</summary>
    public void MountCopyOf(SimulatedNode other)
    {
        if (IsRunning && other != this && _mount is { Mounted: null })
        {
            (_mount.Mounted, _mountedOriginal) = (other._disk.Copy(), other._disk.Copy());
            _world.Trace.Line(Name, $"has the folder of {other.Name} mounted over its own");
            ExpectStop(leftUs: 3_000_000);
        }
    }

    /// <summary>Counts down in steps, so that the time for which the process is paused or waits for its disk does not count.</summary>
    private void ExpectStop(long leftUs)
    {
        const int StepUs = 100_000;
        if (leftUs > 0)
        {
            After(StepUs, () => ExpectStop(IsRecoveryBlocked ? leftUs : leftUs - StepUs));
            return;
        }

        Check.That(!CheckMountUnchanged(), $"{Name} keeps running in another folder");
    }

    private static bool IsInUse(string path) => SimulatedDisk.FolderOf(path)
        is "" or StorageLayout.LogFolder or StorageLayout.ArchiveFolder or StorageLayout.SnapshotFolder;

    private bool NoteRot(string? place)
    {
        if (place is not null)
        {
            _isDamaged = true;
            _world.Trace.Line(Name, $"a bit flipped at {place}");
        }

        return place is not null;
    }

    /// <summary>Returns whether a folder is mounted.</summary>
    private bool CheckMountUnchanged()
    {
        if (_mount?.Mounted is not { } mounted)
        {
            return false;
        }

        Check.That(
            mounted.Paths.SequenceEqual(_mountedOriginal!.Paths)
                && mounted.Paths.All(path => mounted.ReadAll(path).AsSpan().SequenceEqual(_mountedOriginal.ReadAll(path))),
            $"{Name} has changed a folder that is not its own");
        return true;
    }

    private void Unmount()
    {
        CheckMountUnchanged();
        _mount = null;
    }
}
