using System.Security.Cryptography;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Benchmarks.Systems;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.Benchmarks.Links;

/// <summary>
/// Measures the rows of one link shape against a node of its own. The clients of a row run at once, on separate links.
/// </summary>
/// <param name="shape">The shape of the links.</param>
/// <param name="options">The payload sizes, and how long the link needs for the payloads of a cell.</param>
internal sealed class LinkBench(LinkShape shape, BenchmarkOptions options)
{
    private const int MessagesMin = 2;

    /// <summary>A client that takes this many times as long as its link needs has failed.</summary>
    private const int SlownessMax = 10;

    public async Task<List<LinkRow>> RunAsync(CancellationToken cancellationToken)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-benchmark-links-");
        try
        {
            NodeConfig node = FreePorts.PickNodes(1)[0] with { KafkaPort = FreePorts.Pick(1)[0] };
            using var kafka = new ShapedRelay(new UriBuilder(node.ClientUri) { Port = node.KafkaPort.Value }.Uri, shape);
            string file = Path.Combine(folder.FullName, ClusterConfig.DefaultFileName);

            // Clients switch to the advertised address. For kcat that is its relay, and for Wiber's clients a closed port.
            NodeConfig advertised = node with { Host = "127.0.0.2", Listen = node.Host, KafkaAdvertised = kafka.Uri.Authority };
            new ClusterConfig("benchmark", file, "data", new RaftOptions(), [advertised]).Save();
            using var server = ServerProcess.Start(
                NodeExecutable.Locate(), ["--config", file, "--id", node.Id], Path.Combine(folder.FullName, "node.log"));
            var rows = new List<LinkRow>();
            foreach (int payloadBytes in options.PayloadBytes)
            {
                rows.AddRange(await MeasureAsync(node.ClientUri, folder, kafka, payloadBytes, cancellationToken));
            }

            return rows;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task<List<LinkRow>> MeasureAsync(
        Uri node, DirectoryInfo folder, ShapedRelay kafka, int payloadBytes, CancellationToken cancellationToken)
    {
        int count = Math.Max(MessagesMin, (int)(shape.BitsPerSecond / 8 * options.Duration.TotalSeconds / payloadBytes));
        double megabits = count * 8e-6 * payloadBytes;
        string input = Path.Combine(folder.FullName, "input");
        await File.WriteAllLinesAsync(
            input,
            Enumerable.Range(0, count)
                .Select(_ => Convert.ToBase64String(RandomNumberGenerator.GetBytes(payloadBytes))[..payloadBytes]),
            cancellationToken);
        using var direct = new WiberClient([node], new WiberClientOptions { CallTimeout = TimeSpan.FromMinutes(1) });
        string stored = $"stored-{payloadBytes}";
        await LinkClients.PublishAsync(direct, stored, input, cancellationToken);
        var rows = new List<LinkRow>();
        foreach (LinkOperation operation in Enum.GetValues<LinkOperation>())
        {
            double?[] rates = await Task.WhenAll(
                MeasureCellAsync(operation, "kcat", LinkClients.RunKcatAsync, kafka),
                MeasureCellAsync(operation, "cli", LinkClients.RunCliAsync),
                MeasureCellAsync(operation, "module", LinkClients.RunModuleAsync),
                MeasureCellAsync(operation, "library", LinkClients.RunLibraryAsync));
            rows.Add(new LinkRow(shape, payloadBytes, operation, rates[0], rates[1..]));
            Console.WriteLine($"  {string.Join(", ", rows[^1].ToCells())}");
        }

        return rows;

        async Task<double?> MeasureCellAsync(
            LinkOperation operation, string client, Func<LinkCell, CancellationToken, Task<long>> run, ShapedRelay? shared = null)
        {
            string name = $"{client}-{operation}-{payloadBytes}";
            string topic = operation == LinkOperation.Send ? name : stored;
            using ShapedRelay? own = shared is null ? new ShapedRelay(node, shape) : null;
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(TimeSpan.FromMinutes(1) + TimeSpan.FromSeconds(SlownessMax * megabits / shape.Megabits));
            try
            {
                if (operation == LinkOperation.Send)
                {
                    await direct.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = 1 }, limit.Token);
                }

                if (operation == LinkOperation.Queue)
                {
                    await direct.EnsureQueueAsync(name, topic);
                }

                var cell = new LinkCell(operation, shared ?? own!, topic, name, input, count);
                double rate = await cell.MeasureAsync(() => run(cell, limit.Token));
                long end = (await direct.GetTopicAsync(topic, limit.Token)).Partitions[0].EndOffset;
                return end == count ? rate : throw new InvalidOperationException($"the topic has {end} messages instead of {count}");
            }
            catch (Exception error) when (!cancellationToken.IsCancellationRequested)
            {
                // Each client has its own exceptions, and the other cells can still be measured.
                Console.WriteLine($"  {name} at {shape.Megabits} Mbit/s failed: {error.Message}");
                return null;
            }
        }
    }
}
