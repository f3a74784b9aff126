using Wiber.Client.Backups;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Background.Backups;

/// <summary>Compares the archive of a backup with the state, because checksums do not show a gap.</summary>
internal readonly record struct BackupAudit(bool IsReadable, bool HasGaps)
{
    private const int ReadBytes = 1024 * 1024;

    /// <exception cref="BackupException">A file was deleted.</exception>
    public static BackupAudit Run(MessageBroker broker, ArchiveView archive, CancellationToken cancellationToken)
    {
        try
        {
            bool isReadable = broker.AuditBlocks(archive, readsAll: true, cancellationToken);
            return new BackupAudit(isReadable, broker.FindGaps(archive) is [_, ..]);
        }
        catch (ObjectDisposedException exception)
        {
            throw BackupContent.FileDeleted(exception);
        }
    }

    /// <summary>
    /// Whether a gap remains after the log's entries up to <paramref name="last"/>. A killed node has lost its last changes, and
    /// cannot apply them without a majority, so a message that it has deleted looks like a gap.
    /// </summary>
    public static bool HasGapsAt(
        LogIndex last, MessageBroker broker, LogStore log, ArchiveView archive, CancellationToken cancellationToken)
    {
        return broker.UseTemporaryCopy(Replay, cancellationToken);

        bool Replay(MessageBroker copy)
        {
            while (copy.AppliedIndex < last && log.Read(copy.AppliedIndex.Next, last, ReadBytes) is { Count: > 0 } entries)
            {
                cancellationToken.ThrowIfCancellationRequested();
                foreach (LogEntry entry in entries)
                {
                    copy.Apply(entry, cancellationToken);
                }
            }

            return copy.FindGaps(archive) is [_, ..];
        }
    }
}
