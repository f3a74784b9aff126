using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Partitions;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Storage.Archive;
using PartitionAnswer = Wiber.Node.Api.Kafka.Protocol.ListOffsetsResponse.ListOffsetsPartitionResponse;

namespace Wiber.Node.Api.Kafka;

/// <summary>Finds the offsets at which partitions begin and end, or those of a time.</summary>
internal sealed class OffsetsAnswer(NodeContext node, KafkaCluster cluster)
{
    private const long Latest = -1;
    private const long Earliest = -2;
    private const long HighestTimestamp = -3;

    /// <summary>
    /// The log is searched by the leader's time, and clients ask for the producers'. Their clocks may be ahead of it by so much.
    /// </summary>
    private const long ClockSkewUs = 60_000_000;

    private const long UsPerMs = 1_000;
    private const int ScanBytes = 1024 * 1024;

    public async ValueTask<ListOffsetsResponse> AnswerAsync(ListOffsetsRequest request, KafkaCall call)
    {
        KafkaError refusal = cluster.Leader.IsHere ? await cluster.ConfirmAsync(call.Ended) : KafkaError.None;
        KafkaLeader leader = cluster.Leader;

        // A search by time reads the log, so a partition is searched once. Kafka rejects duplicates too.
        var seen = new HashSet<(string Topic, int Partition)>();
        return new ListOffsetsResponse
        {
            Topics =
            [
                .. request.Topics.Select(topic => new ListOffsetsResponse.ListOffsetsTopicResponse
                {
                    Name = topic.Name,
                    Partitions =
                    [
                        .. topic.Partitions.Select(each => Find(
                            topic.Name,
                            each,
                            leader,
                            seen.Add((topic.Name, each.PartitionIndex)) ? Admit(call, topic.Name, refusal) : KafkaError.InvalidRequest,
                            call.Ended)),
                    ],
                }),
            ],
        };
    }

    /// <summary>
    /// Returns the end of the log that a consumer read under an earlier leader. Committed messages never change, so the log is
    /// truncated only if the cluster was restored or recreated since.
    /// </summary>
    public async ValueTask<OffsetForLeaderEpochResponse> FindEndsAsync(OffsetForLeaderEpochRequest request, KafkaCall call)
    {
        KafkaError refusal = cluster.Leader.IsHere ? await cluster.ConfirmAsync(call.Ended) : KafkaError.None;
        KafkaLeader leader = cluster.Leader;
        return new OffsetForLeaderEpochResponse
        {
            Topics =
            [
                .. request.Topics.Select(topic => new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult
                {
                    Topic = topic.Topic,
                    Partitions = [.. topic.Partitions.Select(each => FindEnd(topic.Topic, each, leader, Admit(call, topic.Topic, refusal)))],
                }),
            ],
        };
    }

    private static KafkaError Admit(KafkaCall call, string topic, KafkaError otherwise) =>
        call.Authorize(ClientAction.DescribeTopic, topic) is not KafkaError.None and var denied ? denied : otherwise;

    private OffsetForLeaderEpochResponse.EpochEndOffset FindEnd(
        string topic, OffsetForLeaderEpochRequest.OffsetForLeaderPartition asked, KafkaLeader leader, KafkaError refusal)
    {
        var answer = new OffsetForLeaderEpochResponse.EpochEndOffset { Partition = asked.Partition };
        refusal = refusal == KafkaError.None ? KafkaCluster.CheckLeader(leader, asked.CurrentLeaderEpoch) : refusal;
        PartitionBounds? bounds = node.Broker.FindBounds(topic, asked.Partition);
        if (refusal != KafkaError.None || bounds is null)
        {
            answer.ErrorCode = (short)(refusal == KafkaError.None ? KafkaError.UnknownTopicOrPartition : refusal);
        }
        else if (asked.LeaderEpoch <= leader.Epoch)
        {
            ClusterHistory history = node.Broker.History;
            try
            {
                answer.EndOffset = asked.LeaderEpoch < 0 || asked.LeaderEpoch >= history.FirstEpoch ? bounds.Value.EndOffset
                    : history.IsParentEpoch(asked.LeaderEpoch) ? node.Broker.FindRestoredEnd(topic, asked.Partition)
                    : bounds.Value.FirstOffset;
                answer.LeaderEpoch = asked.LeaderEpoch;
            }
            catch (ArchiveCorruptException)
            {
                answer.ErrorCode = (short)KafkaError.KafkaStorageError;
            }
        }

        return answer;
    }

    private PartitionAnswer Find(
        string topic, ListOffsetsRequest.ListOffsetsPartition asked, KafkaLeader leader, KafkaError refusal, CancellationToken ended)
    {
        var answer = new PartitionAnswer { PartitionIndex = asked.PartitionIndex, LeaderEpoch = leader.Epoch };
        refusal = refusal == KafkaError.None ? KafkaCluster.CheckLeader(leader, asked.CurrentLeaderEpoch) : refusal;
        if (refusal == KafkaError.None && node.Broker.FindBounds(topic, asked.PartitionIndex) is { } bounds)
        {
            try
            {
                (answer.Offset, answer.Timestamp) = asked.Timestamp switch
                {
                    Latest => (bounds.EndOffset, -1),
                    Earliest => (bounds.FirstOffset, -1),
                    HighestTimestamp => FindLast(topic, asked.PartitionIndex, bounds),
                    _ => FindTime(topic, asked.PartitionIndex, asked.Timestamp, ended),
                };
            }
            catch (ArchiveCorruptException)
            {
                answer.ErrorCode = (short)KafkaError.KafkaStorageError;
            }
        }
        else
        {
            answer.ErrorCode = (short)(refusal == KafkaError.None ? KafkaError.UnknownTopicOrPartition : refusal);
        }

        return answer;
    }

    /// <summary>The last message: the producers' clocks are close enough to one another for it to have the highest time.</summary>
    private (long Offset, long TimestampMs) FindLast(string topic, int partition, PartitionBounds bounds)
    {
        StoredMessage? last = bounds.EndOffset > bounds.FirstOffset
            ? node.Broker.FindMessage(topic, partition, bounds.EndOffset - 1)
            : null;
        return last is { } found ? (found.Offset, StoredRecords.TimestampMs(found.Open(), found.TimestampUs)) : (-1, -1);
    }

    /// <summary>The first message of a time or later; -1 if there is none.</summary>
    private (long Offset, long TimestampMs) FindTime(string topic, int partition, long timestampMs, CancellationToken ended)
    {
        if (timestampMs > StoredRecords.TimestampMsMax)
        {
            return (-1, -1);
        }

        long next = node.Broker.FindOffsetByTime(topic, partition, (timestampMs * UsPerMs) - ClockSkewUs) ?? 0;
        while (!ended.IsCancellationRequested)
        {
            using BatchReadResult read = node.Broker.ReadBatches(topic, partition, next, ScanBytes);
            foreach (StoredBatch batch in read.Batches)
            {
                if (FindIn(batch, timestampMs) is { } found)
                {
                    return found;
                }
            }

            if (read.Status != ReadStatus.Found || read.IsComplete)
            {
                break;
            }

            next = read.NextOffset;
        }

        return (-1, -1);
    }

    private static (long Offset, long TimestampMs)? FindIn(StoredBatch stored, long timestampMs)
    {
        bool opened = MessageBatchReader.TryOpen(stored.Body.Span, out MessageBatchReader batch, out _);
        Invariant.Require(opened);
        long offset = stored.Place.BaseOffset;
        while (batch.MoveNext())
        {
            long foundMs = StoredRecords.TimestampMs(batch.Current, stored.Place.TimestampUs);
            bool isStored = stored.Place.IsStored(batch.Position);
            if (isStored && stored.Place.IsReadable(batch.Position) && foundMs >= timestampMs)
            {
                return (offset, foundMs);
            }

            offset += isStored ? 1 : 0;
        }

        return null;
    }
}
