using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Background.Recovery;

/// <summary>
/// Compares the node's committed entries with those of each new leader, by checksum. Raft compares only terms, which are equal if a
/// reverted node has voted twice. It blocks.
/// </summary>
internal sealed class HistoryCheck(NodeId self, LogStore log, MessageBroker broker, AskPeers ask)
{
    private const int PartitionsMax = 100;

    private Term _checkedTerm;

    /// <summary>Returns null if no conflict is known.</summary>
    public ConflictMark? Run(ReplicaStatus status)
    {
        Member? leader = (status.Conflict?.Leader ?? status.Leader) is { } id && id != self ? status.Membership.Find(id) : null;
        LogIndex last = status.ApplicableEnd.Index;
        if (status.Conflict is null)
        {
            if (leader is null || _checkedTerm == status.Term || Compare(leader, last, status.Term) is not { } isEqual)
            {
                return null;
            }

            _checkedTerm = status.Term;
            if (isEqual)
            {
                return null;
            }
        }

        LogIndex agreed = FindAgreed(leader, status);
        return new ConflictMark(agreed, DescribeOffsets(agreed));
    }

    /// <summary>Returns false only for a proven difference, and null if the leader did not respond as one.</summary>
    private bool? Compare(Member leader, LogIndex index, Term term)
    {
        if (Ask(leader, index) is not { } other || !other.Is(PeerTraits.Leader) || other.Term < term)
        {
            return null;
        }

        LogLink? link = (other.End.Index < index ? Ask(leader, other.End.Index) : other)?.Base?.Link;
        return link is null || log.FindBase(link.Value.Index) is not { } own || own.Link == link;
    }

    private PeerLog? Ask(Member leader, LogIndex index) => ask([leader], new PeerLogRequest(index)).FirstOrDefault(each => each.Id == leader.Id);

    /// <summary>A binary search over the entries that both logs still have. Without an equal one, everything is in doubt.</summary>
    private LogIndex FindAgreed(Member? leader, ReplicaStatus status)
    {
        LogIndex agreed = status.Conflict?.Agreed ?? LogIndex.Zero;
        LogIndex low = LogIndex.Max(log.PreviousIndex, (leader is null ? null : Ask(leader, LogIndex.Zero)?.Start?.Link.Index) ?? LogIndex.MaxValue);
        for (LogIndex end = log.LastIndex.Next; low < end;)
        {
            LogIndex middle = low + ((end - low) / 2);
            if (log.FindBase(middle) is { } own && own.Link == Ask(leader!, middle)?.Base?.Link)
            {
                (agreed, low) = (middle, middle.Next);
            }
            else
            {
                end = middle;
            }
        }

        return agreed;
    }

    private string DescribeOffsets(LogIndex agreed)
    {
        string[] ranges =
        [
            .. broker.ListTopics().SelectMany(topic => topic.Partitions
                .Select(partition => (partition, First: FindFirstOffset(topic.Name, partition, agreed)))
                .Where(each => each.First < each.partition.EndOffset)
                .Select(each => $"{topic.Name}/{each.partition.Partition} offsets {each.First} to {each.partition.EndOffset - 1}")),
        ];
        return (ranges.Length == 0 ? "no applied messages" : string.Join(", ", ranges.Take(PartitionsMax)))
            + (ranges.Length > PartitionsMax ? $", {ranges.Length - PartitionsMax} more partitions" : "")
            + (log.LastIndex > broker.AppliedIndex ? $", and the unapplied log entries up to {log.LastIndex}" : "");
    }

    private long FindFirstOffset(string topic, PartitionMetadata partition, LogIndex agreed)
    {
        try
        {
            return broker.FindOffsetAfter(topic, partition.Partition, agreed);
        }
        catch (ArchiveCorruptException)
        {
            return partition.FirstOffset;
        }
    }
}
