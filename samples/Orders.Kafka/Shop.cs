using System.Diagnostics;
using Confluent.Kafka;

namespace Wiber.Samples.Orders;

/// <summary>A bug that the shop can switch on.</summary>
public enum Bug
{
    None,
    CommitFirst,
    NotIdempotent,
    NewId,
}

/// <summary>An order service that knows only Kafka. It publishes orders, and its billing process writes an invoice for each of them.</summary>
public sealed class Shop(string brokers, string invoiceFile, Bug bug) : IDisposable
{
    private const int AttemptsMax = 100;

    private Process? _billing;

    /// <summary>Returns the order numbers of the invoices. Each line of the file has the ID of a message, and its order.</summary>
    public IEnumerable<string> ReadInvoices() => ReadLines().Select(line => line[1]);

    public async Task SendOrdersAsync(int count)
    {
        var config = new ProducerConfig(Connection) { EnableIdempotence = true, MessageTimeoutMs = 500, LingerMs = 0 };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        for (int order = 1; order <= count; order++)
        {
            var id = Guid.NewGuid();
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    await producer.ProduceAsync("orders", new() { Value = $"{order}", Headers = new() { { "id", id.ToByteArray() } } });
                    break;
                }
                catch (ProduceException<Null, string>) when (attempt < AttemptsMax)
                {
                    // The order may be stored already. Only the same ID lets the billing process recognize it.
                    id = bug == Bug.NewId ? Guid.NewGuid() : id;
                }
            }
        }
    }

    /// <summary>Kills the billing process, as a crash would, and starts another.</summary>
    public Task RestartBillingAsync(CancellationToken cancellationToken = default)
    {
        Dispose();
        string program = Path.ChangeExtension(typeof(Shop).Assembly.Location, OperatingSystem.IsWindows() ? ".exe" : null);
        _billing = Process.Start(program, [brokers, invoiceFile, bug.ToString()]);
        return Task.CompletedTask;
    }

    /// <summary>Runs the billing process.</summary>
    public void Bill()
    {
        // With a fixed instance ID, a restarted process takes over at once, instead of after the session timeout.
        var config = new ConsumerConfig(Connection)
        {
            GroupId = "billing",
            GroupInstanceId = "billing",
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            HeartbeatIntervalMs = 100,
            FetchWaitMaxMs = 100,
        };
        using IConsumer<Null, string> consumer = new ConsumerBuilder<Null, string>(config).Build();
        consumer.Subscribe("orders");
        while (true)
        {
            ConsumeResult<Null, string> order = consumer.Consume();
            string id = new Guid(order.Message.Headers.GetLastBytes("id")).ToString();
            if (bug == Bug.CommitFirst)
            {
                Commit(consumer, order);
            }

            if (bug == Bug.NotIdempotent || ReadLines().All(line => line[0] != id))
            {
                File.AppendAllLines(invoiceFile, [$"{id} {order.Message.Value}"]);
            }

            Commit(consumer, order);
        }
    }

    /// <summary>Kills the billing process.</summary>
    public void Dispose()
    {
        _billing?.Kill();
        _billing?.WaitForExit();
        _billing?.Dispose();
        _billing = null;
    }

    private ClientConfig Connection => new() { BootstrapServers = brokers, ReconnectBackoffMs = 20, ReconnectBackoffMaxMs = 100 };

    private static void Commit(IConsumer<Null, string> consumer, ConsumeResult<Null, string> order)
    {
        try
        {
            consumer.Commit(order);
        }
        catch (KafkaException)
        {
            // The order is delivered again, either after a rebalance or from here.
            Rewind(consumer, order);
        }
    }

    private static void Rewind(IConsumer<Null, string> consumer, ConsumeResult<Null, string> order)
    {
        try
        {
            consumer.Seek(order.TopicPartitionOffset);
        }
        catch (KafkaException)
        {
            // The partition is no longer assigned, and its next owner starts at the committed offset.
        }
    }

    private IEnumerable<string[]> ReadLines() => File.Exists(invoiceFile) ? File.ReadAllLines(invoiceFile).Select(line => line.Split(' ')) : [];
}
