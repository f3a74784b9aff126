using System.Net;
using System.Text;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.Testing;
using Wiber.Testing.Requests;

namespace Wiber.ClusterTests.Ways;

/// <summary>Writes a message to a topic through one node, by any of the ways into the log.</summary>
internal sealed class WayWriter(TestCluster cluster, NodeConfig node, string topic) : IDisposable
{
    /// <summary>The partition of the ways that must name one.</summary>
    public const int Partition = 1;

    private const long NotLeaderOrFollower = 6;

    private readonly WiberClient _client = new([node.ClientUri]);
    private readonly HttpClient _http = new();

    /// <summary>Returns whether the response followed the commit, or null if it was an error.</summary>
    public async Task<bool?> WriteAsync(string way, OutgoingMessage message)
    {
        string payload = Encoding.UTF8.GetString(message.Payload.Span);
        string document = JsonSerializer.Serialize(new { id = message.Id, key = message.Key, payload });
        try
        {
            return way switch
            {
                "document" => await PostAsync($"/v1/topics/{topic}/messages", document),
                "array" => await PostAsync($"/v1/topics/{topic}/messages", $"[{document}]"),
                "connection" => await PublishRepeatedlyAsync(message),
                "list" => (await _client.PublishAsync(topic, [message, message]))[0].Offset is not null,
                "conditional" => await PublishConditionallyAsync(message),
                "batch" => (await _client.PublishBatchAsync(topic, Partition, [message])).BaseOffset is not null,
                "batch with a mirror's header" => (await _client.PublishBatchAsync(
                    topic, Partition, [message with { HeaderList = [new(OwnHeaders.MirrorOffset, "0")] }])).BaseOffset is not null,
                "transaction" => await CommitAsync(message),
                "line" => await SendLineAsync($"PUB {topic} --id {message.Id} {payload}"),
                "ds_messaging" => await PostAsync("/send", JsonSerializer.Serialize(new { msg_id = message.Id, payload })),
                "Kafka" => await ProduceAsync(KafkaPayloads.Single(message.Key!, payload)),
                "mirror" => (await _client.PublishCopiesAsync(topic, Partition, [message], default)).BaseOffset is not null,
                "delayed delivery" => await DeliverAsync(message, payload),
                "manual schedule run" => await RunScheduleAsync(message with { Id = null }),
                "due schedule" => await WaitForScheduleAsync(message with { Id = null }),
                "dead letter" => await GiveUpAsync(message),
                _ => throw new ArgumentOutOfRangeException(nameof(way)),
            };
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.IdConflict or WiberErrorCodes.InvalidMessage)
        {
            return null;
        }
    }

    public void Dispose()
    {
        _client.Dispose();
        _http.Dispose();
    }

    private async Task<bool?> PostAsync(string path, string body)
    {
        using var content = new StringContent(body, null, "application/json");
        using HttpResponseMessage response = await _http.PostAsync(new Uri(node.ClientUri, path), content);
        return response.IsSuccessStatusCode ? response.StatusCode == HttpStatusCode.OK : null;
    }

    /// <summary>A client opens its publish connection after its first messages.</summary>
    private async Task<bool> PublishRepeatedlyAsync(OutgoingMessage message)
    {
        await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => _client.PublishAsync("warm-up", OutgoingMessage.Text(""))));
        return (await _client.PublishAsync(topic, message)).Offset is not null;
    }

    private async Task<bool> PublishConditionallyAsync(OutgoingMessage message)
    {
        FetchAnswer page = await _client.FetchAsync(topic, FetchStart.Earliest, consistency: ReadConsistency.Linearizable);
        long expected = page.Messages.MaxBy(each => each.Timestamp)?.Offset ?? OutgoingMessage.NoValue;
        return (await _client.PublishAsync(topic, message with { ExpectedOffset = expected })).Offset is not null;
    }

    private async Task<bool> CommitAsync(OutgoingMessage message)
    {
        TransactionEpoch epoch = await _client.InitTransactionsAsync(topic, null, default);
        await _client.CommitTransactionAsync(topic, epoch, WiberClient.EncodeFrame(topic, Partition, [message], 256), areCopies: false, default);
        return true;
    }

    private async Task<bool?> SendLineAsync(string line)
    {
        using LineClient client = await LineClient.OpenAsync(node.LinePort!.Value);
        return (await client.AskAsync(line)).StartsWith("OK ", StringComparison.Ordinal) ? true : null;
    }

    private async Task<bool?> ProduceAsync(byte[] records)
    {
        var request = new RawRequest("Produce", 7, ("Acks", -1), ("TimeoutMs", 30_000), ("Name", topic), ("Index", Partition), ("Records", records));
        object? error = (await request.SendAsync(node))["ErrorCode"].Single();
        if (error is NotLeaderOrFollower)
        {
            error = (await request.SendAsync(cluster.Address(await cluster.WaitForLeaderAsync())))["ErrorCode"].Single();
        }

        return error is 0L ? true : null;
    }

    private async Task<bool> DeliverAsync(OutgoingMessage message, string payload)
    {
        PublishAnswer answer = await _client.PublishAsync(topic, message with { Delay = TimeSpan.FromMilliseconds(100) });
        await TestCluster.WaitUntilAsync(
            async () => (await _client.FetchAsync("wiber.delayed", FetchStart.Earliest, consistency: ReadConsistency.Linearizable))
                .Messages.All(each => each.GetText() != payload),
            "the delivery");
        return answer.Offset is not null;
    }

    private async Task<bool> RunScheduleAsync(OutgoingMessage message)
    {
        await _client.CreateScheduleAsync(topic, "@every 1h", topic, message, new ScheduleOptions { Paused = true, Replace = true });
        return (await _client.RunScheduleAsync(topic)).Offset is not null;
    }

    private async Task<bool> WaitForScheduleAsync(OutgoingMessage message)
    {
        await _client.CreateScheduleAsync(topic, "@every 1s", topic, message);
        await TestCluster.WaitUntilAsync(
            async () => (await _client.GetSchedulesAsync()).Any(each => each.Name == topic && each.LastRun is not null), "an occurrence");
        await _client.RemoveScheduleAsync(topic);
        return true;
    }

    private async Task<bool> GiveUpAsync(OutgoingMessage message)
    {
        string source = Guid.NewGuid().ToString("N");
        await _client.PublishAsync(source, message);
        using var failed = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        MessageFailure? failure = null;
        var options = new GroupConsumerOptions
        {
            Topics = [source],
            Retry = new RetryOptions { Attempts = 1, DeadLetterTopic = topic },
            OnFailure = each =>
            {
                failure = each;
                failed.Cancel();
            },
        };
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(_client, source, options);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => consumer.HandleAsync((_, _) => throw new InvalidOperationException("no price"), failed.Token));
        return failure!.DeadLetter is not null;
    }
}
