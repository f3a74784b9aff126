using Wiber.Client.Messages;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>
/// A 32-bit summary of the partition that an entry belongs to: a hash of the topic name in the high bits, and the partition in
/// the low ones. Different topics can have the same hash, so readers still check the entry itself. Tags exist only in memory.
/// </summary>
internal static class EntryTag
{
    /// <summary>The tag of an entry that holds no messages.</summary>
    public const uint None = 0;

    private const int PartitionBits = 12;
    private const int PartitionMax = (1 << PartitionBits) - 1;

    public static uint Of(EntryKind kind, ReadOnlySpan<byte> body) =>
        kind == EntryKind.Messages && MessageBatchReader.TryOpen(body, out MessageBatchReader batch, out _)
            ? Of(batch.Topic, batch.Partition)
            : None;

    public static uint Of(ReadOnlySpan<byte> topic, int partition) =>
        ((Crc32C.Compute(topic) | 1) << PartitionBits) | (uint)Math.Min(partition, PartitionMax);

    /// <summary>The part of a tag that all partitions of a topic share.</summary>
    public static uint TopicOf(uint tag) => tag >> PartitionBits;
}

/// <summary>Selects the entries whose <see cref="EntryTag"/> is between two values, both included.</summary>
internal readonly record struct TagRange(uint Low, uint High)
{
    /// <summary>Selects every entry.</summary>
    public static readonly TagRange All = new(uint.MinValue, uint.MaxValue);

    public bool Contains(uint tag) => tag >= Low && tag <= High;
}

/// <summary>The result of reading selected entries from the log.</summary>
/// <param name="Entries">The selected entries in log order; may be empty.</param>
/// <param name="Through">The last entry that was considered.</param>
internal readonly record struct SelectedEntries(IReadOnlyList<LogEntry> Entries, LogIndex Through);
