using Wiber.Client.Backups;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;

namespace Wiber.Node.Background.Salvaging;

/// <summary>Finds the lost messages by comparison: the state has them, and the salvaged archive does not.</summary>
internal sealed class LossTally(AppliedState state)
{
    private readonly Dictionary<PartitionState, long> _ends = [];
    private readonly List<(PartitionState Partition, OffsetRange Range)> _gaps = [];

    /// <summary>Records a surviving entry. The entries of a partition must arrive in order.</summary>
    public void Add(PartitionState partition, ArchivedEntry entry)
    {
        long start = entry.BaseOffset;
        foreach (long end in entry.RemovedOffsets.Append(entry.EndOffset))
        {
            if (start < end)
            {
                Add(partition, start, end);
            }

            start = end + 1;
        }
    }

    /// <summary>Removes the lost messages from the state, and lists them.</summary>
    /// <param name="isEndUnknown">Whether entries after the state may have existed, with messages for any partition.</param>
    public List<LostOffsets> RemoveLost(bool isEndUnknown)
    {
        var lost = new List<LostOffsets>();
        ILookup<PartitionState, OffsetRange> gaps = _gaps.ToLookup(gap => gap.Partition, gap => gap.Range);
        foreach (PartitionState partition in state.Topics.ToArray().SelectMany(topic => topic.Partitions))
        {
            foreach (OffsetRange gap in gaps[partition].Append(new OffsetRange(_ends.GetValueOrDefault(partition), partition.EndOffset)))
            {
                if (partition.CountRetained(gap.Start, gap.End) is > 0 and var count)
                {
                    OffsetRange removed = partition.RemoveLost(gap, state);
                    lost.Add(new LostOffsets(partition.TopicName, partition.Partition, removed.Start, removed.End - 1, count));
                }
            }

            if (isEndUnknown)
            {
                lost.Add(new LostOffsets(partition.TopicName, partition.Partition, partition.EndOffset, null, null));
            }
        }

        return lost;
    }

    private void Add(PartitionState partition, long start, long end)
    {
        long expected = _ends.GetValueOrDefault(partition);
        if (start < expected || end > partition.EndOffset)
        {
            throw new BackupException(
                $"cannot salvage: offset {start} of {partition.TopicName}/{partition.Partition} does not match the state store; "
                + "check that all files are from the same cluster");
        }

        if (partition.CountRetained(expected, start) > 0)
        {
            _gaps.Add((partition, new OffsetRange(expected, start)));
        }

        _ends[partition] = end;
    }
}
