using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Node.Background.Backups;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Host;

/// <summary>What the daemon's program does with the folder of a node that does not run.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="node">The node; the caller holds its folder's lock.</param>
/// <param name="loggers">Told what was found in the folder.</param>
internal sealed class OfflineWork(ClusterConfig cluster, NodeConfig node, ILoggerFactory loggers)
{
    private const int ReadBytesMax = 4 * 1024 * 1024;

    /// <inheritdoc cref="NodeCommandLine.PausesSchedules"/>
    public bool PausesSchedules { get; init; }

    /// <summary>Runs the backup or the restore of a command line, and returns one of <see cref="ExitCode"/>.</summary>
    public static async Task<int> RunAsync(NodeSetup setup)
    {
        _ = new PhysicalDisk(setup.Node.DataDirectory);
        using NodeLock folder = await setup.LockFolderAsync();
        using var stopping = new CancellationTokenSource();
        using ILoggerFactory loggers = LoggerFactory.Create(logging => { });
        using SignalWatch signals = SignalWatch.Start(_ => stopping.Cancel());
        var work = new OfflineWork(setup.Cluster, setup.Node, loggers) { PausesSchedules = setup.CommandLine.PausesSchedules };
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
        var broker = new MessageBroker(store, new StoreLogReader(log, archive));
        using BackupContent content =
            BackupContent.Take(log, archive, store, broker, identity, isConfirmed: false, cancellationToken: cancellationToken);
        BackupSummary summary = await BackupWriter.WriteFileAsync(content, target, cancellationToken);
        LastBackup.Record(node.DataDirectory, loggers.CreateLogger(node.Id));
        return summary;
    }

    /// <summary>Makes the node's folder from a backup, see <see cref="Restoration"/>.</summary>
    /// <exception cref="BackupException">It is damaged or cannot be used here, or the folder holds data.</exception>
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

        ulong disk = RandomNumber.Next();
        var schedules = new RestoredSchedules(PausesSchedules);
        RestoredTokens? tokens = null;
        var restoration = new Restoration(new BackupFile(path), Recovery.LogOptionsOf(cluster, node, disk), node.DataDirectory)
        {
            Amend = (folder, log) =>
            {
                AppliedState state;
                try
                {
                    state = Replay(folder, log, cancellationToken);
                }
                catch (Exception error) when (error is not OperationCanceledException && !PausesSchedules)
                {
                    warn($"cannot list the schedules and tokens of the backup: {error.Message}; check them after the start. "
                        + "If your login is rejected, run on this machine: wiber token create rescue --role admin --in-file");
                    return [];
                }

                BrokerCommand[] commands = schedules.Review(state.Schedules);
                var restoredTo = new LogIndex(log.LastIndex.Value + (ulong)commands.Length);
                tokens = cluster.Security.Tokens is null ? null : new RestoredTokens(cluster, state.Tokens, restoredTo);
                return commands;
            },
        };
        BackupManifest manifest = await restoration.RunAsync(cancellationToken);
        tokens?.Review(warn);
        if (await new ReplacedData(cluster, node, loggers.CreateLogger(node.Id)).CompareAsync(manifest, cancellationToken) is { } newer)
        {
            warn(newer);
        }

        if (schedules.Warning is { } warning)
        {
            warn(warning);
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
