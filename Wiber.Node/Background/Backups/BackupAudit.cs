using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;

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
    /// Whether a gap is real. To a state that lags the archive, a deleted message looks like one. A killed node has such a state,
    /// and cannot catch up without a majority, so the missing entries are applied to a copy.
    /// </summary>
    public static bool ConfirmGaps(MessageBroker broker, LogStore log, ArchiveView archive, CancellationToken cancellationToken)
    {
        LogIndex last = LogIndex.Min(LogIndex.Max(archive.Through, archive.Marks.OmittedAt), log.LastIndex);
        return broker.AppliedIndex < last
            ? broker.UseTemporaryCopy(Replay, cancellationToken)
            : broker.FindGaps(archive) is [_, ..];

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
