using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Backups;
using Wiber.Node.Background.Backups;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;
using Wiber.Platform.Backups;
using Wiber.Protocol.Files;

namespace Wiber.Node.Background.Salvaging;

/// <summary>
/// Turns corrupt data into the content of an ordinary backup, which is valid until this is disposed. The design is in
/// docs/internals/storage-format.md.
/// </summary>
internal sealed class Salvage : IDisposable
{
    private const int SegmentBytes = 64 * 1024;

    /// <summary>The working copy of the state store, its write-ahead log, and the copy for the backup.</summary>
    private const int StateCopies = 3;

    private readonly Stack<IDisposable> _resources = [];
    private readonly PhysicalDisk _work;
    private readonly SpaceLedger _space;
    private readonly SalvagedLog _log;
    private readonly CancellationToken _cancellationToken;

    /// <param name="work">A folder for temporary files. It is emptied first, and deleted at the end.</param>
    /// <param name="space">Grants the space in that folder.</param>
    /// <param name="cancellationToken">Cancels the salvage.</param>
    public Salvage(string work, SpaceLedger space, CancellationToken cancellationToken)
    {
        SharedFile.DeleteFolderIfExists(work);
        _work = new PhysicalDisk(work);
        _space = space;
        _log = new SalvagedLog(cancellationToken);
        _cancellationToken = cancellationToken;
    }

    /// <summary>The work folder of a running node.</summary>
    public static string WorkFolderIn(string dataFolder) => Path.Combine(dataFolder, "salvage" + StorageLayout.TemporarySuffix);

    /// <summary>Leaves a locked folder to the next salvage or start.</summary>
    public static void CleanUp(string work)
    {
        try
        {
            SharedFile.DeleteFolderIfExists(work);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Temporary files must fail neither a completed salvage nor the node's start.
        }
    }

    /// <summary>Salvages the data folder of a stopped node.</summary>
    public BackupContent OfFolder(string folder)
    {
        var disk = new ReadOnlyDisk(folder);
        _log.ScanSegments(disk, end: null);
        return Run(disk, SalvagedState.CopyNewest(disk, _work.Root), OpenArchive(disk), original: null, mayLag: !IsOnlyMember(disk));
    }

    /// <summary>Salvages a running node, as of a backup's content.</summary>
    /// <param name="folder">The data folder.</param>
    /// <param name="content">The node's data.</param>
    /// <param name="isConfirmed">Whether a majority has confirmed that the node is up to date.</param>
    public BackupContent OfNode(string folder, BackupContent content, bool isConfirmed)
    {
        var disk = new ReadOnlyDisk(folder);
        _log.ScanSegments(disk, content.Last);
        if (content.Log.PreviousIndex.Next != content.First)
        {
            throw new BackupException($"retention removed entry {content.First} during the salvage; start the salvage again");
        }

        Own(_space.Reserve(SpacePurpose.Rewrite, StateCopies * content.State.Length));
        bool mayLag = !isConfirmed && !IsOnlyMember(disk);
        return Run(disk, SalvagedState.Copy(content.State, _work.Root), content.Archive, content.Manifest, mayLag);
    }

    /// <summary>Salvages a backup file.</summary>
    public async Task<BackupContent> OfBackupAsync(string path)
    {
        var source = new ReadOnlyDisk("");
        IDiskFile file = source.Open(path);
        await using var stream = new DiskFileStream(file);
        var reader = new BackupReader(stream, path);
        BackupManifest manifest = await reader.ReadManifestAsync(_cancellationToken);
        var disk = new ReadOnlyDisk(Path.Combine(_work.Root, "source"));
        var unpacker = new BackupUnpacker(file, new PhysicalDisk(disk.Root), _cancellationToken);
        _log.ScanBackup(source, path, unpacker.Run(manifest, reader.BytesRead), manifest);
        return Run(disk, SalvagedState.CopyNewest(disk, _work.Root), OpenArchive(disk), manifest, mayLag: false);
    }

    public void Dispose()
    {
        while (_resources.TryPop(out IDisposable? resource))
        {
            resource.Dispose();
        }

        _log.Dispose();
        CleanUp(_work.Root);
    }

    private static void Save(AppliedState state, SqliteBrokerStore store)
    {
        store.Write(state.TryFreeze()!);
        state.Written();
    }

    /// <summary>
    /// The only log entry of the result. It enables the archive in the data of earlier releases, and passes the latest term and time
    /// to the restored cluster.
    /// </summary>
    private static LogEntry CreateLastEntry(LogIndex index, LogRecordHeader archived, LogRecordHeader logged)
    {
        Proposal raise = Proposal.Of(EntryKind.Command, new RaiseVersion(ClusterFeature.Archive.Since, LogIndex.Zero).Encode());
        raise.Time = logged.HybridTime > archived.HybridTime ? logged.Time : archived.Time;
        var term = new Term(Math.Max(1, Math.Max(archived.Term.Value, logged.Term.Value)));
        return LogEntry.Seal(raise, index, term, PeerProtocol.Group, chain: 0);
    }

    /// <summary>If the node may have peers, its files cannot show what they acknowledged without it.</summary>
    private bool IsOnlyMember(ReadOnlyDisk disk)
    {
        if (_log.Membership is { } logged)
        {
            return logged.Members.Count == 1;
        }

        try
        {
            // Opening the file repairs it, and the source must not change.
            SmallFile.Create(_work, StorageLayout.Members, SmallFile.Read(disk, StorageLayout.Members));
            using MembersFile members = MembersFile.Open(_work, isNew: false);
            return members.At(new LogIndex(ulong.MaxValue)) is { Membership.Members.Count: 1 };
        }
        catch (Exception exception) when (exception is StorageException or IOException)
        {
            return false;
        }
    }

    private BackupContent Run(IDisk disk, SalvagedState? copy, ArchiveView source, BackupManifest? original, bool mayLag)
    {
        // Without a state store, a log that starts at the first entry rebuilds it.
        copy ??= new SalvagedState(
            Path.Combine(_work.Root, "rebuilt.db"), new(original?.Cluster ?? "unknown", original?.Node ?? "unknown"), LogIndex.Zero);
        SqliteBrokerStore store = Own(SqliteBrokerStore.Open(copy.Path, copy.Identity, copy.Applied, NullLogger.Instance));
        AppliedState state = Replay(store);
        LogIndex omittedAt = source.Marks.OmittedAt == ArchiveRecovery.UnknownMark ? source.Marks.FetchedAt : source.Marks.OmittedAt;
        bool isEndUnknown = mayLag || _log.End != state.Applied.Index || LogIndex.Max(source.Through, omittedAt) > state.Applied.Index;
        if (state.Applied.Index == LogIndex.Zero || (isEndUnknown && state.Topics.Count == 0))
        {
            throw new BackupException(
                "cannot salvage: no topic was found in an intact state store, in a checkpoint, or at the start of the log; "
                + "use another data folder or backup");
        }

        SalvagedArchive archive = Own(new SalvagedArchive(state, _work, _space, _cancellationToken));
        ArchiveView view = archive.Build(disk, source, new OffsetRecovery(state, _log, source).Run(_cancellationToken));
        var losses = new LossTally(state);
        LogRecordHeader newest = default;
        foreach ((PartitionState partition, ArchivedEntry entry) in archive.ReadAll())
        {
            losses.Add(partition, entry);
            newest = entry.Entry.Index > newest.Index ? entry.Entry.Header : newest;
        }

        LogEntry last = CreateLastEntry(state.Applied.Index.Next, newest, _log.Newest);
        new EntryApplier(state).Apply(last);

        // A restore aborts open transactions anyway, so their messages do not count as lost.
        new TransactionApplier(state, last).RemoveRestored();
        LostOffsets[] lost = [.. original?.Lost ?? [], .. losses.RemoveLost(isEndUnknown)];
        Save(state, store);
        return Own(BackupContent.OfSalvage(CreateLog(last, copy.Identity), view, store.CreateSnapshot(), copy.Identity, lost, original));
    }

    /// <summary>Applies the log up to its first gap. The missing entry could have changed the offsets of all later ones.</summary>
    private AppliedState Replay(SqliteBrokerStore store)
    {
        var state = new AppliedState(store.Load(), store, new ConsumerGroups());
        var applier = new EntryApplier(state);
        foreach (SalvagedRecord record in _log.Records.Where(record => record.Index == state.Applied.Index.Next))
        {
            _cancellationToken.ThrowIfCancellationRequested();
            applier.Apply(record.Read());
            if (state.Changes.IsCheckpointDue)
            {
                Save(state, store);
            }
        }

        return state;
    }

    private ArchiveView OpenArchive(IDisk disk)
    {
        OwnerStamp.VerifyAll(disk, NodeIdentity.ReadDiskNumber(disk) ?? 0);
        ArchiveManifest manifest = ArchiveRecovery.ReadManifest(disk);
        return new ArchiveView(
            manifest.Through, [.. manifest.Files.Select(file => Own(ArchiveFile.Open(disk, file)))], new BlockCache())
        {
            Marks = manifest.Marks,
        };
    }

    private LogStore CreateLog(LogEntry entry, BrokerStoreIdentity identity)
    {
        LogStore log = Own(LogStore.Open(new PhysicalDisk(Path.Combine(_work.Root, "result")), new LogStoreOptions
        {
            ClusterName = identity.Cluster,
            NodeId = new NodeId(identity.Node),
            NewDisk = 1,
            Group = PeerProtocol.Group,
            SegmentBytes = SegmentBytes,
        }));
        var previous = new LogLink(entry.Index.Previous, entry.Term, entry.Header.Chain);
        var reset = new LogReset(previous, new PlacedMembership(LogIndex.Zero, Membership.Unknown));
        log.Persist([new PersistBatch(1, new HardState(entry.Term, null), null, [entry]) { Reset = reset }]);
        return log;
    }

    private T Own<T>(T resource)
        where T : IDisposable
    {
        _resources.Push(resource);
        return resource;
    }
}
