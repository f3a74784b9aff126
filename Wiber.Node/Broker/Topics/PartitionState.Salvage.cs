using Wiber.Node.Broker.Indexes;

namespace Wiber.Node.Broker.Topics;

// A lost message is recorded like an aborted one: readers skip it, counts and lag exclude it, and its id can be published again.
internal sealed partial class PartitionState
{
    /// <summary>
    /// Removes the messages of a range that has at least one, and returns the range from the first to the last of them.
    /// </summary>
    public OffsetRange RemoveLost(OffsetRange gap, IPartitionContext state)
    {
        Invariant.Require(!HasOpenTransaction);
        state.Changes.Note(this);
        lock (_gate)
        {
            long first = SkipRemoved(Math.Max(gap.Start, _row.FirstOffset));
            long end = FindFirst(first, gap.End, offset => CountRetained(offset, gap.End) == 0);

            // An offset that is already deleted or aborted must not be subtracted twice.
            var ranges = new OffsetRanges();
            for (long start = first; start < end; start = SkipRemoved(ranges[^1].End))
            {
                ranges.Extend(new OffsetRange(
                    start,
                    FindFirst(start, end, offset => _holes.CountBetween(start, offset + 1) + CountAborted(start, offset + 1) > 0)));
            }

            Abort(ranges, state);
            return new OffsetRange(first, end);
        }
    }

    /// <summary>
    /// Binary search for the offset from which a condition holds; <paramref name="high"/> if there is none before it.
    /// </summary>
    private static long FindFirst(long low, long high, Func<long, bool> holds)
    {
        while (low < high)
        {
            long middle = low + ((high - low) / 2);
            (low, high) = holds(middle) ? (low, middle) : (middle + 1, high);
        }

        return low;
    }
}
