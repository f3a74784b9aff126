using System.Text.Json;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// The built `wiber` as a person uses it: a cluster from its first start to its end, and the demo that checks itself.
/// </summary>
public sealed class ConsoleTests : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-console-").FullName;

    private string ConfigPath => Path.Combine(_folder, ClusterConfig.DefaultFileName);

    public ValueTask InitializeAsync()
    {
        new ClusterConfig("console", ConfigPath, "data", TestTiming.Stable.Raft, FreePorts.PickNodes(3)).Save();
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        await RunAsync(null, "down");
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_cluster_is_stopped_by_a_cluster_toml_that_its_nodes_do_not_know_yet()
    {
        await SucceedAsync(null, "up");
        await SucceedAsync(null, "cert", "--write");

        Assert.Contains("n1 stopped", await SucceedAsync(null, "down"), StringComparison.Ordinal);

        await SucceedAsync(null, "up");
        Assert.Contains("https://", await SucceedAsync(null, "status"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_command_that_doctor_shows_accepts_the_loss_of_a_block_without_an_intact_copy()
    {
        await SucceedAsync(null, "up");
        await SucceedAsync("a\nb\nc\n", "send", "t");
        await SucceedAsync(null, "reclaim");
        await SucceedAsync(null, "send", "t", "survivor");
        await SucceedAsync(null, "down");
        foreach (string path in Directory.GetFiles(_folder, "*.archive", SearchOption.AllDirectories))
        {
            byte[] content = await File.ReadAllBytesAsync(path);
            content[0] ^= 1;
            await File.WriteAllBytesAsync(path, content);
        }

        await SucceedAsync(null, "up");
        await WaitForDoctorAsync("wiber reclaim --accept-loss t/0:0-2");
        Assert.Equal(2, (await RunAsync(null, "reclaim", "--accept-loss", "t/0:0-3")).ExitCode);
        await SucceedAsync(null, "stop", "n3");
        Assert.Equal(2, (await RunAsync(null, "reclaim", "--accept-loss", "t/0:0-2")).ExitCode);
        await SucceedAsync(null, "up");
        await WaitForDoctorAsync("wiber reclaim --accept-loss t/0:0-2");

        await SucceedAsync(null, "reclaim", "--accept-loss", "t/0:0-2");

        await SucceedAsync(null, "backup", _folder);
        Assert.Equal(["\"survivor\""], Lines(await SucceedAsync(null, "history", "t", "--json")).Select(Payload));
    }

    [Fact]
    public async Task A_start_waits_for_readiness_unless_a_majority_is_down()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        IReadOnlyList<NodeConfig> nodes = ClusterConfig.Load(ConfigPath).Nodes;
        Task<string> RequireReadyAsync(NodeConfig node) => http.GetStringAsync(new Uri(node.ClientUri, "/readyz"));

        await SucceedAsync(null, "up");
        await Task.WhenAll(nodes.Select(RequireReadyAsync));
        await SucceedAsync(null, "down");

        (int exitCode, _, string errors) = await RunAsync(null, "start", "n1");
        Assert.Equal(0, exitCode);
        Assert.Contains("n1 has started, but is not ready", errors, StringComparison.Ordinal);
        await SucceedAsync(null, "start", "n2");
        await RequireReadyAsync(nodes[1]);
        await SucceedAsync(null, "restart", "n1");
        await RequireReadyAsync(nodes[0]);
    }

    [Fact]
    public async Task Up_fails_while_a_member_is_not_ready_although_the_cluster_has_a_leader()
    {
        await SucceedAsync(null, "up");
        await SucceedAsync(null, "send", "t", "lost");
        await SucceedAsync(null, "reclaim");
        await SucceedAsync(null, "down");
        Array.ForEach(Directory.GetFiles(_folder, "*.archive", SearchOption.AllDirectories), File.Delete);

        (int exitCode, _, string errors) = await RunAsync(null, "up");

        Assert.Equal(3, exitCode);
        Assert.Contains("lacks archived messages", errors, StringComparison.Ordinal);
    }

    [UnixFact("uses env")]
    public async Task Nodes_with_markers_rejoin_and_restore_but_bootstrap_no_empty_cluster()
    {
        string markers = Directory.CreateDirectory(Path.Combine(_folder, "markers")).FullName;
        string data = Path.Combine(_folder, "data");
        string backup = Path.Combine(_folder, "backup");
        await StartAsync("n1", "n2", "n3");
        await SucceedAsync(null, "send", "t", "old");
        await SucceedAsync(null, "backup", backup);
        await TestCluster.WaitUntilAsync(() => Task.FromResult(Directory.GetFiles(markers).Length == 3), "the markers");

        await SucceedAsync(null, "stop", "n1");
        Directory.Delete(Path.Combine(data, "n1"), recursive: true);
        await StartAsync("n1");
        await WaitForDoctorAsync("can tolerate 1");

        await SucceedAsync(null, "down");
        Directory.Delete(data, recursive: true);
        await SucceedAsync(null, "restore", backup);
        await StartAsync("n1", "n2", "n3");
        await WaitForDoctorAsync("can tolerate 1");

        await SucceedAsync(null, "down");
        Directory.Delete(data, recursive: true);
        await StartAsync("n1", "n2", "n3");
        await WaitForDoctorAsync("its data folder is empty");
        foreach (string id in (string[])["n1", "n2", "n3"])
        {
            string log = NodeFiles.ConsoleLog(Path.Combine(data, "n1"));
            await TestCluster.WaitUntilAsync(
                async () => (await File.ReadAllTextAsync(log)).Contains($"{id} has been a member", StringComparison.Ordinal),
                $"n1 to wait for {id}");
            File.Delete(Assert.Single(Directory.GetFiles(markers, $"{id}-*")));
        }

        await WaitForDoctorAsync("can tolerate 1");

        Task StartAsync(params string[] ids) => Task.WhenAll(ids.Select(id => ProgramRun.OfAsync(
            "env",
            [$"WIBER_MARKER_DIR={markers}", ProgramRun.Locate("Wiber.Tui", "wiber"), "start", id, "--config", ConfigPath],
            null,
            Patience)));
    }

    [Fact]
    public async Task A_cluster_is_started_used_broken_and_stopped()
    {
        using JsonDocument up = JsonDocument.Parse(await SucceedAsync(null, "up", "--json"));
        string leader = up.RootElement.GetProperty("leader").GetString()!;
        Assert.All(
            up.RootElement.GetProperty("nodes").EnumerateArray(),
            node => Assert.Equal("up", node.GetProperty("state").GetString()));

        // A second `up` finds everything running and changes nothing.
        using JsonDocument again = JsonDocument.Parse(await SucceedAsync(null, "up", "--json"));
        Assert.Equal(Pids(up), Pids(again));

        using JsonDocument well = JsonDocument.Parse(await SucceedAsync(null, "doctor", "--json"));
        Assert.Contains("in use by the node", well.RootElement.GetRawText(), StringComparison.Ordinal);
        Assert.Contains("all 3 nodes respond", well.RootElement.GetRawText(), StringComparison.Ordinal);

        using JsonDocument sent = JsonDocument.Parse(await SucceedAsync(null, "send", "chat", "hello", "--json"));
        Assert.Equal(0, sent.RootElement.GetProperty("offset").GetInt64());
        string[] answers = Lines(await SucceedAsync("one\ntwo\nthree\n", "send", "chat", "--json"));
        Assert.Equal(["1", "2", "3"], answers.Select(line => Field(line, "offset")));

        string[] create = ["send", "state", "old", "--key", "k", "--expected-offset", "-1"];
        await SucceedAsync(null, "topics", "create", "state", "--compact");
        await SucceedAsync(null, create);
        await SucceedAsync(null, "send", "state", "new", "--key", "k", "--expected-offset", "0");
        Assert.Equal(1, (await RunAsync(null, create)).ExitCode);
        string current = await SucceedAsync(null, "history", "state", "--current", "--json");
        Assert.Equal(["new"], Lines(current).Select(line => Field(line, "payload")));

        await SucceedAsync(null, "kill", leader);
        Assert.Equal(
            ["hello", "one", "two", "three"],
            Lines(await SucceedAsync(null, "receive", "chat", "--from", "earliest", "--json"))
                .Select(line => Field(line, "payload")));
        Assert.Equal(
            ["three"],
            Lines(await SucceedAsync(null, "history", "chat", "1", "--json")).Select(line => Field(line, "payload")));

        Assert.Contains(
            $"-> wiber start {leader}", await SucceedAsync(null, "doctor"), StringComparison.Ordinal);
        using JsonDocument status = JsonDocument.Parse(await SucceedAsync(null, "status", "--json"));
        JsonElement killed = status.RootElement.GetProperty("nodes")
            .EnumerateArray()
            .Single(node => node.GetProperty("id").GetString() == leader);
        Assert.Equal("down", killed.GetProperty("state").GetString());

        await SucceedAsync(null, "start", leader);
        using JsonDocument cut = JsonDocument.Parse(await SucceedAsync(null, "cut", leader, "--json"));
        Assert.Equal(2, cut.RootElement.GetProperty("isolatedFrom").GetArrayLength());
        Assert.Contains("not cut off from any node", await SucceedAsync(null, "heal", leader), StringComparison.Ordinal);
        using JsonDocument down = JsonDocument.Parse(await SucceedAsync(null, "down", "--json"));
        Assert.All(
            down.RootElement.GetProperty("nodes").EnumerateArray(),
            node => Assert.Equal("down", node.GetProperty("state").GetString()));
    }

    [UnixTheory("needs /bin/sh for a pipeline")]
    [InlineData("--group")]
    [InlineData("--queue")]
    public async Task Receive_commits_into_a_pipe_only_at_most_once(string option)
    {
        await SucceedAsync(null, "up");
        await SucceedAsync("1\n2\n3", "send", "t");
        await SucceedAsync(null, option == "--queue"
            ? ["queue", "create", "g", "--topic", "t", "--run-existing"]
            : ["groups", "reset", "g", "--topic", "t", "--to", "earliest"]);

        ProgramRun rejected = await RunPipelineAsync($"receive t {option} g --max 3 | cat");

        Assert.Contains("use wiber run", rejected.Errors, StringComparison.Ordinal);
        Assert.Equal(("", "3"), (rejected.Output, await ReadLagAsync()));

        ProgramRun accepted = await RunPipelineAsync($"receive t {option} g --max 3 --at-most-once | cat");

        Assert.Equal((3, "0"), (Lines(accepted.Output).Length, await ReadLagAsync()));

        async Task<string?> ReadLagAsync() => Field(await SucceedAsync(null, "groups", "describe", "g", "--json"), "lag");
    }

    [UnixFact("needs /bin/sh for a pipeline")]
    public async Task A_command_that_follows_ends_with_its_reader()
    {
        await SucceedAsync(null, "up");
        await SucceedAsync(null, "send", "t", "only");

        Assert.EndsWith("only\n", (await RunPipelineAsync("receive t --from earliest --follow | head -n 1")).Output, StringComparison.Ordinal);
        Assert.Single(Lines((await RunPipelineAsync("logs n1 --follow | head -n 1")).Output));
    }

    [UnixTheory("needs /bin/sh to close a standard stream")]
    [InlineData("send", "<&-", 1, "standard input is closed")]
    [InlineData("send", "<&- >&-", 1, "standard input is closed")]
    [InlineData("receive", ">&-", 2, "standard output is closed")]
    public async Task A_standard_stream_that_is_closed_is_told_of_at_once(string verb, string closing, int exitCode, string told)
    {
        (int ended, _, string errors) = await ProgramRun.OfAsync(
            "/bin/sh",
            ["-c", $"exec \"$0\" {verb} t --config \"$1\" {closing}", ProgramRun.Locate("Wiber.Tui", "wiber"), ConfigPath],
            null,
            Patience);

        if (!IsRejectedByRuntime(closing, ended, errors))
        {
            Assert.Equal(exitCode, ended);
            Assert.Contains(told, errors, StringComparison.Ordinal);
        }
    }

    [UnixTheory("needs /bin/sh to close a standard stream")]
    [InlineData("<&-")]
    [InlineData("2>&-")]
    [InlineData("<&- >&-")]
    public async Task A_program_gets_its_whole_payload_if_wiber_lacks_a_standard_stream_and_is_killed(string closing)
    {
        await SucceedAsync(null, "up");
        await SucceedAsync(new string('x', 300_000), "send", "t");

        (int ended, string output, string errors) = await ProgramRun.OfAsync(
            "/bin/sh",
            [
                "-c", $"exec \"$0\" run t --group g --config \"$1\" -- sh -c 'kill -9 $PPID; wc -c >&9' 9>&1 {closing}",
                ProgramRun.Locate("Wiber.Tui", "wiber"), ConfigPath,
            ],
            null,
            Patience);

        Assert.Equal(IsRejectedByRuntime(closing, ended, errors) ? "" : "300000", output.Trim());
    }

    /// <summary>CoreCLR 11 exits before Main if standard input is closed. Only a native WIBER_CONSOLE starts then.</summary>
    private static bool IsRejectedByRuntime(string closing, int exitCode, string errors) =>
        closing.Contains("<&-", StringComparison.Ordinal)
        && (exitCode, errors.Trim()) is (137, "Failed to create CoreCLR, HRESULT: 0x8007FF07");

    [Fact]
    public async Task Topics_filters_groups_and_copies_work_from_the_shell()
    {
        await SucceedAsync(null, "up");
        await SucceedAsync(null, "topics", "create", "orders", "--partitions", "3", "--retention-age", "7d");
        string orders = string.Join('\n', Enumerable.Range(0, 30).Select(i =>
            $$"""{"payload":{"n":{{i}}},"key":"k{{i}}","sender":"{{(i % 10 == 0 ? "ana" : "bo")}}","headers":{"i":"{{i % 2}}"} }"""));
        await SucceedAsync(orders + "\n", "send", "orders", "--ndjson");
        string described = await SucceedAsync(null, "topics", "describe", "orders");
        Assert.Contains("30 messages, kept 7d", described, StringComparison.Ordinal);

        Assert.Equal(
            ["""{"n":0}""", """{"n":10}""", """{"n":20}"""],
            Lines(await SucceedAsync(null, "receive", "orders", "--sender", "ana", "--json")).Select(Payload).Order());
        Assert.Equal(15, Lines(await SucceedAsync(null, "receive", "orders", "--header", "i=1")).Length);
        Assert.Equal(
            Lines(await SucceedAsync(null, "receive", "orders", "--sender", "bo", "--json"))[^2..],
            Lines(await SucceedAsync(null, "history", "orders", "2", "--sender", "bo", "--json")));

        string copy = await SucceedAsync(null, "receive", "orders", "--json");
        await SucceedAsync(copy, "send", "copy", "--ndjson");
        Assert.Equal(
            Lines(copy).Select(line => Field(line, "key")),
            Lines(await SucceedAsync(null, "receive", "copy", "--json")).Select(line => Field(line, "key")));

        string[] first = Lines(await SucceedAsync(null, "receive", "orders", "--group", "billing", "--at-most-once", "--max", "10", "--json"));
        string[] second = Lines(await SucceedAsync(null, "receive", "orders", "--group", "billing", "--at-most-once", "--max", "20", "--json"));
        Assert.Equal(30, first.Concat(second).Select(Payload).Distinct().Count());
        string group = await SucceedAsync(null, "groups", "describe", "billing");
        Assert.StartsWith("group billing: empty", group, StringComparison.Ordinal);
        Assert.Contains("lag 0", group, StringComparison.Ordinal);
        await SucceedAsync(null, "groups", "reset", "billing", "--topic", "orders", "--to", "earliest");
        Assert.Contains("lag 30", await SucceedAsync(null, "groups", "describe", "billing"), StringComparison.Ordinal);
        await SucceedAsync(null, "groups", "delete", "billing", "--yes");
        await SucceedAsync(null, "topics", "delete", "orders", "--yes");
        Assert.DoesNotContain("orders", await SucceedAsync(null, "topics"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_is_added_and_the_leader_removed()
    {
        await SucceedAsync(null, "up");
        await SucceedAsync(null, "send", "chat", "hello");
        string before = await File.ReadAllTextAsync(ConfigPath);
        using JsonDocument added = JsonDocument.Parse(await SucceedAsync(null, "node", "add", "n4", "--json"));
        Assert.Equal("voter", added.RootElement.GetProperty("role").GetString());
        Assert.StartsWith(before, await File.ReadAllTextAsync(ConfigPath), StringComparison.Ordinal);

        // Whatever is asked again of a node that is there already changes nothing.
        using JsonDocument again = JsonDocument.Parse(await SucceedAsync(null, "node", "add", "n4", "--json"));
        Assert.Equal(added.RootElement.GetProperty("pid").GetInt32(), again.RootElement.GetProperty("pid").GetInt32());

        using JsonDocument status = JsonDocument.Parse(await SucceedAsync(null, "status", "--json"));
        string leader = status.RootElement.GetProperty("leader").GetString()!;
        string removed = await SucceedAsync(null, "node", "remove", leader);
        Assert.Contains($"removed {leader} from the cluster", removed, StringComparison.Ordinal);
        Assert.DoesNotContain($"\"{leader}\"", await File.ReadAllTextAsync(ConfigPath), StringComparison.Ordinal);
        Assert.True(Directory.Exists(Path.Combine(_folder, "data", leader)));

        using JsonDocument members = JsonDocument.Parse(await SucceedAsync(null, "node", "list", "--json"));
        Assert.Equal(
            ClusterConfig.Load(ConfigPath).Nodes.Select(node => node.Id).Order(),
            members.RootElement.GetProperty("nodes").EnumerateArray().Select(node => node.GetProperty("id").GetString()!));
        Assert.Equal(
            ["hello"],
            Lines(await SucceedAsync(null, "receive", "chat", "--from", "earliest", "--json"))
                .Select(line => Field(line, "payload")));

        // A node that does not run cannot be taken in, and leaves no trace.
        string after = await File.ReadAllTextAsync(ConfigPath);
        (int exitCode, _, string errors) = await RunAsync(null, "node", "add", "n5", "--no-start");
        Assert.Equal(1, exitCode);
        Assert.Contains("node_unreachable", errors, StringComparison.Ordinal);
        Assert.Equal(after, await File.ReadAllTextAsync(ConfigPath));
    }

    [Fact]
    public async Task A_load_is_measured_in_every_form_and_its_topic_deleted()
    {
        await SucceedAsync(null, "up");
        using JsonDocument single = JsonDocument.Parse(
            await SucceedAsync(null, "bench", "--producers", "4", "--count", "40", "--size", "64", "--json"));
        JsonElement figures = single.RootElement;
        Assert.Equal(40, figures.GetProperty("acknowledgedCount").GetInt64());
        Assert.True(figures.GetProperty("isComplete").GetBoolean());
        Assert.InRange(figures.GetProperty("p50Ms").GetDouble(), 0.01, figures.GetProperty("maxMs").GetDouble());
        Assert.Equal(40, figures.GetProperty("histogram").EnumerateArray().Sum(bar => bar.GetProperty("count").GetInt64()));

        string[] csv = Lines(await SucceedAsync(null, "bench", "--batch", "100", "--count", "1000", "--acks", "leader", "--csv"));
        Dictionary<string, string> values = csv[0].Split(',').Zip(csv[1].Split(',')).ToDictionary();
        Assert.Equal(("1000", "leader"), (values["acknowledgedCount"], values["acks"]));
        Assert.DoesNotContain("wiber-bench", await SucceedAsync(null, "topics"), StringComparison.Ordinal);

        string text = await SucceedAsync(null, "bench", "--batch", "50", "--count", "200", "--topic", "kept");
        Assert.Contains("200 messages of 256 bytes", text, StringComparison.Ordinal);
        Assert.Contains("200 messages", await SucceedAsync(null, "topics", "describe", "kept"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_demo_passes()
    {
        (int exitCode, string output, string errors) = await RunAsync(null, "demo");
        Assert.True(exitCode == 0, output + errors);
        Assert.Contains("PASSED", output, StringComparison.Ordinal);
    }

    private static IEnumerable<int> Pids(JsonDocument status) =>
        status.RootElement.GetProperty("nodes").EnumerateArray().Select(node => node.GetProperty("pid").GetInt32());

    private static string[] Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private static string Payload(string line)
    {
        using JsonDocument message = JsonDocument.Parse(line);
        return message.RootElement.GetProperty("payload").GetRawText();
    }

    private static string Field(string json, string name)
    {
        using JsonDocument document = JsonDocument.Parse(json);
        return document.RootElement.GetProperty(name).ToString();
    }

    private Task<ProgramRun> RunPipelineAsync(string pipeline) => ProgramRun.OfAsync(
        "/bin/sh", ["-c", $"WIBER_CONFIG=\"$1\" \"$0\" {pipeline}", ProgramRun.Locate("Wiber.Tui", "wiber"), ConfigPath], null, Patience);

    private Task WaitForDoctorAsync(string text) => TestCluster.WaitUntilAsync(
        async () => (await RunAsync(null, "doctor", "--json")).Output.Contains(text, StringComparison.Ordinal), text);

    private async Task<string> SucceedAsync(string? input, params string[] arguments)
    {
        (int exitCode, string output, string errors) = await RunAsync(input, arguments);
        Assert.True(exitCode == 0, $"wiber {string.Join(' ', arguments)}: exit code {exitCode}\n{output}{errors}");
        return output;
    }

    private Task<ProgramRun> RunAsync(string? input, params string[] arguments) => ProgramRun.OfAsync(
        ProgramRun.Locate("Wiber.Tui", "wiber"), [.. arguments, "--config", ConfigPath], input, Patience);
}
