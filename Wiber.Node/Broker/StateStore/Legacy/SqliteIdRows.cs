using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Legacy;

/// <summary>
/// Looks up message ids in the table <c>message_id</c>, which clusters without <see cref="ClusterFeature.IdTrie"/> write.
/// </summary>
internal sealed class SqliteIdRowReader(StoreConnection connection)
{
    private readonly SqliteStatement _select = connection.Prepare("SELECT partition, offset FROM message_id WHERE topic = ? AND id = ?");
    private readonly SqliteStatement _selectAny = connection.Prepare("SELECT 1 FROM message_id WHERE topic = ? LIMIT 1");
    private readonly Dictionary<int, bool> _hasRows = [];

    public MessagePlace? Find(int topic, ReadOnlySpan<byte> id)
    {
        if (!HasRows(topic))
        {
            return null;
        }

        MessagePlace? place =
            _select.Bind(topic).Bind(id).TryRead() ? new MessagePlace((int)_select.GetInt64(0), 0, _select.GetInt64(1)) : null;
        _select.Reset();
        return place;
    }

    /// <summary>Call it when the read transaction ends.</summary>
    public void Update() => _hasRows.Clear();

    public bool HasRows(int topic)
    {
        if (!_hasRows.TryGetValue(topic, out bool hasRows))
        {
            _hasRows[topic] = hasRows = _selectAny.Bind(topic).ReadInt64() is not null;
        }

        return hasRows;
    }
}

/// <summary>Writes message ids to the table <c>message_id</c>.</summary>
internal sealed class SqliteIdRowWriter(StoreConnection connection)
{
    private readonly SqliteStatement _insert = connection.Prepare("INSERT OR REPLACE INTO message_id VALUES (?, ?, ?, ?)");

    public void Write(BrokerDelta delta)
    {
        // Sorted by the primary key, so that the rows of one page are written one after the other.
        KeyValuePair<MessageIdKey, MessagePlace>[] rows = [.. delta.MessageIds];
        Array.Sort(rows, static (x, y) =>
            x.Key.Topic != y.Key.Topic ? x.Key.Topic.CompareTo(y.Key.Topic) : x.Key.Id.AsSpan().SequenceCompareTo(y.Key.Id));
        foreach ((MessageIdKey key, MessagePlace place) in rows)
        {
            _insert.Bind(key.Topic).Bind(key.Id).Bind(place.Partition).Bind(place.Offset).Run();
        }
    }
}
