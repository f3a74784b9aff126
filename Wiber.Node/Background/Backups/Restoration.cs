using System.Globalization;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Platform.Backups;
using Wiber.Protocol.Files;

namespace Wiber.Node.Background.Backups;

/// <summary>
/// Makes the folder of the node with which a new cluster is founded from a backup. It is made beside its place, and only what is
/// whole is moved there, the identity last; so after a crash there is a folder that was never touched, or one that no node starts
/// with.
/// </summary>
/// <param name="backup">The backup.</param>
/// <param name="options">Whose folder it becomes.</param>
/// <param name="folder">The node's folder; the caller holds its lock.</param>
internal sealed class Restoration(BackupFile backup, LogStoreOptions options, string folder)
{
    private const string WorkFolder = "restore" + StorageLayout.TemporarySuffix;

    // In the order in which they get their place.
    private static readonly string[] Names =
    [
        StorageLayout.LogFolder, StorageLayout.ArchiveFolder, StorageLayout.SnapshotFolder, StorageLayout.Broker,
        StorageLayout.Vote, StorageLayout.Members, StorageLayout.Restored, StorageLayout.Identity,
    ];

    private readonly string _work = Path.Combine(folder, WorkFolder);

    /// <summary>
    /// Inspects the new folder before it is installed, and returns commands to append to its log. They take effect before the new
    /// cluster does anything.
    /// </summary>
    public Func<PhysicalDisk, LogStore, IEnumerable<BrokerCommand>> Amend { get; init; } = (_, _) => [];

    /// <summary>Checks all of the backup, then makes the folder.</summary>
    /// <returns>What the backup is of.</returns>
    /// <exception cref="BackupException">It is damaged or cannot be used here, or the folder holds data.</exception>
    /// <exception cref="StorageException">The disk failed or is full.</exception>
    /// <exception cref="IOException">The disk failed or is full.</exception>
    public async Task<BackupManifest> RunAsync(CancellationToken cancellationToken)
    {
        RequireNoData();
        BackupManifest manifest = (await backup.VerifyAsync(cancellationToken)).Manifest;
        SharedFile.DeleteFolderIfExists(_work);
        try
        {
            await WriteAsync(cancellationToken);
            Install();
        }
        finally
        {
            SharedFile.DeleteFolderIfExists(_work);
        }

        return manifest;
    }

    private void RequireNoData()
    {
        if (Names.FirstOrDefault(name => Path.Exists(Path.Combine(folder, name))) is { } found)
        {
            throw new BackupException(
                $"{folder} already contains data ({found}); "
                + "a backup can only be restored into empty data folders, so move the data away first");
        }
    }

    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        await using FileStream file = backup.OpenRead();
        var reader = new BackupReader(file, backup.Path);
        BackupManifest manifest = await reader.ReadManifestAsync(cancellationToken);
        var disk = new PhysicalDisk(_work);
        using LogStore log = LogStore.Open(disk, options);
        var entries = new RestoredLog(log, manifest, backup.Path);
        using (var state = new RestoredState(disk, manifest, backup.Path))
        {
            while (await reader.ReadAsync(cancellationToken) is { } frame)
            {
                if (frame.Kind == BackupFrameKind.State)
                {
                    state.Append(frame.Body);
                }
                else
                {
                    entries.Append(frame);
                }
            }

            state.Complete();
        }

        entries.Complete();
        AdoptState(manifest);
        entries.Extend(Amend(disk, log));
        RestoredMark.Create(disk, log.LastIndex);
    }

    private void AdoptState(BackupManifest manifest)
    {
        var applied = new RollingHash(
            new Node.Raft.LogIndex(manifest.StateIndex),
            ulong.Parse(manifest.StateHash, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));
        try
        {
            SqliteAdoption.Adopt(
                Path.Combine(_work, StorageLayout.Broker),
                manifest.Cluster,
                applied,
                new BrokerStoreIdentity(options.ClusterName, options.NodeId.Value));
        }
        catch (InvalidSnapshotException exception)
        {
            throw new BackupException($"{backup.Path}: {exception.Message}", exception);
        }
    }

    private void Install()
    {
        var disk = new PhysicalDisk(folder);
        foreach (string name in Names)
        {
            // Where the identity is, the others must be.
            disk.SyncFolder("");
            SharedFile.MoveNew(Path.Combine(_work, name), Path.Combine(folder, name));
        }

        disk.SyncFolder("");
    }
}

/// <summary>
/// Writes the entries of a backup into a new log, as they are, and checks each: that it is whole and the next one. So the log is
/// the one that was saved, to the checksum of its last entry.
/// </summary>
internal sealed class RestoredLog
{
    private readonly LogStore _log;
    private readonly BackupManifest _manifest;
    private readonly string _name;
    private readonly BackupChain _chain;
    private ulong _sequence;
    private EntryTime _lastTime;

    /// <param name="log">An empty log.</param>
    /// <param name="manifest">What is to come.</param>
    /// <param name="name">The backup's name, for messages.</param>
    public RestoredLog(LogStore log, BackupManifest manifest, string name)
    {
        _log = log;
        _manifest = manifest;
        _name = name;
        _chain = new BackupChain(manifest);
        LogLink first = _chain.Last;
        Persist([], first == LogLink.Start ? null : new LogReset(first, new PlacedMembership(LogIndex.Zero, Membership.Unknown)));
    }

    /// <summary>Adds the entries of a frame, durably.</summary>
    /// <exception cref="BackupException">They are not the next ones, or damaged.</exception>
    public void Append(BackupFrame frame)
    {
        var entries = new List<LogEntry>();
        Memory<byte> rest = frame.Body;
        while (!rest.IsEmpty)
        {
            int bytes = LogEntry.Read(rest, out LogEntry? entry);
            if (bytes == 0 || !_chain.TryAdd(entry!))
            {
                long position = frame.FilePosition + frame.Body.Length - rest.Length;
                throw new BackupException(
                    $"{_name}: corrupt at byte {position}: "
                    + (bytes == 0 ? $"entry {_chain.Last.Index.Next} cannot be read" : $"{entry} does not follow {_chain.Last}"));
            }

            entries.Add(entry!);
            _lastTime = entry!.Header.Time;
            rest = rest[bytes..];
        }

        Persist(entries, null);
    }

    /// <summary>All entries have come.</summary>
    /// <exception cref="BackupException">They have not.</exception>
    public void Complete()
    {
        if (!_chain.IsComplete)
        {
            throw new BackupException(
                $"{_name}: corrupt: its log ends with {_chain.Last}, "
                + $"but its manifest specifies entry {_manifest.LastIndex} of term {_manifest.LastTerm}");
        }
    }

    /// <summary>Appends commands to the complete log, as its last leader could have done.</summary>
    public void Extend(IEnumerable<BrokerCommand> commands)
    {
        var entries = new List<LogEntry>();
        foreach (BrokerCommand command in commands)
        {
            Proposal proposal = Proposal.Of(EntryKind.Command, command.Encode());
            proposal.Time = _lastTime = _lastTime with { HybridTime = _lastTime.HybridTime + 1 };
            entries.Add(LogEntry.Seal(proposal, _chain.Last.Index.Next, _chain.Last.Term, PeerProtocol.Group, _chain.Last.Checksum));
            Invariant.Require(_chain.TryAdd(entries[^1]));
        }

        if (entries.Count > 0)
        {
            Persist(entries, null);
        }
    }

    private void Persist(List<LogEntry> entries, LogReset? reset) => _log.Persist(
        [new PersistBatch(++_sequence, new HardState(new Term(_manifest.LastTerm), null), null, entries) { Reset = reset }]);
}
