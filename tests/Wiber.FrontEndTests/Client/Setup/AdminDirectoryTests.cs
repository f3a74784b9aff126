using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Wiber.Admin.Configuration;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Admin.Security;
using Wiber.Admin.Setup;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Setup;
using Wiber.Fixtures;
using Wiber.FrontEndTests.Tui;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;
using Wiber.Tui.CommandLine;

namespace Wiber.FrontEndTests.Client.Setup;

/// <summary>
/// Goal: commands do not mistake a node in another directory of this machine for one of their own, and a wrong bundle changes no
/// installation. Method: the CLI in this process. A listener that accepts nothing stands for a suspended n1.
/// </summary>
[Sleeps]
public sealed class AdminDirectoryTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-admin-").FullName;
    private readonly TcpListener _suspended = new(IPAddress.Loopback, FreePorts.Pick(1)[0]);
    private readonly CreatedCluster _created;
    private readonly ClusterConfig _admin;

    public AdminDirectoryTests()
    {
        _suspended.Start();
        _created = ClusterSetup.Create(
            Path.Combine(_folder, "admin", "cluster.toml"),
            ["127.0.0.1", "127.0.0.2"],
            new ClusterSetupOptions { Port = ((IPEndPoint)_suspended.LocalEndpoint).Port });
        _admin = ClusterConfig.Load(_created.Config);
    }

    private string Host => Path.Combine(_folder, "host", "cluster.toml");

    public void Dispose()
    {
        _suspended.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData("logs n1", "(unreachable)")]
    [InlineData("stop n1", "may be running")]
    [InlineData("token create shop --role read", "wiber: ")]
    [InlineData("restart --rolling --node-timeout 1", "nothing was restarted")]
    public async Task A_silent_node_is_not_reported_as_stopped(string command, string expected)
    {
        // Left by an attempt to start the node here.
        string log = NodeFiles.ConsoleLog(_admin.Nodes[0].DataDirectory);
        Directory.CreateDirectory(Path.GetDirectoryName(log)!);
        await File.WriteAllTextAsync(log, "stale\n");

        ConsoleRun run = await ConsoleRun.OfSilentNodeAsync([.. command.Split(' '), "-c", _admin.FilePath, "--timeout", "0.2"]);

        Assert.True(run is { ExitCode: not ExitCode.Done, Output: "" }, run.ToString());
        Assert.Contains(expected, run.Error, StringComparison.Ordinal);
        Assert.DoesNotMatch("wiber up|start the node first", run.Error);
    }

    [Fact]
    public async Task A_silent_node_without_TLS_is_not_reported_as_stopped_either()
    {
        var copy = new ClusterConfig("wiber", Path.Combine(_folder, "cluster.toml"), "data", _admin.Raft, _admin.Nodes.Take(1));
        copy.Save();

        ConsoleRun run = await ConsoleRun.OfSilentNodeAsync(["logs", "n1", "-c", copy.FilePath, "--timeout", "0.2"]);

        Assert.Equal(ExitCode.NoLeader, run.ExitCode);
        Assert.DoesNotMatch("wiber up|start the node first", run.Error);
    }

    [Fact]
    public async Task Replacing_a_silent_host_warns()
    {
        ConsoleRun run = await ConsoleRun.OfSilentNodeAsync(["bundle", "n1", "--host", "127.0.0.9", "-c", _admin.FilePath]);

        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Contains("n1 does not respond on 127.0.0.1, so it may still be running", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_bundle_of_a_running_node_or_of_another_node_or_from_before_a_renewal_is_rejected()
    {
        await AssertRejectedAsync(_created.Bundles[0], "the address of n1, is in use");

        HostBundle bundle = HostBundle.Read(_created.Bundles[0].Path);
        ClusterConfig host = bundle.ParseConfig(Host);
        foreach ((string path, string content, _) in bundle.ListFiles(host).Append((Host, bundle.Config, false)))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            await File.WriteAllTextAsync(path, content);
        }

        await AssertRejectedAsync(_created.Bundles[1], "is the installation of n1");

        using CertificateMaker maker = CertificateIssuer.OpenAuthority(_admin);
        using X509Certificate2 first = X509Certificate2.CreateFromPem(bundle.Certificate);
        string installed = host.CertificateFilesOf(host.Nodes[0]).Certificate;
        await File.WriteAllTextAsync(installed, maker.Renew(first, 30));
        await AssertRejectedAsync(_created.Bundles[0], "older than the installed certificate");

        // The certificate of a later bundle. Validity has a resolution of one second.
        await Task.Delay(TimeSpan.FromSeconds(1.1));
        await File.WriteAllTextAsync(installed, maker.IssueNode(host.Name, "n1", ["127.0.0.1"], 30).Certificate);
        await AssertRejectedAsync(_created.Bundles[0], "older than the installed certificate");
    }

    [Theory]
    [InlineData("192.0.2.1", true)]
    [InlineData("127.0.0.1", false)]
    public async Task With_the_certificates_of_its_nodes_it_creates_the_cluster_unless_it_can_start_them(string host, bool creates)
    {
        string path = ClusterSetup.Create(Path.Combine(_folder, "issued", "cluster.toml"), [host], new ClusterSetupOptions()).Config;
        Assert.Equal(ExitCode.Done, (await ConsoleRun.OfAsync(["cert", "-c", path])).ExitCode);
        var config = ClusterConfig.Load(path);
        Assert.False(LocalCluster.IsInstalledElsewhere(config.Nodes[0]));

        Assert.Equal(creates, new ClusterCreation(config, new WiberClientOptions(), TimeSpan.Zero).Applies);
    }

    private async Task AssertRejectedAsync(WrittenBundle bundle, string expected)
    {
        string[] before = ReadAll();

        ConsoleRun run = await ConsoleRun.OfSilentNodeAsync(["install", bundle.Path, "-c", Host]);

        Assert.Contains(expected, run.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Equal(before, ReadAll());
    }

    private string[] ReadAll() =>
        [.. Directory.GetFiles(_folder, "*", SearchOption.AllDirectories).Order().Select(File.ReadAllText)];
}
