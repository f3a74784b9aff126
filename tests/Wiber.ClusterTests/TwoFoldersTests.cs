using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: two folders whose clusters have the same names and ports are two clusters, and every verb knows which is meant; and the
/// nodes of one cluster are its own whatever happens to them. Method: the built `wiber` in a second folder beside a cluster that
/// runs; and clients that have the numbers of the nodes' folders and no pid files, as where processes are out of sight.
/// </summary>
public sealed class TwoFoldersTests : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly string _second = Directory.CreateTempSubdirectory("wiber-second-").FullName;
    private TestCluster _first = null!;

    private string SecondFile => Path.Combine(_second, ClusterConfig.DefaultFileName);

    public async ValueTask InitializeAsync() => _first = await TestCluster.StartAsync(profile: TestProfile.Local);

    public async ValueTask DisposeAsync()
    {
        await RunAsync("down");
        await _first.DisposeAsync();
        Directory.Delete(_second, recursive: true);
    }

    [Fact]
    public async Task The_second_folder_starts_reads_changes_and_stops_nothing_of_the_first()
    {
        await _first.Client.PublishAsync("t", OutgoingMessage.Text("of the first"));
        File.Copy(_first.Config.FilePath, SecondFile);

        ProgramRun up = await RunUntilAnsweredAsync("up");
        Assert.Equal(2, up.ExitCode);
        Assert.Contains($"configured by {_first.Config.FilePath} (process ", up.Errors, StringComparison.Ordinal);

        string[][] verbs =
        [
            ["receive", "t"], ["send", "t", "of the second"], ["topics"], ["topics", "delete", "t", "--yes"], ["groups"],
            ["history", "t"], ["time"], ["start", "n1"], ["reload"], ["cut", "n1"], ["node", "remove", "n1"], ["node", "list"],
            ["backup", Path.Combine(_second, "x.wiberbackup")],
        ];
        foreach (string[] verb in verbs)
        {
            ProgramRun run = await RunUntilAnsweredAsync(verb);
            string all = $"wiber {string.Join(' ', verb)}: {run}";
            Assert.True(run.ExitCode == 2, all);
            Assert.True(run.Errors.Contains($"configured by {_first.Config.FilePath}", StringComparison.Ordinal), all);
            Assert.True(run.Output.Length == 0, all);
        }

        ProgramRun status = await RunAsync("status");
        Assert.Contains("no leader", status.Output, StringComparison.Ordinal);
        Assert.Contains(
            $"n1, n2, n3: another cluster is using the address, configured by {_first.Config.FilePath}",
            status.Output,
            StringComparison.Ordinal);
        Assert.Contains($"configured by {_first.Config.FilePath}", (await RunAsync("doctor")).Output, StringComparison.Ordinal);

        ProgramRun down = await RunAsync("down", "--json");
        Assert.Equal(0, down.ExitCode);
        using JsonDocument after = JsonDocument.Parse(down.Output);
        Assert.All(
            after.RootElement.GetProperty("nodes").EnumerateArray(),
            node => Assert.Equal("down", node.GetProperty("state").GetString()));

        Assert.Equal(["of the first"], (await _first.ReadAllAsync("n1", "t")).Select(message => message.GetText()));
        Assert.Equal(3, (await _first.GetStatusesAsync()).Length);
    }

    [Fact]
    public async Task A_copy_of_the_folder_stops_nothing_of_the_first()
    {
        SystemCommand.Run("cp", "-a", $"{Path.GetDirectoryName(_first.Config.FilePath)}/.", _second);

        ProgramRun down = await RunAsync("down");

        Assert.Equal((0, "n1 was down|n2 was down|n3 was down"), (down.ExitCode, string.Join('|', Lines(down).Order())));
        Assert.Equal(3, (await _first.GetStatusesAsync()).Length);
    }

    [Fact]
    public async Task Nodes_are_their_clusters_own_whatever_became_of_their_disks_and_of_its_members()
    {
        await RequireOwnAsync();

        // Another number at the same address, first unknown to the others and then a member.
        await _first.WipeAsync("n1");
        await _first.Node("n1").StartAsync();
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                await RequireOwnAsync();
                return (await _first.GetStatusesAsync()).Any(status => status is { Node: "n1", Role: "leader" or "follower" });
            },
            "n1 to be a member again");

        await _first.AddNodeAsync("n4");
        await _first.RemoveNodeAsync("n2");
        await _first.RemoveNodeAsync("n3");
        await RequireOwnAsync();

        await _first.KillAllAsync();
        await _first.StartAllAsync();
        await _first.WaitForAllToFollowAsync();
        await RequireOwnAsync();
    }

    /// <summary>Every node answers, whether the folders of all are here or that of one alone.</summary>
    private async Task RequireOwnAsync()
    {
        string[] all = [.. _first.Config.Nodes.Select(node => node.Id)];
        foreach (string[] here in all.Select(id => (string[])[id]).Append(all))
        {
            string data = Directory.CreateDirectory(Path.Combine(_second, Path.GetRandomFileName())).FullName;
            foreach (string id in here)
            {
                Directory.CreateDirectory(Path.Combine(data, id));
                File.Copy(NodeFiles.Identity(_first.Address(id).DataDirectory), NodeFiles.Identity(Path.Combine(data, id)));
            }

            using var client = new WiberClient(
                _first.Config.WithDataDirectory(data),
                new WiberClientOptions { ConnectTimeout = Patience, StatusTimeout = Patience });
            foreach (NodeConfig node in _first.Config.Nodes)
            {
                Assert.Equal(node.Id, (await client.GetStatusAsync(node.ClientUri)).Node);
            }
        }
    }

    private static string[] Lines(ProgramRun run) => run.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>A busy machine may be too slow for the short questions of some verbs; exit code 3 says so.</summary>
    private async Task<ProgramRun> RunUntilAnsweredAsync(params string[] arguments)
    {
        ProgramRun? run = null;
        await TestCluster.WaitUntilAsync(
            async () => (run = await RunAsync(arguments)).ExitCode != 3, $"an answer to wiber {string.Join(' ', arguments)}");
        return run!;
    }

    private Task<ProgramRun> RunAsync(params string[] arguments) => ProgramRun.OfAsync(
        ProgramRun.Locate("Wiber.Tui", "wiber"), [.. arguments, "--config", SecondFile], null, Patience);
}
