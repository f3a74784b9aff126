using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Client.Api;
using Wiber.Kafka.Topics;

namespace Wiber.Kafka.Reading;

/// <summary>Finds the last messages of some partitions that match: looks at their ends, and further and further in front of them.</summary>
internal sealed class LastReader(TopicOffsets offsets, KafkaPageReader pages)
{
    /// <summary>How many messages are looked through for one answer.</summary>
    private const int LookedMax = 100_000;

    /// <summary>Where only some match.</summary>
    private const int FirstStepMin = 500;

    /// <summary>A window may hold this many records, however few are wanted.</summary>
    private const int WindowRecordsMin = 2_000;

    /// <summary>How long to look further back: who asked waits three seconds for an answer, and goes on from there.</summary>
    private static readonly TimeSpan LookTime = TimeSpan.FromSeconds(1);

    /// <param name="partitions">Where to look.</param>
    /// <param name="wanted">What, and how many.</param>
    /// <param name="before">Where to begin, as an answer gave it; null for the ends.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<Page> ReadAsync(
        IReadOnlyList<TopicPartition> partitions, PageLimits wanted, string? before, CancellationToken cancellationToken)
    {
        IReadOnlyDictionary<TopicPartition, long> firsts = await offsets.FindAsync(partitions, OffsetSpec.Earliest());
        IReadOnlyDictionary<TopicPartition, long> ends = await offsets.FindAsync(partitions, OffsetSpec.Latest());
        (string? cursor, SearchWindow? resumed) = before is null ? default : SearchWindow.Split(before);
        TopicPosition? from = cursor is null ? null : TopicPosition.Parse(cursor);
        Dictionary<TopicPartition, long> until = partitions.ToDictionary(each => each, each => from?[each.Partition] ?? ends[each]);
        var found = new List<StoredRecord>();
        long windowMin = Math.Max(wanted.CountMax, wanted.Filter is null ? 1 : FirstStepMin);
        SearchWindow window = resumed ?? new SearchWindow(windowMin);
        (long looked, long start) = (0, Environment.TickCount64);
        while (found.Count < wanted.CountMax && looked < LookedMax && Environment.TickCount64 - start < LookTime.TotalMilliseconds
            && partitions.Any(each => until[each] > firsts[each]))
        {
            PartitionRange[] ranges =
                [.. partitions.Select(
                    each => new PartitionRange(each, Math.Max(firsts[each], until[each] - window.Offsets), until[each]))];
            long lookedMax = Math.Max(WindowRecordsMin, 2 * ((windowMin * partitions.Count) + looked));
            if (await ReadAllAsync(ranges, wanted.Filter, lookedMax, cancellationToken) is not { } page)
            {
                window = window.Narrow(windowMin);
                continue;
            }

            looked += page.Looked;
            found.InsertRange(0, page.Records);
            foreach (PartitionRange range in ranges)
            {
                until[range.Partition] = range.From;
            }

            window = window.Advance(windowMin, wasEmpty: page.Looked == 0);
        }

        StoredRecord[] last = [.. found.TakeLast(wanted.CountMax)];
        foreach (TopicPartition partition in partitions)
        {
            // What was found and does not fit is for the next answer.
            StoredRecord[] own = [.. found.Where(each => each.Partition == partition.Partition)];
            long? firstAnswered = last.Where(each => each.Partition == partition.Partition).Min(each => (long?)each.Offset);
            long? lastLeft = own.Where(each => !last.Contains(each)).Max(each => (long?)each.Offset);
            until[partition] = lastLeft is null ? until[partition] : firstAnswered ?? lastLeft.Value + 1;
        }

        string next = FetchEndpoint.ToCursor(until.Select(each => new TopicPartitionOffset(each.Key, each.Value)));
        return new Page(last, [.. ends.Select(each => new TopicPartitionOffset(each.Key, each.Value))], IsComplete: true)
        {
            End = ends.Count == 1 ? ends.Values.First() : 0,
            Before = !partitions.Any(each => until[each] > firsts[each]) ? null : found.Count == 0 ? window.AppendTo(next) : next,
        };
    }

    /// <summary>Reads ranges completely. Returns null if they hold more than <paramref name="lookedMax"/> records.</summary>
    private async Task<Page?> ReadAllAsync(
        PartitionRange[] ranges, RecordFilter? filter, long lookedMax, CancellationToken cancellationToken)
    {
        var found = new List<StoredRecord>();
        var limits = new PageLimits { CountMax = int.MaxValue, BytesMax = long.MaxValue, Filter = filter };
        for (long looked = 0; looked <= lookedMax;)
        {
            Page page = await pages.ReadAsync(ranges, limits with { LookedMax = lookedMax + 1 - looked }, cancellationToken);
            found.AddRange(page.Records);
            looked += page.Looked;
            if (page.IsComplete)
            {
                return page with { Records = found, Looked = looked };
            }

            ranges = [.. ranges.Zip(page.Next, (range, next) => range with { From = next.Offset })];
        }

        return null;
    }
}
