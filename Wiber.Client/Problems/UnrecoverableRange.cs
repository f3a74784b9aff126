namespace Wiber.Client.Problems;

/// <summary>Offsets that are corrupt on every member, including <paramref name="Last"/>.</summary>
internal sealed record UnrecoverableRange(string Topic, int Partition, long First, long Last)
{
    /// <summary>
    /// Intersects the members' corrupt blocks, whose boundaries can differ. A member that does not respond may have an intact copy of
    /// everything.
    /// </summary>
    public static UnrecoverableRange[] FindAll(ClusterStatus status) => status.Nodes
        .Where(node => node.Member != false)
        .Select(node => (node.Storage?.CorruptOffsets ?? [])
            .Select(block => new UnrecoverableRange(block.Topic, block.Partition, block.FirstOffset, block.LastOffset ?? block.FirstOffset))
            .ToArray())
        .DefaultIfEmpty([])
        .Aggregate(Intersect);

    /// <summary>Returns the argument of <c>wiber reclaim --accept-loss</c>.</summary>
    public override string ToString() => $"{Topic}/{Partition}:{First}-{Last}";

    private static UnrecoverableRange[] Intersect(UnrecoverableRange[] left, UnrecoverableRange[] right) =>
    [
        .. from one in left
           join other in right on (one.Topic, one.Partition) equals (other.Topic, other.Partition)
           where one.First <= other.Last && other.First <= one.Last
           select one with { First = Math.Max(one.First, other.First), Last = Math.Min(one.Last, other.Last) },
    ];
}
