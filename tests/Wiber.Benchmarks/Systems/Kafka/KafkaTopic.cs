using Confluent.Kafka;
using Wiber.Benchmarks.Load;

namespace Wiber.Benchmarks.Systems.Kafka;

/// <summary>A topic of one partition, through Confluent's client with its defaults, which are acks of all replicas.</summary>
/// <param name="bootstrap">Where Kafka clients connect to first.</param>
/// <param name="name">Its name.</param>
/// <param name="findLeaderPid">Finds the process that leads it.</param>
internal sealed class KafkaTopic(string bootstrap, string name, Func<CancellationToken, Task<int>> findLeaderPid) : IBenchmarkTopic
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>For one message at a time: to wait for others would be all that is measured.</summary>
    private readonly IProducer<Null, byte[]> _single =
        new ProducerBuilder<Null, byte[]>(new ProducerConfig { BootstrapServers = bootstrap, LingerMs = 0 }).Build();

    private readonly IProducer<Null, byte[]> _many =
        new ProducerBuilder<Null, byte[]>(new ProducerConfig { BootstrapServers = bootstrap }).Build();

    public async Task<bool> PublishAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        try
        {
            await _single.ProduceAsync(name, new Message<Null, byte[]> { Value = payload.ToArray() }, cancellationToken);
            return true;
        }
        catch (ProduceException<Null, byte[]> error)
        {
            PublishFailures.Record(error.Error.Reason);
            return false;
        }
    }

    public async Task PublishAsync(PublishQueue queue, int payloadBytes, CancellationToken cancellationToken)
    {
        byte[] template = Payload.Create(payloadBytes);
        while (await queue.TakeAsync(int.MaxValue, cancellationToken) is { } run)
        {
            for (long number = run.First; number < run.First + run.Count; number++)
            {
                // The client copies the payload before it returns.
                Payload.Stamp(template, number);
                long sent = number;
                _many.Produce(name, new Message<Null, byte[]> { Value = template }, report =>
                {
                    if (report.Error.IsError)
                    {
                        PublishFailures.Record(report.Error.Reason);
                        queue.Fail(sent, 1);
                    }
                    else
                    {
                        queue.Acknowledge(sent, 1);
                    }
                });
            }
        }

        _many.Flush(Patience);
    }

    public Task ReadAllAsync(Action<ReadOnlySpan<byte>> read, CancellationToken cancellationToken) => Task.Run(
        () =>
        {
            using IConsumer<Ignore, byte[]> consumer = new ConsumerBuilder<Ignore, byte[]>(
                new ConsumerConfig { BootstrapServers = bootstrap, GroupId = "benchmark", EnablePartitionEof = true }).Build();
            consumer.Assign(new TopicPartitionOffset(name, 0, Offset.Beginning));
            while (consumer.Consume(cancellationToken) is { IsPartitionEOF: false } message)
            {
                read(message.Message.Value);
            }
        },
        cancellationToken);

    public Task<int> FindLeaderPidAsync(CancellationToken cancellationToken) => findLeaderPid(cancellationToken);

    public ValueTask DisposeAsync()
    {
        _single.Dispose();
        _many.Dispose();
        return ValueTask.CompletedTask;
    }
}
