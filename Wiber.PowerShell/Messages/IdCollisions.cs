namespace Wiber.PowerShell.Messages;

/// <summary>Finds different payloads under one ID. It keeps hashes of the recent messages, because a pipeline may never end.</summary>
internal sealed class IdCollisions
{
    private const int GenerationSize = 100_000;

    private Dictionary<(string Cluster, string Topic, string Id), int> _recent = [];
    private Dictionary<(string Cluster, string Topic, string Id), int> _older = [];

    /// <summary>Records a message, and returns whether an earlier one had its ID with another payload.</summary>
    public bool Add(string cluster, string topic, string id, ReadOnlySpan<byte> payload)
    {
        var hash = default(HashCode);
        hash.AddBytes(payload);
        if (_recent.TryGetValue((cluster, topic, id), out int earlier) || _older.TryGetValue((cluster, topic, id), out earlier))
        {
            return earlier != hash.ToHashCode();
        }

        if (_recent.Count == GenerationSize)
        {
            (_older, _recent) = (_recent, []);
        }

        _recent.Add((cluster, topic, id), hash.ToHashCode());
        return false;
    }
}
