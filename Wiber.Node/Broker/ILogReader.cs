using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker;

/// <summary>Reads applied entries from the log and the archive. Thread-safe.</summary>
internal interface ILogReader
{
    /// <summary>The entry before the first one in the log.</summary>
    public LogIndex PreviousIndex { get; }

    /// <summary>
    /// The archive. An entry is archived before it leaves the log, so callers read <see cref="PreviousIndex"/> first.
    /// </summary>
    public ArchiveView Archive { get; }

    /// <summary>Reads selected entries from the log; null if <paramref name="from"/> is no longer there.</summary>
    /// <param name="from">The first entry to consider.</param>
    /// <param name="to">The last entry to consider. The result may end earlier.</param>
    /// <param name="tags">Selects the entries.</param>
    /// <param name="bytesMax">Limits their total size, except that one entry is returned even if it is larger.</param>
    /// <param name="allocate">Returns a buffer of at least the given size for the entries. Default: a new array.</param>
    public SelectedEntries? Read(LogIndex from, LogIndex to, TagRange tags, int bytesMax, Func<int, byte[]>? allocate = null);
}

/// <summary>Shorthands for <see cref="ILogReader"/>.</summary>
internal static class LogReaderExtensions
{
    /// <summary>Reads at least one consecutive entry; none if <paramref name="from"/> is no longer in the log.</summary>
    public static IReadOnlyList<LogEntry> Read(this ILogReader log, LogIndex from, LogIndex to, int bytesMax) =>
        log.Read(from, to, TagRange.All, bytesMax)?.Entries ?? [];
}
