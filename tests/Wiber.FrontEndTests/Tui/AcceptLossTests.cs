using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;
using Wiber.Testing;
using Wiber.Tui.CommandLine;

namespace Wiber.FrontEndTests.Tui;

/// <summary>The command succeeds only if the node confirms it. The test acts as the node.</summary>
public sealed class AcceptLossTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("wiber-loss-");
    private readonly ClusterConfig _config;
    private readonly NodeLock _lock;
    private readonly string _request;

    public AcceptLossTests()
    {
        _config = new ClusterConfig("loss", Path.Combine(_directory.FullName, "cluster.toml"), "data", new RaftOptions(), FreePorts.PickNodes(1));
        _config.Save();
        string folder = Directory.CreateDirectory(_config.Nodes[0].DataDirectory).FullName;
        _lock = NodeLock.TryAcquire(folder)!;
        _request = Path.Combine(folder, "accept-loss-7");
    }

    public void Dispose()
    {
        _lock.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task A_request_succeeds_when_the_node_deletes_it()
    {
        Task<ConsoleRun> run = RunAsync(timeout: "60");
        await TestCluster.WaitUntilAsync(() => Task.FromResult(File.Exists(_request)), "the request");
        Assert.Contains("is pending", (await RunAsync(timeout: "1")).Error);
        Assert.False(run.IsCompleted);

        File.Delete(_request);

        Assert.Equal(ExitCode.Done, (await run).ExitCode);
    }

    [Theory]
    [InlineData(true, "was withdrawn")]
    [InlineData(false, "no node is running")]
    public async Task An_unconfirmed_request_fails_and_leaves_no_file(bool isRunning, string message)
    {
        if (!isRunning)
        {
            _lock.Dispose();
        }

        ConsoleRun run = await RunAsync(timeout: "1");

        Assert.Equal((ExitCode.Failed, false), (run.ExitCode, File.Exists(_request)));
        Assert.Contains(message, run.Error);
    }

    private Task<ConsoleRun> RunAsync(string timeout) =>
        ConsoleRun.OfAsync(["node", "accept-loss", "n1", "--after", "7", "--config", _config.FilePath, "--timeout", timeout]);
}
