using Wiber.Admin.Lifecycle;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Lifecycle;

public sealed class RollingUpgradeTests
{
    /// <summary>The programs of release 0.8.0 report 0.7.158.</summary>
    [Theory]
    [InlineData(null, false)]
    [InlineData("0.6.0.1", false)]
    [InlineData("0.7.0", false)]
    [InlineData("0.7.158", true)]
    [InlineData("0.8.0.1", true)]
    public void Without_the_cluster_version_the_program_decides(string? program, bool isAllowed) =>
        Assert.Equal(isAllowed, RollingUpgrade.FindObstacle("n1", program) is null);

    [Fact]
    public async Task A_rolling_restart_of_a_cluster_below_version_9_names_the_remedy_and_restarts_nothing()
    {
        await using FakeApiNode old = await FakeApiNode.StartAsync((context, _) => FakeApiNode.VersionAsync(context, 8));
        var node = new NodeConfig { Id = "n1", Host = old.Uri.Host, Port = old.Uri.Port };
        var config = new ClusterConfig("c", Path.Combine(Path.GetTempPath(), "cluster.toml"), "data", new RaftOptions(), [node]);
        using var client = new WiberClient(config, new WiberClientOptions { StatusTimeout = TimeSpan.FromMinutes(1) });
        var restart = new RollingRestart(config, client, _ => { }, new RollingRestartOptions { Command = "exit 1" });

        RollingRestartException error = await Assert.ThrowsAsync<RollingRestartException>(() => restart.RunAsync());

        Assert.StartsWith("nothing was restarted: the cluster has version 8", error.Message, StringComparison.Ordinal);
        Assert.Contains("stop all nodes", error.Message, StringComparison.Ordinal);
    }
}
