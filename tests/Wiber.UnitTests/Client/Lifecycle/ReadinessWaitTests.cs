using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Client.Processes;
using Wiber.UnitTests.Client.Failover;

namespace Wiber.UnitTests.Client.Lifecycle;

/// <summary>The verdict of <c>wiber up</c> on the host of n1, which was already running.</summary>
public sealed class ReadinessWaitTests
{
    [Theory]
    [InlineData("ready down down", true, false)]
    [InlineData("unready ready down", true, true)]
    [InlineData("unready unready unready", true, true)]
    [InlineData("unready down down", true, false)]
    [InlineData("unready unready down", null, false)]
    [InlineData("unready ready ready", false, false)]
    public async Task A_member_must_be_ready_unless_the_cluster_awaits_another_host(string states, bool? isMember, bool fails)
    {
        await using FakeApiNode first = await StartAsync(states.Split(' ')[0]);
        await using FakeApiNode second = await StartAsync(states.Split(' ')[1]);
        await using FakeApiNode third = await StartAsync(states.Split(' ')[2]);
        IEnumerable<NodeConfig> nodes = new[] { first.Uri, second.Uri, third.Uri }.Select(
            (address, i) => new NodeConfig { Id = $"n{i + 1}", Host = address.Host, Port = address.Port });
        var config = new ClusterConfig("c", Path.Combine(Path.GetTempPath(), "cluster.toml"), "data", new RaftOptions(), nodes);
        using var client = new WiberClient(config, new WiberClientOptions { StatusTimeout = TimeSpan.FromMinutes(1) });
        var status = new ClusterStatus { Cluster = "c", Nodes = [new ClusterNodeStatus { Id = "n1", Url = "", State = "up", Member = isMember }] };

        string[] unready = await new ReadinessWait(config, client, _ => { }).FindUnreadyAsync(
            [new StartedNode(config.Nodes[0], NodeRunState.Up, null)], status, TimeSpan.Zero, CancellationToken.None);

        Assert.Equal(fails ? 1 : 0, unready.Length);
    }

    private static Task<FakeApiNode> StartAsync(string state) => FakeApiNode.StartAsync((context, _) =>
    {
        if (state == "down")
        {
            context.Abort();
        }

        return state == "unready" ? FakeApiNode.ProblemAsync(context, 503, "not_ready") : Task.CompletedTask;
    });
}
