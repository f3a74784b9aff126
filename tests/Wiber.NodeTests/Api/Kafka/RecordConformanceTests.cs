using System.Buffers.Binary;
using System.Text;
using Wiber.Client;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Testing;
using static Wiber.NodeTests.Api.Kafka.KafkaConformance;

namespace Wiber.NodeTests.Api.Kafka;

/// <summary>Produce, Fetch and ListOffsets behave as in Kafka at their limits.</summary>
public sealed class RecordConformanceTests(KafkaConformance kafka) : IClassFixture<KafkaConformance>
{
    private const long HighestTimestamp = -3;
    private const long HourMs = 3_600_000;

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    [Fact]
    public async Task Only_the_first_batch_of_a_response_exceeds_the_byte_limit()
    {
        await kafka.CreateAsync("limit", partitions: 2);
        await kafka.ProduceAsync("limit", Batch([1], valueBytes: 7_000), partition: 0);
        await kafka.ProduceAsync("limit", Batch([1], valueBytes: 7_000), partition: 1);

        async Task<IEnumerable<bool>> HasRecordsAsync(int bytesMax) =>
            (await kafka.FetchAsync("limit", 0, bytesMax, partitions: 2)).Select(records => records.Length > 0);

        Assert.Equal([true, false], await HasRecordsAsync(1));
        Assert.Equal([true, false], await HasRecordsAsync(10_000));
        Assert.Equal([true, true], await HasRecordsAsync(15_000));
    }

    [Theory]
    [InlineData(256, "h", true)]
    [InlineData(257, "h", true)]
    [InlineData(5_000, "h", true)]
    [InlineData(200, "wiber-overflow", true)]
    [InlineData(30_000, "h", false)]
    [InlineData(300, "wiber-x", false)]
    public async Task A_record_with_many_headers_is_fetched_unchanged_or_rejected(int count, string name, bool isAccepted)
    {
        string topic = $"headers-{count}";
        await kafka.CreateAsync(topic);
        using var writer = new RecordBatchWriter();
        writer.Begin(0, 0);
        writer.Add(0, 1, "k"u8, hasKey: true, "v"u8, hasValue: true, count);
        for (int i = 0; i < count; i++)
        {
            writer.AddHeader(Encoding.UTF8.GetBytes(name), Encoding.UTF8.GetBytes(i % 3 == 2 ? $"{i}" : ""), hasValue: i % 3 > 0);
        }

        writer.End();
        byte[] batch = writer.Written.ToArray();

        Assert.Equal(
            isAccepted ? KafkaError.None : KafkaError.InvalidRecord, (KafkaError)(await kafka.ProduceAsync(topic, batch)).ErrorCode);
        if (isAccepted)
        {
            byte[] fetched = (await kafka.FetchAsync(topic, 0))[0];
            Assert.Equal(batch.Skip(RecordBatchFormat.Count), fetched.Skip(RecordBatchFormat.Count));
        }
    }

    [Fact]
    public async Task A_large_stored_batch_is_fetched_in_parts()
    {
        await kafka.CreateAsync("large");
        await kafka.ProduceAsync("large", Batch([1, 2, 3], valueBytes: 700_000));

        foreach (int offset in Enumerable.Range(0, 3))
        {
            byte[] records = (await kafka.FetchAsync("large", offset, bytesMax: 1_000_000))[0];
            Assert.Equal((offset, 1, offset + 1),
                (Int64At(records, 0), CountOf(records), Int64At(records, RecordBatchFormat.MaxTimestamp)));
        }
    }

    [Fact]
    public async Task A_dead_letter_that_was_sent_back_to_another_group_is_skipped()
    {
        using var copy = new StringContent("""{"payload":"again","headers":{"wiber-sent-back-to":"billing"}}""");
        (await kafka.Node.Http.PostAsync("/v1/topics/retried/messages", copy)).EnsureSuccessStatusCode();
        await kafka.ProduceAsync("retried", Batch([1]));

        byte[] first = (await kafka.FetchAsync("retried", 0, bytesMax: 1))[0];
        Assert.Equal((RecordBatchFormat.IsControl | RecordBatchFormat.IsTransactional, 0), (AttributesOf(first), Int64At(first, 0)));
        Assert.Equal(1, Int64At((await kafka.FetchAsync("retried", 0))[0], 0));
    }

    [Fact]
    public async Task A_control_batch_covers_deleted_messages_only_at_the_end()
    {
        await kafka.CreateAsync("holes");
        await kafka.ProduceAsync("holes", Batch([1, 2, 3, 4]));
        foreach (int offset in (int[])[0, 2, 3])
        {
            (await kafka.Node.Http.DeleteAsync($"/v1/topics/holes/messages/{offset}")).EnsureSuccessStatusCode();
        }

        byte[] first = (await kafka.FetchAsync("holes", 0))[0];
        byte[] last = (await kafka.FetchAsync("holes", 2))[0];

        Assert.Equal((0, 1), (AttributesOf(first), CountOf(first)));
        Assert.Equal(
            (RecordBatchFormat.IsControl | RecordBatchFormat.IsTransactional, 3), (AttributesOf(last), Int64At(last, 0)));
        Assert.Empty((await kafka.FetchAsync("holes", 4))[0]);
    }

    [Fact]
    public async Task A_batch_of_many_records_is_stored_once()
    {
        const int Count = 25_000;
        await kafka.CreateAsync("many");
        long producer = (await kafka.CallAsync<InitProducerIdResponse>(
            InitProducerIdRequest.ApiKey, 0, new InitProducerIdRequest { TransactionalId = null }.Write)).ProducerId;
        byte[] batch = Batch(Enumerable.Range(1, Count).Select(each => (long)each), producer: producer);
        await kafka.ProduceAsync("many", Batch([0]));

        foreach (ProduceResponse.PartitionProduceResponse stored in
            (ProduceResponse.PartitionProduceResponse[])[await kafka.ProduceAsync("many", batch),
                await kafka.ProduceAsync("many", batch)])
        {
            Assert.Equal((KafkaError.None, 1L), ((KafkaError)stored.ErrorCode, stored.BaseOffset));
        }

        Assert.Equal(Count + 1, (await kafka.FindOffsetAsync("many", -1)).Offset);
        Assert.Equal((Count, Count), await kafka.FindOffsetAsync("many", Count));
    }

    [Fact]
    public async Task Offsets_by_time_follow_the_timestamps_of_the_records_after_a_restart_too()
    {
        long now = NowMs;
        await kafka.CreateAsync("times");
        await kafka.ProduceAsync("times", Batch([now - HourMs, now + (2 * HourMs), now + (2 * HourMs)]));
        await kafka.ProduceAsync("times", Batch([now]));
        await kafka.RestartAsync();

        Assert.Equal((1, now + (2 * HourMs)), await kafka.FindOffsetAsync("times", HighestTimestamp));
        Assert.Equal((1, now + (2 * HourMs)), await kafka.FindOffsetAsync("times", now + HourMs));
        Assert.Equal((0, now - HourMs), await kafka.FindOffsetAsync("times", 0));
        Assert.Equal((-1, -1), await kafka.FindOffsetAsync("times", now + (3 * HourMs)));
    }

    [Fact]
    public async Task The_highest_timestamp_follows_new_and_deleted_messages()
    {
        await kafka.CreateAsync("backfill");
        Assert.Equal((-1, -1), await kafka.FindOffsetAsync("backfill", HighestTimestamp));
        await kafka.ProduceAsync("backfill", Batch([10, 30, 20]));
        Assert.Equal((1, 30), await kafka.FindOffsetAsync("backfill", HighestTimestamp));
        await kafka.ProduceAsync("backfill", Batch([30]));
        Assert.Equal((1, 30), await kafka.FindOffsetAsync("backfill", HighestTimestamp));
        await kafka.ProduceAsync("backfill", Batch([40, 5]));
        Assert.Equal((4, 40), await kafka.FindOffsetAsync("backfill", HighestTimestamp));

        using HttpResponseMessage deleted = await kafka.Node.Http.DeleteAsync("/v1/topics/backfill/messages/4");

        deleted.EnsureSuccessStatusCode();
        Assert.Equal((1, 30), await kafka.FindOffsetAsync("backfill", HighestTimestamp));
    }

    [Fact]
    public async Task A_timestamp_in_the_future_adds_only_its_batch_to_a_search()
    {
        long future = NowMs + (1_000 * HourMs);
        await kafka.CreateAsync("outlier");
        foreach (long timestampMs in (long[])[1, future, 1])
        {
            await kafka.ProduceAsync("outlier", Batch([timestampMs]));
        }

        (long, long)[] ranges = kafka.Node.Broker.FindSearchRanges("outlier", 0, (NowMs + HourMs) * 1_000);

        Assert.Equal([(1L, 2L), (3L, long.MaxValue)], ranges);
    }

    [Fact]
    public async Task LogAppendTime_replaces_the_timestamp_of_the_producer()
    {
        await kafka.CreateAsync("appended", configs: "message.timestamp.type=LogAppendTime");

        long appendedMs = (await kafka.ProduceAsync("appended", Batch([1_000]))).LogAppendTimeMs;
        byte[] records = (await kafka.FetchAsync("appended", 0))[0];

        Assert.InRange(appendedMs, NowMs - HourMs, NowMs + HourMs);
        Assert.Equal(
            (RecordBatchFormat.HasLogTimestamps, appendedMs),
            (AttributesOf(records), Int64At(records, RecordBatchFormat.MaxTimestamp)));
        Assert.Equal((0, appendedMs), await kafka.FindOffsetAsync("appended", 2_000));
    }

    [Fact]
    public async Task The_timestamp_limits_of_a_topic_apply()
    {
        await kafka.CreateAsync(
            "bounded", 1, $"message.timestamp.after.max.ms={HourMs}", $"message.timestamp.before.max.ms={3 * HourMs}");

        async Task<KafkaError> ProduceAsync(int hours) =>
            (KafkaError)(await kafka.ProduceAsync("bounded", Batch([NowMs + (hours * HourMs)]))).ErrorCode;

        Assert.Equal(KafkaError.InvalidTimestamp, await ProduceAsync(2));
        Assert.Equal(KafkaError.InvalidTimestamp, await ProduceAsync(-4));
        Assert.Equal(KafkaError.None, await ProduceAsync(-2));
    }

    [Fact]
    public async Task A_compacted_topic_names_the_records_without_a_key_and_honors_the_maximum_lag()
    {
        await kafka.CreateAsync("latest", 1, "cleanup.policy=compact", "max.compaction.lag.ms=1");

        ProduceResponse.PartitionProduceResponse rejected =
            await kafka.ProduceAsync("latest", Batch([1, 1, 1], hasKey: index => index == 1));
        await kafka.ProduceAsync("latest", Batch([1, 1, 1]));

        Assert.Equal(KafkaError.InvalidRecord, (KafkaError)rejected.ErrorCode);
        Assert.Equal([0, 2], rejected.RecordErrors.Select(each => each.BatchIndex));
        using WiberClient client = kafka.CreateClient();
        await TestCluster.WaitUntilAsync(async () => (await client.GetTopicAsync("latest")).MessageCount == 1, "compaction");
    }

    private static long Int64At(byte[] records, int position) => BinaryPrimitives.ReadInt64BigEndian(records.AsSpan(position));

    private static int CountOf(byte[] records) => BinaryPrimitives.ReadInt32BigEndian(records.AsSpan(RecordBatchFormat.Count));

    private static int AttributesOf(byte[] records) =>
        BinaryPrimitives.ReadInt16BigEndian(records.AsSpan(RecordBatchFormat.Attributes));
}
