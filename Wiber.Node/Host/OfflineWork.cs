using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Node.Background.Backups;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Host;

/// <summary>What the daemon's program does with the folder of a node that does not run.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="node">The node; the caller holds its folder's lock.</param>
/// <param name="loggers">Told what was found in the folder.</param>
internal sealed class OfflineWork(ClusterConfig cluster, NodeConfig node, ILoggerFactory loggers)
{
    private const int ReadBytesMax = 4 * 1024 * 1024;

    public RestoreOptions RestoreOptions { get; init; } = new();

    /// <summary>Runs the backup or the restore of a command line, and returns one of <see cref="ExitCode"/>.</summary>
    public static async Task<int> RunAsync(NodeSetup setup)
    {
        _ = new PhysicalDisk(setup.Node.DataDirectory);
        using NodeLock folder = await setup.LockFolderAsync();
        using var stopping = new CancellationTokenSource();
        using ILoggerFactory loggers = LoggerFactory.Create(logging => { });
        using SignalWatch signals = SignalWatch.Start(_ => stopping.Cancel());
        var work = new OfflineWork(setup.Cluster, setup.Node, loggers) { RestoreOptions = setup.CommandLine.RestoreOptions };
        try
        {
            if (setup.CommandLine.BackupPath is { } target)
            {
                BackupSummary made = await work.BackupAsync(target, stopping.Token);
                Console.WriteLine($"{made.Path}: {made.Bytes} bytes, up to entry {made.Manifest.LastIndex}");
            }
            else
            {
                BackupManifest restored = await work.RestoreAsync(setup.CommandLine.RestorePath!, Console.Error.WriteLine, stopping.Token);
                Console.WriteLine(
                    $"{setup.Node.DataDirectory}: restored from a backup of cluster {restored.Cluster} up to entry {restored.LastIndex}");
            }

            return ExitCode.Done;
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            await Console.Error.WriteLineAsync("interrupted; nothing was changed");
            return ExitCode.Failed;
        }
    }

    /// <summary>
    /// Saves what a node has. Nobody can tell which of the last entries were committed, so all are taken: what was acknowledged
    /// is among them.
    /// </summary>
    /// <exception cref="BackupException">The lookups do not reach up to the log's beginning, or what was written is
    /// damaged.</exception>
    /// <exception cref="StorageException">The folder is damaged, or another's.</exception>
    /// <exception cref="BrokerStoreException">The lookups cannot be used.</exception>
    public async Task<BackupSummary> BackupAsync(string path, CancellationToken cancellationToken)
    {
        if (!File.Exists(NodeFiles.Identity(node.DataDirectory)))
        {
            throw new BackupException($"{node.DataDirectory} contains no node data to back up; check the node id and the data folder");
        }

        try
        {
            return await BackupAsync(BackupFile.ForNew(path, cluster.Name, DateTimeOffset.UtcNow), cancellationToken);
        }
        catch (Exception exception)
            when (exception is (StorageException or BrokerStoreException) and not (IDiskFullError or FileAccessException))
        {
            throw new BackupException($"{exception.Message}{Environment.NewLine}{BackupContent.CorruptionRemedy}", exception);
        }
    }

    private async Task<BackupSummary> BackupAsync(BackupFile target, CancellationToken cancellationToken)
    {
        var disk = new PhysicalDisk(node.DataDirectory);
        using LogStore log = LogStore.Open(disk, Recovery.LogOptionsOf(cluster, node, 0) with { RepairsFromPeers = true });
        using ArchiveStore archive = ArchiveStore.Open(disk, logStart: log.PreviousIndex, owner: log.Recovered.Disk);
        var identity = new BrokerStoreIdentity(cluster.Name, node.Id);
        using SqliteBrokerStore store = SqliteBrokerStore.Open(
            Path.Combine(node.DataDirectory, StorageLayout.Broker), identity, log.LastIndex, loggers.CreateLogger(node.Id));
        var broker = new MessageBroker(store, new StoreLogReader(log, archive)) { Origin = log.Origin };
        using BackupContent content =
            BackupContent.Take(log, archive, store, broker, identity, isConfirmed: false, cancellationToken: cancellationToken);
        BackupSummary summary = await BackupWriter.WriteFileAsync(content, target, cancellationToken);
        LastBackup.Record(node.DataDirectory, loggers.CreateLogger(node.Id));
        return summary;
    }

    /// <summary>Makes the node's folder from a backup, see <see cref="Restoration"/>.</summary>
    /// <exception cref="BackupException">It is corrupt or unusable, the folder has data, or the options lack a decision.</exception>
    /// <exception cref="StorageException">The disk failed or is full.</exception>
    public async Task<BackupManifest> RestoreAsync(string path, Action<string> warn, CancellationToken cancellationToken)
    {
        NodeConfig founder = cluster.Nodes[0];
        if (node != founder)
        {
            throw new BackupException(
                $"cannot restore on {node.Id}: a backup must be restored on {founder.Id}, the first node of cluster.toml, "
                + "which bootstraps the cluster");
        }

        var backup = new BackupFile(path);
        bool isCopy = RestoreOptions.As == RestoreMode.Copy;
        if (!RestoreOptions.AcceptLoss)
        {
            await new ReplacedData(cluster, node, isCopy, loggers.CreateLogger(node.Id))
                .RequireNoNewerAsync(await backup.ReadManifestAsync(cancellationToken), cancellationToken);
        }

        var schedules = new RestoredSchedules(pauses: isCopy);
        var tokens = new RestoredTokens(cluster, RestoreOptions);
        LogIndex restoredTo = LogIndex.Zero;
        var restoration = new Restoration(backup, Recovery.LogOptionsOf(cluster, node, RandomNumber.Next()), node.DataDirectory)
        {
            Amend = (folder, log) =>
            {
                AppliedState state = Replay(folder, log, cancellationToken);
                if (RestoreOptions.As is null && (state.Schedules.ToArray().Length > 0 || tokens.ListRevived(state).Length > 0))
                {
                    throw new BackupException(
                        $"cannot restore: {path} has tokens or schedules; add `--as replacement` if the new cluster takes the place of the "
                        + "original, or `--as copy` to pause its schedules and revoke its tokens (PowerShell: -As)");
                }

                // A revocation changes the schedules of its token, so it comes last.
                BrokerCommand[] commands = [.. schedules.Review(state.Schedules), .. tokens.Review(state)];
                restoredTo = new LogIndex(log.LastIndex.Value + (ulong)commands.Length);
                return commands;
            },
        };
        BackupManifest manifest = await restoration.RunAsync(cancellationToken);
        tokens.Complete(restoredTo, warn);
        if (schedules.Report is { } report)
        {
            warn(report);
        }

        return manifest;
    }

    /// <summary>The state store of a backup is older than its log, so this applies the remaining entries. Checkpoints bound the memory.</summary>
    private AppliedState Replay(PhysicalDisk folder, LogStore log, CancellationToken cancellationToken)
    {
        using SqliteBrokerStore store = SqliteBrokerStore.Open(
            Path.Combine(folder.Root, StorageLayout.Broker),
            new BrokerStoreIdentity(cluster.Name, node.Id),
            log.LastIndex,
            loggers.CreateLogger(node.Id));
        var state = new AppliedState(store.Load(), store, new ConsumerGroups());
        var applier = new EntryApplier(state);
        while (state.Applied.Index < log.LastIndex && log.Read(state.Applied.Index.Next, log.LastIndex, ReadBytesMax) is { Count: > 0 } entries)
        {
            foreach (LogEntry entry in entries)
            {
                cancellationToken.ThrowIfCancellationRequested();
                applier.Apply(entry);
                if (state.Changes.IsCheckpointDue)
                {
                    store.Write(state.TryFreeze()!);
                    state.Written();
                }
            }
        }

        return state;
    }
}
