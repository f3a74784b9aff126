using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Client.Transport;
using Wiber.Protocol.Messages;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>A Kafka cluster creates its transaction log on first use. The bridge waits 30 s for that.</summary>
    private static readonly TimeSpan KafkaInitTimeout = TimeSpan.FromSeconds(45);

    private static readonly Dictionary<string, string> MirrorHeaders = new() { [WiberHeaders.WritePolicy] = WiberHeaders.MirrorPolicy };

    /// <inheritdoc cref="Security.ClientToken.IsInherited"/>
    internal bool HasInheritedToken => _sender.HasInheritedToken;

    /// <summary>Encodes messages as a framed batch for <see cref="CommitTransactionAsync"/>.</summary>
    /// <exception cref="ArgumentException">A message exceeds a limit.</exception>
    internal static ReadOnlyMemory<byte> EncodeFrame(
        string topic, int partition, IReadOnlyList<OutgoingMessage> messages, int capacityBytes)
    {
        var batch = new MessageBatchWriter(BatchFrame.HeaderBytes, capacityBytes);
        batch.Begin(topic, partition);
        EncodedBody.AddAll(batch, messages);
        return batch.Frame();
    }

    /// <summary>Like <see cref="PublishBatchAsync"/>, for a mirror's copies, which keep their partitions and ids.</summary>
    internal Task<BatchPublishAnswer> PublishCopiesAsync(
        string topic, int partition, IReadOnlyList<OutgoingMessage> copies, CancellationToken cancellationToken) =>
        _producer.PublishAsync(new BatchRequest(new(topic, Acks.Quorum, partition), MirrorHeaders), copies, cancellationToken);

    /// <summary>
    /// Takes over a transactional id and fences its earlier holders, or continues as its holder after an abort.
    /// </summary>
    internal Task<TransactionEpoch> InitTransactionsAsync(
        string id, TransactionEpoch? holder, CancellationToken cancellationToken) => SendTransactionAsync(
            Change(HttpMethod.Post, $"/v1/transactions/{id}/init{holder?.ToQuery()}", default),
            KafkaInitTimeout,
            cancellationToken);

    /// <summary>Stores framed batches atomically, and returns the epoch of the next commit. A resend stores nothing.</summary>
    internal Task<TransactionEpoch> CommitTransactionAsync(
        string id, TransactionEpoch holder, ReadOnlyMemory<byte> frames, bool areCopies, CancellationToken cancellationToken)
    {
        ApiRequest request = Change(HttpMethod.Post, $"/v1/transactions/{id}/commit{holder.ToQuery()}", frames);
        request = request with { ContentType = BatchFrame.MediaType, Headers = areCopies ? MirrorHeaders : null };
        return SendTransactionAsync(request, _options.CallTimeout, cancellationToken);
    }

    /// <summary>Creates a topic with guarantees in JSON. A Wiber cluster needs no guarantees, because it replicates every topic to all nodes.</summary>
    internal Task<TopicDescription> CreateGuaranteedTopicAsync(NewTopic topic, string guarantees, CancellationToken cancellationToken)
    {
        string path = _options.Kafka is null ? "/v1/topics" : $"/v1/topics?guarantees={Uri.EscapeDataString(guarantees)}";
        return ChangeTopicAsync(HttpMethod.Post, path, topic, WiberJsonContext.Default.NewTopic, cancellationToken);
    }

    /// <summary>Returns what the Kafka bridge knows about a topic beyond its description.</summary>
    internal async Task<T> GetTopicDetailsAsync<T>(string topic, string query, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        string path = $"{TopicPath(topic)}/details{query}";
        byte[] body = await _sender.SendAsync(Get(path, TimeSpan.Zero), cancellationToken).ConfigureAwait(false);
        return Read(body, type);
    }

    private async Task<TransactionEpoch> SendTransactionAsync(
        ApiRequest request, TimeSpan kafkaTimeout, CancellationToken cancellationToken)
    {
        // The bridge is the only node, so an earlier resend would gain nothing.
        request = _options.Kafka is null ? request : request with { Timeout = kafkaTimeout, AttemptTimeout = kafkaTimeout };
        byte[] body = await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false);
        return Read(body, MirrorJsonContext.Default.TransactionEpoch);
    }
}
