using System.Collections;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Topics;

/// <summary>Describes a partition each time that it is accessed. The count is fixed.</summary>
internal sealed class LazyPartitionList(IReadOnlyList<PartitionState> partitions) : IReadOnlyList<PartitionDescription>
{
    public int Count => partitions.Count;

    public PartitionDescription this[int index] => partitions[index].Describe();

    public IEnumerator<PartitionDescription> GetEnumerator() => partitions.Select(partition => partition.Describe()).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
