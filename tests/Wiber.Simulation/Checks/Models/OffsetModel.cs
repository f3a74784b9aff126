using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>
/// Says where each partition must begin after a trim.
/// </summary>
internal sealed class OffsetModel(ModelTopics topics)
{
    private readonly Timeline<LogIndex> _reclaims = new(LogIndex.Zero);

    /// <summary>How many trims took something away.</summary>
    public int Trims { get; private set; }

    /// <summary>Topics let go of what they need not keep.</summary>
    public Expectation Apply(LogIndex index, TrimPartitions trim)
    {
        foreach (PartitionBeginning beginning in trim.Beginnings)
        {
            if (topics.Find(beginning.Topic)?.FindPartition(beginning.Partition) is { } partition)
            {
                partition.BeginAt(index, Math.Min(beginning.FirstOffset, partition.StableOffset));
            }
        }

        return Trimmed();
    }

    public Expectation Apply(LogIndex index, CompactPartitions compaction)
    {
        foreach (CompactionStep step in compaction.Steps)
        {
            topics.Find(step.Topic)?.FindPartition(step.Partition)?.Keys.Compact(index, step.CompactBefore, step.ExpireBefore);
        }

        return new Expectation(ApplyStatus.Trimmed);
    }

    public Expectation Apply(LogIndex index, IndexKeys chunk)
    {
        ModelTopic? topic = topics.Find(chunk.Topic);
        topic?.FindPartition(chunk.Partition)?.Keys.Apply(index, chunk);
        return new Expectation(ApplyStatus.Advanced, topic);
    }

    /// <summary>A reclaim removes every superseded message.</summary>
    public Expectation Reclaim(LogIndex index)
    {
        _reclaims.Set(index, index);
        foreach (ModelPartition partition in topics.Present.SelectMany(topic => topic.Partitions))
        {
            partition.Keys.Compact(index, partition.EndOffset, 0);
        }

        return new Expectation(ApplyStatus.Advanced);
    }

    /// <summary>The last reclaim as of an entry.</summary>
    public LogIndex ReclaimAt(LogIndex index) => _reclaims.At(index);

    private Expectation Trimmed()
    {
        Trims++;
        return new Expectation(ApplyStatus.Trimmed);
    }
}
