using System.Collections.Concurrent;
using Confluent.Kafka;
using Wiber.Admin.Faults;
using Wiber.Client.Faults;
using Wiber.Protocol.Faults;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>Injected faults reach Kafka clients. samples/Orders.Kafka.Tests covers lost acknowledgements, redeliveries and seeds.</summary>
public sealed class InjectedFaultTests(KafkaNodes nodes) : IClassFixture<KafkaNodes>, IAsyncLifetime
{
    private readonly FaultControl _faults = new(nodes.Cluster.Config, nodes.Cluster.Client);
    private readonly ConcurrentQueue<string> _seen = new();
    private string _topic = "";

    public async ValueTask InitializeAsync() => _topic = await nodes.CreateTopicAsync();

    public ValueTask DisposeAsync() => new(_faults.SendToAllAsync(HttpMethod.Delete, "", null, default));

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task A_consumer_rebalances_and_its_delivery_is_held(GroupProtocol protocol)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = nodes.Bootstrap, GroupId = _topic, GroupProtocol = protocol, AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        using IConsumer<Null, string> consumer = new ConsumerBuilder<Null, string>(config)
            .SetPartitionsAssignedHandler((_, partitions) => partitions.ForEach(_ => _seen.Enqueue("assigned")))
            .Build();
        consumer.Subscribe(_topic);
        await ConsumeUntilAsync(consumer, "assigned");
        await TestCluster.WaitUntilAsync(
            async () => (await nodes.Cluster.Client.GetGroupsAsync()).Any(each => each.Group == _topic), "the group to be stored");

        await _faults.AddAsync(new Fault(FaultKind.Rebalance) { Group = _topic }, default);
        await ConsumeUntilAsync(consumer, "assigned assigned");

        FaultRule[] rules = await _faults.AddAsync(new Fault(FaultKind.Hold) { Group = _topic, On = FaultPoint.Delivery, At = 2 }, default);
        Task running = _faults.RunHeldAsync(rules, token => Task.Run(() => _seen.Enqueue("held"), token), default);
        await nodes.Cluster.Client.PublishAsync(_topic, "1");
        await ConsumeUntilAsync(consumer, "assigned assigned 1");
        await nodes.Cluster.Client.PublishAsync(_topic, "2");
        await ConsumeUntilAsync(consumer, "assigned assigned 1 held 2");
        await running;
    }

    [Theory]
    [InlineData(FaultKind.Cut)]
    [InlineData(FaultKind.Delay)]
    public async Task A_producer_times_out_until_the_fault_is_cleared(FaultKind kind)
    {
        using IProducer<Null, string> patient = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = nodes.Bootstrap }).Build();
        using IProducer<Null, string> hasty =
            new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = nodes.Bootstrap, MessageTimeoutMs = 2_000 }).Build();
        await patient.ProduceAsync(_topic, new() { Value = "before" });

        await _faults.AddAsync(new Fault(kind) { DelayMs = kind == FaultKind.Delay ? 4_000 : null }, default);
        Task waiting = patient.ProduceAsync(_topic, new() { Value = "during" });
        await Assert.ThrowsAsync<ProduceException<Null, string>>(() => hasty.ProduceAsync(_topic, new() { Value = "lost" }));
        Assert.Equal(1, (await nodes.Cluster.Client.GetTopicAsync(_topic)).MessageCount);

        await DisposeAsync();
        await waiting;
    }

    private Task ConsumeUntilAsync(IConsumer<Null, string> consumer, string expected) => TestCluster.WaitUntilAsync(
        () =>
        {
            if (consumer.Consume(TimeSpan.FromMilliseconds(50)) is { } result)
            {
                _seen.Enqueue(result.Message.Value);
            }

            return Task.FromResult(string.Join(' ', _seen) == expected);
        },
        $"the consumer to see: {expected}");
}
