using System.Net;
using System.Net.Sockets;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;

namespace Wiber.FrontEndTests.Tui;

/// <summary>A command that finds its local cluster stopped names the configuration file and the remedy.</summary>
public sealed class StoppedClusterTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-");

    // Bound but not listening: connections are refused, and no other test can take the port.
    private readonly Socket _port = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public StoppedClusterTests() => _port.Bind(new IPEndPoint(IPAddress.Loopback, 0));

    public void Dispose()
    {
        _port.Dispose();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData("topics", 3)]
    [InlineData("time", 3)]
    [InlineData("send orders text", 3)]
    [InlineData("send orders", 1)]
    [InlineData("receive orders --group billing", 3)]
    public async Task The_error_names_the_file_and_wiber_up(string command, int exitCode)
    {
        string path = WriteConfig("127.0.0.1");

        ConsoleRun run = await ConsoleRun.OfAsync([.. command.Split(' '), "--config", path, "--request-timeout", "0.2"], "line\n");

        Assert.Equal(exitCode, run.ExitCode);
        Assert.Contains(
            $"no node of {path} is running; start the cluster with `wiber up --config \"{path}\"`", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("jobs")]
    [InlineData("queue list")]
    [InlineData("dead list orders.dead")]
    public async Task A_person_is_told_before_any_retry(string command)
    {
        string path = WriteConfig("127.0.0.1");

        ConsoleRun run = await ConsoleRun.InTerminalAsync([.. command.Split(' '), "--config", path]);

        Assert.Equal(3, run.ExitCode);
        Assert.StartsWith($"wiber: cannot connect - no node of {path} is running", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("request prices")]
    [InlineData("schedule create nightly @daily imports")]
    public async Task An_invalid_payload_is_reported_first(string command)
    {
        ConsoleRun run = await ConsoleRun.OfAsync([.. command.Split(' '), "{", "-t", "application/json", "--config", WriteConfig("127.0.0.1")]);

        Assert.Equal(2, run.ExitCode);
        Assert.Contains("invalid payload", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cluster_on_other_machines_is_not_known_to_be_stopped() =>
        Assert.False(LocalCluster.IsStopped(ClusterConfig.Load(WriteConfig("broker.example"))));

    private string WriteConfig(string host)
    {
        string path = Path.Combine(_folder.FullName, "cluster.toml");
        File.WriteAllText(
            path,
            $"""
            [cluster]
            name = "stopped"
            [[node]]
            id = "n1"
            host = "{host}"
            port = {((IPEndPoint)_port.LocalEndPoint!).Port}
            peer_port = 1
            """);
        return path;
    }
}
