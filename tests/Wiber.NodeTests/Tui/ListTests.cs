using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures;
using Wiber.Fixtures.Client.Consuming;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;
using Wiber.Tui.CommandLine;

namespace Wiber.NodeTests.Tui;

/// <summary>
/// Goal: a pipe gets what a terminal shows, and a printed name selects its own item. Method: seeded topics, groups, queues and jobs on
/// one node, compared with what the test has created.
/// </summary>
public sealed class ListTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Every_output_lists_the_same_names()
    {
        for (int seed = 0; seed < SeededSearch.Scale(20); seed++)
        {
            var random = new Random(seed);
            string prefix = $"s{seed}-";
            (List<string> topics, List<string> groups, List<string> queues) = ([], [], []);
            for (int i = 0; i < 4; i++)
            {
                string name = prefix + i;
                string? topic = random.GetItems([null, .. topics], 1)[0];
                if (random.Next(3) == 0)
                {
                    queues.Add(name);
                    await _client.CreateQueueAsync(name, new() { Topic = topic }, runExisting: true);
                }
                else if (topic is null)
                {
                    topics.Add(name);
                    await _client.PublishAsync(name, "x");
                }
                else
                {
                    groups.Add(name);
                    await _client.ResetGroupAsync(name, new() { Topic = topic, To = "earliest" });
                }
            }

            foreach ((string command, string field, List<string> created) in
                ((string, string, List<string>)[])[("topics", "topic", topics), ("groups", "group", groups), ("queue", "queue", queues)])
            {
                string[] list = random.Next(2) == 0 ? [command] : [command, "list"];
                JsonElement json = JsonElement.Parse((await PipeAsync([.. list, "--json"])).Output);

                Assert.Equal(created, Own(FirstWords(await ShowAsync(list))));
                Assert.Equal(created, Own(FirstWords(await PipeAsync(list))));
                Assert.Equal(created, Own(json.GetProperty(field + "s").EnumerateArray().Select(each => each.GetProperty(field).GetString()!)));
            }

            IEnumerable<string> Own(IEnumerable<string> names) =>
                names.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal);
        }
    }

    [Fact]
    public async Task A_printed_ID_or_handle_selects_its_job()
    {
        for (int seed = 0; seed < SeededSearch.Scale(20); seed++)
        {
            var random = new Random(seed);
            string queue = $"ids{seed}";
            string[] parts = [queue, "@", "/", "0", "1", ".", "[0]", "ü", "a"];
            string?[] ids = [null, .. Enumerable.Range(0, 3).Select(_ => string.Concat(random.GetItems(parts, random.Next(1, 5)))).Distinct()];
            random.Shuffle(ids);
            await _client.CreateQueueAsync(queue);
            await _client.StartJobsAsync(queue, [.. ids.Select((id, i) => OutgoingMessage.Text($"payload{i}") with { Id = id })]);

            string[] shown = [.. FirstWords(await ShowAsync("jobs", queue)).Skip(1)];
            string[] piped = [.. Rows(await PipeAsync("jobs", queue)).Skip(1).Select(row => row[1])];

            Assert.Equal((ids.Length, ids.Length), (shown.Length, piped.Length));
            for (int i = 0; i < ids.Length; i++)
            {
                foreach (string name in (string[])[shown[i], piped[i]])
                {
                    ConsoleRun found = await PipeAsync("jobs", "show", queue, name);
                    Assert.True(found.Output.Contains($"payload{i}", StringComparison.Ordinal), $"seed {seed}, {name} of {string.Join(' ', ids)}: {found}");
                }
            }
        }
    }

    [Fact]
    public async Task A_restore_succeeds_only_if_the_topic_then_has_its_values()
    {
        for (int seed = 0; seed < SeededSearch.Scale(40); seed++)
        {
            var random = new Random(seed);
            (string topic, bool isCompacted) = ($"restored{seed}", random.Next(2) == 0);
            await PipeAsync(isCompacted ? ["topics", "create", topic, "--compact"] : ["topics", "create", topic]);
            string[] keys = random.GetItems(["a", "b"], random.Next(1, 5));
            await _client.PublishAsync(topic, [.. keys.Select((key, i) => OutgoingMessage.Text($"v{i}") with { Id = $"id{i}", Key = key })]);
            string export = (await PipeAsync("receive", topic, "--json")).Output;
            bool isChanged = random.Next(3) > 0;
            if (isChanged)
            {
                int victim = random.Next(keys.Length);
                await (isCompacted
                    ? _client.PublishAsync(topic, OutgoingMessage.Text("later") with { Key = keys[victim] })
                    : _client.DeleteMessageAsync(topic, 0, victim));
            }

            ConsoleRun restore = await ConsoleRun.OfAsync(WithConfig("send", topic, "--ndjson"), export);

            Assert.True(restore.ExitCode == (isChanged ? ExitCode.Failed : ExitCode.Done), $"seed {seed}: {restore}");
            Assert.Equal(isChanged, restore.Error.Contains("1 copy is not stored, because its ID \"id", StringComparison.Ordinal));
            Assert.Equal(ExitCode.Done, (await ConsoleRun.OfAsync(WithConfig("send", topic, "--ndjson", "--keep-first"), export)).ExitCode);
        }
    }

    [Fact]
    public async Task An_argument_that_needs_a_guess_is_rejected()
    {
        await PipeAsync("topics", "create", "spread.dead", "--partitions", "3");

        await AssertRejectedAsync("specify --partition", "dead", "send-back", "spread.dead", "0");
        await AssertRejectedAsync("topic \"ordres\" does not exist", "queue", "create", "packing", "--topic", "ordres", "--run-existing");
        await Assert.ThrowsAsync<WiberApiException>(() => _client.GetTopicAsync("ordres"));
    }

    [Fact]
    public async Task A_gateway_without_tokens_does_not_serve_other_machines()
    {
        // A gateway that started would run until this deadline.
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));

        ConsoleRun run = await ConsoleRun.OfAsync(WithConfig("gateway", "--address", "0.0.0.0", "--allow-plaintext"), "", deadline.Token);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("requires API tokens", run.Error, StringComparison.Ordinal);
    }

    [UnixFact("needs /dev/zero")]
    public async Task A_file_without_an_end_is_read_up_to_the_limit()
    {
        await AssertRejectedAsync("limit of 1048576 bytes", "send", "endless", "--file", "/dev/zero");
        await AssertRejectedAsync("limit of 67108864 bytes", "fault", "verify", "endless", "--expected", "/dev/zero");
    }

    private static IEnumerable<string[]> Rows(ConsoleRun run) => run.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));

    private static IEnumerable<string> FirstWords(ConsoleRun run) => Rows(run).Select(row => row[0]);

    private async Task AssertRejectedAsync(string expected, params string[] args)
    {
        ConsoleRun run = await PipeAsync(args);
        Assert.NotEqual(ExitCode.Done, run.ExitCode);
        Assert.Contains(expected, run.Error, StringComparison.Ordinal);
    }

    private string[] WithConfig(params string[] args) => [.. args, "--config", $"{node.Http.BaseAddress}"];

    private Task<ConsoleRun> ShowAsync(params string[] args) => ConsoleRun.InTerminalAsync(WithConfig(args));

    private Task<ConsoleRun> PipeAsync(params string[] args) => ConsoleRun.OfAsync(WithConfig(args));
}
