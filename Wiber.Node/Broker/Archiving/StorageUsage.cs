using System.Text;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Broker.Archiving;

/// <summary>The space that each topic takes in the log and the archive of this node, estimated from their indexes.</summary>
/// <param name="Topics">The usage of each topic, by its number.</param>
/// <param name="PartitionCount">The number of partitions, to which the cost of measuring is proportional.</param>
internal sealed record StorageUsage(IReadOnlyDictionary<int, SpaceUsage> Topics, int PartitionCount)
{
    /// <param name="topics">The topics.</param>
    /// <param name="log">The usage of the log.</param>
    /// <param name="archive">The usage of the archive.</param>
    public static StorageUsage Measure(TopicState[] topics, LogUsage log, ArchiveUsage archive)
    {
        Dictionary<int, SpaceUsage> usage = [];
        foreach (IGrouping<uint, TopicState> sameTag in topics.GroupBy(TagOf))
        {
            TopicLogBytes tagged = log.Topics.GetValueOrDefault(sameTag.Key);
            (TopicState Topic, long Live)[] measured =
            [
                .. sameTag.Select(topic =>
                    (topic, Math.Min(EstimateLive(topic, archive.Through), tagged.Unarchived + log.UncheckedBytes))),
            ];
            long dead = Math.Max(0, tagged.All - measured.Sum(each => each.Live));
            foreach ((TopicState topic, long live) in measured)
            {
                // The tag also matches a deleted topic of the same name, and rarely another topic.
                long ownDead = Math.Clamp(topic.Partitions.Sum(partition => partition.ToRow().RecordBytes) - live, 0, dead);
                dead -= ownDead;
                usage[topic.Number] = new SpaceUsage(live + ownDead, live) + archive.Topics.GetValueOrDefault(topic.Number);
            }
        }

        return new StorageUsage(usage, topics.Sum(topic => topic.Partitions.Count));
    }

    private static uint TagOf(TopicState topic) => EntryTag.TopicOf(EntryTag.Of(Encoding.UTF8.GetBytes(topic.Name), 0));

    private static long EstimateLive(TopicState topic, LogIndex after) =>
        topic.Partitions.Sum(partition => partition.EstimateLiveBytes(after));
}
