using System.Globalization;
using Confluent.Kafka;
using Wiber.Client.Api;
using Wiber.Kafka.Topics;
using Wiber.Protocol.Api;
using Acks = Wiber.Client.Api.Acks;

namespace Wiber.Kafka.Publishing;

/// <summary>
/// Publishes encoded batches: <c>POST /v1/topics/{topic}/messages</c>, whose partition Kafka's client chooses unless the request does,
/// and <c>POST /v1/batches</c>, whose batch names it.
/// </summary>
internal sealed class PublishEndpoint(KafkaConnection kafka, TopicConfigs configs) : IDisposable
{
    private readonly SentBatches _sent = new();
    private readonly ProducerPool _producers = new(kafka, configs);

    public async Task HandleMessagesAsync(HttpContext context, string topic)
    {
        if (context.Request.Query.ContainsKey("expectedOffset"))
        {
            throw BridgeProblem.NeedsWiber("conditional publishing requires a Wiber cluster; Kafka does not support it");
        }

        int? partition = int.TryParse(context.Request.Query["partition"], CultureInfo.InvariantCulture, out int given) ? given : null;
        PublishIdentity identity = new(ReadHeader(context, WiberHeaders.Producer), ReadHeader(context, WiberHeaders.Sequence), partition);
        var kind = new ProducerKind(ReadAcks(context), IsGapless: false);
        IReadOnlyList<Record> records = RecordBatch.Read(await ReadBodyAsync(context), out _);
        StoredPlace[] places = await _sent.OnceAsync(
            identity, records.Count, () => SendAsync(new TopicPartition(topic, partition ?? Partition.Any), kind, records));
        PublishAnswer[] answers =
        [
            .. places.Select((place, i) => new PublishAnswer
            {
                Topic = topic,
                Partition = place.Partition,
                Offset = place.Offset < 0 ? null : place.Offset,
                Id = records[i].Id,
                Timestamp = DateTimeOffset.FromUnixTimeMilliseconds(place.TimestampMs),
            }),
        ];
        await context.Response.WriteAsJsonAsync(
            answers, WiberJsonContext.Default.PublishAnswerArray, cancellationToken: context.RequestAborted);
    }

    public async Task HandleBatchAsync(HttpContext context)
    {
        // Who copies a partition goes on behind the last message that is there.
        var kind = new ProducerKind(ReadAcks(context), IsGapless: true);
        IReadOnlyList<Record> records = RecordBatch.Read(await ReadBodyAsync(context), out BatchHead head);
        var target = new TopicPartition(head.Topic, head.Partition);
        StoredPlace[] places = await _sent.OnceAsync(head.Identity, records.Count, () => SendAsync(target, kind, records));
        var answer = new BatchPublishAnswer
        {
            Topic = head.Topic,
            Partition = places[0].Partition,
            Status = "stored",
            BaseOffset = places[0].Offset < 0 ? null : places[0].Offset,
            Count = places.Length,
            StoredCount = places.Length,
            Timestamp = DateTimeOffset.FromUnixTimeMilliseconds(places[0].TimestampMs),
        };
        await context.Response.WriteAsJsonAsync(
            [answer], WiberJsonContext.Default.BatchPublishAnswerArray, cancellationToken: context.RequestAborted);
    }

    public static async Task<byte[]> ReadBodyAsync(HttpContext context)
    {
        using var body = new MemoryStream((int)(context.Request.ContentLength ?? 0));
        await context.Request.Body.CopyToAsync(body, context.RequestAborted);
        return body.Length == body.Capacity ? body.GetBuffer() : body.ToArray();
    }

    public void Dispose() => _producers.Dispose();

    private static ulong ReadHeader(HttpContext context, string name) =>
        ulong.TryParse(context.Request.Headers[name], CultureInfo.InvariantCulture, out ulong value) ? value : 0;

    private static Acks ReadAcks(HttpContext context) =>
        Enum.TryParse(context.Request.Query["acks"], ignoreCase: true, out Acks given) ? given : Acks.Quorum;

    private async Task<StoredPlace[]> SendAsync(TopicPartition target, ProducerKind kind, IReadOnlyList<Record> records)
    {
        PooledProducer producer = await _producers.FindAsync(kind, target.Topic);
        var delivery = new DeliveryReports(records.Count);
        Error? refusal = null;
        for (int i = 0; i < records.Count; i++)
        {
            int position = i;
            refusal ??= await TryProduceAsync(producer.Kafka, target, records[i].Message, report => delivery.Note(position, report));
            if (refusal is not null)
            {
                // Those in front of it are on their way, and what is behind it stays here.
                delivery.Note(i, new DeliveryReport<byte[]?, byte[]?>
                {
                    Error = refusal, Status = PersistenceStatus.NotPersisted, TopicPartitionOffset = new(target, Offset.Unset),
                });
            }
        }

        DeliveryReport<byte[]?, byte[]?>[] reports = await producer.WaitAsync(delivery);
        RequireStored(target.Topic, kind, reports);
        return [.. reports.Select(each => new StoredPlace(each.Partition, each.Offset, each.Timestamp.UnixTimestampMs))];
    }

    /// <summary>Hands a message to Kafka's client.</summary>
    /// <returns>Why it does not take it; null if it does.</returns>
    private static async Task<Error?> TryProduceAsync(
        IProducer<byte[]?, byte[]?> producer,
        TopicPartition target,
        Message<byte[]?, byte[]?> message,
        Action<DeliveryReport<byte[]?, byte[]?>> onReport)
    {
        while (true)
        {
            try
            {
                producer.Produce(target, message, onReport);
                return null;
            }
            catch (ProduceException<byte[]?, byte[]?> error) when (error.Error.Code == ErrorCode.Local_QueueFull)
            {
                await Task.Delay(1);
            }
            catch (ProduceException<byte[]?, byte[]?> error)
            {
                return error.Error;
            }
        }
    }

    /// <summary>A Kafka cluster takes messages one by one, so that some of a request may be stored and others not.</summary>
    private void RequireStored(string topic, ProducerKind kind, DeliveryReport<byte[]?, byte[]?>[] reports)
    {
        int refused = Array.FindIndex(reports, report => report.Error.IsError);
        if (refused < 0)
        {
            return;
        }

        // The topic may be new, or have a new limit.
        configs.Forget(topic);
        BridgeProblem problem = BridgeProblem.Of(reports[refused].Error, kafka);
        int stored = reports.Count(report => !report.Error.IsError);

        // Without gaps, what becomes of the first that is refused is what becomes of all behind it.
        bool maybeStored = kind.IsGapless
            ? reports[refused].Status == PersistenceStatus.PossiblyPersisted
            : reports.Any(report => report.Error.IsError && report.Status == PersistenceStatus.PossiblyPersisted);
        throw maybeStored
            ? new BridgeProblem(
                StatusCodes.Status504GatewayTimeout,
                WiberErrorCodes.OutcomeUnknown,
                $"the write was not confirmed in time: {problem.Message}; "
                + $"{stored} of {reports.Length} messages were stored, and the others may or may not have been")
            : stored > 0
                ? new BridgeProblem(
                    StatusCodes.Status409Conflict,
                    "partly_stored",
                    $"message {refused} was rejected: {problem.Message}; {stored} of {reports.Length} messages were stored")
                : problem.Code == WiberErrorCodes.UnknownTopic
                    ? new BridgeProblem(
                        problem.Status, problem.Code,
                        $"topic \"{topic}\" does not exist, and the Kafka cluster did not create it automatically; create it first")
                    : problem;
    }
}

/// <summary>
/// Remembers what was sent, by the producer and sequence that Wiber's client gives it: what it sends again, because an answer took too long,
/// waits for that answer and is not stored twice.
/// </summary>
internal sealed class SentBatches
{
    /// <summary>A client has 512 open at most.</summary>
    private const int CountMax = 4_096;

    /// <summary>Their places take some 24 MB.</summary>
    private const int MessagesMax = 1_000_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<PublishIdentity, Task<StoredPlace[]>> _sent = [];
    private readonly Queue<(PublishIdentity Identity, int Messages)> _order = new();
    private int _messages;

    /// <summary>Sends a batch, unless that was done before.</summary>
    /// <param name="identity">How its sender numbered it.</param>
    /// <param name="messages">How many messages it has.</param>
    /// <param name="send">Sends it, and answers where they are.</param>
    public Task<StoredPlace[]> OnceAsync(PublishIdentity identity, int messages, Func<Task<StoredPlace[]>> send)
    {
        if (identity.Producer == 0)
        {
            return send();
        }

        lock (_gate)
        {
            // What is known not to be stored may be tried anew.
            if (_sent.TryGetValue(identity, out Task<StoredPlace[]>? sent)
                && !(sent.IsFaulted && sent.Exception.InnerException is BridgeProblem { Status: StatusCodes.Status503ServiceUnavailable }))
            {
                return sent;
            }

            Task<StoredPlace[]> sending = Task.Run(send);
            if (_sent.TryAdd(identity, sending))
            {
                _order.Enqueue((identity, messages));
                _messages += messages;
            }

            _sent[identity] = sending;
            while ((_order.Count > CountMax || _messages > MessagesMax) && _sent[_order.Peek().Identity].IsCompleted)
            {
                (PublishIdentity oldest, int count) = _order.Dequeue();
                _sent.Remove(oldest);
                _messages -= count;
            }

            return sending;
        }
    }
}

/// <summary>Where a message is stored. What else Kafka's client tells of it has the message itself, and is not kept.</summary>
/// <param name="Partition">Its partition.</param>
/// <param name="Offset">Its offset; less than 0 if the cluster was not asked to say.</param>
/// <param name="TimestampMs">Its time, in milliseconds since 1970.</param>
internal readonly record struct StoredPlace(int Partition, long Offset, long TimestampMs);
