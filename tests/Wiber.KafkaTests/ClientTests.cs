using System.Diagnostics;
using Wiber.Client.Api;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: whatever language a program is written in, its Kafka client works with three nodes.
/// Method: a short program for each client sends messages with keys, headers and nulls and reads them back in a group.
/// </summary>
public sealed class ClientTests(KafkaNodes nodes) : IClassFixture<KafkaNodes>
{
    private const string ConfluentPython = "bin/python";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [ClientFact("/usr/bin/python3", "/usr/lib/python3/dist-packages/kafka")]
    public async Task Kafka_python_sends_and_reads() =>
        Assert.Equal("ok", await RunAsync("/usr/bin/python3", Script("kafka_python.py"), nodes.Bootstrap, await nodes.CreateTopicAsync()));

    [ClientFact("node", "node_modules/kafkajs")]
    public async Task Kafkajs_sends_and_reads() =>
        Assert.Equal("ok", await RunAsync("node", Script("kafkajs.mjs"), nodes.Bootstrap, await nodes.CreateTopicAsync()));

    [ClientFact("node", "node_modules/kafkajs")]
    public async Task Kafkajs_leaves_an_isolated_leader_without_crashing()
    {
        string topic = await nodes.CreateTopicAsync();
        await nodes.Cluster.Client.PublishAsync(topic, OutgoingMessage.Text("before"));
        Uri leader = nodes.Cluster.Address(await nodes.Cluster.WaitForLeaderAsync()).ClientUri;
        using Process consumer = Start("node", Script("kafkajs-consumer.mjs"), nodes.Bootstrap, topic);
        try
        {
            Assert.Equal(["MSG before"], (await ReadUntilAsync(consumer, "COMMITTED")).Distinct());

            await nodes.Cluster.Client.IsolateAsync(leader);
            await nodes.Cluster.Client.PublishAsync(topic, OutgoingMessage.Text("after"));

            Assert.Equal(["MSG after"], (await ReadUntilAsync(consumer, "COMMITTED")).Distinct());
        }
        finally
        {
            consumer.Kill();
            await consumer.WaitForExitAsync();
            await nodes.Cluster.Client.HealAsync(leader);
            await nodes.Cluster.WaitForCatchUpAsync();
        }
    }

    [ClientFact("node", "node_modules/@platformatic/kafka")]
    public async Task Platformatic_sends_and_reads() =>
        Assert.Equal("ok", await RunAsync("node", Script("platformatic.mjs"), nodes.Bootstrap, await nodes.CreateTopicAsync()));

    [ClientFact("kcat")]
    public async Task Kcat_sends_and_reads()
    {
        string topic = await nodes.CreateTopicAsync();
        string file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "k1:one\nk2:two\n");
        await RunAsync("kcat", "-b", nodes.Bootstrap, "-P", "-t", topic, "-K", ":", "-z", "snappy", "-H", "a=b", "-l", file);
        File.Delete(file);

        string read = await RunAsync("kcat", "-b", nodes.Bootstrap, "-C", "-t", topic, "-e", "-q", "-f", "%o %k %s %h\\n");

        Assert.Equal("0 k1 one a=b\n1 k2 two a=b", read);
    }

    [ClientFact(ConfluentPython)]
    public async Task A_chat_of_two_scripts_goes_on_while_a_node_is_away()
    {
        string topic = await nodes.CreateTopicAsync(partitions: 3);
        for (int i = 0; i < 7; i++)
        {
            Assert.StartsWith("OK published", await SayAsync(topic, $"before {i}"), StringComparison.Ordinal);
        }

        using Process consumer = Start(
            ConfluentPython, Script("kafka-consumer.py"), topic, "--history", "5", "--group", $"of-{topic}", "--bootstrap", nodes.Bootstrap);
        try
        {
            List<string> history = await ReadUntilAsync(consumer, "READY");
            Assert.Equal(["before 2", "before 3", "before 4", "before 5", "before 6"], history.Select(TextOf));
            string leader = await nodes.Cluster.WaitForLeaderAsync();
            string follower = nodes.Cluster.NodeIds.First(id => id != leader);
            await nodes.Cluster.Node(follower).KillAsync();
            await SayAsync(topic, "while it is away");
            await nodes.Cluster.Node(follower).StartAsync();
            await SayAsync(topic, "when it is back");

            Assert.Equal(["while it is away"], (await ReadUntilAsync(consumer, "MSG", take: 1)).Select(TextOf));
            Assert.Equal(["when it is back"], (await ReadUntilAsync(consumer, "MSG", take: 1)).Select(TextOf));
        }
        finally
        {
            consumer.Kill();
            await consumer.WaitForExitAsync();
        }
    }

    private static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Clients", name);

    private static string TextOf(string line) => line[(line.IndexOf(") ", StringComparison.Ordinal) + 2)..];

    /// <summary>Reads lines up to one that begins so; with <paramref name="take"/>, those that do.</summary>
    private static async Task<List<string>> ReadUntilAsync(Process process, string begin, int take = 0)
    {
        using var timeout = new CancellationTokenSource(Patience);
        var lines = new List<string>();
        while (await process.StandardOutput.ReadLineAsync(timeout.Token) is { } line)
        {
            bool isIt = line.StartsWith(begin, StringComparison.Ordinal);
            if (isIt == take > 0)
            {
                lines.Add(line);
            }

            if (isIt && lines.Count >= take)
            {
                return lines;
            }
        }

        throw new InvalidOperationException($"it ended before it said {begin}: {await process.StandardError.ReadToEndAsync(timeout.Token)}");
    }

    private static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using Process process = Start(program, arguments);
        using var timeout = new CancellationTokenSource(Patience);
        try
        {
            Task<string> errors = process.StandardError.ReadToEndAsync(timeout.Token);
            string output = await process.StandardOutput.ReadToEndAsync(timeout.Token);
            await process.WaitForExitAsync(timeout.Token);
            Assert.True(process.ExitCode == 0, $"{program} ended with {process.ExitCode}: {output}{await errors}");
            return output.Trim();
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }

    private static Process Start(string program, params string[] arguments) => Process.Start(
        new ProcessStartInfo(ClientPrograms.Find(program)!, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;

    private Task<string> SayAsync(string topic, string text) =>
        RunAsync(ConfluentPython, Script("kafka-producer.py"), topic, text, "--bootstrap", nodes.Bootstrap);
}
