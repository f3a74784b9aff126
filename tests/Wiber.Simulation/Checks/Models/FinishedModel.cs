using Wiber.Client.Api.Groups;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.Simulation.Checks.Models;

/// <summary>
/// Determines how far a topic that deletes finished messages must be trimmed. Jobs keep single messages and records from such trims,
/// so there it follows what the broker removes, and checks that no job needs it.
/// </summary>
internal sealed class FinishedModel(ModelTopics topics, QueueChecker queue)
{
    private readonly List<(ModelTopic Topic, int Partition)> _thinned = [];

    /// <summary>
    /// The first node that applies the entry. A trim does not change its groups, and <see cref="GroupModel"/> and
    /// <see cref="QueueChecker"/> check that no offset is past an unfinished message.
    /// </summary>
    public MessageBroker Broker { get; set; } = null!;

    /// <summary>The messages and records that were removed around those that jobs keep.</summary>
    public int RemovedCount { get; private set; }

    public TrimPartitions Limit(TrimPartitions trim) => new(
    [
        .. from each in trim.Beginnings
           let finished = each with { FirstOffset = Math.Min(each.FirstOffset, FindFinished(each, countsQueue: true)) }
           select queue.Owns(topics.Find(each.Topic))
               ? StopAtJobs(finished, Math.Min(each.FirstOffset, FindFinished(each, countsQueue: false)))
               : finished,
    ]);

    public TrimPartitions Exempt(TrimPartitions trim) => new(
    [
        .. from each in trim.Beginnings
           let topic = topics.Find(each.Topic)
           where topic is not { Config.DeletesFinished: true }
           select topic?.Name.EndsWith(JobOutput.TopicSuffix, StringComparison.Ordinal) == true ? StopAtJobs(each, each.FirstOffset) : each,
    ]);

    /// <summary>Learns which single messages an entry has removed.</summary>
    public void Follow(LogIndex index)
    {
        foreach ((TopicPartition id, long offset) in queue.ListExpiredLetters())
        {
            if (topics.Find(id.Topic) is { } letters && Broker.IsDeleted(letters.Name, id.Topic, id.Partition, offset))
            {
                letters.Partitions[id.Partition].Delete(index, offset);
            }
        }

        _thinned.RemoveAll(each => each.Topic.DeletedAt is not null);
        foreach ((ModelTopic topic, int number) in _thinned)
        {
            ModelPartition partition = topic.Partitions[number];
            bool hasFewer = Broker.FindTopic(topic.Name)!.Partitions[number].MessageCount < partition.MessageCountAt(index);
            for (long offset = partition.FirstOffset; hasFewer && offset < partition.ThinnedBefore; offset++)
            {
                if (!partition.IsHole(offset) && Broker.IsDeleted(topic.Name, topic.Number, number, offset))
                {
                    queue.CheckRemovable(index, new JobId(new TopicPartition(topic.Number, number), offset));
                    partition.Delete(index, offset);
                    RemovedCount++;
                }
            }
        }
    }

    /// <summary>Ends a trim at the first message that a job keeps, and allows the removal of single messages up to an offset.</summary>
    private PartitionBeginning StopAtJobs(PartitionBeginning wanted, long thinnedBefore)
    {
        if (topics.Find(wanted.Topic) is not { } topic || topic.FindPartition(wanted.Partition) is not { } partition)
        {
            return wanted;
        }

        long first = Math.Min(wanted.FirstOffset, Broker.FindBounds(topic.Name, wanted.Partition)!.Value.FirstOffset);
        for (long offset = partition.FirstOffset; offset < first; offset++)
        {
            if (!partition.IsHole(offset))
            {
                queue.CheckRemovable(Broker.AppliedIndex, new JobId(new TopicPartition(topic.Number, wanted.Partition), offset));
            }
        }

        partition.ThinnedBefore = Math.Max(partition.ThinnedBefore, Math.Min(thinnedBefore, partition.StableOffset));
        if (!_thinned.Contains((topic, wanted.Partition)))
        {
            _thinned.Add((topic, wanted.Partition));
        }

        return wanted with { FirstOffset = first };
    }

    private long FindFinished(PartitionBeginning wanted, bool countsQueue)
    {
        var id = new TopicPartition(wanted.Topic, wanted.Partition);
        return topics.Find(id.Topic) is not { Config.DeletesFinished: true } topic ? 0 : Broker.Groups.ListNames()
            .Select(name => Broker.Groups.DescribeGroup(name)!)
            .Where(group => group.Partitions.Any(each => each.Partition.Topic == id.Topic)
                || (group.Kind != GroupKind.Kafka && group.Members.Any(each => each.Member.Topics.Contains(topic.Name))))
            .Select(group => group.Name == QueueChecker.Name && !countsQueue
                ? long.MaxValue
                : group.Partitions.FirstOrDefault(each => each.Partition == id)?.Committed?.Offset ?? 0)
            .DefaultIfEmpty()
            .Min();
    }
}
