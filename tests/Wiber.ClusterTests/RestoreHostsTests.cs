using Wiber.Admin.Processes;
using Wiber.Client.Configuration;

namespace Wiber.ClusterTests;

/// <summary>A restore does not conclude from a silent host that it has no newer data.</summary>
public sealed class RestoreHostsTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-restore-").FullName;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (string id in ((string[])["n1", "n2"]).Where(each => File.Exists(ConfigOf(each))))
        {
            await KillAsync(id);
        }

        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_replacement_requires_the_nodes_of_other_hosts_to_respond()
    {
        string[] restore = await BackUpClusterAsync();
        Directory.Delete(await KillAsync("n1"), recursive: true);
        Directory.Delete(await KillAsync("n2"), recursive: true);
        await File.AppendAllTextAsync(ConfigOf("n1"), "\n# edited\n");

        Assert.Matches("do not respond: n2.*--accept-loss", await ExpectAsync(1, "n1", restore));
        Assert.Contains("# edited", await File.ReadAllTextAsync(ConfigOf("n1")), StringComparison.Ordinal);

        await ExpectAsync(0, "n2", "install", BundleOf("n2"));
        await ExpectAsync(0, "n1", restore);
        await ExpectAsync(0, "admin", "up", "--accept-cluster", "--timeout", "60");
        Assert.Contains("kept", await ExpectAsync(0, "admin", "receive", "t", "--timeout", "60"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_is_restored_beside_a_survivor_is_named_as_a_second_cluster()
    {
        string[] restore = await BackUpClusterAsync();
        await ExpectAsync(0, "admin", "send", "t", "newer", "--timeout", "60");
        await KillAsync("n1");
        Directory.Delete(Path.Combine(_folder, "n1"), recursive: true);

        Assert.Contains("newer data is in n2", await ExpectAsync(1, "n1", restore), StringComparison.Ordinal);
        Assert.False(File.Exists(ConfigOf("n1")));

        await ExpectAsync(0, "n1", [.. restore, "--accept-loss"]);
        const string Split = "2 clusters have this name: one on n1 .restored from a backup.*one on n2 .*#two-clusters";
        Assert.Matches(Split, await ExpectAsync(1, "admin", "up", "--accept-cluster"));
        Assert.Matches(Split, await ExpectAsync(1, "admin", "doctor"));

        // Both hosts have loopback addresses, so this also tries to start n2, and the exit code is that of its failure.
        (int exitCode, _, string errors) = await ProgramRun.OfAsync(
            ProgramRun.Locate("Wiber.Tui", "wiber"), ["up", "--new-cluster", "--config", ConfigOf("n1")], null, TimeSpan.FromMinutes(2));
        Assert.Contains("n1 has started, but is not ready", errors, StringComparison.Ordinal);
        Assert.NotEqual(0, exitCode);
    }

    /// <summary>Creates a cluster of two hosts, and returns the arguments that restore its backup.</summary>
    private async Task<string[]> BackUpClusterAsync()
    {
        IReadOnlyList<NodeConfig> free = FreePorts.PickNodes(2);
        await ExpectAsync(0, "admin", "setup", "127.0.0.1", "--port", $"{free[0].Port}");
        await File.AppendAllTextAsync(ConfigOf("admin"), $"""

            peer_port = {free[0].PeerPort}

            [[node]]
            id = "n2"
            host = "localhost"
            port = {free[1].Port}
            peer_port = {free[1].PeerPort}

            """);
        await ExpectAsync(0, "admin", "bundle");
        await ExpectAsync(0, "n1", "install", BundleOf("n1"));
        await ExpectAsync(0, "n2", "install", BundleOf("n2"));
        await ExpectAsync(0, "admin", "up", "--timeout", "60");
        await ExpectAsync(0, "admin", "send", "t", "kept", "--timeout", "60");
        string backup = Path.Combine(_folder, "last.wiberbackup");
        await ExpectAsync(0, "admin", "backup", backup);
        return ["install", BundleOf("n1"), "--restore", backup, "--as", "replacement", "--keep-tokens", "admin"];
    }

    private string ConfigOf(string host) => Path.Combine(_folder, host, ClusterConfig.DefaultFileName);

    private string BundleOf(string id) => Path.Combine(_folder, "admin", "bundles", $"{id}.wiberbundle");

    /// <summary>Returns the node's data folder.</summary>
    private async Task<string> KillAsync(string id)
    {
        var config = ClusterConfig.Load(ConfigOf(id));
        var process = new NodeProcess(config, config.FindNode(id)!);
        await process.KillAsync();
        return process.Node.DataDirectory;
    }

    private async Task<string> ExpectAsync(int exitCode, string host, params string[] arguments)
    {
        (int actual, string output, string errors) = await ProgramRun.OfAsync(
            ProgramRun.Locate("Wiber.Tui", "wiber"), [.. arguments, "--config", ConfigOf(host)], null, TimeSpan.FromMinutes(2));
        Assert.True(actual == exitCode, $"{arguments[0]} exited with {actual}: {output}{errors}");
        return output + errors;
    }
}
