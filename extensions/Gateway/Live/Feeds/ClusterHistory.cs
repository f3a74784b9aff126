using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>
/// What charts and timelines show of the past: every look at the cluster of the last minutes; of the hours before, one now and then
/// and each at which a node's role or term had changed, so that no election is lost. Not thread-safe.
/// </summary>
internal sealed class ClusterHistory
{
    private const long RecentMs = 5 * 60_000;
    private const long OlderMs = 6 * 60 * 60_000;
    private const long OlderIntervalMs = 30_000;

    /// <summary>Elections without end, or nodes that come and go, must not fill the memory: then it reaches less far back.</summary>
    private const int OlderMax = 2_000;

    /// <summary>Between two recent points of what a page gets to begin with.</summary>
    private const long ToldIntervalMs = 1_000;

    private readonly Queue<ClusterPoint> _recent = new();
    private readonly Queue<ClusterPoint> _older = new();
    private ClusterPoint? _lastOlder;

    public void Add(ClusterPoint point)
    {
        _recent.Enqueue(point);
        while (_recent.Peek().At < point.At - RecentMs)
        {
            ClusterPoint old = _recent.Dequeue();
            if (IsWorthKeeping(_lastOlder, old, OlderIntervalMs))
            {
                _older.Enqueue(old);
                _lastOlder = old;
            }
        }

        while (_older.TryPeek(out ClusterPoint? oldest) && (oldest.At < point.At - OlderMs || _older.Count > OlderMax))
        {
            _older.Dequeue();
        }
    }

    /// <summary>All of it, the oldest first, as a page needs it that begins.</summary>
    public IReadOnlyList<ClusterPoint> ToList()
    {
        List<ClusterPoint> points = [.. _older];
        ClusterPoint? last = null;
        foreach (ClusterPoint point in _recent)
        {
            if (IsWorthKeeping(last, point, ToldIntervalMs))
            {
                points.Add(point);
                last = point;
            }
        }

        return points;
    }

    private static bool IsWorthKeeping(ClusterPoint? last, ClusterPoint point, long intervalMs) =>
        last is null
        || point.At - last.At >= intervalMs
        || !last.Nodes.Select(StateOf).SequenceEqual(point.Nodes.Select(StateOf));

    private static (string Id, string Role, long? Term) StateOf(NodePoint node) => (node.Id, node.Role, node.Term);
}
