using System.Buffers.Binary;
using System.Security.Cryptography;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Duplicates;
using Wiber.Node.Broker.Lookups;
using Wiber.Node.Broker.Partitions;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Compaction;

/// <summary>
/// Finds the latest message of each key of the compacted partitions. The rows are in the state store, and only those of the last
/// checkpoints are in memory. A row counts only while <see cref="LiveOffsets"/> has its message, so each node deletes stale rows
/// at its own pace. For the applying thread.
/// </summary>
internal sealed class KeyIndex(IBrokerStore store, Dictionary<MessageIdKey, KeyPlace> first)
{
    /// <summary>A key of at least this size is stored as its SHA-256 hash. Shorter keys cannot be mistaken for one.</summary>
    private const int HashBytes = SHA256.HashSizeInBytes;

    private const int RowIdBytesMax = sizeof(ushort) + HashBytes;

    private Dictionary<MessageIdKey, KeyPlace> _current = first;
    private Dictionary<MessageIdKey, KeyPlace>? _writing;

    /// <summary>Starts to collect the rows of the next checkpoint.</summary>
    public void Freeze(Dictionary<MessageIdKey, KeyPlace> next) => (_writing, _current) = (_current, next);

    /// <summary>Releases the frozen rows, which are in the store now.</summary>
    public void Written() => _writing = null;

    /// <summary>
    /// Records the messages of an entry. Call it before the partition's end moves, so that no reader skips them.
    /// </summary>
    public void Add(
        PartitionState partition, LogEntry entry, MessageBatchReader batch, SkippedPositions? skipped, BrokerChanges changes)
    {
        Span<byte> scratch = stackalloc byte[RowIdBytesMax];
        long offset = partition.EndOffset;
        int headerShare = LogRecordHeader.Bytes / batch.Count;
        while (batch.MoveNext())
        {
            if (skipped?.Contains(batch.Position) is true)
            {
                continue;
            }

            var row = new MessageIdSpan(partition.Topic, RowIdOf(partition, batch.Current.Key, scratch));
            int bytes =
                batch.Current.IsPayloadNull ? 0 : headerShare + batch.CurrentRange.GetOffsetAndLength(entry.Body.Length).Length;
            var message = new KeyPlace(partition.Partition, offset++, bytes);
            partition.AddLatest(message, Find(row), changes);
            _current.GetAlternateLookup<MessageIdSpan>()[row] = message;
        }
    }

    /// <summary>The offset of a key's latest message; null if there is none, or if it was removed.</summary>
    public long? FindLatest(PartitionState partition, ReadOnlySpan<byte> key) =>
        Find(new MessageIdSpan(partition.Topic, RowIdOf(partition, key, stackalloc byte[RowIdBytesMax]))) is { } found
            && partition.IsLatest(found.Offset)
            ? found.Offset
            : null;

    private static ReadOnlySpan<byte> RowIdOf(PartitionState partition, ReadOnlySpan<byte> key, Span<byte> scratch)
    {
        BinaryPrimitives.WriteUInt16BigEndian(scratch, (ushort)partition.Partition);
        if (key.Length < HashBytes)
        {
            key.CopyTo(scratch[sizeof(ushort)..]);
            return scratch[..(sizeof(ushort) + key.Length)];
        }

        SHA256.HashData(key, scratch[sizeof(ushort)..]);
        return scratch;
    }

    private KeyPlace? Find(MessageIdSpan row) =>
        _current.GetAlternateLookup<MessageIdSpan>().TryGetValue(row, out KeyPlace place)
            || (_writing is not null && _writing.GetAlternateLookup<MessageIdSpan>().TryGetValue(row, out place))
            ? place
            : store.FindKey(row.Topic, row.Id);
}

/// <summary>The latest message of a key.</summary>
/// <param name="Partition">Its partition.</param>
/// <param name="Offset">Its offset.</param>
/// <param name="Bytes">Its share of the log record; 0 for a tombstone.</param>
internal readonly record struct KeyPlace(int Partition, long Offset, int Bytes)
{
    public bool IsTombstone => Bytes == 0;
}
