using Wiber.Node.Broker.Archiving;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Faults;

namespace Wiber.Simulation.Cluster;

// Whole files that disappear.
internal sealed partial class SimulatedNode
{
    public IEnumerable<ArchivedMessage> ScanArchive(string folder) => ArchivedMessage.Scan(_disk, folder);

    /// <summary>Deletes files of a stopped node, and returns what its folder still has.</summary>
    public RemainingCopy Lose(Loss loss)
    {
        _world.Trace.Line(Name, $"loses: {loss}");
        IReadOnlyList<ListedFile> files = _disk.Exists(ArchiveManifest.Path) ? ArchiveManifest.Read(_disk).Files : [];
        ListedFile[] lost = [.. files.Where(_ => loss == Loss.Archive || (loss == Loss.ArchiveFiles && _world.Random.Next(3) == 0))];
        string? path = loss switch
        {
            Loss.Identity => StorageLayout.Identity,
            Loss.Vote => StorageLayout.Vote,
            Loss.Members => StorageLayout.Members,
            Loss.StateAndCheckpoint => StorageLayout.Checkpoint,
            Loss.Manifest or Loss.Archive => ArchiveManifest.Path,
            _ => null,
        };
        lost.Select(file => file.Path).Append(path).OfType<string>().Where(_disk.Exists).ToList().ForEach(_disk.Delete);
        _isDamaged |= path is not null;
        _archiveRecord = path == ArchiveManifest.Path ? new ArchiveRecord(Name) : _archiveRecord;
        _archiveRecord.MayLackFiles = loss is Loss.Manifest or Loss.ArchiveFiles or Loss.Archive;

        LogIndex start = Record.Previous.Index;
        bool keepsState = loss is not (Loss.State or Loss.StateAndCheckpoint);
        var copy = new RemainingCopy(
            HasVote: loss is not (Loss.Disk or Loss.Identity or Loss.Vote),
            HasMembers: loss != Loss.Disk && (loss != Loss.Members || start == LogIndex.Zero),
            HasState: keepsState || new StateCheckpoint(_disk).Applied >= start,
            start);
        if (loss == Loss.Disk)
        {
            Wipe();
        }
        else if (!keepsState)
        {
            LoseState();
        }

        return copy;
    }
}
