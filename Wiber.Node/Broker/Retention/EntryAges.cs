using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Retention;

/// <summary>A time that entries had when the node had run for so long.</summary>
/// <param name="TimestampUs">The latest time of any entry then, microseconds since 1970.</param>
/// <param name="SeenUs">A monotonic clock then.</param>
internal readonly record struct SeenTime(long TimestampUs, long SeenUs);

/// <summary>
/// How old entries are at least, whatever their times say. Hybrid time never goes back: after a clock that was an hour ahead is
/// set right, entries are timed an hour ahead until that hour is over. So a node notes when it saw the times that are ahead.
/// Whatever has an earlier time was there by then, and no clock that is set, forth or back, changes that. The time that the node
/// was down is not counted, so an entry may be older than this knows, and never is younger.
/// </summary>
internal sealed class EntryAges
{
    /// <summary>What is known of an age is exact to such a part of it.</summary>
    private const int Precision = 32;

    private const long UsPerMs = 1000;

    private readonly List<SeenTime> _seen;

    /// <param name="seen">What is known already, in the order of the times.</param>
    public EntryAges(IEnumerable<SeenTime> seen) => _seen = [.. seen];

    /// <summary>What is known, in the order of the times.</summary>
    public IReadOnlyList<SeenTime> Seen => _seen;

    /// <summary>There is an entry of this time, and none of a later one.</summary>
    /// <param name="timestampUs">The time of the entry.</param>
    /// <param name="nowUs">The monotonic clock.</param>
    public void Note(long timestampUs, long nowUs)
    {
        if (_seen.Count > 0 && timestampUs <= _seen[^1].TimestampUs)
        {
            return;
        }

        _seen.Add(new SeenTime(timestampUs, nowUs));
        for (int i = _seen.Count - 2; i > 0; i--)
        {
            if ((_seen[i + 1].SeenUs - _seen[i - 1].SeenUs) * Precision <= nowUs - _seen[i + 1].SeenUs)
            {
                _seen.RemoveAt(i);
            }
        }
    }

    /// <summary>
    /// The latest time whose entries are at least so old; the earliest there is if none are, as far as that is known.
    /// </summary>
    /// <param name="ageMs">Milliseconds.</param>
    /// <param name="clockUs">Cluster time, microseconds since 1970; null while that is not known.</param>
    /// <param name="nowUs">The monotonic clock.</param>
    /// <param name="rewinds">Converts cluster time to log time.</param>
    public long FindExpired(long ageMs, long? clockUs, long nowUs, TimeRewinds rewinds = default)
    {
        long ageUs = ageMs * UsPerMs;
        int younger = _seen.FindIndex(each => nowUs - each.SeenUs < ageUs);
        int last = (younger < 0 ? _seen.Count : younger) - 1;
        return Math.Max(last < 0 ? long.MinValue : _seen[last].TimestampUs, rewinds.ToExpired(clockUs - ageUs ?? long.MinValue));
    }

    /// <summary>Forgets what is of no use any more, for no entry is left that is so old.</summary>
    /// <param name="firstUs">The time of the first entry that is left.</param>
    public void Forget(long firstUs) => _seen.RemoveAll(each => each.TimestampUs < firstUs);
}
