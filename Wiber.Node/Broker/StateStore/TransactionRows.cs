using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore;

/// <summary>What a stored row describes. The numbers are in the state store: never change one.</summary>
internal enum TransactionRowKind
{
    /// <summary>A <see cref="Transactions.TransactionalProducer"/>, by its producer id. The topic and partition are 0.</summary>
    Producer = 1,

    /// <summary>An <see cref="AbortedRange"/>, by its first offset.</summary>
    Aborted = 2,

    /// <summary><see cref="HeldKeys"/>, by their first offset.</summary>
    HeldKeys = 3,
}

internal readonly record struct TransactionRowKey(TransactionRowKind Kind, int Topic, int Partition, long Number);

/// <summary>A row of the state store. In a checkpoint, a null value deletes it.</summary>
internal readonly record struct TransactionRow(TransactionRowKey Key, byte[]? Value);

/// <summary>State that is stored as one <see cref="TransactionRow"/>.</summary>
internal interface ITransactionState
{
    public TransactionRowKey Key { get; }

    public void Write(ref FieldWriter writer);
}

/// <summary>The rows that changed since the last checkpoint. For the applying thread.</summary>
internal sealed class TransactionChanges
{
    private readonly Dictionary<TransactionRowKey, ITransactionState?> _changed = [];

    public int Count => _changed.Count;

    public void Note(ITransactionState state) => _changed[state.Key] = state;

    public void Remove(ITransactionState state) => _changed[state.Key] = null;

    /// <summary>Encodes the current state of each row.</summary>
    public TransactionRow[] Freeze() =>
        [.. _changed.Select(each => new TransactionRow(each.Key, each.Value is { } state ? Encode(state) : null))];

    public static byte[] Encode(ITransactionState state) => FieldWriter.Encode(state.Write);
}

/// <summary>Offsets of an aborted transaction. The value is: i64 end.</summary>
internal sealed record AbortedRange(int Topic, int Partition, OffsetRange Range) : ITransactionState
{
    public TransactionRowKey Key => new(TransactionRowKind.Aborted, Topic, Partition, Range.Start);

    public static OffsetRange Read(TransactionRow row) => new(row.Key.Number, new FieldReader(row.Value).ReadInt64());

    public void Write(ref FieldWriter writer) => writer.Write(Range.End);
}

/// <summary>
/// The keys of one log entry of a compacted partition, at or after its stable offset. They enter the key index when the stable
/// offset passes them, so a message that cannot be read yet never supersedes one that can.
/// <code>
/// i32 count; per message: u64 and u64 hash, i32 size
/// </code>
/// </summary>
/// <param name="Messages">The entry's stored messages; at least one.</param>
internal sealed record HeldKeys(IReadOnlyList<(KeyHash Key, KeyPlace Place)> Messages) : ITransactionState
{
    public TransactionRowKey Key =>
        new(TransactionRowKind.HeldKeys, Messages[0].Key.Topic, Messages[0].Place.Partition, Messages[0].Place.Offset);

    public static HeldKeys Read(TransactionRow row)
    {
        var reader = new FieldReader(row.Value);
        var messages = new (KeyHash, KeyPlace)[reader.ReadInt32()];
        for (int i = 0; i < messages.Length; i++)
        {
            messages[i] = (
                new KeyHash(row.Key.Topic, unchecked((ulong)reader.ReadInt64()), unchecked((ulong)reader.ReadInt64())),
                new KeyPlace(row.Key.Partition, row.Key.Number + i, reader.ReadInt32()));
        }

        Invariant.Require(reader.IsWhole);
        return new HeldKeys(messages);
    }

    public void Write(ref FieldWriter writer)
    {
        writer.Write(Messages.Count);
        foreach ((KeyHash key, KeyPlace place) in Messages)
        {
            writer.Write(unchecked((long)key.High));
            writer.Write(unchecked((long)key.Low));
            writer.Write(place.Bytes);
        }
    }
}
