using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Protocol.Security;

namespace Wiber.ClusterTests;

/// <summary>An admin directory creates its cluster once, and rejects every other one until the operator accepts it.</summary>
public sealed class ClusterCreationTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-creation-").FullName;

    private string Admin => Path.Combine(_folder, "admin", "cluster.toml");

    private string Host => Path.Combine(_folder, "host", "cluster.toml");

    public async ValueTask InitializeAsync()
    {
        NodeConfig free = FreePorts.PickNodes(1)[0];
        await ExpectAsync(0, "", Admin, "setup", "127.0.0.1", "--port", $"{free.Port}");
        await File.AppendAllTextAsync(Admin, $"\npeer_port = {free.PeerPort}\n");
        await ExpectAsync(0, "", Admin, "bundle");
        await InstallAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await DestroyHostAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_bundle_creates_no_cluster_and_the_admin_directory_creates_one()
    {
        await ExpectAsync(1, "No node belongs to a cluster", Admin, "doctor");
        await ExpectAsync(0, "recorded the cluster id", Admin, "up", "--timeout", "60");
        string recorded = await File.ReadAllTextAsync(Admin);
        await ExpectAsync(0, "", Admin, "send", "t", "kept", "--timeout", "60");
        await ExpectAsync(0, "", Admin, "up", "--new-cluster", "--timeout", "60");
        await ExpectAsync(0, "kept", Admin, "receive", "t");

        await DestroyHostAsync();
        await InstallAsync();
        await ExpectAsync(0, "n1 has started, but is not ready", Host, "up");
        await ExpectAsync(3, "cannot confirm", Admin, "send", "t", "lost", "--timeout", "2");
        await ExpectAsync(3, "cannot confirm", Admin, "groups", "pause", "g", "--timeout", "2");
        await ExpectAsync(1, "was created before", Admin, "up");
        Assert.Equal(recorded, await File.ReadAllTextAsync(Admin));

        await ExpectAsync(0, "recorded the cluster id", Admin, "up", "--new-cluster", "--timeout", "60");
        await ExpectAsync(0, "", Admin, "send", "t", "new", "--timeout", "60");
    }

    [Fact]
    public async Task The_environment_of_an_installed_worker_accepts_only_the_recorded_cluster()
    {
        await ExpectAsync(0, "", Admin, "up", "--timeout", "60");
        ClusterConfig config = ClusterConfig.Load(Admin);
        string addresses = ClusterAddresses.Format(config.Nodes.Select(node => node.ClientUri));
        const string Other = "wiber/0000000000000000";

        Assert.Equal("", await SendAsync(addresses, config.RequiredCluster));
        Assert.Contains("install its workers again", await SendAsync(addresses, Other), StringComparison.Ordinal);
        Assert.Equal("", await SendAsync("https://127.0.0.1:1", Other));

        // Returns the error, if the command fails.
        async Task<string> SendAsync(string workerAddresses, string? id)
        {
            ProcessStartInfo start = new(ProgramRun.Locate("Wiber.Tui", "wiber"));
            start.Environment[ClusterConfig.PathVariable] = workerAddresses;
            start.Environment[ClusterAddresses.IdVariable] = id;
            start.Environment[WiberClient.AuthorityVariable] = config.Tls!.Authority;
            start.Environment[ApiToken.Variable] = ClientLogin.Find(config);
            start.RedirectStandardError = true;
            Array.ForEach(["send", "t", "x", "--config", addresses, "--timeout", "60"], start.ArgumentList.Add);
            using Process process = Process.Start(start)!;
            string errors = await process.StandardError.ReadToEndAsync();
            await process.WaitForExitAsync();
            return process.ExitCode == 0 ? "" : $"exit code {process.ExitCode}: {errors}";
        }
    }

    [Fact]
    public async Task A_restored_cluster_is_rejected_until_it_is_accepted()
    {
        string backup = Path.Combine(_folder, "last.wiberbackup");
        await ExpectAsync(0, "", Admin, "up", "--timeout", "60");
        await ExpectAsync(0, "", Admin, "send", "t", "kept", "--timeout", "60");
        await ExpectAsync(0, "", Admin, "backup", backup);
        await DestroyHostAsync();
        await InstallAsync("--restore", backup, "--as", "replacement", "--keep-tokens", "admin");
        await ExpectAsync(0, "", Host, "up", "--timeout", "60");

        await ExpectAsync(1, "--accept-cluster", Admin, "up", "--timeout", "60");
        await ExpectAsync(2, "belongs to another cluster", Admin, "send", "t", "rejected");
        await ExpectAsync(0, "recorded the cluster id", Admin, "up", "--accept-cluster", "--timeout", "60");
        Assert.DoesNotContain("rejected", await ExpectAsync(0, "kept", Admin, "receive", "t"), StringComparison.Ordinal);
    }

    private static async Task<string> ExpectAsync(int exitCode, string text, string config, params string[] arguments)
    {
        (int actual, string output, string errors) = await ProgramRun.OfAsync(
            ProgramRun.Locate("Wiber.Tui", "wiber"), [.. arguments, "--config", config], null, TimeSpan.FromMinutes(2));
        string printed = output + errors;
        Assert.True(actual == exitCode && printed.Contains(text, StringComparison.Ordinal), $"{arguments[0]} exited with {actual}: {printed}");
        return printed;
    }

    private Task<string> InstallAsync(params string[] options) =>
        ExpectAsync(0, "", Host, ["install", Path.Combine(_folder, "admin", "bundles", "n1.wiberbundle"), .. options]);

    private async Task DestroyHostAsync()
    {
        if (File.Exists(Host))
        {
            var config = ClusterConfig.Load(Host);
            await new NodeProcess(config, config.Nodes[0]).KillAsync();
            Directory.Delete(Path.GetDirectoryName(Host)!, recursive: true);
        }
    }
}
