using System.Globalization;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Client.Failover;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.FrontEndTests.Tui;

/// <summary>
/// Goal: who follows a topic on a terminal sees the last messages and that more are waited for; a script gets what is new. Method:
/// the console within the test, and a node with a topic that grows when it was read to its end.
/// </summary>
public sealed class FollowTests : IAsyncLifetime
{
    private const int StoredCount = 30;

    private readonly string _directory = Directory.CreateTempSubdirectory("wiber-follow-").FullName;
    private FakeApiNode? _node;

    private string ConfigPath => Path.Combine(_directory, "cluster.toml");

    public async ValueTask InitializeAsync()
    {
        NodeConfig[] nodes = FreePorts.PickNodes(1);
        new ClusterConfig("followers", ConfigPath, "data", new RaftOptions(), nodes).Save();
        _node = await FakeApiNode.StartAsync((context, _) => AnswerAsync(context), nodes[0].ClientUri.Port);
    }

    public async ValueTask DisposeAsync()
    {
        await _node!.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData(true, "", 20)]
    [InlineData(true, "--order timestamp", 20)]
    [InlineData(true, "--from latest", 30)]
    [InlineData(true, "--from 3", 3)]
    [InlineData(false, "", 30)]
    public async Task Following_begins_where_its_reader_wants_it(bool isTerminal, string arguments, int first)
    {
        using var output = new FirstLines(count: 3);
        var error = new StringWriter { NewLine = "\n" };
        var streams = new CommandStreams { Input = Stream.Null, Output = output, Error = error, IsOutputTerminal = isTerminal };
        string[] args =
            ["receive", "chat", "--follow", "--config", ConfigPath, .. arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries)];

        int exitCode = await WiberCommandLine.RunAsync(args, streams, output.WereRead).WaitAsync(TimeSpan.FromSeconds(30));

        Assert.Equal(ExitCode.Interrupted, exitCode);
        Assert.Equal(
            Enumerable.Range(first, 3).Select(i => $"message {i}"), output.Lines.Take(3).Select(line => line.Split("] ")[^1]));
        Assert.Equal(isTerminal ? "wiber: waiting for messages in chat; press Ctrl+C to stop\n" : "", error.ToString());
    }

    [Fact]
    public async Task Who_asks_for_a_number_of_messages_gets_new_ones()
    {
        var output = new StringWriter { NewLine = "\n" };
        var streams = new CommandStreams { Input = Stream.Null, Output = output, Error = TextWriter.Null, IsOutputTerminal = true };

        await WiberCommandLine.RunAsync(
            ["receive", "chat", "--follow", "--max", "1", "--config", ConfigPath], streams, CancellationToken.None)
            .WaitAsync(TimeSpan.FromSeconds(30));

        Assert.EndsWith($"message {StoredCount}\n", output.ToString());
    }

    /// <summary>Messages from the place that is asked for; behind the stored ones, one more for each read that waits.</summary>
    private static Task AnswerAsync(HttpContext context)
    {
        IQueryCollection query = context.Request.Query;
        if (!context.Request.Path.StartsWithSegments("/v1/topics", StringComparison.Ordinal))
        {
            return FakeApiNode.ProblemAsync(context, 503, "no_leader");
        }

        int Number(string name, int otherwise) =>
            int.TryParse(query[name].ToString().Split('-')[^1], CultureInfo.InvariantCulture, out int value) ? value : otherwise;
        int last = Number("last", 0);
        int first = last > 0 ? StoredCount - last : Number("cursor", Number("offset", query["from"] == "latest" ? StoredCount : 0));
        int end = Math.Min(first + Number("limit", StoredCount), StoredCount);
        end = first >= StoredCount && (query.ContainsKey("waitMs") || query.ContainsKey("order")) ? first + 1 : Math.Max(end, first);
        string messages = string.Join(',', Enumerable.Range(first, end - first).Select(i =>
            $$"""{"topic":"chat","partition":0,"offset":{{i}},"payload":"message {{i}}","timestamp":"2026-01-31T12:00:00Z"}"""));
        return FakeApiNode.JsonAsync(context, $$"""{"messages":[{{messages}}],"cursor":"0-{{end}}","complete":true}""");
    }

    /// <summary>Keeps lines, and tells when there are enough.</summary>
    private sealed class FirstLines(int count) : StringWriter
    {
        private readonly CancellationTokenSource _source = new();

        public CancellationToken WereRead => _source.Token;

        public List<string> Lines { get; } = [];

        public override void WriteLine(string? value)
        {
            Lines.Add(value!);
            if (Lines.Count == count)
            {
                _source.Cancel();
            }
        }

        protected override void Dispose(bool disposing)
        {
            _source.Dispose();
            base.Dispose(disposing);
        }
    }
}
