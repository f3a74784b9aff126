using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Faults;

namespace Wiber.Simulation.Cluster;

// Files that disappear, and corrupt archive blocks.
internal sealed partial class SimulatedNode
{
    public IEnumerable<ArchivedMessage> ScanArchive(string folder) => ArchivedMessage.Scan(_disk, folder);

    /// <summary>Destroys files of a stopped node, and returns what its folder still has.</summary>
    public RemainingCopy Lose(Losses loss)
    {
        _world.Trace.Line(Name, $"loses: {loss}");
        if (loss.HasFlag(Losses.Disk))
        {
            Wipe();
            return new RemainingCopy(HasDisk: false, HasMembers: false, HasState: false);
        }

        LoseArchive(loss);
        (Losses Kind, string Path)[] files =
        [
            (Losses.Identity, StorageLayout.Identity),
            (Losses.Vote, StorageLayout.Vote),
            (Losses.Members, StorageLayout.Members),
            (Losses.StateAndCheckpoint, StorageLayout.Checkpoint),
            (Losses.Manifest, ArchiveManifest.Path),
        ];
        foreach ((_, string path) in files.Where(file => loss.HasFlag(file.Kind) && _disk.Exists(file.Path)))
        {
            _disk.Delete(path);
            _isDamaged = true;
        }

        if (loss.HasFlag(Losses.State))
        {
            LoseState();
        }

        LogIndex start = Record.Previous.Index;
        return new RemainingCopy(
            HasDisk: true,
            HasMembers: !loss.HasFlag(Losses.Members) || start == LogIndex.Zero,
            HasState: !loss.HasFlag(Losses.State) || new StateCheckpoint(_disk).Applied >= start);
    }

    private void LoseArchive(Losses loss)
    {
        IReadOnlyList<ListedFile> files = _disk.Exists(ArchiveManifest.Path) ? ArchiveManifest.Read(_disk).Files : [];
        ListedFile[] lost = [.. files.Where(_ => loss.HasFlag(Losses.Archive) || (loss.HasFlag(Losses.ArchiveFiles) && _world.Random.Next(3) == 0))];
        Array.ForEach(lost, file => _disk.Delete(file.Path));
        _archiveRecord = loss.HasFlag(Losses.Manifest) ? new ArchiveRecord(Name) : _archiveRecord;
        _archiveRecord.MayLackFiles = lost.Length > 0 || loss.HasFlag(Losses.Manifest);
        if (loss.HasFlag(Losses.ArchiveBlock) && _data is { Broker.HasArchive: true } && files.Except(lost).ToArray() is { Length: > 0 } rest)
        {
            using var file = ArchiveFile.Open(_disk, rest[_world.Random.Next(rest.Length)]);
            int position = _world.Random.Next((int)(file.Listed.Bytes - ArchiveFile.IndexBytes(file.Blocks.Length)));
            _archiveRecord.CorruptFile = _disk.TryRot(file.Listed.Path, position) ? file.Listed.Path : null;
        }
    }
}
