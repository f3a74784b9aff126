using System.Collections.Concurrent;
using System.Numerics;
using Confluent.Kafka;
using Wiber.Client.Messages;
using Wiber.Kafka.Topics;
using Acks = Wiber.Client.Api.Acks;

namespace Wiber.Kafka.Publishing;

/// <summary>The producers of Kafka's client, one of each kind. One that met a fatal error takes no more messages, and is replaced.</summary>
internal sealed class ProducerPool(KafkaConnection kafka, TopicConfigs configs) : IDisposable
{
    /// <summary>The default of librdkafka, just below that of <c>max.message.bytes</c>.</summary>
    private const int BatchBytesMax = 1_000_000;

    /// <summary>How long a producer that is replaced may still hear of what it had sent.</summary>
    private static readonly TimeSpan LastAnswersTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<ProducerKind, PooledProducer> _producers = [];
    private volatile bool _isReached;

    /// <summary>The producer of a kind. The first one is made only when the cluster answers: it would keep messages for one that never does.</summary>
    /// <exception cref="BridgeProblem">The cluster does not answer, or does not let this user in; nothing is stored.</exception>
    public async Task<PooledProducer> FindAsync(ProducerKind kind, string topic)
    {
        if (!_isReached)
        {
            try
            {
                await kafka.RequireAnswerAsync();
                _isReached = true;
            }
            catch (KafkaException error)
            {
                throw BridgeProblem.Of(error, kafka);
            }
        }

        // Kafka applies max.message.bytes to a whole batch, which librdkafka does not split. Rounding limits the number of producers.
        int limit = await configs.FindBatchLimitAsync(topic) ?? BatchBytesMax;
        kind = kind with { BatchBytes = limit < BatchBytesMax ? 1 << BitOperations.Log2((uint)limit) : BatchBytesMax };
        lock (_gate)
        {
            if (!_producers.TryGetValue(kind, out PooledProducer? producer))
            {
                producer = new PooledProducer(Build(kind));
                _producers.Add(kind, producer);
            }

            return producer;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (PooledProducer producer in _producers.Values)
            {
                producer.Kafka.Dispose();
            }

            _producers.Clear();
        }
    }

    private IProducer<byte[]?, byte[]?> Build(ProducerKind kind)
    {
        var own = new Dictionary<string, string>
        {
            ["acks"] = kind.Acks switch { Acks.Quorum => "all", Acks.Leader => "1", _ => "0" },
            ["enable.idempotence"] = kind.Acks == Acks.Quorum ? "true" : "false",
        };
        if (kind is { IsGapless: true, Acks: Acks.Quorum })
        {
            own["enable.gapless.guarantee"] = "true";

            // Of messages that wait for a broker some would end sooner than others behind them.
            own["message.timeout.ms"] = "0";
        }

        return kafka.CreateProducer(
            new Dictionary<string, string>
            {
                // Keys go where producers in Java put them, who are most.
                ["partitioner"] = "murmur2_random",
                ["linger.ms"] = "1",
                ["batch.size"] = $"{kind.BatchBytes}",
                ["message.max.bytes"] = $"{2 * MessageBatchLimits.PayloadBytesMax}",

                // Whoever publishes to a topic that nobody makes hears of it while the client waits for the first answer.
                ["topic.metadata.propagation.max.ms"] = "2000",
            },
            own,
            _ => Replace(kind)).Build();
    }

    /// <summary>The next one to ask gets a new producer.</summary>
    private void Replace(ProducerKind kind)
    {
        PooledProducer? ended;
        lock (_gate)
        {
            _producers.Remove(kind, out ended);
            _isReached = false;
        }

        // Not here: this is the thread that the answers come by.
        _ = ended is null ? Task.CompletedTask : Task.Run(() => ended.End(LastAnswersTimeout));
    }
}

/// <summary>A producer of Kafka's client.</summary>
/// <param name="kafka">The producer.</param>
internal sealed class PooledProducer(IProducer<byte[]?, byte[]?> kafka)
{
    private readonly ConcurrentDictionary<DeliveryReports, bool> _open = new();

    public IProducer<byte[]?, byte[]?> Kafka { get; } = kafka;

    /// <summary>Waits for what becomes of messages that it was given.</summary>
    public async Task<DeliveryReport<byte[]?, byte[]?>[]> WaitAsync(DeliveryReports delivery)
    {
        _open[delivery] = true;
        try
        {
            return await delivery.Reports;
        }
        finally
        {
            _open.TryRemove(delivery, out _);
        }
    }

    /// <summary>Ends it. Of some messages that it keeps then it never tells.</summary>
    /// <param name="answersTimeout">How long answers may still come.</param>
    public void End(TimeSpan answersTimeout)
    {
        Kafka.Flush(answersTimeout);
        Kafka.Dispose();
        foreach (DeliveryReports delivery in _open.Keys)
        {
            delivery.End();
        }
    }
}

/// <summary>Gathers what becomes of the messages of a request.</summary>
/// <param name="count">How many they are.</param>
internal sealed class DeliveryReports(int count)
{
    private readonly DeliveryReport<byte[]?, byte[]?>?[] _reports = new DeliveryReport<byte[]?, byte[]?>?[count];
    private readonly TaskCompletionSource<DeliveryReport<byte[]?, byte[]?>[]> _all = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private int _left = count;

    public Task<DeliveryReport<byte[]?, byte[]?>[]> Reports => _all.Task;

    public void Note(int position, DeliveryReport<byte[]?, byte[]?> report)
    {
        _reports[position] = report;
        if (Interlocked.Decrement(ref _left) == 0)
        {
            _all.SetResult(_reports!);
        }
    }

    /// <summary>Of messages that are not told of yet, nothing more will be heard.</summary>
    public void End()
    {
        for (int i = 0; i < _reports.Length; i++)
        {
            if (_reports[i] is null)
            {
                Note(i, new DeliveryReport<byte[]?, byte[]?>
                {
                    Error = new Error(ErrorCode.Local_PurgeQueue), Status = PersistenceStatus.PossiblyPersisted,
                });
            }
        }
    }
}

/// <summary>What a producer does for messages.</summary>
/// <param name="Acks">When they count as stored.</param>
/// <param name="IsGapless">Whether nothing is stored behind a message that is refused.</param>
/// <param name="BatchBytes">The size limit of a batch.</param>
internal readonly record struct ProducerKind(Acks Acks, bool IsGapless, int BatchBytes = 0);
