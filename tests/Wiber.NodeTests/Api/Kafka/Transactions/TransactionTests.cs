using System.Buffers;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Wiber.Admin;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Model;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Platform.Backups;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka.Transactions;

/// <summary>
/// Goal: transactions behave as Kafka's clients expect, in both protocols and over HTTP, and no reader sees an aborted or
/// undecided message. Method: single requests to a node in this process.
/// </summary>
public sealed class TransactionTests : IAsyncLifetime
{
    private readonly SingleNode _node = new() { HasAllPorts = true };
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-transactions-").FullName;
    private WiberClient _client = null!;
    private KafkaWire _wire = null!;

    public async ValueTask InitializeAsync()
    {
        await _node.InitializeAsync();
        _client = new WiberClient([_node.Http.BaseAddress!], LongTimeouts.Client);
        _wire = await KafkaWire.ConnectAsync(_node);
        await _client.CreateTopicAsync(new NewTopic { Topic = "t" });
    }

    public async ValueTask DisposeAsync()
    {
        _wire.Dispose();
        _client.Dispose();
        await _node.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_end_decides_messages_and_offsets(bool isSecondProtocol)
    {
        WireProducer producer = await StartAsync("p", isSecondProtocol);
        await WriteAsync(producer, "aborted");
        Assert.Equal(KafkaError.None, await producer.StageAsync("g", "t", 7));
        await PublishAsync("plain");
        Assert.Equal((KafkaError.UnstableOffsetCommit, -1), await FetchOffsetAsync("g"));
        Assert.Empty(await ReadAsync(consistency: "local"));
        Assert.Equal((2, 0), (await FindEndAsync(isolation: 0), await FindEndAsync(isolation: 1)));
        Assert.Equal(KafkaError.None, await producer.EndAsync(isCommit: false));
        Assert.Equal((KafkaError.None, -1), await FetchOffsetAsync("g"));
        Assert.Equal(["plain"], await ReadAsync());

        await WriteAsync(producer, "committed");
        Assert.Equal(KafkaError.None, await producer.StageAsync("g", "t", 2));
        Assert.Equal(KafkaError.IllegalGeneration, await producer.StageAsync("g", "t", 9, "former-owner", generation: 1));
        WireProducer retry = producer with { };
        Assert.Equal(KafkaError.None, await producer.EndAsync(isCommit: true));

        Assert.Equal((KafkaError.None, 2), await FetchOffsetAsync("g"));
        Assert.Equal(["plain", "committed"], await ReadAsync());
        Assert.Equal(KafkaError.InvalidTxnState, await retry.EndAsync(isCommit: false));
        Assert.Equal(KafkaError.None, await retry.EndAsync(isCommit: true));
        Assert.Equal(((short)(isSecondProtocol ? 2 : 0), producer.Epoch), (producer.Epoch, retry.Epoch));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_read_fails_while_a_transaction_hides_an_acknowledged_message(bool isPlain)
    {
        WireProducer open = await StartAsync("billing-1");
        WireProducer other = await StartAsync("other");
        await WriteAsync(open, "undecided");
        await WriteAsync(other, "aborted");
        await other.EndAsync(isCommit: false);
        await WriteAsync(other, "committed");
        Assert.Empty(await ReadAsync());

        await (isPlain ? PublishAsync("plain") : other.EndAsync(isCommit: true));

        using var impatient = new WiberClient([_node.Http.BaseAddress!], LongTimeouts.Client with { CallTimeout = TimeSpan.FromSeconds(5) });
        WiberApiException[] errors = await Task.WhenAll(
            Assert.ThrowsAsync<WiberApiException>(() => impatient.FetchAsync("t", FetchStart.Earliest)),
            Assert.ThrowsAsync<WiberApiException>(() => impatient.FetchBatchesAsync("t", partition: 0, offset: 0)));
        Assert.All(errors, error => Assert.True(error.IsTransient));
        Assert.All(errors, error => Assert.Matches(@"""billing-1"" hides .* t\[0\].*wiber transactions.*ReadConsistency.Local", error.Detail));
        Assert.Empty(await ReadAsync(consistency: "local"));
        Assert.Empty((await _client.FetchPageAsync("t", new(FetchStart.Earliest, Limit: 1) { EndsAtStableOffset = true }, 0)).Messages);
    }

    [Fact]
    public async Task A_read_waits_only_for_the_transactions_that_hide_a_message_acknowledged_before_it()
    {
        WireProducer hiding = await StartAsync("hiding");
        await WriteAsync(hiding, "committed");
        await PublishAsync("plain");
        await WriteAsync(await StartAsync("later"), "undecided");
        Task<string[]> read = ReadAsync();
        await TestCluster.WaitUntilAsync(() => Task.FromResult(_node.Broker.WaiterCount > 0), "the read to wait");

        await PublishAsync("after the read began");
        await hiding.EndAsync(isCommit: true);

        Assert.Equal(["committed", "plain"], await read);
    }

    [Fact]
    public async Task A_new_instance_aborts_and_fences_the_old_one()
    {
        WireProducer old = await StartAsync("p", isSecondProtocol: false);
        Assert.Equal(KafkaError.InvalidTxnState, await old.SendAsync("t", "outside"));
        Assert.Equal([KafkaError.OperationNotAttempted, KafkaError.UnknownTopicOrPartition], await old.AddAsync("t", "missing"));
        await WriteAsync(old, "old");

        WireProducer current = await StartAsync("p");
        WireProducer other = await StartAsync("other");

        Assert.Equal(KafkaError.InvalidProducerEpoch, await old.SendAsync("t", "late"));
        Assert.Equal(KafkaError.ProducerFenced, await old.EndAsync(isCommit: true));
        Assert.Equal(KafkaError.ProducerFenced, await old.InitAsync());
        Assert.Equal(KafkaError.InvalidProducerIdMapping, await (current with { Id = other.Id }).SendAsync("t", "borrowed id"));
        Assert.Equal(KafkaError.InvalidTransactionTimeout, await other.InitAsync(timeoutMs: 900_001));
        await WriteAsync(current, "new");
        Assert.Equal(KafkaError.None, await current.EndAsync(isCommit: true));
        Assert.Equal(["new"], await ReadAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_late_end_does_not_end_the_next_transaction(bool isSecondProtocol)
    {
        WireProducer abandoned = await StartAsync("p", isSecondProtocol);
        await WriteAsync(abandoned, "first");
        using KafkaWire newer = await KafkaWire.ConnectAsync(_node);
        WireProducer producer = abandoned with { Wire = newer };
        Assert.Equal(KafkaError.None, await producer.EndAsync(isCommit: true));
        await WriteAsync(producer, "half of the second");

        await _wire.SendAsync(EndTxnRequest.ApiKey, (short)(isSecondProtocol ? 5 : 3), abandoned.EndRequest(isCommit: true).Write);
        await _wire.ReceiveAsync();

        Assert.Equal(KafkaError.None, await producer.EndAsync(isCommit: false));
        Assert.Equal(["first"], await ReadAsync());
    }

    [Fact]
    public async Task A_timeout_aborts_and_wakes_the_readers_of_the_topic()
    {
        var producer = new WireProducer(_wire, "p");
        await producer.InitAsync(timeoutMs: 500);
        await WriteAsync(producer, "abandoned");
        await PublishAsync("plain");
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));

        string response = await _node.Http.GetStringAsync("/v1/topics/t/messages?waitMs=60000&consistency=local", deadline.Token);

        Assert.Equal(["plain"], Payloads(JsonDocument.Parse(response).RootElement));
        Assert.Equal(KafkaError.InvalidTxnState, await producer.EndAsync(isCommit: true));
        Assert.Equal(KafkaError.None, await producer.InitAsync());
    }

    [Fact]
    public async Task Operators_list_and_abort_transactions()
    {
        await PublishAsync("plain");
        WireProducer producer = await StartAsync("a/b");
        await WriteAsync(producer, "stuck");
        await StartAsync("idle");

        var listed = await _wire.CallAsync<ListTransactionsResponse>(
            ListTransactionsRequest.ApiKey, 1, new ListTransactionsRequest { StateFilters = ["Ongoing", "x"] }.Write);
        var described = await _wire.CallAsync<DescribeTransactionsResponse>(
            DescribeTransactionsRequest.ApiKey, 0, new DescribeTransactionsRequest { TransactionalIds = ["a/b", "x"] }.Write);
        var producers = await _wire.CallAsync<DescribeProducersResponse>(
            DescribeProducersRequest.ApiKey, 0, new DescribeProducersRequest { Topics = [new() { Name = "t", PartitionIndexes = [0] }] }.Write);
        OpenTransaction open = Assert.Single(await _client.GetOpenTransactionsAsync());

        Assert.Equal(("a/b", "x"), (Assert.Single(listed.TransactionStates).TransactionalId, listed.UnknownStateFilters[0]));
        Assert.Equal(("Ongoing", "t"), (described.TransactionStates[0].TransactionState, described.TransactionStates[0].Topics[0].Topic));
        Assert.Equal(KafkaError.TransactionalIdNotFound, (KafkaError)described.TransactionStates[1].ErrorCode);
        Assert.Equal(1, Assert.Single(producers.Topics[0].Partitions[0].ActiveProducers).CurrentTxnStartOffset);
        Assert.Equal(new TransactionPartition { Topic = "t", FirstOffset = 1 }, Assert.Single(open.Partitions));
        Assert.True((await _client.GetTopicAsync("t")).Partitions is [{ EndOffset: 1, HighWatermark: 2, MessageCount: 1 }]);
        JsonElement json = await _node.Http.GetFromJsonAsync<JsonElement>("/v1/transactions");
        Assert.Empty(new SchemaCheck(_node.Document).FindProblems(json, _node.Document.AnswerSchema("GET /v1/transactions", 200)));
        await TestCluster.WaitUntilAsync(
            async () => !(await _node.Http.GetStringAsync("/metrics")).Split('\n')
                .Single(line => line.StartsWith("wiber_transactions_oldest_seconds", StringComparison.Ordinal))
                .EndsWith(" 0", StringComparison.Ordinal),
            "the age of the transaction");

        using HttpResponseMessage purge = await _node.Http.DeleteAsync("/v1/topics/t/messages");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, purge.StatusCode);

        await _client.AbortTransactionAsync("a/b");

        Assert.Equal(KafkaError.InvalidProducerEpoch, await producer.SendAsync("t", "more"));
        Assert.Equal(["plain"], await ReadAsync());
        var error = await Assert.ThrowsAsync<WiberApiException>(() => _client.AbortTransactionAsync("a/b"));
        Assert.Equal(WiberErrorCodes.UnknownTransaction, error.Code);
    }

    [Fact]
    public async Task A_restart_keeps_an_open_transaction_and_a_restore_aborts_it()
    {
        WireProducer producer = await StartAsync("p");
        await WriteAsync(producer, "first");
        await producer.StageAsync("g", "t", 1);
        string backup = Path.Combine(_folder, "backup");
        await _client.BackupAsync(BackupFile.ForNew(backup, "openapi", DateTimeOffset.UtcNow));

        producer = await RestartAsync(producer, backup: null);
        Assert.Empty(await ReadAsync());
        Assert.Equal(KafkaError.None, await (producer with { }).EndAsync(isCommit: true));
        Assert.Equal(["first"], await ReadAsync());
        Assert.Equal((KafkaError.None, 1), await FetchOffsetAsync("g"));

        producer = await RestartAsync(producer, backup);
        Assert.Equal(KafkaError.InvalidProducerIdMapping, await producer.EndAsync(isCommit: true));
        await PublishAsync("plain");
        Assert.Equal(["plain"], await ReadAsync());
        Assert.Equal((KafkaError.None, -1), await FetchOffsetAsync("g"));
    }

    [Fact]
    public async Task A_commit_over_HTTP_is_atomic_idempotent_and_fenced()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "u" });
        string first = await PostAsync("init", HttpStatusCode.OK);
        string second = await PostAsync($"commit?{first}", HttpStatusCode.OK, ("t", "a"), ("u", "b"), ("t", "c"));

        Assert.Equal(second, await PostAsync($"commit?{first}", HttpStatusCode.OK, ("t", "a"), ("u", "b"), ("t", "c")));
        await PostAsync($"commit?{second}", HttpStatusCode.BadRequest, ("t", "d"), (PlannedDelivery.WaitingTopic, "e"));
        await PostAsync("init", HttpStatusCode.OK);
        Assert.Equal("producer_fenced", await PostAsync($"commit?{second}", HttpStatusCode.Conflict, ("t", "f")));
        Assert.Equal("producer_fenced", await PostAsync($"init?{second}", HttpStatusCode.Conflict));
        Assert.Equal(["a", "c"], await ReadAsync());
        Assert.Equal(["b"], await ReadAsync("u"));
    }

    [Fact]
    public async Task Transactions_are_rejected_at_the_limit_of_aborted_ranges_until_messages_are_deleted()
    {
        WireProducer producer = await StartAsync("kafka");
        _node.Broker.Transactions.Ranges.Count += TransactionLimits.RangesOfAllMax - 1;
        await WriteAsync(producer, "aborted");
        Assert.Equal(KafkaError.None, await producer.EndAsync(isCommit: false));

        Assert.Equal(KafkaError.PolicyViolation, await producer.SendAsync("t", "rejected"));
        string holder = await PostAsync("init", HttpStatusCode.OK);
        Assert.Equal("too_many_aborted", await PostAsync($"commit?{holder}", HttpStatusCode.Conflict, ("t", "rejected")));
        await PublishAsync("plain");
        Assert.Equal(["plain"], await ReadAsync());

        using HttpResponseMessage purge = await _node.Http.DeleteAsync("/v1/topics/t/messages");
        await WriteAsync(producer, "accepted");
        Assert.Equal(KafkaError.None, await producer.EndAsync(isCommit: true));
        Assert.Equal(["accepted"], await ReadAsync());
    }

    [Fact]
    public async Task A_commit_does_not_make_a_resumed_ordered_read_repeat_a_message()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "u", Partitions = 2 });
        WireProducer producer = await StartAsync("p");
        await producer.SendAsync("u", "committed");
        using HttpResponseMessage sent = await _node.Http.PostAsJsonAsync<object[]>(
            "/v1/topics/u/messages?partition=1",
            [new { payload = "held" }, new { payload = "delivered", timestamp = "2020-01-01T00:00:00Z" }]);
        sent.EnsureSuccessStatusCode();
        const string Ordered = "/v1/topics/u/messages?order=timestamp&windowMs=100";
        JsonElement first = await _node.Http.GetFromJsonAsync<JsonElement>($"{Ordered}&limit=1&waitMs=30000");
        Assert.Equal(["delivered"], Payloads(first));

        await producer.EndAsync(isCommit: true);

        string cursor = Uri.EscapeDataString(first.GetProperty("cursor").GetString()!);
        Assert.DoesNotContain("delivered", Payloads(await _node.Http.GetFromJsonAsync<JsonElement>($"{Ordered}&cursor={cursor}")));
    }

    private static string[] Payloads(JsonElement response) =>
        [.. response.GetProperty("messages").EnumerateArray().Select(message => message.GetProperty("payload").GetString()!)];

    private static async Task WriteAsync(WireProducer producer, string value)
    {
        if (!producer.IsSecondProtocol)
        {
            Assert.Equal([KafkaError.None], await producer.AddAsync("t"));
        }

        Assert.Equal(KafkaError.None, await producer.SendAsync("t", value));
    }

    private async Task<WireProducer> StartAsync(string id, bool isSecondProtocol = true)
    {
        var producer = new WireProducer(_wire, id, isSecondProtocol);
        Assert.Equal(KafkaError.None, await producer.InitAsync());
        return producer;
    }

    private async Task<WireProducer> RestartAsync(WireProducer producer, string? backup)
    {
        _wire.Dispose();
        await _node.RestartAsync(keepsData: backup is null, backup);
        _wire = await KafkaWire.ConnectAsync(_node);
        return producer with { Wire = _wire };
    }

    private async Task PublishAsync(string payload)
    {
        using HttpResponseMessage response = await _node.Http.PostAsJsonAsync("/v1/topics/t/messages", new { payload });
        response.EnsureSuccessStatusCode();
    }

    private async Task<string[]> ReadAsync(string topic = "t", string consistency = "linearizable") =>
        Payloads(await _node.Http.GetFromJsonAsync<JsonElement>($"/v1/topics/{topic}/messages?consistency={consistency}"));

    private async Task<long> FindEndAsync(sbyte isolation)
    {
        var request = new ListOffsetsRequest
        {
            IsolationLevel = isolation, Topics = [new() { Name = "t", Partitions = [new() { Timestamp = -1 }] }],
        };
        return (await _wire.CallAsync<ListOffsetsResponse>(ListOffsetsRequest.ApiKey, 7, request.Write)).Topics[0].Partitions[0].Offset;
    }

    private async Task<(KafkaError Error, long Offset)> FetchOffsetAsync(string group)
    {
        var request = new OffsetFetchRequest
        {
            GroupId = group, RequireStable = true, Topics = [new() { Name = "t", PartitionIndexes = [0] }],
        };
        var response = await _wire.CallAsync<OffsetFetchResponse>(OffsetFetchRequest.ApiKey, 7, request.Write);
        return ((KafkaError)response.Topics[0].Partitions[0].ErrorCode, response.Topics[0].Partitions[0].CommittedOffset);
    }

    /// <summary>Returns the query of the next request, or the error code.</summary>
    private async Task<string> PostAsync(string action, HttpStatusCode expected, params (string Topic, string Payload)[] batches)
    {
        var frames = new ArrayBufferWriter<byte>();
        var writer = new MessageBatchWriter();
        foreach ((string topic, string payload) in batches)
        {
            writer.Begin(topic);
            Assert.True(writer.TryAdd(new MessageContent { Payload = payload }, out _));
            BatchFrame.Write(frames, writer.Body.Span);
        }

        using var content = new ByteArrayContent(frames.WrittenSpan.ToArray());
        content.Headers.ContentType = new MediaTypeHeaderValue(BatchFrame.MediaType);
        using HttpResponseMessage response = await _node.Http.PostAsync($"/v1/transactions/p/{action}", content);
        JsonElement json = await response.Content.ReadFromJsonAsync<JsonElement>();
        Assert.True(response.StatusCode == expected, json.ToString());
        return response.IsSuccessStatusCode
            ? $"producerId={json.GetProperty("producerId")}&epoch={json.GetProperty("epoch")}"
            : json.GetProperty("code").GetString()!;
    }
}
