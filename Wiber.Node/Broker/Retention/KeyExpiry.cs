using System.Runtime.CompilerServices;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Retention;

/// <summary>
/// Finds the expired messages of a compacted partition or a declared queue by their timestamps. The offset index alone is too coarse for
/// a key that serves as a lock, and for the id of a daily job, because a span expires only with its last message.
/// </summary>
internal sealed class KeyExpiry(
    Func<string, int, long, long?> findOffsetByTime, Func<string, int, long, StoredMessage?> findMessage)
{
    /// <summary>Limits the reads of a busy partition, which may come from the archive.</summary>
    private const int SearchesPerRetention = 1_000;

    private readonly ConditionalWeakTable<PartitionState, Search> _searches = [];

    /// <summary>Returns the offset after the last expired message.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="first">The offset before which all messages are removed anyway.</param>
    /// <param name="retentionMs">The age at which a message expires.</param>
    /// <param name="expiredUs">The latest timestamp of entries of that age.</param>
    public long FindRetained(PartitionState partition, long first, long retentionMs, long expiredUs)
    {
        if (first >= partition.StableOffset)
        {
            return first;
        }

        if (!_searches.TryGetValue(partition, out Search? search) || expiredUs < search.FromUs || expiredUs >= search.UntilUs)
        {
            (long offset, long nextUs) = FindUnexpired(partition, expiredUs) ?? (first, expiredUs);
            long pauseUs = retentionMs * TimeSpan.MicrosecondsPerMillisecond / SearchesPerRetention;
            search = new Search(expiredUs, Math.Max(nextUs, expiredUs + pauseUs), FindGapStart(partition, first, offset));
            _searches.AddOrUpdate(partition, search);
        }

        return Math.Max(first, search.Offset);
    }

    /// <summary>The removed messages just before an offset may be young, and trimming them would forget their ids.</summary>
    private static long FindGapStart(PartitionState partition, long first, long end)
    {
        while (first < end)
        {
            long middle = first + ((end - first) / 2);
            (first, end) = partition.CountRetained(middle, end) == 0 ? (first, middle) : (middle + 1, end);
        }

        return first;
    }

    private (long Offset, long TimestampUs)? FindUnexpired(PartitionState partition, long expiredUs)
    {
        try
        {
            return findOffsetByTime(partition.TopicName, partition.Partition, expiredUs + 1) is { } offset
                ? (offset, findMessage(partition.TopicName, partition.Partition, offset)?.LogTimeUs ?? expiredUs)
                : null;
        }
        catch (ArchiveCorruptException)
        {
            // Retention continues by the index, and so also removes the corrupt messages in the end.
            return null;
        }
    }

    /// <summary>A result, and the range of expired timestamps for which it is reused.</summary>
    private sealed record Search(long FromUs, long UntilUs, long Offset);
}
