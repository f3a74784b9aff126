using Wiber.Client.Backups;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Background.Backups;

/// <summary>Compares the archive of a backup with the state, because checksums do not show a gap.</summary>
/// <param name="HasFailed">Whether a block was unreadable, or the archive lacks a message that the state retains.</param>
/// <param name="AwaitedIndex">If a later removal may explain a gap, the entry that the state must apply first.</param>
internal readonly record struct BackupAudit(bool HasFailed, LogIndex? AwaitedIndex)
{
    private const int ReadBytes = 1024 * 1024;

    /// <exception cref="BackupException">A file was deleted.</exception>
    public static BackupAudit Run(MessageBroker broker, ArchiveView archive, CancellationToken cancellationToken)
    {
        try
        {
            bool isIntact = broker.AuditBlocks(archive, readsAll: true, cancellationToken);
            LogIndex reflected = LogIndex.Max(archive.Through, archive.Marks.OmittedAt);
            bool lags = broker.AppliedIndex < reflected;
            bool hasGaps = broker.FindGaps(archive) is [_, ..];
            return new BackupAudit(hasGaps || !isIntact, hasGaps && lags ? reflected : null);
        }
        catch (ObjectDisposedException exception)
        {
            throw BackupContent.FileDeleted(exception);
        }
    }

    /// <summary>A killed node has not stored its last changes. If they matter, this applies them again, in memory.</summary>
    /// <inheritdoc cref="Run"/>
    public static BackupAudit RunOffline(
        MessageBroker broker, ArchiveView archive, LogStore log, CancellationToken cancellationToken)
    {
        BackupAudit audit = Run(broker, archive, cancellationToken);
        if (audit.AwaitedIndex is not { } awaited)
        {
            return audit;
        }

        LogIndex last = LogIndex.Min(awaited, log.LastIndex);
        while (broker.AppliedIndex < last && log.Read(broker.AppliedIndex.Next, last, ReadBytes) is { Count: > 0 } entries)
        {
            cancellationToken.ThrowIfCancellationRequested();
            foreach (LogEntry entry in entries)
            {
                broker.Apply(entry, cancellationToken);
            }
        }

        return Run(broker, archive, cancellationToken);
    }
}
