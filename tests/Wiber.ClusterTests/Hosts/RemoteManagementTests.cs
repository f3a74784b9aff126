using System.IO.Compression;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests.Hosts;

/// <summary>
/// Goal: an administrator manages a cluster from a host that has none of its files, and no command reports more than it did.
/// Method: a <see cref="HostedCluster"/>, with the CLI and the monitor on a fourth host.
/// </summary>
[Collection(Alone.Name)]
public sealed class RemoteManagementTests(ITestOutputHelper output)
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(3);

    [NetworkFact("tmux")]
    public async Task The_monitor_shows_three_live_logs_through_a_failover()
    {
        using NodeNetwork network = NodeNetwork.Create(3);
        await using var cluster = new HostedCluster(network);
        string leader = await cluster.StartAsync();
        await using var tmux = new Tmux();
        await tmux.OpenAsync(240, 70, [.. ByAddress(cluster, leader), "monitor"]);
        await tmux.ShowsAsync("3/3 up", screen => cluster.NodeIds.All(id => PaneShows(screen, id, $"GET /v1/nodes/{id}/log")));

        await cluster.Node(leader).KillAsync();
        string[] others = [.. cluster.NodeIds.Where(id => id != leader)];
        string? next = null;
        await TestCluster.WaitUntilAsync(
            async () => (next = (await cluster.GetStatusAsync(others[0]))?.Leader) is not null && next != leader, "a new leader");
        await tmux.ShowsAsync("2/3 up", screen => others.All(id => PaneShows(screen, id, id == next ? "leader, term" : $"follows {next}")));
        await cluster.Node(leader).StartAsync();
        await cluster.WaitUntilHealthyAsync();

        // Each process logs its address first, so the pane has resumed where it stopped.
        await tmux.ShowsAsync("3/3 up", screen => ReadPane(screen, leader).AsSpan().Count($"API {leader}.") == 2);
        output.WriteLine(await tmux.ReadScreenAsync());
    }

    [NetworkFact]
    public async Task The_CLI_restarts_and_stops_nodes_on_other_hosts_and_fails_where_it_cannot()
    {
        using NodeNetwork network = NodeNetwork.Create(3);
        await using var cluster = new HostedCluster(network);
        await cluster.StartAsync();
        string[] byFile =
            [network.ProgramOn(NodeNetwork.ClientHost, ProgramRun.Locate("Wiber.Tui", "wiber")), .. cluster.CliOptions];
        string[] byAddress = ByAddress(cluster, "n1");
        int?[] pids = [.. cluster.NodeIds.Select(id => cluster.Node(id).GetState().Pid)];

        Assert.Contains("on its host", (await RunAsync(1, byFile, "kill", "n1")).Errors, StringComparison.Ordinal);

        string file = Path.Combine(cluster.Node("n3").Node.DataDirectory, "..", "..", ClusterConfig.DefaultFileName);
        string valid = await File.ReadAllTextAsync(file);
        await File.WriteAllTextAsync(file, "[cluster");
        Assert.Contains(
            "nothing was restarted", (await RunAsync(1, byFile, "restart", "--rolling")).Errors, StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, valid);

        await RunAsync(0, byAddress, "restart", "--rolling");
        Assert.All(cluster.NodeIds, id => Assert.Equal(2, cluster.ReadLog(id).Split($"[{id}] API ").Length - 1));
        Assert.Equal(pids, cluster.NodeIds.Select(id => cluster.Node(id).GetState().Pid));

        string zip = Path.ChangeExtension(file, "zip");
        await RunAsync(0, byAddress, "diagnostics", zip);
        using (ZipArchive archive = ZipFile.OpenRead(zip))
        {
            Assert.All(cluster.NodeIds, id => Assert.Contains(
                $"[{id}] restarting",
                new StreamReader(archive.GetEntry($"nodes/{id}/console.log")!.Open()).ReadToEnd(),
                StringComparison.Ordinal));
        }

        // The other nodes would forward the request.
        network.CutOneWay("n1", "n3");
        network.CutOneWay("n2", "n3");
        network.CutOneWay(NodeNetwork.ClientHost, "n3");
        Assert.Contains("n3, which may be running", (await RunAsync(1, byFile, "down")).Errors, StringComparison.Ordinal);
        Assert.NotNull(await cluster.GetStatusAsync("n3"));
        network.Heal();
        Assert.Contains("n3 stopped", (await RunAsync(0, byFile, "down")).Output, StringComparison.Ordinal);
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(cluster.NodeIds.All(id => cluster.Node(id).GetState().State == NodeRunState.Down)),
            "the processes to exit");
        Assert.Contains("on its host", (await RunAsync(1, byFile, "start", "n1")).Errors, StringComparison.Ordinal);
    }

    /// <summary>The panes are side by side in the order of the node IDs, and wrap long lines.</summary>
    private static bool PaneShows(string screen, string node, string text) => ReadPane(screen, node).Contains(text, StringComparison.Ordinal);

    private static string ReadPane(string screen, string node)
    {
        IEnumerable<string[]> rows = screen.Split('\n').Select(row => row.Split('│')).Where(row => row.Length == 3);
        return string.Join(' ', rows.Select(row => row[node[1] - '1'].Trim()));
    }

    /// <summary>The command line of a CLI on the client's host that knows one address, the CA and the admin token.</summary>
    private static string[] ByAddress(HostedCluster cluster, string node) =>
    [
        "env",
        "LC_ALL=C.UTF-8",
        $"WIBER_CA={ClusterConfig.Load(cluster.CliOptions[1]).Tls!.Authority}",
        cluster.Network.ProgramOn(NodeNetwork.ClientHost, ProgramRun.Locate("Wiber.Tui", "wiber")),
        "--config",
        cluster.Node(node).Node.ClientUri.ToString(),
        .. cluster.CliOptions[2..],
    ];

    private static async Task<ProgramRun> RunAsync(int exitCode, string[] cli, params string[] arguments)
    {
        ProgramRun run = await ProgramRun.OfAsync(cli[0], [.. cli[1..], .. arguments], null, CommandTimeout);
        Assert.True(run.ExitCode == exitCode, $"wiber {string.Join(' ', arguments)}: {run}");
        return run;
    }
}
