using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Kafka.Transactions;

/// <summary>
/// The offsets of an OffsetFetch with <c>RequireStable</c> that an open transaction may still change. The consumer retries them;
/// otherwise a partition's new owner would repeat the transaction's work.
/// </summary>
internal sealed class UnstableOffsets
{
    private readonly HashSet<(string Group, string? Topic, int Partition)> _staged;
    private readonly string _group;

    /// <summary>Create it before reading the committed offsets, so that a commit in between is not missed.</summary>
    public UnstableOffsets(MessageBroker broker, OffsetFetchRequest request)
    {
        _group = request.GroupId;
        HashSet<string> groups = [.. request.Groups.Select(each => each.GroupId).Append(_group)];
        _staged =
        [
            .. broker.Transactions.FindStaged(groups)
                .Select(each => (each.Group, broker.FindTopicName(each.Partition.Topic), each.Partition.Partition)),
        ];
    }

    public void Mark(OffsetFetchResponse response)
    {
        foreach (OffsetFetchResponse.OffsetFetchResponsePartition partition in response.Topics.SelectMany(
            topic => topic.Partitions.Where(each => IsUnstable(_group, topic.Name, each.PartitionIndex, each.ErrorCode))))
        {
            (partition.ErrorCode, partition.CommittedOffset) = ((short)KafkaError.UnstableOffsetCommit, -1);
        }

        foreach (OffsetFetchResponse.OffsetFetchResponsePartitions partition in response.Groups.SelectMany(
            group => group.Topics.SelectMany(
                topic => topic.Partitions.Where(each => IsUnstable(group.GroupId, topic.Name, each.PartitionIndex, each.ErrorCode)))))
        {
            (partition.ErrorCode, partition.CommittedOffset) = ((short)KafkaError.UnstableOffsetCommit, -1);
        }
    }

    private bool IsUnstable(string group, string topic, int partition, short error) =>
        error == (short)KafkaError.None && _staged.Contains((group, topic, partition));
}
