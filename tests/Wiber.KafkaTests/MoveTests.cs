using System.Collections.Concurrent;
using Confluent.Kafka;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: the migration steps of docs/guides/scaling.md lose nothing. Method: producers and consumers switch at random moments,
/// while the mirror and the leaders are killed. The target is Wiber's Kafka port, or the brokers in WIBER_APACHE_KAFKA, which
/// this test does not kill.
/// </summary>
public sealed class MoveTests(ITestOutputHelper output)
{
    private const int Partitions = 3;
    private const int Producers = 3;

    private static readonly TimeSpan PublishInterval = TimeSpan.FromMilliseconds(10);

    private readonly string _topic = $"move-{Guid.NewGuid():N}";
    private readonly ConcurrentBag<string> _acknowledged = [];
    private readonly ConcurrentDictionary<string, int> _handled = [];

    [Fact]
    public async Task The_documented_move_loses_nothing_and_copies_nothing_twice()
    {
        string? brokers = Environment.GetEnvironmentVariable("WIBER_APACHE_KAFKA");
        await using TestCluster source = await TestCluster.StartAsync(profile: TestProfile.Local);
        await using TestCluster? target =
            brokers is null ? await TestCluster.StartAsync(hasKafkaPorts: true, profile: TestProfile.Local) : null;
        brokers ??= string.Join(',', target!.Config.Nodes.Select(node => node.KafkaAddress));
        MirrorRun Start(params string[] options) =>
            MirrorRun.Start(source.Config.FilePath, $"kafka://{brokers}", ["--timeout", "60", .. options]);

        await source.Client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = Partitions });
        using var end = new CancellationTokenSource();
        using var producersEnd = CancellationTokenSource.CreateLinkedTokenSource(end.Token);
        TaskCompletionSource[] switches = [.. Enumerable.Range(0, Producers + 1).Select(_ => new TaskCompletionSource())];
        Task[] producers =
            [.. Enumerable.Range(0, Producers)
                .Select(i => ProduceAsync(i, source.Client, brokers, switches[i].Task, producersEnd.Token))];
        Task consumer = ConsumeAsync(source.Client, brokers, switches[^1].Task, end.Token);
        MirrorRun? mirror = null;
        try
        {
            // Steps 1 and 2: copy everything once, then follow.
            await TestCluster.WaitUntilAsync(() => Task.FromResult(_handled.Count > 100), "the consumer to start");
            await RequireAsync(Start("--groups"), 0);
            mirror = Start("--groups", "--follow");
            Assert.Contains("not ready", await RequireAsync(Start("--check-cutover", "--no-check"), 1), StringComparison.Ordinal);

            // Steps 3 and 4, in any order, between the faults.
            Func<Task>[] events =
            [
                .. switches.Select(each => (Func<Task>)(() => Task.Run(each.SetResult))),
                RestartMirrorAsync,
                RestartMirrorAsync,
                () => KillLeaderAsync(source),
                () => KillLeaderAsync(target),
            ];
            int seed = Random.Shared.Next();
            output.WriteLine($"seed {seed}");
            var random = new Random(seed);
            random.Shuffle(events);
            foreach (Func<Task> next in events)
            {
                await Task.Delay(random.Next(1_000));
                await next();
            }

            // Step 5: switch the source off as soon as the check allows it.
            string verdict = "";
            await TestCluster.WaitUntilAsync(
                async () =>
                {
                    using MirrorRun check = Start("--check-cutover");
                    (int exitCode, string text, string errors) = await check.WaitAsync();
                    verdict = text + errors + (mirror.HasEnded ? (await mirror.WaitAsync()).Errors : "");
                    return exitCode == 0;
                },
                "the cutover check",
                () => Task.FromResult(verdict));
            await Task.WhenAll(mirror.KillAsync(), source.KillAllAsync());
            await producersEnd.CancelAsync();
            await Task.WhenAll(producers);
            await TestCluster.WaitUntilAsync(
                () => Task.FromResult(consumer.IsCompleted || _acknowledged.All(_handled.ContainsKey)),
                "every acknowledged message to be handled",
                () => Task.FromResult(string.Join(' ', _acknowledged.Where(each => !_handled.ContainsKey(each)).Take(20))));
            output.WriteLine(verdict);
        }
        finally
        {
            mirror?.Dispose();
            await end.CancelAsync();
        }

        await consumer;
        List<string> copies = ReadCopies(brokers);
        output.WriteLine(
            $"{_acknowledged.Count} acknowledged, {copies.Count} copied, {_handled.Count(each => each.Value > 1)} handled again");
        Assert.Empty(_acknowledged.Except(_handled.Keys));
        Assert.Equal(_acknowledged.Where(each => each.StartsWith("wiber", StringComparison.Ordinal)).Order(), copies.Order());

        async Task RestartMirrorAsync()
        {
            Assert.False(mirror.HasEnded, mirror.HasEnded ? (await mirror.WaitAsync()).Errors : "");
            mirror.KillBridges();
            await mirror.KillAsync();
            mirror.Dispose();
            mirror = Start("--groups", "--follow");
        }
    }

    private static async Task<string> RequireAsync(MirrorRun run, int exitCode)
    {
        using (run)
        {
            (int actual, string text, string errors) = await run.WaitAsync();
            Assert.True(actual == exitCode, $"exit code {actual}: {text}{errors}");
            return text;
        }
    }

    private static async Task KillLeaderAsync(TestCluster? cluster)
    {
        if (cluster is not null)
        {
            string leader = await cluster.WaitForLeaderAsync();
            await cluster.Node(leader).KillAsync();
            await cluster.Node(leader).StartAsync();
        }
    }

    private async Task ProduceAsync(int producer, WiberClient source, string brokers, Task moved, CancellationToken end)
    {
        int number = 0;
        for (; !moved.IsCompleted && !end.IsCancellationRequested; number++)
        {
            string text = $"wiber-{producer}-{number}";
            OutgoingMessage message = OutgoingMessage.Text(text) with
            {
                Id = text, Key = $"k{number % 10}", Delay = number % 20 == 19 ? TimeSpan.FromSeconds(2) : null,
            };
            try
            {
                await source.PublishAsync(_topic, message, cancellationToken: CancellationToken.None);
                _acknowledged.Add(text);
            }
            catch (WiberApiException error) when (error.IsTransient)
            {
                // The id deduplicates the retry.
                await source.PublishAsync(_topic, message, cancellationToken: CancellationToken.None);
                _acknowledged.Add(text);
            }

            await Task.Delay(PublishInterval, CancellationToken.None);
        }

        using IProducer<string, string> kafka = new ProducerBuilder<string, string>(
            new ProducerConfig { BootstrapServers = brokers, EnableIdempotence = true }).SetLogHandler((_, _) => { }).Build();
        for (; !end.IsCancellationRequested; number++)
        {
            string text = $"kafka-{producer}-{number}";
            await kafka.ProduceAsync(_topic, new() { Key = $"k{number % 10}", Value = text }, CancellationToken.None);
            _acknowledged.Add(text);
            await Task.Delay(PublishInterval, CancellationToken.None);
        }
    }

    private async Task ConsumeAsync(WiberClient source, string brokers, Task moved, CancellationToken end)
    {
        await using (GroupConsumer wiber = await GroupConsumer.JoinAsync(source, _topic, new() { Topics = [_topic] }, end))
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(end);
            Task handling = wiber.HandleAsync((message, _) => Task.FromResult(Handle(message.GetText())), stop.Token);
            await Task.WhenAny(moved, handling);
            await stop.CancelAsync();
            await handling.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        await Task.Factory.StartNew(
            () =>
            {
                // Starting at the end is Kafka's default. It would skip messages if the group had no offsets.
                using IConsumer<string, string> kafka = Connect(brokers, AutoOffsetReset.Latest);
                kafka.Subscribe(_topic);
                while (!end.IsCancellationRequested)
                {
                    if (kafka.Consume(TimeSpan.FromMilliseconds(100)) is { IsPartitionEOF: false } record)
                    {
                        Handle(record.Message.Value);
                    }
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
    }

    private int Handle(string text) => _handled.AddOrUpdate(text, 1, (_, count) => count + 1);

    private IConsumer<string, string> Connect(string brokers, AutoOffsetReset start) => new ConsumerBuilder<string, string>(
        new ConsumerConfig
        {
            BootstrapServers = brokers,
            GroupId = _topic,
            AutoOffsetReset = start,
            EnableAutoCommit = start == AutoOffsetReset.Latest,
            EnablePartitionEof = true,
            IsolationLevel = IsolationLevel.ReadCommitted,
        }).SetLogHandler((_, _) => { }).Build();

    private List<string> ReadCopies(string brokers)
    {
        using IConsumer<string, string> reader = Connect(brokers, AutoOffsetReset.Earliest);
        reader.Assign(Enumerable.Range(0, Partitions).Select(each => new TopicPartitionOffset(_topic, each, Offset.Beginning)));
        var copies = new List<string>();
        var ended = new HashSet<int>();
        while (ended.Count < Partitions && reader.Consume(TimeSpan.FromSeconds(30)) is { } record)
        {
            if (record.IsPartitionEOF)
            {
                ended.Add(record.Partition);
            }
            else if (record.Message.Value.StartsWith("wiber", StringComparison.Ordinal))
            {
                copies.Add(record.Message.Value);
            }
        }

        return copies;
    }
}
