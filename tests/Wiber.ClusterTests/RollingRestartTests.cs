using Wiber.Client.Api;
using Wiber.Client.Lifecycle;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: a cluster whose nodes are restarted one after the other takes messages all along and loses none, and a restart that goes
/// wrong stops before it does harm. Method: real processes with publishers, whose messages are compared on every node.
/// </summary>
public sealed class RollingRestartTests(ITestOutputHelper output)
{
    [Fact]
    public async Task All_nodes_are_restarted_under_load_the_leader_last_and_nothing_is_lost()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        await using PublishLoad load = PublishLoad.Start(cluster, "rolling", publishers: 4, messagesPerSecond: 400);
        await load.WaitForMoreAsync(100);
        string leader = await cluster.WaitForLeaderAsync();
        Dictionary<string, int?> before = PidsOf(cluster);

        IReadOnlyList<RestartedNode> done = await new RollingRestart(cluster.Config, cluster.Client, output.WriteLine).RunAsync();
        await load.WaitForMoreAsync(100);
        await load.StopAsync();

        Assert.Equal(cluster.NodeIds.Order(), done.Select(node => node.Id).Order());
        Assert.Equal((leader, true), (done[^1].Id, done[^1].WasLeader));
        Assert.All(PidsOf(cluster), now => Assert.NotEqual(before[now.Key], now.Value));
        await LoadOutcome.AssertNothingWentWrongAsync(cluster, load);
    }

    [Fact]
    public async Task Nothing_is_restarted_while_a_node_is_down()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        string leader = await cluster.WaitForLeaderAsync();
        string down = cluster.NodeIds.First(id => id != leader);
        await cluster.Node(down).KillAsync();
        Dictionary<string, int?> before = PidsOf(cluster);
        var options = new RollingRestartOptions { NodeTimeout = TimeSpan.FromSeconds(1) };

        var refused = await Assert.ThrowsAsync<RollingRestartException>(
            () => new RollingRestart(cluster.Config, cluster.Client, output.WriteLine, options).RunAsync());

        Assert.Contains($"{down} does not respond; nothing was restarted", refused.Message, StringComparison.Ordinal);
        Assert.Equal(before, PidsOf(cluster));
    }

    [Fact]
    public async Task A_node_that_does_not_come_back_ends_it_and_the_others_are_left_as_they_are()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        string leader = await cluster.WaitForLeaderAsync();
        await cluster.WaitForCatchUpAsync();
        await cluster.WaitForConnectionsAsync();
        string first = cluster.NodeIds.First(id => id != leader);
        Dictionary<string, int?> before = PidsOf(cluster);
        string pidFile = Path.Combine(cluster.Config.DataDirectory, "{id}", "node.pid");
        var options = new RollingRestartOptions
        {
            NodeTimeout = TimeSpan.FromSeconds(3),
            Command = $"kill -9 $(grep -oi '\"pid\":[0-9]*' {pidFile} | cut -d: -f2)",
        };

        var ended = await Assert.ThrowsAsync<RollingRestartException>(
            () => new RollingRestart(cluster.Config, cluster.Client, output.WriteLine, options).RunAsync());

        Assert.StartsWith($"{first}: the restart command did not start a new node process", ended.Message, StringComparison.Ordinal);
        Assert.Contains("not restarted: ", ended.Message, StringComparison.Ordinal);
        Dictionary<string, int?> after = PidsOf(cluster);
        Assert.Null(after[first]);
        Assert.All(cluster.NodeIds.Where(id => id != first), id => Assert.Equal(before[id], after[id]));
        await cluster.Client.PublishAsync("rolling", OutgoingMessage.Text("goes on"));
    }

    private static Dictionary<string, int?> PidsOf(TestCluster cluster) =>
        cluster.NodeIds.ToDictionary(id => id, id => cluster.Node(id).GetState().Pid);
}
