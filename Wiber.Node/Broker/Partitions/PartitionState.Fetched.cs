namespace Wiber.Node.Broker.Partitions;

// Which messages this node has served. This is neither replicated nor stored, so it can only be the input of a proposal.
internal sealed partial class PartitionState
{
    private long _fetchedEnd;

    /// <summary>Records a fetch. It counts only if all earlier messages were fetched or removed.</summary>
    public void NoteFetched(long from, long to)
    {
        long end = Volatile.Read(ref _fetchedEnd);
        while (to > end && (from <= end || from <= Bounds.FirstOffset) && Interlocked.CompareExchange(ref _fetchedEnd, to, end) != end)
        {
            end = Volatile.Read(ref _fetchedEnd);
        }
    }

    /// <summary>Whether this node has served every retained message before an offset.</summary>
    public bool WasFetchedBefore(long offset) =>
        Volatile.Read(ref _fetchedEnd) is var end && (offset <= end || CountRetained(end, offset) == 0);
}
