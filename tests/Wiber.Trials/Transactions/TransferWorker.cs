using System.Globalization;
using Confluent.Kafka;
using Wiber.Testing.Transfers;

namespace Wiber.Trials.Transactions;

/// <summary>
/// Executes transfers with librdkafka. Each transaction writes a debit and a credit and advances the worker's offset. The worker
/// aborts some, and abandons some as if it had crashed. After any error it starts as a new instance, from its committed offset.
/// </summary>
/// <param name="configure">Returns new settings for a connection to the brokers.</param>
/// <param name="worker">Its number, and its partition of the orders.</param>
/// <param name="record">Receives the outcome of each attempt, whenever it changes.</param>
/// <param name="commitsHalfway">A deliberate bug: it sometimes commits after the debit.</param>
internal sealed class TransferWorker(Func<ClientConfig> configure, int worker, Action<long, TransferOutcome> record, bool commitsHalfway)
{
    public const string Orders = "orders";
    public const string Ledger = "ledger";
    public const int LedgerPartitions = 3;

    private const int Accounts = 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    private static long s_attempts;

    private readonly List<IProducer<string, string>> _blocked = [];
    private Task _staging = Task.CompletedTask;

    /// <summary>Runs until it is stopped, and returns its committed offset once no transaction of it is open.</summary>
    public long Run(int seed, CancellationToken stop)
    {
        var random = new Random(seed + worker);
        var input = new TopicPartition(Orders, worker);
        using IConsumer<Ignore, Ignore> consumer =
            new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig(configure()) { GroupId = "bank", EnableAutoCommit = false })
                .SetLogHandler((_, _) => { }).Build();
        while (true)
        {
            var config = new ProducerConfig(configure())
            {
                TransactionalId = $"teller-{worker}", TransactionTimeoutMs = 5_000, LingerMs = 0,
            };
            IProducer<string, string> producer = new ProducerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
            try
            {
                producer.InitTransactions(Timeout);
                long order = Math.Max(0, consumer.Committed([input], Timeout)[0].Offset.Value);
                if (stop.IsCancellationRequested)
                {
                    return order;
                }

                while (!stop.IsCancellationRequested && Attempt(producer, consumer, order, random) is { } next)
                {
                    order = next;
                }
            }
            catch (Exception exception) when (exception is KafkaException or TimeoutException)
            {
                // The next instance decides the transaction, if it is still open.
                Console.WriteLine($"worker {worker} starts again: {exception.Message}");
            }
            finally
            {
                // Disposing a producer while one of its calls is blocked is not safe.
                if (_staging.IsCompleted)
                {
                    producer.Dispose();
                }
                else
                {
                    _blocked.Add(producer);
                    _staging = Task.CompletedTask;
                }
            }
        }
    }

    public static ClientConfig Configure(string bootstrap) => new() { BootstrapServers = bootstrap, ReconnectBackoffMaxMs = 300 };

    /// <summary>Returns the next order, or null if the worker abandons the transaction.</summary>
    private long? Attempt(IProducer<string, string> producer, IConsumer<Ignore, Ignore> consumer, long order, Random random)
    {
        long attempt = Interlocked.Increment(ref s_attempts);
        record(attempt, TransferOutcome.Aborted);
        int amount = random.Next(1, 100);
        int fate = random.Next(100);
        producer.BeginTransaction();
        foreach (int change in commitsHalfway && fate == 99 ? [-amount] : (int[])[-amount, amount])
        {
            int account = random.Next(Accounts);
            var message = new Message<string, string>
            {
                Key = account.ToString(CultureInfo.InvariantCulture), Value = new LedgerEntry(attempt, worker, order, change).ToString(),
            };
            producer.ProduceAsync(new TopicPartition(Ledger, account % LedgerPartitions), message)
                .WaitAsync(Timeout).GetAwaiter().GetResult();
        }

        // After a change of coordinator, librdkafka can block in this call past its timeout.
        TopicPartitionOffset[] offsets = [new(Orders, worker, order + 1)];
        _staging = Task.Run(() => producer.SendOffsetsToTransaction(offsets, consumer.ConsumerGroupMetadata, Timeout));
        _staging.WaitAsync(2 * Timeout).GetAwaiter().GetResult();
        if (fate == 0)
        {
            return null;
        }

        if (fate < 20)
        {
            producer.AbortTransaction(Timeout);
            return order;
        }

        record(attempt, TransferOutcome.Unknown);
        producer.CommitTransaction(Timeout);
        record(attempt, TransferOutcome.Committed);
        return order + 1;
    }
}
