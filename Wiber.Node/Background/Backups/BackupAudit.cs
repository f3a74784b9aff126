using Wiber.Client.Backups;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Background.Backups;

/// <summary>Compares the archive of a backup with the state, because checksums do not show a gap.</summary>
/// <param name="HasGaps">Whether the archive lacks a message that the state retains.</param>
/// <param name="IsInconclusive">Whether the state has not applied the archived entries, or a removal that may explain a gap.</param>
internal readonly record struct BackupAudit(bool HasGaps, bool IsInconclusive)
{
    private const int ReadBytes = 1024 * 1024;

    /// <exception cref="BackupException">A file was deleted.</exception>
    public static BackupAudit Run(MessageBroker broker, ArchiveView archive, CancellationToken cancellationToken)
    {
        try
        {
            LogIndex applied = broker.AppliedIndex;
            bool hasGaps = broker.FindGaps(archive, readsAllBlocks: true, cancellationToken) is [_, ..];
            return new BackupAudit(hasGaps, applied < archive.Through || (hasGaps && applied < archive.Marks.OmittedAt));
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
        if (!audit.IsInconclusive)
        {
            return audit;
        }

        LogIndex last = LogIndex.Min(LogIndex.Max(archive.Through, archive.Marks.OmittedAt), log.LastIndex);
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
