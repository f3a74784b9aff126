using System.IO.Compression;
using Wiber.Client.Configuration;
using Wiber.Fuzz.Corpus;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Api.Limits;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka;

/// <summary>
/// Goal: the memory limits of cluster.toml and the idle timeout hold on the Kafka port. Method: a node with the smallest limits gets small
/// requests that would take much memory. A test stands in for other clients by taking a part of a limit itself.
/// </summary>
public sealed class KafkaLimitTests : IAsyncLifetime
{
    private const int Mebibyte = 1024 * 1024;
    private const int LimitBytes = 8 * Mebibyte;
    private const int Partitions = 256;

    private readonly SingleNode _node = new()
    {
        HasAllPorts = true, Limits = new LimitOptions { RequestBytesMax = LimitBytes, AnswerBytesMax = LimitBytes },
    };

    private KafkaWire _wire = null!;

    private NodeLimits Limits => _node.Get<NodeLimits>();

    public async ValueTask InitializeAsync()
    {
        await _node.InitializeAsync();
        await CreateTopicAsync("t");
        _wire = await KafkaWire.ConnectAsync(_node);
    }

    public async ValueTask DisposeAsync()
    {
        _wire.Dispose();
        try
        {
            await TestCluster.WaitUntilAsync(
                () => Task.FromResult(Limits is { RequestBytes.Used: 0, AnswerBytes.Total.Used: 0 }), "all memory to be released");
        }
        finally
        {
            await _node.DisposeAsync();
        }
    }

    [Fact]
    public async Task Decompressed_records_count_as_request_bytes()
    {
        byte[] batch = CompressedBatch(values: 5);
        using (LimitUse.Of(Limits.RequestBytes, 4 * Mebibyte))
        {
            Assert.Equal([KafkaError.NotEnoughReplicas], await ProduceAsync(batch));
        }

        // The second batch could never fit beside the first, so a retry would not help.
        Assert.Equal([KafkaError.None, KafkaError.MessageTooLarge], await ProduceAsync(batch, batch));
    }

    [Fact]
    public async Task Decoded_arrays_count_as_request_bytes()
    {
        await _wire.SendAsync(DescribeGroupsRequest.ApiKey, 5, new DescribeGroupsRequest { Groups = [.. Enumerable.Repeat("", 100_000)] }.Write);

        Assert.Null(await _wire.ReceiveAsync());
        Assert.Equal(1, Limits.RequestBytes.Refused);
    }

    [Fact]
    public async Task A_topic_that_is_named_many_times_is_described_once()
    {
        var request = new MetadataRequest
        {
            Topics = [.. Enumerable.Range(0, 100).Select(_ => new MetadataRequest.MetadataRequestTopic { Name = "t", TopicId = Guid.NewGuid() })],
        };

        MetadataResponse response = await _wire.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 12, request.Write);

        Assert.Equal(Partitions, Assert.Single(response.Topics).Partitions.Count);
    }

    [Fact]
    public async Task An_oversized_fetch_does_not_wait_with_its_memory()
    {
        var request = new FetchRequest
        {
            MaxWaitMs = int.MaxValue, MinBytes = 1, ForgottenTopicsData = [new() { Topic = "t", Partitions = new int[20_000] }],
        };

        // A fetch that waited would take the 60 s after which the connection of the test gives up.
        FetchResponse response = await _wire.CallAsync<FetchResponse>(FetchRequest.ApiKey, 12, request.Write);

        Assert.Empty(response.Responses);
    }

    [Fact]
    public async Task A_topic_is_altered_once_in_a_request()
    {
        var resource = new AlterConfigsRequest.AlterConfigsResource { ResourceType = 2, ResourceName = "t" };
        var request = new AlterConfigsRequest { Resources = [resource, resource] };

        AlterConfigsResponse response = await _wire.CallAsync<AlterConfigsResponse>(AlterConfigsRequest.ApiKey, 1, request.Write);

        Assert.Equal([KafkaError.None, KafkaError.InvalidRequest], response.Responses.Select(each => (KafkaError)each.ErrorCode));
    }

    [Fact]
    public async Task A_partition_is_searched_once_in_a_request()
    {
        var request = new ListOffsetsRequest { Topics = [new() { Name = "t", Partitions = [new(), new()] }] };

        ListOffsetsResponse response = await _wire.CallAsync<ListOffsetsResponse>(ListOffsetsRequest.ApiKey, 7, request.Write);

        Assert.Equal(
            [KafkaError.None, KafkaError.InvalidRequest], response.Topics[0].Partitions.Select(partition => (KafkaError)partition.ErrorCode));
    }

    [Fact]
    public async Task A_response_cannot_grow_without_limit()
    {
        var commit = new OffsetCommitRequest
        {
            GroupId = "g", Topics = [new() { Name = "t", Partitions = [new() { CommittedMetadata = new string('x', 4_000) }] }],
        };
        OffsetCommitResponse committed = await _wire.CallAsync<OffsetCommitResponse>(OffsetCommitRequest.ApiKey, 8, commit.Write);
        Assert.Equal(0, committed.Topics[0].Partitions[0].ErrorCode);

        var fetch = new OffsetFetchRequest { GroupId = "g", Topics = [new() { Name = "t", PartitionIndexes = new int[20_000] }] };
        await _wire.SendAsync(OffsetFetchRequest.ApiKey, 7, fetch.Write);

        Assert.Null((await _wire.ReceiveAsync())?.Length);
    }

    [Fact]
    public async Task At_the_limit_for_responses_consumers_wait_and_only_small_responses_are_sent()
    {
        await CreateTopicAsync("u");
        await CreateTopicAsync("v");
        await ProduceAsync(CompressedBatch(values: 1));
        using (LimitUse.Of(Limits.AnswerBytes.Total, LimitBytes))
        {
            Assert.Equal(0, await FetchAsync(waitMs: 50));
            var one = new MetadataRequest { Topics = [new() { Name = "t" }] };
            Assert.Single((await _wire.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 12, one.Write)).Topics);

            using KafkaWire other = await KafkaWire.ConnectAsync(_node);
            await other.SendAsync(MetadataRequest.ApiKey, 12, new MetadataRequest { Topics = null }.Write);
            Assert.Null((await other.ReceiveAsync())?.Length);
        }

        // A consumer that is waiting gets its messages when the memory is released.
        Task<int> waiting;
        using (LimitUse.Of(Limits.AnswerBytes.Total, LimitBytes))
        {
            long refused = Limits.AnswerBytes.Total.Refused;
            waiting = FetchAsync(waitMs: 50_000);
            await TestCluster.WaitUntilAsync(() => Task.FromResult(Limits.AnswerBytes.Total.Refused > refused), "the consumer to wait");
        }

        Assert.InRange(await waiting, Mebibyte, 2 * Mebibyte);
    }

    [Fact]
    public async Task An_idle_connection_is_closed_but_not_one_that_waits_for_a_response()
    {
        // The timeout is shortened only while the node is handling a request, so a slow test cannot be too late with the next one.
        await SendFetchAsync(waitMs: 50_000);
        await TestCluster.WaitUntilAsync(() => Task.FromResult(Limits.RequestBytes.Used > 0), "the fetch to arrive");
        await SendFetchAsync(waitMs: 1_500, partition: 1);
        Limits.KafkaIdleTimeout = TimeSpan.FromSeconds(1);
        (await _node.Http.PostAsJsonAsync("/v1/topics/t/messages?partition=0", new { payload = "x" })).EnsureSuccessStatusCode();

        Assert.NotNull(await _wire.ReceiveAsync());
        Assert.NotNull(await _wire.ReceiveAsync());
        Assert.Null(await _wire.ReceiveAsync());
    }

    /// <summary>A batch of values of 1 MiB that gzip reduces to a few kilobytes.</summary>
    private static byte[] CompressedBatch(int values)
    {
        using var writer = new RecordBatchWriter();
        writer.Begin(0, 0);
        for (int i = 0; i < values; i++)
        {
            writer.Add(i, 1, [], hasKey: false, new byte[Mebibyte], hasValue: true, headerCount: 0);
        }

        writer.End();
        using var output = new MemoryStream();
        output.Write(writer.Written.Span[..RecordBatchFormat.HeaderBytes]);
        using (var gzip = new GZipStream(output, CompressionLevel.Fastest, leaveOpen: true))
        {
            gzip.Write(writer.Written.Span[RecordBatchFormat.HeaderBytes..]);
        }

        byte[] batch = output.ToArray();
        batch[RecordBatchFormat.Attributes + 1] = 1;
        SampleRecords.Seal(batch);
        return batch;
    }

    private async Task CreateTopicAsync(string topic)
    {
        using HttpResponseMessage created = await _node.Http.PostAsJsonAsync("/v1/topics", new { topic, partitions = Partitions });
        created.EnsureSuccessStatusCode();
    }

    private async Task<IEnumerable<KafkaError>> ProduceAsync(params byte[][] batches)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TopicData =
            [
                new()
                {
                    Name = "t",
                    PartitionData = [.. batches.Select((batch, i) => new ProduceRequest.PartitionProduceData { Index = i, Records = batch })],
                },
            ],
        };
        ProduceResponse response = await _wire.CallAsync<ProduceResponse>(ProduceRequest.ApiKey, 9, request.Write);
        return response.Responses[0].PartitionResponses.Select(partition => (KafkaError)partition.ErrorCode);
    }

    private Task SendFetchAsync(int waitMs, int partition = 0) => _wire.SendAsync(
        FetchRequest.ApiKey,
        12,
        new FetchRequest
        {
            MaxWaitMs = waitMs,
            MinBytes = 1,
            Topics = [new() { Topic = "t", Partitions = [new() { Partition = partition, PartitionMaxBytes = Mebibyte }] }],
        }.Write);

    /// <summary>Returns how many bytes of records partition 0 gave.</summary>
    private async Task<int> FetchAsync(int waitMs)
    {
        await SendFetchAsync(waitMs);
        FetchResponse.PartitionData partition =
            KafkaWire.Decode<FetchResponse>(FetchRequest.ApiKey, 12, (await _wire.ReceiveAsync())!).Responses[0].Partitions[0];
        Assert.Equal(0, partition.ErrorCode);
        return partition.Records?.Length ?? 0;
    }
}
