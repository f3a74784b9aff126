using System.Collections.Concurrent;
using Wiber.Client.Messages;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Storage.Archive;
using static Wiber.Node.Api.Kafka.Protocol.ListOffsetsResponse;

namespace Wiber.Node.Api.Kafka;

/// <summary>Finds the offsets at which partitions begin and end, or those of a time.</summary>
internal sealed class OffsetsHandler(MessageBroker broker, KafkaCluster cluster)
{
    private const long Latest = -1;
    private const long Earliest = -2;
    private const long HighestTimestamp = -3;

    private const sbyte ReadCommitted = 1;

    private const long UsPerMs = 1_000;
    private const int ScanBytes = 1024 * 1024;

    /// <summary>By topic number. Only the first search reads all of a backfilled partition.</summary>
    private readonly ConcurrentDictionary<(int Topic, int Partition), HighestSearch> _highest = new();

    public async ValueTask<ListOffsetsResponse> AnswerAsync(ListOffsetsRequest request, KafkaCall call)
    {
        KafkaError refusal = await cluster.ConfirmLeaderAsync(call.Ended);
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
                            request.IsolationLevel == ReadCommitted,
                            leader,
                            seen.Add((topic.Name, each.PartitionIndex)) ? Admit(call, topic.Name, refusal)
                                : KafkaError.InvalidRequest,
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
        KafkaError refusal = await cluster.ConfirmLeaderAsync(call.Ended);
        KafkaLeader leader = cluster.Leader;
        return new OffsetForLeaderEpochResponse
        {
            Topics =
            [
                .. request.Topics.Select(topic => new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult
                {
                    Topic = topic.Topic,
                    Partitions = [.. topic.Partitions.Select(
                        each => FindEnd(topic.Topic, each, leader, Admit(call, topic.Topic, refusal)))],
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
        PartitionBounds? bounds = broker.FindBounds(topic, asked.Partition);
        if (refusal != KafkaError.None || bounds is null)
        {
            answer.ErrorCode = (short)(refusal == KafkaError.None ? KafkaError.UnknownTopicOrPartition : refusal);
        }
        else if (asked.LeaderEpoch <= leader.Epoch)
        {
            ClusterHistory history = broker.History;
            try
            {
                answer.EndOffset = history.IsParentEpoch(asked.LeaderEpoch) ? broker.FindRestoredEnd(topic, asked.Partition)
                    : history.IsLostEpoch(asked.LeaderEpoch) ? bounds.Value.FirstOffset
                    : bounds.Value.HighWatermark;
                answer.LeaderEpoch = asked.LeaderEpoch;
            }
            catch (ArchiveCorruptException)
            {
                answer.ErrorCode = (short)KafkaError.KafkaStorageError;
            }
        }

        return answer;
    }

    private ListOffsetsPartitionResponse Find(
        string topic,
        ListOffsetsRequest.ListOffsetsPartition asked,
        bool isStableEnd,
        KafkaLeader leader,
        KafkaError refusal,
        CancellationToken ended)
    {
        var answer = new ListOffsetsPartitionResponse { PartitionIndex = asked.PartitionIndex, LeaderEpoch = leader.Epoch };
        refusal = refusal == KafkaError.None ? KafkaCluster.CheckLeader(leader, asked.CurrentLeaderEpoch) : refusal;
        if (refusal == KafkaError.None && broker.FindBounds(topic, asked.PartitionIndex) is { } bounds)
        {
            try
            {
                (answer.Offset, answer.Timestamp) = asked.Timestamp switch
                {
                    Latest => (isStableEnd ? bounds.EndOffset : bounds.HighWatermark, -1),
                    Earliest => (bounds.FirstOffset, -1),
                    HighestTimestamp => FindHighest(topic, asked.PartitionIndex, ended),
                    _ => FindTime(topic, asked.PartitionIndex, asked.Timestamp, bounds.EndOffset, ended),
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

    /// <summary>The first message with the highest timestamp; -1 if there is none.</summary>
    private (long Offset, long TimestampMs) FindHighest(string topic, int partition, CancellationToken ended)
    {
        TopicCursor ends = broker.FindEnd(topic, partition);
        if (ends.TopicNumber is not { } number)
        {
            return (-1, -1);
        }

        long end = ends[partition];
        bool hasLogTimestamps = HasLogTimestamps(topic);
        if (!_highest.TryGetValue((number, partition), out HighestSearch known)
            || known.HasLogTimestamps != hasLogTimestamps
            || broker.FindMessage(topic, partition, known.Found.Offset) is null)
        {
            known = new HighestSearch((-1, -1), End: 0, hasLogTimestamps);
        }

        // The highest timestamp is at least that of the last message, which limits the search.
        long lastMs = broker.ReadLast(topic, partition, 1, 1).Messages is [var last] && last.Offset < end
            ? StoredRecords.TimestampMs(last.Open(), last.TimestampUs, hasLogTimestamps)
            : 0;
        (long Offset, long TimestampMs) found = Scan(topic, partition, lastMs, (known.End, end), ended)
            .Aggregate(known.Found, (highest, each) => each.TimestampMs > highest.TimestampMs ? each : highest);
        if (found.Offset >= 0)
        {
            // Only deleted topics can take the count past this limit.
            if (_highest.Count > BrokerLimits.PartitionsMax)
            {
                _highest.Clear();
            }

            _highest[(number, partition)] = new HighestSearch(found, end, hasLogTimestamps);
        }

        return found;
    }

    /// <summary>The first message of a time or later; -1 if there is none.</summary>
    private (long Offset, long TimestampMs) FindTime(
        string topic, int partition, long timestampMs, long end, CancellationToken ended) =>
        timestampMs > StoredRecords.TimestampMsMax
            ? (-1, -1)
            : Scan(topic, partition, Math.Max(timestampMs, 0), (0, end), ended).FirstOrDefault((-1, -1));

    /// <summary>Returns the messages with at least this timestamp in a range of offsets.</summary>
    private IEnumerable<(long Offset, long TimestampMs)> Scan(
        string topic, int partition, long timestampMs, (long From, long To) within, CancellationToken ended) =>
        broker.FindSearchRanges(topic, partition, timestampMs * UsPerMs).SelectMany(range => ScanRange(
            topic, partition, timestampMs, (Math.Max(range.From, within.From), Math.Min(range.To, within.To)), ended));

    private IEnumerable<(long Offset, long TimestampMs)> ScanRange(
        string topic, int partition, long timestampMs, (long From, long To) range, CancellationToken ended)
    {
        bool hasLogTimestamps = HasLogTimestamps(topic);
        (long next, long end) = range;
        while (next < end)
        {
            ended.ThrowIfCancellationRequested();
            using BatchReadResult read = broker.ReadBatches(topic, partition, next, ScanBytes);
            foreach ((long Offset, long TimestampMs) found
                in read.Batches.SelectMany(batch => ReadTimes(batch, hasLogTimestamps)))
            {
                if (found.TimestampMs >= timestampMs && found.Offset < end)
                {
                    yield return found;
                }
            }

            next = read.IsComplete ? end : read.NextOffset;
        }
    }

    private bool HasLogTimestamps(string topic) => broker.FindConfig(topic)?.Kafka.IsLogAppendTime ?? false;

    private static List<(long Offset, long TimestampMs)> ReadTimes(StoredBatch stored, bool hasLogTimestamps)
    {
        bool opened = MessageBatchReader.TryOpen(stored.Body.Span, out MessageBatchReader batch, out _);
        Invariant.Require(opened);
        var times = new List<(long Offset, long TimestampMs)>(batch.Count);
        long offset = stored.Place.BaseOffset;
        while (batch.MoveNext())
        {
            bool isStored = stored.Place.IsStored(batch.Position);
            if (isStored && stored.Place.IsReadable(batch.Position))
            {
                times.Add((offset, StoredRecords.TimestampMs(batch.Current, stored.Place.TimestampUs, hasLogTimestamps)));
            }

            offset += isStored ? 1 : 0;
        }

        return times;
    }

    /// <summary>The first message with the highest timestamp before an end offset.</summary>
    private readonly record struct HighestSearch((long Offset, long TimestampMs) Found, long End, bool HasLogTimestamps);
}
