using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;

namespace Wiber.Testing.Networks;

/// <summary>
/// The only producer of a topic. Each key is the offset that the message must get, so a lost or duplicated message shows as a
/// wrong offset. Payloads are random, so they cannot be compressed.
/// </summary>
public sealed class VerifiedProducer(string topic, int batchMessages, int payloadBytes)
{
    private const string Binary = "application/octet-stream";

    private readonly byte[][] _payloads = [.. Enumerable.Range(0, batchMessages).Select(_ => CreatePayload(payloadBytes))];
    private TimeSpan _slowest;

    public string Topic => topic;

    /// <summary>The number of acknowledged messages.</summary>
    public long Count { get; private set; }

    public long Bytes => Count * payloadBytes;

    /// <summary>Publishes one batch.</summary>
    /// <exception cref="InvalidDataException">The batch was stored at another offset.</exception>
    public async Task PublishAsync(WiberClient client)
    {
        OutgoingMessage[] batch =
            [.. _payloads.Select((payload, i) => new OutgoingMessage { Key = $"{Count + i}", Payload = payload, ContentType = Binary })];
        var clock = Stopwatch.StartNew();
        long? offset = batch is [var single]
            ? (await client.PublishAsync(topic, single)).Offset
            : (await client.PublishBatchAsync(topic, 0, batch)).BaseOffset;
        _slowest = clock.Elapsed > _slowest ? clock.Elapsed : _slowest;
        Count += offset == Count ? batch.Length : throw new InvalidDataException($"message {Count} was stored at offset {offset}");
    }

    /// <summary>Reads each batch back while the next one is published, so retention never removes an unverified message.</summary>
    public async Task ProduceAsync(TestCluster cluster, TimeSpan duration)
    {
        using var client = new WiberClient(cluster.Config, new WiberClientOptions { Token = cluster.AdminToken });
        Task verifying = Task.CompletedTask;
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < duration;)
        {
            long first = Count;
            await Task.WhenAll(verifying, PublishAsync(client));
            verifying = VerifyAsync(client, first, ReadConsistency.Linearizable);
        }

        await verifying;
    }

    /// <summary>Reads the messages from an offset up to the last one that is acknowledged now.</summary>
    /// <exception cref="InvalidDataException">A message is missing or differs.</exception>
    public async Task VerifyAsync(WiberClient client, long from, ReadConsistency consistency)
    {
        for (long next = from, end = Count; next < end;)
        {
            FetchAnswer page = await client.FetchAsync(
                topic, FetchStart.At(next), (int)Math.Min(end - next, 1_000), partition: 0, consistency: consistency);
            if (page.Messages.Count == 0 || !page.Messages.Index().All(each => IsIntact(each.Item, next + each.Index)))
            {
                throw new InvalidDataException($"the messages from offset {next} are missing or changed");
            }

            next += page.Messages.Count;
        }
    }

    /// <summary>Checks that a node has the last batch and nothing after it.</summary>
    public async Task VerifyEndAsync(WiberClient node)
    {
        await VerifyAsync(node, Math.Max(0, Count - batchMessages), ReadConsistency.Local);
        if ((await node.FetchAsync(topic, FetchStart.At(Count), partition: 0, consistency: ReadConsistency.Local)).Messages.Count > 0)
        {
            throw new InvalidDataException($"there are more than the {Count} acknowledged messages");
        }
    }

    public override string ToString() =>
        $"{topic}: {Count / batchMessages:N0} requests of {batchMessages} x {payloadBytes:N0} bytes, "
        + $"the slowest took {_slowest.TotalSeconds:F1} s";

    private static byte[] CreatePayload(int length)
    {
        byte[] bytes = new byte[length];
        Random.Shared.NextBytes(bytes);
        return bytes;
    }

    private bool IsIntact(Message message, long offset) =>
        message.Offset == offset && message.Key == $"{offset}" && _payloads[offset % batchMessages].AsSpan().SequenceEqual(message.GetBytes());
}
