using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.Admin;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Messages;
using Wiber.ClusterTests.Gateway;
using Wiber.Platform.Backups;
using Wiber.Testing;

namespace Wiber.ClusterTests.Ways;

/// <summary>A way to read.</summary>
/// <param name="Name">What it is called.</param>
/// <param name="Expect">What it shows of a message.</param>
/// <param name="ReadAsync">Reads the first messages of a topic, so many.</param>
internal sealed partial record WayOut(
    string Name, Func<Sample, Seen> Expect, Func<WaySurroundings, string, int, Task<IEnumerable<Seen>>> ReadAsync)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    public static IReadOnlyList<WayOut> All { get; } =
    [
        new("fetch", Seen.All, async (ways, topic, count) => Seen.OfList(
            await ways.GetAsync(ways.Node, $"/v1/topics/{topic}/messages?from=earliest&limit={count}"))),
        new("fetch-by-time", Seen.All, async (ways, topic, count) => Seen.OfList(
            await ways.GetAsync(ways.Node, $"/v1/topics/{topic}/messages?from=earliest&limit={count}&order=timestamp&windowMs=0"))),
        new("gateway", Seen.All, async (ways, topic, count) => Seen.OfList(
            await ways.GetAsync(ways.Gateway, $"/v1/topics/{topic}/messages?from=earliest&limit={count}"))),
        new("batches", Seen.All, ReadBatchesAsync),
        new("events", Seen.All, ReadEventsAsync),
        new("websocket", Seen.All, ReadSocketAsync),
        new("client", Seen.All, async (ways, topic, count) =>
            (await ways.Client.FetchAsync(topic, FetchStart.Earliest, count)).Messages.Select(Seen.Of)),
        new("client-group", Seen.All, ReadGroupAsync),
        new("gateway-feed", Seen.Text, ReadFeedAsync),
        new("gateway-history", Seen.Text, async (ways, topic, count) =>
            (await ways.GetAsync(ways.Gateway, $"/dm/{topic}/history?count={count}")).EnumerateArray()
            .Select(each => Seen.Text(each.GetProperty("text").GetString()!))),
        new("console-json", Seen.All, (ways, topic, _) => ReadConsoleAsync(ways, "receive", topic, "--json")),
        new("console-group", Seen.All, (ways, topic, count) =>
            ReadConsoleAsync(ways, "receive", topic, "--json", "--group", "console", "--at-most-once", "--max", $"{count}")),
        new("console-history", Seen.All, (ways, topic, count) => ReadConsoleAsync(ways, "history", topic, $"{count}", "--json")),
        new("console-text", sample => Seen.Text($"{(sample.Sender is { } sender ? $"{sender}: " : "")}{sample.ReadableText}"), ReadTextAsync),
        new("line", LineOf, ReadLinesAsync),

        // Its rows have no content type to read the payload by; what counts is that none is missing.
        new("seeds", sample => new Seen(Seen.All(sample).Id!), async (ways, _, count) =>
            (await ways.GetAsync(ways.Node, $"/messages?limit={count}")).GetProperty("messages").EnumerateArray()
            .Select(row => Seen.Text(row.GetProperty("msg_id").GetString()!))),
        new("backup", Seen.All, ReadBackupAsync),
    ];

    private static async Task<IEnumerable<Seen>> ReadBatchesAsync(WaySurroundings ways, string topic, int count)
    {
        var seen = new List<Seen>();
        BatchFetchAnswer answer = await ways.Client.FetchBatchesAsync(topic, 0, 0, 8 * 1024 * 1024);
        foreach (FetchedBatch batch in answer.Batches)
        {
            foreach (FetchedMessageView each in batch)
            {
                seen.Add(Seen.Of(each));
            }
        }

        return seen.Take(count);
    }

    private static async Task<IEnumerable<Seen>> ReadEventsAsync(WaySurroundings ways, string topic, int count)
    {
        using var patience = new CancellationTokenSource(Patience);
        await using Stream body = await ways.Http.GetStreamAsync(
            new Uri(ways.Node, $"/v1/topics/{topic}/stream?from=earliest"), patience.Token);
        using var reader = new StreamReader(body);
        var seen = new List<Seen>();
        while (seen.Count < count && await reader.ReadLineAsync(patience.Token) is { } line)
        {
            if (line.StartsWith("data: ", StringComparison.Ordinal))
            {
                seen.Add(Seen.Of(Seen.Parse(line["data: ".Length..])));
            }
        }

        return seen;
    }

    private static async Task<IEnumerable<Seen>> ReadSocketAsync(WaySurroundings ways, string topic, int count)
    {
        using EventSocket socket = await EventSocket.ConnectAsync(ways.Node, $"/v1/topics/{topic}/stream?from=earliest");
        var seen = new List<Seen>();
        while (seen.Count < count)
        {
            seen.Add(Seen.Of(await socket.FindAsync(_ => true)));
        }

        return seen;
    }

    private static async Task<IEnumerable<Seen>> ReadFeedAsync(WaySurroundings ways, string topic, int count)
    {
        using EventSocket socket = await EventSocket.ConnectAsync(ways.Gateway, "/live");
        await socket.SendAsync($$"""{"type":"follow","id":"all","topic":"{{topic}}","from":"earliest","payloadCharsMax":10000}""");
        var seen = new List<Seen>();
        while (seen.Count < count)
        {
            JsonElement frame = await socket.FindAsync(each => each.GetProperty("type").GetString() is "messages" or "notice");
            Assert.True(frame.TryGetProperty("messages", out JsonElement messages), frame.GetRawText());
            seen.AddRange(messages.EnumerateArray().Select(each => Seen.Text(each.GetProperty("payload").GetString()!)));
        }

        return seen;
    }

    private static async Task<IEnumerable<Seen>> ReadGroupAsync(WaySurroundings ways, string topic, int count)
    {
        using var patience = new CancellationTokenSource(Patience);
        var options = new GroupConsumerOptions { Topics = [topic] };
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(ways.Client, "client", options, patience.Token);
        var seen = new List<Seen>();
        await foreach (Message message in consumer.ReceiveAsync(patience.Token))
        {
            seen.Add(Seen.Of(message));
            if (seen.Count == count)
            {
                break;
            }
        }

        return seen;
    }

    private static async Task<IEnumerable<Seen>> ReadConsoleAsync(WaySurroundings ways, params string[] arguments)
    {
        ProgramRun run = await ways.RunConsoleAsync(null, arguments);
        Assert.True(run.ExitCode == 0, run.Errors);
        return run.Output.TrimEnd('\n').Split('\n').Select(line => Seen.Of(Seen.Parse(line)));
    }

    private static async Task<IEnumerable<Seen>> ReadTextAsync(WaySurroundings ways, string topic, int count)
    {
        ProgramRun run = await ways.RunConsoleAsync(null, "receive", topic);
        Assert.True(run.ExitCode == 0, run.Errors);
        return MessageStart().Split(run.Output).Skip(1).Select(text => Seen.Text(text[..^1]));
    }

    private static async Task<IEnumerable<Seen>> ReadBackupAsync(WaySurroundings ways, string topic, int count)
    {
        var backup = new BackupFile(Path.Combine(Path.GetTempPath(), $"wiber-{Guid.NewGuid():N}"));
        try
        {
            await ways.Client.BackupAsync(backup);
            await using TestCluster restored = await TestCluster.StartAsync(
                nodes: 1, name: "restored", prepare: config => TestRestore.RunAsync(config, backup));
            return [.. (await restored.Client.FetchAsync(topic, FetchStart.Earliest, count)).Messages.Select(Seen.Of)];
        }
        finally
        {
            File.Delete(backup.Path);
        }
    }

    /// <summary>A message may have several lines; each begins with its time.</summary>
    [GeneratedRegex(@"^\[\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}Z\] ", RegexOptions.Multiline)]
    private static partial Regex MessageStart();

    private static async Task<IEnumerable<Seen>> ReadLinesAsync(WaySurroundings ways, string topic, int count)
    {
        const int fieldsInFront = 8;
        using LineClient client = await LineClient.OpenAsync(ways.LinePort);
        await client.SendAsync($"HISTORY {topic} {count}\n");
        var seen = new List<Seen>();
        for (string line = await client.ReadAsync(); line != "OK history_end"; line = await client.ReadAsync())
        {
            seen.Add(Seen.Text(line.Split(' ', fieldsInFront + 1)[fieldsInFront]));
        }

        return seen;
    }

    private static Seen LineOf(Sample sample) => Seen.Text(
        System.Text.Unicode.Utf8.IsValid(sample.Payload)
            ? System.Text.Encoding.UTF8.GetString(sample.Payload)
                .Replace("\n", "\\n", StringComparison.Ordinal).Replace("\r", "\\r", StringComparison.Ordinal)
            : $"base64:{Convert.ToBase64String(sample.Payload)}");
}
