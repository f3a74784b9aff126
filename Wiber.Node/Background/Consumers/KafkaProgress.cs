using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;

namespace Wiber.Node.Background.Consumers;

/// <summary>
/// Finds stalled Kafka groups. Kafka consumers report no failures, so the evidence is an assigned partition with lag whose committed
/// offset stays the same. A partition without a commit is exempt, because its consumer may store its position elsewhere.
/// </summary>
internal sealed class KafkaProgress
{
    public const long StalledMs = WorkProblem.StalledMinutes * TimeSpan.MillisecondsPerMinute;

    /// <summary>When each position with lag was first and last seen with a consumer.</summary>
    private Dictionary<Position, (long FirstMs, long LastMs)> _positions = [];

    /// <summary>The groups to check even without members, because a consumer that crashes at a message is away until it restarts.</summary>
    public IEnumerable<string> Watched => _positions.Keys.Select(position => position.Group);

    public string[] FindStalled(IEnumerable<GroupMetadata> groups, long nowMs)
    {
        Dictionary<Position, (long FirstMs, long LastMs)> positions = [];
        foreach (GroupMetadata group in groups.Where(each => each.Kind == GroupKind.Kafka))
        {
            foreach (GroupPartitionDescription partition in group.Partitions.Where(each => each.Committed is not null && each.Lag > each.Blocked))
            {
                var position = new Position(group.Name, partition.Partition, partition.Committed!.Value.Offset);
                bool isKnown = _positions.TryGetValue(position, out (long FirstMs, long LastMs) seen);
                if (partition.Ownership is not null)
                {
                    positions[position] = (isKnown ? seen.FirstMs : nowMs, nowMs);
                }
                else if (isKnown && nowMs - seen.LastMs < StalledMs)
                {
                    positions[position] = seen;
                }
            }
        }

        _positions = positions;
        return [.. positions.Where(each => each.Value.LastMs - each.Value.FirstMs >= StalledMs).Select(each => each.Key.Group).Distinct()];
    }

    private readonly record struct Position(string Group, TopicPartition Partition, long Offset);
}
