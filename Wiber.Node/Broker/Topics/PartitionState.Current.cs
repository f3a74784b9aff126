using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Topics;

// The partition's part of CurrentValues: each read in flight has a set of the values that were superseded since it began.
internal sealed partial class PartitionState
{
    private HashSet<long>[] _supersededSets = [];

    public HashSet<long> TrackSuperseded()
    {
        lock (_gate)
        {
            _supersededSets = [.. _supersededSets, []];
            return _supersededSets[^1];
        }
    }

    public void StopTracking(HashSet<long> superseded)
    {
        lock (_gate)
        {
            _supersededSets = Array.FindAll(_supersededSets, each => each != superseded);
        }
    }

    public bool WasCurrent(long offset, HashSet<long> superseded)
    {
        lock (_gate)
        {
            // A stream that outlives compaction must not skip the later messages.
            return offset >= _row.Unindexed?.From || _live?.IsCurrent(offset) is true || superseded.Contains(offset);
        }
    }

    public bool RetainsAll(HashSet<long> superseded)
    {
        lock (_gate)
        {
            return superseded.All(offset => _live!.IsVisible(offset));
        }
    }

    private LiveBlock? SupersedeLive(KeyPlace message)
    {
        LiveBlock? block = _live!.Supersede(message);
        if (block is not null && !message.IsTombstone)
        {
            foreach (HashSet<long> superseded in _supersededSets)
            {
                superseded.Add(message.Offset);
            }
        }

        return block;
    }
}
