namespace Wiber.Node.Replica;

/// <summary>The node's last Raft events. The loop adds them, and any thread reads them.</summary>
/// <param name="time">The host's clock, without an injected skew, so that the records of a skewed cluster can be merged.</param>
/// <param name="repeatGap">The longest time between two equal events that count as one.</param>
internal sealed class RaftEventRecord(TimeProvider time, TimeSpan repeatGap)
{
    public const int Capacity = 1_024;

    /// <summary>A failing pre-vote consists of a few events, and several candidates can repeat theirs at once.</summary>
    private const int RepeatDistanceMax = 16;

    private readonly Lock _lock = new();
    private readonly List<(RaftEvent Event, long LastSeen)> _events = [];

    // A reader's position from before a restart then precedes all new events.
    private long _sequence = time.GetUtcNow().ToUnixTimeMilliseconds();

    public long LastSequence => Volatile.Read(ref _sequence);

    /// <summary>Returns false for a repeat, which is only counted, so that an isolated node does not evict its last election.</summary>
    public bool Add(RaftEvent added)
    {
        lock (_lock)
        {
            if (FindRepeated(added) is { } i)
            {
                _events[i] = (_events[i].Event with { Count = _events[i].Event.Count + 1 }, time.GetTimestamp());
                return false;
            }

            if (_events.Count == Capacity)
            {
                _events.RemoveAt(0);
            }

            Volatile.Write(ref _sequence, _sequence + 1);
            _events.Add((added with { Sequence = _sequence, TimeMs = time.GetUtcNow().ToUnixTimeMilliseconds() }, time.GetTimestamp()));
            return true;
        }
    }

    /// <summary>A position past the last event is from before a restart and a step of the clock, and reads from the start.</summary>
    public (RaftEvent[] Events, long Next) Read(long after)
    {
        lock (_lock)
        {
            return ([.. _events.Select(each => each.Event).Where(each => each.Sequence > after || after > _sequence)], _sequence);
        }
    }

    /// <summary>Searches the latest events during which the node has had the same term and leader.</summary>
    private int? FindRepeated(RaftEvent added)
    {
        for (int i = _events.Count - 1; i >= Math.Max(0, _events.Count - RepeatDistanceMax); i--)
        {
            (RaftEvent earlier, long lastSeen) = _events[i];
            if ((earlier.Term, earlier.Leader) != (added.Term, added.Leader))
            {
                break;
            }

            if ((earlier.Text, earlier.Reason) == (added.Text, added.Reason) && time.GetElapsedTime(lastSeen) <= repeatGap)
            {
                return i;
            }
        }

        return null;
    }
}
