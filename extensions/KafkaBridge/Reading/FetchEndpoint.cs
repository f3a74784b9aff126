using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Microsoft.Extensions.Primitives;
using Wiber.Client.Api;
using Wiber.Kafka.Topics;
using Wiber.Protocol.Text;

namespace Wiber.Kafka.Reading;

/// <summary><c>GET /v1/topics/{topic}/messages</c> with the parameters that Wiber's client gives.</summary>
internal sealed class FetchEndpoint : IDisposable
{
    private const int LimitDefault = 100;

    /// <summary>Enough offsets to reach a message before the markers of several transactions.</summary>
    private const int TailOffsets = 16;

    private readonly TopicOffsets _offsets;
    private readonly FeedPool _feeds;
    private readonly KafkaPageReader _pages;
    private readonly LastReader _last;

    public FetchEndpoint(KafkaConnection kafka, TopicOffsets offsets)
    {
        _offsets = offsets;
        _feeds = new FeedPool(kafka);
        _pages = new KafkaPageReader(kafka, offsets, _feeds);
        _last = new LastReader(offsets, _pages);
    }

    /// <summary>Where to read on, as the answers have it.</summary>
    public static string ToCursor(IEnumerable<TopicPartitionOffset> next)
    {
        var position = new TopicPosition();
        foreach (TopicPartitionOffset each in next)
        {
            position[each.Partition] = each.Offset;
        }

        return position.ToString();
    }

    public async Task HandleAsync(HttpContext context, string topic)
    {
        IQueryCollection query = context.Request.Query;
        if (query["order"] == "timestamp")
        {
            throw BridgeProblem.NeedsWiber(
                "Apache Kafka returns messages in log order only; reading in timestamp order requires a Wiber cluster");
        }

        TopicPartition[] partitions = await FindPartitionsAsync(topic, query);
        var since = query.TryGetValue("since", out StringValues time) ? RecordFilter.ReadTime("since", time!) : default(long?);
        if (query.ContainsKey("last"))
        {
            var last = new PageLimits { CountMax = ReadNumber(query, "last", 0), Filter = RecordFilter.Read(query, since) };
            string? before = query["before"];
            await FetchAnswerWriter.WriteAsync(
                context, topic, await _last.ReadAsync(partitions, last, before, context.RequestAborted), isBackward: true);
            return;
        }

        var limits = new PageLimits
        {
            CountMax = ReadNumber(query, "limit", LimitDefault),
            Filter = RecordFilter.Read(query, fromUs: null),
            Wait = ReadWait(query),
        };
        PartitionRange[] ranges = [.. (await FindStartAsync(partitions, query, since)).Select(each => new PartitionRange(each.Key, each.Value))];
        await FetchAnswerWriter.WriteAsync(context, topic, await _pages.ReadAsync(ranges, limits, context.RequestAborted));
    }

    /// <summary>
    /// Determines whether a range has only transaction markers, aborted messages and gaps. It reads the end of the range first, so that
    /// a backlog is not downloaded.
    /// </summary>
    /// <returns>False also if the range cannot be read: the user may have only the right to describe the topic.</returns>
    public async Task<bool> IsEmptyAsync(PartitionRange range, CancellationToken cancellationToken)
    {
        long tail = Math.Max(range.From, range.Until - TailOffsets);
        try
        {
            return await HasNoMessageAsync(range with { From = tail }) && await HasNoMessageAsync(range with { Until = tail });
        }
        catch (Exception error) when (error is BridgeProblem or KafkaException)
        {
            return false;
        }

        async Task<bool> HasNoMessageAsync(PartitionRange part) => part.From >= part.Until
            || await _pages.ReadAsync([part], new PageLimits { CountMax = 1 }, cancellationToken) is { Records.Count: 0, IsComplete: true };
    }

    public void Dispose() => _feeds.Dispose();

    /// <summary>Reads <c>waitMs</c>, which is a number of milliseconds or a duration.</summary>
    public static TimeSpan ReadWait(IQueryCollection query) => TimeSpan.FromMilliseconds(
        Quantity.TryParseTime(query["waitMs"].ToString(), out long ms) && ms <= int.MaxValue ? ms : ReadNumber(query, "waitMs", 0));

    private static int ReadNumber(IQueryCollection query, string name, int missing) =>
        !query.TryGetValue(name, out StringValues text) ? missing
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number
        : throw BridgeProblem.Invalid($"{name} must be a non-negative integer, not \"{text}\"");

    private async Task<TopicPartition[]> FindPartitionsAsync(string topic, IQueryCollection query)
    {
        int count = await _offsets.CountPartitionsAsync(topic);
        int only = ReadNumber(query, "partition", -1);
        return only < 0 ? [.. Enumerable.Range(0, count).Select(each => new TopicPartition(topic, each))]
            : only < count ? [new TopicPartition(topic, only)]
            : throw BridgeProblem.UnknownPartition(topic, only);
    }

    /// <summary>The first offset to read in each partition.</summary>
    private async Task<IReadOnlyDictionary<TopicPartition, long>> FindStartAsync(
        TopicPartition[] partitions, IQueryCollection query, long? sinceUs)
    {
        const long UsPerMs = 1_000;
        if (query.TryGetValue("offset", out StringValues text))
        {
            long offset = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number)
                ? number
                : throw BridgeProblem.Invalid($"offset must be a non-negative integer, not \"{text}\"");
            return partitions.Length == 1
                ? new Dictionary<TopicPartition, long> { [partitions[0]] = offset }
                : throw BridgeProblem.Invalid(
                    $"an offset applies to one partition, but topic \"{partitions[0].Topic}\" has {partitions.Length} partitions; "
                    + "add the \"partition\" parameter");
        }

        if (query.TryGetValue("cursor", out StringValues cursor))
        {
            TopicPosition position = TopicPosition.Parse(cursor!);
            return partitions.ToDictionary(each => each, each => position[each.Partition]);
        }

        return await _offsets.FindAsync(
            partitions,
            sinceUs is { } us ? OffsetSpec.ForTimestamp((us + UsPerMs - 1) / UsPerMs)
            : query["from"] == "latest" ? OffsetSpec.Latest()
            : OffsetSpec.Earliest());
    }
}
