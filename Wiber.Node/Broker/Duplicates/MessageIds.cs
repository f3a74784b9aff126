using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Duplicates;

/// <summary>
/// The id that a message is shown with: its sender's, or one made from its place in the log, which is not stored.
/// </summary>
internal static class MessageId
{
    /// <summary>Bytes that any id fits in.</summary>
    public const int BytesMax = MessageBatchLimits.IdBytesMax;

    /// <summary>
    /// The id in UTF-8. One that has to be made is written into <paramref name="scratch"/>, of <see cref="BytesMax"/> bytes.
    /// </summary>
    public static ReadOnlySpan<byte> Of(in MessageView message, LogIndex index, int position, Span<byte> scratch)
    {
        if (message.Has(MessageFields.Id))
        {
            return message.Id;
        }

        return scratch[..DefaultMessageId.Write(scratch, index.Value, position)];
    }

    /// <summary>The id as a string.</summary>
    public static string ToString(in MessageView message, LogIndex index, int position) =>
        Encoding.UTF8.GetString(Of(message, index, position, stackalloc byte[BytesMax]));
}

/// <summary>A message id in its topic.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Id">The id in UTF-8, never changed.</param>
internal readonly record struct MessageIdKey(int Topic, byte[] Id);

/// <summary>A <see cref="MessageIdKey"/> to look up, still in its message.</summary>
internal readonly ref struct MessageIdSpan(int topic, ReadOnlySpan<byte> id)
{
    public int Topic { get; } = topic;

    public ReadOnlySpan<byte> Id { get; } = id;
}

/// <summary>Where a message of a known topic lies.</summary>
internal readonly record struct MessagePlace(int Partition, long Offset);

/// <summary>
/// Compares ids by their bytes, so that looking one up needs no copy of it. The hash is seeded per process: ids come from outside
/// and could be chosen to collide. It never leaves the process.
/// </summary>
internal sealed class MessageIdComparer : IEqualityComparer<MessageIdKey>, IAlternateEqualityComparer<MessageIdSpan, MessageIdKey>
{
    public static readonly MessageIdComparer Instance = new();

    public bool Equals(MessageIdKey x, MessageIdKey y) => x.Topic == y.Topic && x.Id.AsSpan().SequenceEqual(y.Id);

    public int GetHashCode(MessageIdKey key) => GetHashCode(new MessageIdSpan(key.Topic, key.Id));

    public bool Equals(MessageIdSpan alternate, MessageIdKey other) =>
        alternate.Topic == other.Topic && alternate.Id.SequenceEqual(other.Id);

    public int GetHashCode(MessageIdSpan alternate)
    {
        var hash = new HashCode();
        hash.Add(alternate.Topic);
        hash.AddBytes(alternate.Id);
        return hash.ToHashCode();
    }

    public MessageIdKey Create(MessageIdSpan alternate) => new(alternate.Topic, alternate.Id.ToArray());
}

/// <summary>
/// Finds message ids, newest first: not yet handed to the store, being written, and in the store. For the applying thread.
/// </summary>
internal sealed class MessageIdIndex(IBrokerStore store, Dictionary<MessageIdKey, MessagePlace> first)
{
    private Dictionary<MessageIdKey, MessagePlace> _current = first;
    private Dictionary<MessageIdKey, MessagePlace>? _writing;
    private bool[] _excluded = [];

    /// <summary>The ids so far are about to be written; goes on with those of the changes that come next.</summary>
    public void Freeze(Dictionary<MessageIdKey, MessagePlace> next)
    {
        // Growing by doubling would hash every id again, and leave as much garbage as the dictionary needs.
        next.EnsureCapacity(_current.Count + (_current.Count / 8));
        _writing = _current;
        _current = next;
    }

    /// <summary>What was being written is in the store now.</summary>
    public void Written() => _writing = null;

    /// <summary>
    /// For each position of a batch, whether the lookup of its id can skip the store. The result is valid until the entry is
    /// applied, because ids that a checkpoint stores in the meantime stay in memory until <see cref="Written"/>.
    /// </summary>
    public ReadOnlySpan<bool> ProbeStore(int topic, MessageBatchReader batch)
    {
        if (_excluded.Length < batch.Count)
        {
            _excluded = new bool[batch.Count];
        }

        Span<bool> excluded = _excluded.AsSpan(0, batch.Count);
        excluded.Clear();
        store.ExcludeMessageIds(topic, batch, excluded);
        return excluded;
    }

    public bool TryFind(int topic, ReadOnlySpan<byte> id, out MessagePlace place, bool skipsStore = false)
    {
        var key = new MessageIdSpan(topic, id);
        return TryFind(_current, key, out place)
            || TryFind(_writing, key, out place)
            || (!skipsStore && store.TryFindMessageId(topic, id, out place));
    }

    /// <summary>Notes where a message is; what was noted of a removed one with the same id no longer counts.</summary>
    public void Add(int topic, ReadOnlySpan<byte> id, MessagePlace place) =>
        _current.GetAlternateLookup<MessageIdSpan>()[new MessageIdSpan(topic, id)] = place;

    private static bool TryFind(Dictionary<MessageIdKey, MessagePlace>? ids, MessageIdSpan key, out MessagePlace place)
    {
        place = default;
        return ids is { Count: > 0 } && ids.GetAlternateLookup<MessageIdSpan>().TryGetValue(key, out place);
    }
}
