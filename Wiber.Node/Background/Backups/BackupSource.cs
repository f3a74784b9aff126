using System.Globalization;
using Wiber.Client.Backups;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Salvaging;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;

namespace Wiber.Node.Background.Backups;

/// <summary>Takes backups of a node that runs, which goes on meanwhile.</summary>
internal sealed class BackupSource(
    LogStore log,
    ArchiveStore archive,
    Archiver archiver,
    StorageThread storage,
    IBrokerStore store,
    MessageBroker broker,
    BrokerStoreIdentity identity,
    BackupHold hold)
{
    /// <summary>Held while a backup is taken.</summary>
    public BackupHold Hold => hold;

    /// <summary>Captures the node's data. The caller must have the hold.</summary>
    /// <param name="isConfirmed">
    /// Whether a majority has confirmed that the node is up to date. If not, the backup includes the whole log: any entry may be
    /// acknowledged, although the node does not know that it is committed.
    /// </param>
    /// <param name="allowsCorruption">Whether the archive may be corrupt or incomplete, because the content is salvaged next.</param>
    /// <param name="cancellationToken">Cancels the audit of the archive.</param>
    /// <exception cref="BackupException">The lookups do not reach up to the log's beginning.</exception>
    /// <exception cref="BrokerStoreException">The lookups cannot be copied.</exception>
    public BackupContent Take(bool isConfirmed, bool allowsCorruption, CancellationToken cancellationToken)
    {
        if (archiver.Status.Wanted > broker.AppliedIndex)
        {
            throw new BackupException(
                $"node {identity.Node} cannot create a backup yet: it is still catching up; back up another node, "
                + "or retry later");
        }

        // What retention removes at this moment was asked for before the hold.
        storage.WaitForRemovals();
        return BackupContent.Take(log, archive, store, broker, identity, isConfirmed, allowsCorruption, cancellationToken);
    }

    /// <summary>The caller must have the hold, because all salvages use the same work folder.</summary>
    public Salvage StartSalvage(string dataFolder, CancellationToken cancellationToken) =>
        new(Salvage.WorkFolderIn(dataFolder), archive.Space, cancellationToken);
}

/// <summary>
/// The content of a backup as of one log entry: a copy of the state store, the pinned archive, and the log up to that entry. Entries
/// that the state store lacks are applied again from the log, as after any restart.
/// </summary>
internal sealed class BackupContent : IDisposable
{
    public const string CorruptionRemedy =
        "back up another node; if no node has an intact copy, add --salvage (PowerShell: -Salvage) to save everything that is readable, "
        + "or delete the corrupt messages with the `wiber reclaim --accept-loss` command that `wiber doctor` shows";

    private readonly ArchivePin? _pin;

    private BackupContent(BackupManifest manifest, LogStore log, ArchivePin? pin, ArchiveView archive, IBrokerSnapshot state)
    {
        _pin = pin;
        Archive = archive;
        Manifest = manifest;
        Log = log;
        State = state;
    }

    public BackupManifest Manifest { get; }

    public LogStore Log { get; }

    public IBrokerSnapshot State { get; }

    public ArchiveView Archive { get; }

    public LogIndex First => new LogIndex(Manifest.PreviousIndex).Next;

    public LogIndex Last => new(Manifest.LastIndex);

    /// <summary>
    /// Copies the lookups, which takes its time; nothing may remove the log's front from before this until it was read.
    /// </summary>
    /// <param name="log">The log.</param>
    /// <param name="archive">The archive.</param>
    /// <param name="store">The lookups.</param>
    /// <param name="broker">The state.</param>
    /// <param name="identity">Whose they are.</param>
    /// <param name="isConfirmed">Whether the backup ends with the applied entries. Otherwise, it has the whole log.</param>
    /// <param name="allowsCorruption">Whether the archive may be corrupt or incomplete.</param>
    /// <param name="cancellationToken">Cancels the audit of the archive.</param>
    /// <exception cref="BackupException">The lookups do not reach up to the log's beginning.</exception>
    /// <exception cref="BrokerStoreFullException">There is no room for a copy now.</exception>
    /// <exception cref="BrokerStoreException">The lookups cannot be copied.</exception>
    public static BackupContent Take(
        LogStore log,
        ArchiveStore archive,
        IBrokerStore store,
        MessageBroker broker,
        BrokerStoreIdentity identity,
        bool isConfirmed,
        bool allowsCorruption = false,
        CancellationToken cancellationToken = default)
    {
        // The archive must cover the log after the last trim.
        LogTrim? trim = broker.HasArchive ? broker.Trim : null;

        // In this order, the archive reaches the log, and omits only messages that are dead at the last entry.
        LogLink previous = log.Previous;
        ArchivePin pin = archive.Pin();
        IBrokerSnapshot? state = null;
        try
        {
            // Before the snapshot, which needs more space the longer it is open.
            BackupAudit audit = allowsCorruption ? default : BackupAudit.Run(broker, pin.View, cancellationToken);
            state = store.CreateSnapshot();
            if ((state as ISqliteSnapshot)?.FindProblem(identity.Cluster) is { } problem)
            {
                throw new BackupException(
                    $"node {identity.Node} cannot create a backup, because a restore would reject its state store: {problem}; "
                    + "back up another node");
            }

            LogIndex stateIndex = state.Applied.Index;
            LogIndex applied = broker.AppliedIndex;
            LogIndex last = isConfirmed ? applied : LogIndex.Max(applied, log.LastIndex);
            if (stateIndex < previous.Index)
            {
                throw new BackupException(
                    $"node {identity.Node} cannot create a backup yet: it is catching up; back up another node, or retry later "
                    + $"(it has applied entries up to {stateIndex}, but its log starts after entry {previous.Index})");
            }

            // The last entries of a whole log may be uncommitted, so only applied entries prove that a node has caught up.
            ArchiveMarks marks = pin.View.Marks;
            if (marks.OmittedAt > last || marks.FetchedAt > applied)
            {
                throw new BackupException(
                    $"node {identity.Node} cannot create a backup yet: it is catching up, "
                    + $"and its state store (at log index {stateIndex}) may refer to messages that are already deleted (as of "
                    + $"log index {marks.OmittedAt}); back up another node, or retry later");
            }

            ArchiveView view = pin.View.Within(previous.Index, last);
            VerifyIndexes(view);
            bool lacksRange = trim?.LastRemoved < previous.Index && view.Through < previous.Index;
            if (!allowsCorruption && (lacksRange || !audit.IsReadable || !view.IsIntact
                || (audit.HasGaps && BackupAudit.ConfirmGaps(broker, log, pin.View, cancellationToken))))
            {
                throw new BackupException(
                    $"node {identity.Node} cannot create a backup now: its archive is incomplete or corrupt; {CorruptionRemedy}");
            }

            BackupManifest manifest = WithArchive(Describe(log, previous, last, state, identity), view);
            return new BackupContent(
                manifest with { ClusterId = broker.HistoryId?.ToString("x16", CultureInfo.InvariantCulture) }, log, pin, view, state);
        }
        catch
        {
            state?.Dispose();
            pin.Dispose();
            throw;
        }
    }

    /// <summary>The result of a salvage. It keeps the time of the <paramref name="original"/>, because its data is no newer.</summary>
    public static BackupContent OfSalvage(
        LogStore log,
        ArchiveView archive,
        IBrokerSnapshot state,
        BrokerStoreIdentity identity,
        LostOffsets[] lost,
        BackupManifest? original)
    {
        BackupManifest manifest = WithArchive(Describe(log, log.Previous, log.LastIndex, state, identity), archive);
        return new BackupContent(
            manifest with { Lost = lost, CreatedAt = (original ?? manifest).CreatedAt }, log, null, archive, state);
    }

    public static BackupException FileDeleted(ObjectDisposedException cause) => new(
        "the node's disk is full, so it deleted a file of older messages that the backup still needed; start the backup again", cause);

    public static BackupException LogReplaced() =>
        new("the leader replaced the end of this node's log during the backup; start the backup again");

    public void Dispose()
    {
        State.Dispose();
        _pin?.Dispose();
    }

    /// <summary>The archive travels in the state frames, so that released clients can still take and verify a backup.</summary>
    private static BackupManifest WithArchive(BackupManifest manifest, ArchiveView archive)
    {
        long bytes = archive.Through == LogIndex.Zero ? 0 : ArchiveManifest.MeasureBytes(archive.Files.Length) + archive.Bytes;
        return manifest with { StateBytes = manifest.StateBytes + bytes, ArchiveBytes = bytes, ArchiveFileCount = archive.Files.Length };
    }

    private static BackupManifest Describe(
        LogStore log, LogLink previous, LogIndex last, IBrokerSnapshot state, BrokerStoreIdentity identity) => new()
        {
            Cluster = identity.Cluster,
            Node = identity.Node,
            WiberVersion = ProgramVersion.Text,
            CreatedAt = DateTimeOffset.UtcNow,
            PreviousIndex = previous.Index.Value,
            PreviousTerm = previous.Term.Value,
            PreviousChecksum = previous.Checksum,
            LastIndex = last.Value,
            LastTerm = TermOf(log, previous, last).Value,
            StateIndex = state.Applied.Index.Value,
            StateHash = state.Applied.Hash.ToString("x16", CultureInfo.InvariantCulture),
            StateBytes = state.Length,
        };

    private static Term TermOf(LogStore log, LogLink previous, LogIndex last)
    {
        if (last == previous.Index)
        {
            return previous.Term;
        }

        IReadOnlyList<LogEntry> read = log.Read(last, last, 1);
        return read.Count == 1 ? read[0].Term : throw LogReplaced();
    }

    private static void VerifyIndexes(ArchiveView view)
    {
        try
        {
            foreach (ArchiveFile file in view.Files)
            {
                file.VerifyIndex();
            }
        }
        catch (ObjectDisposedException exception)
        {
            throw FileDeleted(exception);
        }
    }
}

/// <summary>
/// The right to take a backup from this node: one at a time, and meanwhile the log's front stays as long as the disk allows.
/// </summary>
internal sealed class BackupHold
{
    /// <summary>Whoever removes something because no backup is being taken has this meanwhile.</summary>
    public Lock Gate { get; } = new();

    /// <summary>A backup is being taken.</summary>
    public bool IsTaken { get; private set; }

    /// <summary>Takes the right; nothing if somebody has it. Disposing gives it back.</summary>
    public IDisposable? TryTake()
    {
        lock (Gate)
        {
            if (IsTaken)
            {
                return null;
            }

            IsTaken = true;
            return new Taken(this);
        }
    }

    private sealed class Taken(BackupHold hold) : IDisposable
    {
        public void Dispose()
        {
            lock (hold.Gate)
            {
                hold.IsTaken = false;
            }
        }
    }
}
