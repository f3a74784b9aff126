using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Archiving;

/// <summary>
/// Decides which archived segments may be deleted. The state at their end must first be durable in the state store, and in a
/// checkpoint from which the state store can be rebuilt.
/// </summary>
internal sealed class LogRelease(ArchiverParts parts)
{
    /// <summary>A checkpoint is written only if it frees at least one part in this many of its own size.</summary>
    private const int GainDivisor = 4;

    /// <summary>Checkpoints that free less than their own size are written at no more than this average rate, about 4 MB/s.</summary>
    private const int EarlyBytesPerMs = 4_000;

    private readonly ArchiveBackoff _backoff = new(parts.Options.BackoffMs);
    private readonly ArchiveBackoff _spaceBackoff = new(parts.Options.BackoffMs);
    private readonly RetryLog _retries = new("writing the checkpoint", parts.Logger);
    private LogIndex? _versionAppliedAt = parts.Broker.HasArchive ? parts.Broker.AppliedIndex : null;
    private long _earlyAtMs = long.MinValue;
    private ulong _removable;

    /// <summary>The log may delete the entries up to this one. For any thread.</summary>
    public LogIndex Removable => new(Volatile.Read(ref _removable));

    /// <inheritdoc cref="RetryLog.KeepsFailing"/>
    public bool KeepsFailing => _retries.KeepsFailing;

    /// <summary>Writes a checkpoint if one is due, and raises <see cref="Removable"/>. Call it only if the broker has an archive.</summary>
    /// <param name="nowMs">A monotonic clock.</param>
    /// <param name="isForced">Whether to free even a little space.</param>
    public void Run(long nowMs, bool isForced)
    {
        // The stored state must have the archive's version before a segment goes, so that older builds reject the folder.
        LogIndex versionAppliedAt = _versionAppliedAt ??= parts.Broker.AppliedIndex;
        LogIndex through = parts.Archive.View.Through;
        SegmentExtent[] waiting = [.. parts.Log.Segments.SkipLast(1).Where(each => each.Last > Removable && each.Last <= through)];
        bool isCheckpointUseless = parts.Checkpoint.Applied < parts.Log.PreviousIndex;

        // A lack of space delays the next checkpoint, but never the release of segments.
        if ((waiting.Length == 0 && !(isCheckpointUseless && _spaceBackoff.IsDue(nowMs))) || !_backoff.IsDue(nowMs))
        {
            return;
        }

        long gainMin = parts.Checkpoint.Bytes / (nowMs >= _earlyAtMs ? GainDivisor : 1);
        bool isWorthCheckpoint = isForced || KeepsFailing || isCheckpointUseless || waiting.Sum(each => each.Bytes) >= gainMin;
        LogIndex needed = waiting.Length > 0 ? waiting[0].Last : parts.Log.PreviousIndex;
        if (parts.Checkpoint.Applied < needed && !isWorthCheckpoint)
        {
            return;
        }

        if (Flush() is { } durable && durable >= LogIndex.Max(needed, versionAppliedAt))
        {
            LogIndex rebuildable = parts.Checkpoint.Applied >= needed ? parts.Checkpoint.Applied : SaveCheckpoint(durable, nowMs);
            LogIndex removable = LogIndex.Min(through, LogIndex.Min(durable, rebuildable));
            Volatile.Write(ref _removable, LogIndex.Max(Removable, removable).Value);
        }
    }

    private LogIndex? Flush()
    {
        try
        {
            return parts.Store.Flush();
        }
        catch (BrokerStoreFullException)
        {
            // The checkpointer of the state store reports the full disk.
            return null;
        }
    }

    /// <summary>Returns the entry up to which the log is not needed to rebuild the state store.</summary>
    private LogIndex SaveCheckpoint(LogIndex durable, long nowMs)
    {
        try
        {
            parts.Checkpoint.Save(parts.Store, parts.Space);
            _retries.Record(null, nowMs);
            _backoff.Note(isSuccess: true, nowMs);
            _spaceBackoff.Note(isSuccess: true, nowMs);
            _earlyAtMs = nowMs + (parts.Checkpoint.Bytes / EarlyBytesPerMs);
            return parts.Checkpoint.Applied;
        }
        catch (FileAccessException exception)
        {
            // The archiver's other work does not need the checkpoint, so the round continues.
            _retries.Record(exception, nowMs);
            _backoff.Note(isSuccess: false, nowMs);
            return parts.Checkpoint.Applied;
        }
        catch (Exception exception) when (exception is IDiskFullError)
        {
            // A way out of a full disk matters more than a second copy of the state. The next round with space writes one again.
            parts.Checkpoint.Delete();
            _spaceBackoff.Note(isSuccess: false, nowMs);
            return durable;
        }
    }
}
