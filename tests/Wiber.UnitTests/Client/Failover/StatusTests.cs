using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.Platform.Processes;
using Wiber.Protocol.Api;
using Wiber.Protocol.Transport;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: the cluster's status shows each node as it is, silent ones included, and the leader that is one.
/// Method: two nodes that both call themselves leader, a silent one and a dead one.
/// </summary>
public sealed class StatusTests
{
    [Fact]
    public async Task A_health_check_does_not_wait_for_a_node_that_the_leader_has_lost()
    {
        await using FakeApiNode silent = await FakeApiNode.StartAsync((context, _) => Task.Delay(-1, context.RequestAborted));
        await using FakeApiNode leader = await FakeApiNode.StartAsync();
        leader.Answer = (context, _) =>
        {
            context.Response.Headers[RouteHeaders.ClusterId] = "c/1";
            context.Response.Headers[RouteHeaders.Node] = "n1";
            context.Response.Headers[RouteHeaders.Members] = $"1 n1={leader.Uri} n2={silent.Uri}";
            return FakeApiNode.JsonAsync(context, Status("n1", term: 1));
        };
        using var client = new WiberClient([leader.Uri, silent.Uri], LongTimeouts.Of(TimeSpan.FromDays(1)));

        (ClusterStatus status, _) = await client.SurveyAsync(skipsDisconnected: true, default).WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(["leader", null], status.Nodes.Select(node => node.Role));
    }

    [Fact]
    public async Task The_leader_of_the_highest_term_counts_and_silent_nodes_are_shown()
    {
        string directory = Directory.CreateTempSubdirectory("wiber-status-").FullName;
        try
        {
            await using FakeApiNode old = await StartAsync("n1", term: 3);
            await using FakeApiNode current = await StartAsync("n2", term: 4);
            await using FakeApiNode silent = await FakeApiNode.StartAsync((context, _) => Task.Run(context.Abort));
            Uri[] addresses = [old.Uri, current.Uri, silent.Uri, PublishTests.DeadNodes(1)[0]];
            IEnumerable<NodeConfig> nodes = addresses.Select(
                (address, i) => new NodeConfig { Id = $"n{i + 1}", Host = address.Host, Port = address.Port });
            var config = new ClusterConfig("c", Path.Combine(directory, "cluster.toml"), "data", new RaftOptions(), nodes);
            Directory.CreateDirectory(config.Nodes[2].DataDirectory);
            NodePidFiles.OfThisProcess("n3", "c").Write(config.Nodes[2].DataDirectory);
            using var client = new WiberClient(config, LongTimeouts.Client);

            ClusterStatus status = await client.GetClusterStatusAsync();

            Assert.Equal(("c", "n2", 4L), (status.Cluster, status.Leader, status.Term));
            Assert.Equal(["n1", "n2", "n3", "n4"], status.Nodes.Select(node => node.Id));
            Assert.Equal(["up", "up", "up", "down"], status.Nodes.Select(node => node.State));
            Assert.Equal(["leader", "leader", null, null], status.Nodes.Select(node => node.Role));
            Assert.Equal([null, null, Environment.ProcessId, null], status.Nodes.Select(node => node.Pid));
            JsonElement json = JsonSerializer.SerializeToElement(status, WiberJsonContext.Default.ClusterStatus);
            Assert.Equal(
                $$"""{"id":"n2","url":"http://{{current.Uri.Authority}}","pid":null,"state":"up","version":null,"""
                + "\"role\":\"leader\",\"term\":4,\"commitIndex\":12,\"appliedIndex\":11,\"lastLogIndex\":13,\"clock\":null,\"commitLatency\":null,"
                + "\"isolatedFrom\":null,\"member\":null,\"configured\":true,\"problem\":null}",
                json.GetProperty("nodes")[1].GetRawText());
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public async Task A_member_that_is_not_where_the_configuration_has_it_is_asked_where_the_others_do()
    {
        await using FakeApiNode moved = await StartAsync("n2", term: 3);
        string members = $$"""
            "members":[{"id":"n2","role":"voter","host":"127.0.0.1","port":1,"peerPort":2,"url":"{{moved.Uri}}"}],"peers"
            """;
        await using FakeApiNode other = await FakeApiNode.StartAsync((context, _) =>
            FakeApiNode.JsonAsync(context, Status("n1", term: 2).Replace("\"peers\"", members, StringComparison.Ordinal)));
        Uri before = PublishTests.DeadNodes(1)[0];
        IEnumerable<NodeConfig> nodes = ((Uri[])[other.Uri, before]).Select(
            (address, i) => new NodeConfig { Id = $"n{i + 1}", Host = address.Host, Port = address.Port });
        using var client = new WiberClient(new ClusterConfig("c", "none.toml", "no-data", new RaftOptions(), nodes), LongTimeouts.Client);

        ClusterStatus status = await client.GetClusterStatusAsync();

        Assert.Equal(["n1", "n2"], status.Nodes.Select(node => node.Id));
        Assert.Equal(
            ($"http://{moved.Uri.Authority}", $"http://{before.Authority}", "up", "leader"),
            (status.Nodes[1].Url, status.Nodes[1].ConfiguredUrl, status.Nodes[1].State, status.Nodes[1].Role));
        Assert.Null(status.Nodes[0].ConfiguredUrl);
    }

    [Fact]
    public async Task Without_an_answer_there_is_no_leader_and_no_term()
    {
        var clock = new ManualClock();
        await using FakeApiNode silent = await FakeApiNode.StartAsync((context, _) => Task.Delay(Timeout.Infinite, context.RequestAborted));
        using var client = new WiberClient([silent.Uri, .. PublishTests.DeadNodes(1)], new WiberClientOptions { Time = clock });

        Task<ClusterStatus> query = client.GetClusterStatusAsync();
        await clock.AdvanceUntilAsync(() => query.IsCompleted);
        ClusterStatus status = await query;

        Assert.Null(status.Leader);
        Assert.Null(status.Term);
        Assert.Equal(["down", "down"], status.Nodes.Select(node => node.State));
    }

    [Fact]
    public async Task One_node_is_asked_for_its_own_status()
    {
        await using FakeApiNode node = await StartAsync("n1", term: 3);
        using var client = new WiberClient(PublishTests.DeadNodes(1), LongTimeouts.Client);

        NodeStatus status = await client.GetStatusAsync(node.Uri);

        Assert.Equal(("n1", "leader", 3L, 12L), (status.Node, status.Role, status.Term, status.CommitIndex));
        Assert.Equal((11L, "00ff"), (status.LogHash!.Index, status.LogHash.Hash));
        await Assert.ThrowsAsync<WiberApiException>(() => client.GetStatusAsync(PublishTests.DeadNodes(1)[0]));
    }

    private static Task<FakeApiNode> StartAsync(string id, long term) =>
        FakeApiNode.StartAsync((context, _) => FakeApiNode.JsonAsync(context, Status(id, term)));

    private static string Status(string node, long term) => $$"""
        {"cluster":"c","node":"{{node}}","role":"leader","term":{{term}},"leader":"{{node}}","leaderUrl":"http://127.0.0.1:1",
         "commitIndex":12,"appliedIndex":11,"lastLogIndex":13,"logHash":{"index":11,"hash":"00ff"},"peers":[],"uptimeMs":5}
        """;
}
