using System.Diagnostics;
using System.Globalization;
using Confluent.Kafka;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Publishing;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>Four librdkafka producers and four of Wiber's, all with default settings, offer five times their token's publish rate.</summary>
internal sealed class FairRateTrial(TestCluster cluster, string token)
{
    private const int Rate = 1024 * 1024;
    private const int PayloadBytes = 1_000;
    private const int Producers = 8;
    private const double MessagesPerSecond = 5.0 * Rate / Producers / PayloadBytes;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(20);

    private readonly long[] _acknowledged = new long[Producers];
    private int _failures;

    public static async Task<int> RunAsync(int seconds)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(hasKafkaPorts: true);
        TokenChange created = await cluster.Client.CreateTokenAsync(new NewToken { Name = "shop", Role = "write" });
        using HttpClient http = cluster.CreateHttpClient();
        using HttpResponseMessage response = await http.PatchAsJsonAsync(
            new Uri(cluster.Address(await cluster.WaitForLeaderAsync()).ClientUri, "/v1/quotas/shop"),
            new { quotas = new { publish_rate = Rate } });
        response.EnsureSuccessStatusCode();
        return await new FairRateTrial(cluster, created.Token!).MeasureAsync(seconds) ? 0 : 1;
    }

    private static bool IsKafka(int producer) => producer < Producers / 2;

    private static string PayloadOf(long number) => number.ToString(CultureInfo.InvariantCulture).PadRight(PayloadBytes, '.');

    private static string TopicOf(int producer) => $"{(IsKafka(producer) ? "kafka" : "http")}-{producer}";

    private async Task<bool> MeasureAsync(int seconds)
    {
        int[] producers = [.. Enumerable.Range(0, Producers)];
        await Task.WhenAll(producers.Select(each => cluster.Client.CreateTopicAsync(new NewTopic { Topic = TopicOf(each) })));
        using var stop = new CancellationTokenSource();
        Task running = Task.WhenAll(producers.Select(each => IsKafka(each) ? ProduceAsync(each, stop.Token) : PublishAsync(each, stop.Token)));
        await Task.Delay(WarmUp);
        long[] before = [.. _acknowledged];
        var time = Stopwatch.StartNew();
        await Task.Delay(TimeSpan.FromSeconds(seconds));
        double[] rates = [.. _acknowledged.Zip(before, (end, start) => (end - start) * PayloadBytes / time.Elapsed.TotalSeconds)];
        int failures = _failures;
        await stop.CancelAsync();
        await running;

        bool isMet = failures == 0 && Math.Abs((rates.Sum() / Rate) - 1) <= 0.1 && rates.Min() >= 0.5 * Rate / Producers;
        string leader = await cluster.WaitForLeaderAsync();
        Console.WriteLine("| Producer | KiB/s | Of an equal share | Stored | Duplicated or out of order |\n|---|---:|---:|---:|---:|");
        foreach (int producer in producers)
        {
            IReadOnlyList<Message> stored = await cluster.ReadAllAsync(leader, TopicOf(producer));
            int misplaced = stored.Count(each => each.GetText() != PayloadOf(each.Offset));
            isMet &= misplaced == 0 && stored.Count >= _acknowledged[producer];
            Console.WriteLine(
                $"| {TopicOf(producer)} | {rates[producer] / 1024:N0} | {rates[producer] * Producers / Rate:P0} | {stored.Count:N0} | {misplaced} |");
        }

        Console.WriteLine($"{(isMet ? "ok" : "FAILED")}: {rates.Sum() / Rate:P1} of the quota, {failures} failed messages");
        return isMet;
    }

    private async Task ProduceAsync(int number, CancellationToken stop)
    {
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(new ProducerConfig
        {
            BootstrapServers = $"{cluster.Address("n1").KafkaAddress}",
            SecurityProtocol = SecurityProtocol.SaslSsl,
            SslCaLocation = cluster.Config.Tls!.Authority,
            SaslMechanism = SaslMechanism.Plain,
            SaslUsername = "shop",
            SaslPassword = token,
        }).Build();
        await OfferAsync(number, 20_000, payload => producer.ProduceAsync(TopicOf(number), new() { Value = payload }, default), stop);
    }

    private async Task PublishAsync(int number, CancellationToken stop)
    {
        using var client = new WiberClient(cluster.Config, new WiberClientOptions { Token = token });
        var options = new TopicPublisherOptions { ClosePatience = TimeSpan.FromSeconds(1) };
        await using var publisher = new TopicPublisher(client, TopicOf(number), options);
        await OfferAsync(number, options.WaitingMax, payload => publisher.PublishAsync(OutgoingMessage.Text(payload), default), stop);
    }

    /// <summary>Offers numbered messages on schedule, unless the client's queue is full.</summary>
    private async Task OfferAsync(int producer, int queuedMax, Func<string, Task> send, CancellationToken stop)
    {
        var time = Stopwatch.StartNew();
        for (long next = 0; !stop.IsCancellationRequested; await Task.Delay(20, CancellationToken.None))
        {
            while (next < Math.Min(time.Elapsed.TotalSeconds * MessagesPerSecond, _acknowledged[producer] + queuedMax))
            {
                _ = CountAsync(producer, send(PayloadOf(next++)));
            }
        }
    }

    private async Task CountAsync(int producer, Task sending)
    {
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ = sending.IsCompletedSuccessfully ? Interlocked.Increment(ref _acknowledged[producer]) : Interlocked.Increment(ref _failures);
    }
}
