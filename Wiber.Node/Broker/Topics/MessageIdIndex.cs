using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Topics;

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
