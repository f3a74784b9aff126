using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Reading;

/// <summary>
/// The values that were current when a read began. Without this snapshot, the read would miss a key that is overwritten meanwhile: the
/// old value is superseded, and the new one is past the read's end. Create it while no entry is being applied.
/// </summary>
internal sealed class CurrentValues(IReadOnlyList<PartitionState> partitions) : IDisposable
{
    private readonly Dictionary<PartitionState, (PartitionBounds Bounds, HashSet<long> Superseded)> _partitions =
        partitions.ToDictionary(each => each, each => (each.Bounds, each.TrackSuperseded()));

    public bool Contains(PartitionState partition, long offset)
    {
        (PartitionBounds bounds, HashSet<long> superseded) = _partitions[partition];
        return offset < bounds.EndOffset && partition.WasCurrent(offset, superseded);
    }

    /// <summary>Ends a result at the snapshot, so that the next page has the later values.</summary>
    public TopicReadResult Limit(TopicReadResult result)
    {
        foreach ((PartitionState partition, (PartitionBounds bounds, _)) in _partitions)
        {
            result.Next[partition.Partition] = Math.Min(result.Next[partition.Partition], bounds.EndOffset);
        }

        return result with
        {
            // Compaction may have removed a value of the snapshot before it was read.
            IsComplete = result.IsComplete && _partitions.All(each => each.Key.RetainsAll(each.Value.Superseded)),
            Through = LogIndex.Min(result.Through, _partitions.Values.Max(each => each.Bounds.LastIndex)),
        };
    }

    public void Dispose()
    {
        foreach ((PartitionState partition, (_, HashSet<long> superseded)) in _partitions)
        {
            partition.StopTracking(superseded);
        }
    }
}
