using System.Collections;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Topics;

/// <summary>Describes a partition each time that it is accessed. The count is fixed.</summary>
internal sealed class LazyPartitionList(IReadOnlyList<PartitionState> partitions) : IReadOnlyList<PartitionMetadata>
{
    public int Count => partitions.Count;

    public PartitionMetadata this[int index] => partitions[index].Describe();

    public IEnumerator<PartitionMetadata> GetEnumerator() => partitions.Select(partition => partition.Describe()).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
