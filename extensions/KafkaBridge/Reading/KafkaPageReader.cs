using System.Threading.Channels;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Client.Api;
using Wiber.Kafka.Topics;

namespace Wiber.Kafka.Reading;

/// <summary>Reads messages of some partitions, those of a partition in order, and among partitions by their times.</summary>
internal sealed class KafkaPageReader(KafkaConnection kafka, TopicOffsets offsets, FeedPool feeds)
{
    /// <summary>What is looked through for one answer, however little matches.</summary>
    private const long LookedBytesMax = 32 << 20;

    /// <summary>What a message counts for beside its payload, so that small ones come to an end, too.</summary>
    private const int MessageBytes = 64;

    /// <summary>How long to look through messages: who asked waits three seconds for an answer, and goes on from there.</summary>
    private static readonly TimeSpan LookTime = TimeSpan.FromSeconds(1);

    /// <summary>Reads a page.</summary>
    /// <param name="ranges">Where to read.</param>
    /// <param name="wanted">What of it, and how much.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="BridgeProblem">The cluster does not answer, or refuses.</exception>
    public async Task<Page> ReadAsync(IReadOnlyList<PartitionRange> ranges, PageLimits wanted, CancellationToken cancellationToken)
    {
        var changes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
        var rented = new List<PartitionFeed>(ranges.Count);
        try
        {
            foreach (PartitionRange range in ranges)
            {
                PartitionFeed feed = feeds.Rent(range.Partition, range.From);
                rented.Add(feed);
                feed.Changed = changes.Writer;
                feed.NoteEnd(range.Until == long.MaxValue ? 0 : range.Until);
            }

            return await ReadAsync(rented, ranges, wanted, changes.Reader, cancellationToken);
        }
        finally
        {
            foreach (PartitionFeed feed in rented)
            {
                feeds.Return(feed);
            }
        }
    }

    private async Task<Page> ReadAsync(
        List<PartitionFeed> rented,
        IReadOnlyList<PartitionRange> ranges,
        PageLimits wanted,
        ChannelReader<bool> changes,
        CancellationToken cancellationToken)
    {
        var found = new List<StoredRecord>();
        (long bytes, long looked, long start) = (0, 0, Environment.TickCount64);
        long lookedCount = 0;
        bool isComplete = false;
        bool isEndSure = wanted.Wait > TimeSpan.Zero || !rented.Exists(each => each.IsUsed);
        long? lookingSince = null;
        while (found.Count < wanted.CountMax && bytes < wanted.BytesMax && looked < LookedBytesMax
            && lookedCount < wanted.LookedMax
            && !(Environment.TickCount64 - lookingSince > LookTime.TotalMilliseconds))
        {
            (PartitionFeed? next, ConsumeResult<byte[], byte[]>? record, bool isKnown) = FindNext(rented, ranges);
            if (isKnown && next is not null)
            {
                next.Take();
                long size = record!.Message.Value?.Length ?? 0;
                looked += size + MessageBytes;
                lookedCount++;
                lookingSince ??= Environment.TickCount64;
                var stored = new StoredRecord(record);
                if (wanted.Filter?.Matches(stored) != false)
                {
                    found.Add(stored);
                    bytes += size;
                }

                continue;
            }

            if (isKnown && !isEndSure)
            {
                // What was published a moment ago may not have come yet to a feed that was idle.
                isEndSure = true;
                IReadOnlyDictionary<TopicPartition, long> ends =
                    await offsets.FindAsync([.. rented.Select(each => each.Partition)], OffsetSpec.Latest());
                rented.ForEach(each => each.NoteEnd(ends[each.Partition]));
                continue;
            }

            TimeSpan passed = TimeSpan.FromMilliseconds(Environment.TickCount64 - start);
            TimeSpan patience = isKnown && found.Count == 0 ? wanted.Wait : isKnown ? TimeSpan.Zero : KafkaTimes.Answer;
            if (passed >= patience || !await WaitAsync(changes, patience - passed, cancellationToken))
            {
                isComplete = isKnown;
                if (!isKnown && found.Count == 0 && looked == 0)
                {
                    start = rented.Exists(feed => feed.Consumer.Transfers.IsTransferring)
                        ? Environment.TickCount64
                        : throw BridgeProblem.Silent(kafka);
                    continue;
                }

                break;
            }
        }

        return new Page(found, [.. rented.Select(each => new TopicPartitionOffset(each.Partition, each.Next))], isComplete)
        {
            End = rented.Count == 1 ? Math.Max(rented[0].Next, rented[0].Consumer.FindEnd(rented[0])) : 0,
            Looked = lookedCount,
        };
    }

    /// <summary>The earliest message; nothing if all are at their ends, or one of them is not known yet.</summary>
    private (PartitionFeed? Feed, ConsumeResult<byte[], byte[]>? Record, bool IsKnown) FindNext(
        List<PartitionFeed> rented, IReadOnlyList<PartitionRange> ranges)
    {
        (PartitionFeed? Feed, ConsumeResult<byte[], byte[]>? Record) earliest = default;
        bool isKnown = true;
        for (int i = 0; i < rented.Count; i++)
        {
            if (rented[i].Fault is { } fault)
            {
                throw BridgeProblem.Of(fault, kafka);
            }

            FeedState state = rented[i].Look(ranges[i].Until, out ConsumeResult<byte[], byte[]>? record);
            isKnown &= state != FeedState.Unknown;
            if (state == FeedState.Message
                && (earliest.Record is null || StoredRecord.TimeMsOf(record!) < StoredRecord.TimeMsOf(earliest.Record)))
            {
                earliest = (rented[i], record);
            }
        }

        return (earliest.Feed, earliest.Record, isKnown);
    }

    private static async Task<bool> WaitAsync(ChannelReader<bool> changes, TimeSpan patience, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(patience);
        try
        {
            await changes.ReadAsync(timeout.Token);
            return true;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }
}

/// <summary>A part of a partition.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="From">The first offset.</param>
/// <param name="Until">The offset behind the last.</param>
internal readonly record struct PartitionRange(TopicPartition Partition, long From, long Until = long.MaxValue);

/// <summary>What an answer is to have.</summary>
internal sealed record PageLimits
{
    public required int CountMax { get; init; }

    /// <summary>Bytes of payloads; one message is answered even if it is larger.</summary>
    public long BytesMax { get; init; } = 8 << 20;

    /// <summary>How many messages to look at, whether or not they match.</summary>
    public long LookedMax { get; init; } = long.MaxValue;

    /// <summary>Which messages; null for all.</summary>
    public RecordFilter? Filter { get; init; }

    /// <summary>How long to wait for a message if there is none.</summary>
    public TimeSpan Wait { get; init; }
}

/// <summary>Messages of an answer.</summary>
/// <param name="Records">The messages.</param>
/// <param name="Next">Where to read on in each partition.</param>
/// <param name="IsComplete">Whether there was nothing more to look at.</param>
internal sealed record Page(IReadOnlyList<StoredRecord> Records, IReadOnlyList<TopicPartitionOffset> Next, bool IsComplete)
{
    /// <summary>Of one partition: where it ends, as far as that is known.</summary>
    public long End { get; init; }

    /// <summary>Where to go on backwards; null if there is nothing before these.</summary>
    public string? Before { get; init; }

    /// <summary>How many messages were looked at, including those that did not match.</summary>
    public long Looked { get; init; }

    /// <summary>Keeps the first records, and leaves the others to the next forward read.</summary>
    public Page TakeFirst(int count) => count == Records.Count ? this : this with
    {
        Records = [.. Records.Take(count)],
        Next =
        [
            .. Next.Select(next => new TopicPartitionOffset(
                next.TopicPartition,
                Records.Skip(count).FirstOrDefault(each => each.Partition == next.Partition)?.Offset ?? next.Offset.Value)),
        ],
        IsComplete = false,
    };

    /// <summary>Keeps the last records, and leaves the others to the next backward read.</summary>
    public Page TakeLast(int count)
    {
        if (count == Records.Count)
        {
            return this;
        }

        TopicPosition before = Before is null ? new TopicPosition() : TopicPosition.Parse(Before);
        foreach (StoredRecord left in Records.SkipLast(count))
        {
            before[left.Partition] = left.Offset + 1;
        }

        return this with { Records = [.. Records.TakeLast(count)], Before = before.ToString() };
    }
}
