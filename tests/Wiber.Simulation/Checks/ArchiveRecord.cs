using Wiber.Client.Messages;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Checks.Models;

namespace Wiber.Simulation.Checks;

/// <summary>What the archive and the checkpoint on one disk must contain, and what they must not.</summary>
internal sealed class ArchiveRecord(string node)
{
    private LogIndex _through;
    private LogIndex _rebuildable;
    private LogIndex _removable;
    private LogIndex _logStart;
    private bool _wasFull;

    /// <summary>The file with a flipped bit; null if there is none, or it was replaced.</summary>
    public string? CorruptFile { get; set; }

    /// <summary>Whether listed files may be missing, because they or the manifest were lost. It ends with the repair.</summary>
    public bool MayLackFiles { get; set; }

    public ArchiveRecord Copy() => (ArchiveRecord)MemberwiseClone();

    /// <summary>Checks the archive that a new process found.</summary>
    public void Recover(ArchiveView view, IDisk disk, LogIndex logStart)
    {
        _logStart = logStart;
        _removable = LogIndex.Zero;
        Follow(view, disk);
    }

    /// <summary>Checks an archive on which no work is in progress; returns whether the corrupt file was replaced.</summary>
    public bool Follow(ArchiveView view, IDisk disk)
    {
        Check.That(view.Through >= _through, $"{node}: its archive ends at entry {view.Through}, but {_through} was published");
        _through = view.Through;
        foreach (ArchiveFile file in view.Files)
        {
            bool isMissing = MayLackFiles && !disk.Exists(file.Listed.Path);
            Check.That(file.Corruption is null || isMissing || file.Listed.Path == CorruptFile, $"{node}: {file.Corruption}");
        }

        string[] listed = [.. view.Files.Select(file => file.Listed.Path)];
        string? leaked = disk.List(StorageLayout.ArchiveFolder)
            .Select(name => $"{StorageLayout.ArchiveFolder}/{name}")
            .Concat(disk.List("").Where(name => name == StorageLayout.Checkpoint + StorageLayout.TemporarySuffix))
            .FirstOrDefault(path => path != ArchiveManifest.Path
                && !path.EndsWith(StorageLayout.Owner, StringComparison.Ordinal) && !listed.Contains(path));

        // An incomplete archive keeps its unlisted files, because its manifest could be an older copy.
        bool isIncomplete = view.Through < _logStart || view.Files.Any(file => file.Corruption is not null);
        Check.That(leaked is null || isIncomplete, $"{node} leaked the file {leaked}");
        MayLackFiles &= isIncomplete;

        bool isReplaced = CorruptFile is not null && !listed.Contains(CorruptFile);
        CorruptFile = isReplaced ? null : CorruptFile;
        return isReplaced;
    }

    /// <summary>The archiver starts a round.</summary>
    public void BeginRun(bool isDiskFull)
    {
        _wasFull = false;
        NoteDisk(isDiskFull);
    }

    /// <summary>On a full disk the archiver may give up its checkpoint.</summary>
    public void NoteDisk(bool isFull)
    {
        _wasFull |= isFull;
        _rebuildable = isFull ? LogIndex.Zero : _rebuildable;
    }

    /// <summary>The archiver has released the log up to an entry, which guarantees a checkpoint at or after that entry.</summary>
    public void EndRun(LogIndex removable)
    {
        if (removable > _removable && !_wasFull)
        {
            _rebuildable = LogIndex.Max(_rebuildable, removable);
        }

        _removable = removable;
    }

    /// <summary>After a start, the checkpoint must be there, and must have replaced a lost state store.</summary>
    public void CheckRebuildable(LogIndex checkpoint, LogIndex applied, LogIndex logPrevious)
    {
        Check.That(
            checkpoint >= _rebuildable,
            $"{node}: its checkpoint is at entry {checkpoint}, but the log was released up to {_rebuildable}");
        Check.That(
            applied >= logPrevious || _rebuildable < logPrevious,
            $"{node} did not restore its state store from the checkpoint at entry {checkpoint}");
    }

    /// <summary>No file may contain the payload of a message that was dead at the reclaim's entry.</summary>
    public void CheckReclaimed(LogIndex at, ArchiveView view, IDisk disk, ModelTopics topics)
    {
        foreach (ArchiveFile file in view.Files.Where(file => file.Listed.Path != CorruptFile))
        {
            for (int slot = 0; slot < file.Blocks.Length; slot++)
            {
                (int topic, int partition) = file.Blocks[slot].Partition;
                ModelTopic model = topics.All.First(each => each.Number == topic);
                Check.That(
                    !(model.DeletedAt <= at), $"{node}: {file.FullName} has deleted topic {topic} after the reclaim at {at}");
                foreach (ArchivedEntry entry in file.ReadEntries(slot, bytes => new byte[bytes]))
                {
                    CheckPayloads(file, entry, model.Partitions[partition], at);
                }
            }
        }

        foreach (string name in disk.List(StorageLayout.LogFolder))
        {
            Check.That(
                !StorageLayout.TryReadSegmentName(name, out LogIndex first) || first >= at,
                $"{node} still has segment {name} after the reclaim at entry {at}");
        }
    }

    private void CheckPayloads(ArchiveFile file, ArchivedEntry entry, ModelPartition partition, LogIndex at)
    {
        var live = new List<ulong>();
        for (long offset = Math.Max(entry.BaseOffset, partition.FirstAt(at)); offset < entry.EndOffset; offset++)
        {
            if (!partition.IsHoleAt(offset, at))
            {
                live.Add(partition.Numbers[(int)offset]);
            }
        }

        bool isOpen = MessageBatchReader.TryOpen(entry.Entry.Body.Span, out MessageBatchReader batch, out _);
        Check.That(isOpen, $"{node}: entry {entry.Entry.Index} in {file.FullName} is not a batch");
        while (batch.MoveNext())
        {
            ulong? number = batch.Current.Payload.IsEmpty ? null : ClientOracle.NumberOf(batch.Current);
            Check.That(
                number is null || live.Remove(number.Value),
                $"{node}: {file.FullName} has the payload of deleted message {number} after the reclaim at entry {at}");
        }
    }
}
