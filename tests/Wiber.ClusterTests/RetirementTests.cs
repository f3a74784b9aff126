using System.Net;
using System.Net.Sockets;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>Goal: a removed or replaced node stays out and stops serving, until an operator brings it back.</summary>
public sealed class RetirementTests
{
    private const string Topic = "retired";

    [Fact]
    public async Task A_replaced_host_stays_out_with_its_old_disk_and_with_an_empty_one()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        await cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("before"));
        await cluster.WaitForCatchUpAsync();
        await cluster.Node("n3").KillAsync();
        ClusterConfig other = ConfigureOtherHost(cluster);
        NodeConfig place = other.FindNode("n3")!;
        var successor = new NodeProcess(other, place);
        try
        {
            await TestCluster.StartAsync(other, place);
            await WaitForReadAsync(cluster, place, HttpStatusCode.OK);
            await cluster.WaitForRoleAsync("n3", "voter");

            await cluster.Node("n3").StartAsync();
            await WaitForRetirementAsync(cluster);
            await TestCluster.WaitUntilAsync(
                async () => (await cluster.GetStatusesAsync()).SelectMany(node => node.RetiredMembers ?? [])
                    .Any(retired => retired.Port == cluster.Address("n3").Port),
                "a member to name the old host");

            await cluster.WipeAsync("n3");
            await cluster.Node("n3").StartAsync();
            await WaitForRetirementAsync(cluster);

            // The successor is removed while it runs, with a client on a protocol other than HTTP.
            using var lines = new TcpClient();
            await lines.ConnectAsync(place.Host, place.LinePort!.Value);
            await cluster.RemoveNodeAsync("n3");
            await WaitForReadAsync(cluster, place, HttpStatusCode.ServiceUnavailable);
            await Task.WhenAny(lines.GetStream().CopyToAsync(Stream.Null)).WaitAsync(TimeSpan.FromMinutes(1));

            await cluster.TakeInAsync(place);
            await WaitForReadAsync(cluster, place, HttpStatusCode.OK);
        }
        finally
        {
            await successor.KillAsync();
        }
    }

    [Fact]
    public async Task A_removed_node_stays_retired_after_a_restart_without_members()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        await cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("before"));
        await cluster.Client.RemoveNodeAsync("n3");
        string marker = Path.Combine(cluster.Address("n3").DataDirectory, "retired");
        await TestCluster.WaitUntilAsync(() => Task.FromResult(File.Exists(marker)), "n3 to store its retirement");

        await Task.WhenAll(cluster.Node("n1").KillAsync(), cluster.Node("n2").KillAsync(), cluster.Node("n3").KillAsync());
        await cluster.Node("n3").StartAsync();

        await WaitForRetirementAsync(cluster);
    }

    private static ClusterConfig ConfigureOtherHost(TestCluster cluster)
    {
        int[] ports = FreePorts.Pick(3);
        ClusterConfig known = cluster.ConfigOf("n3");
        var other = new ClusterConfig(
            known.Name,
            Path.Combine(Path.GetDirectoryName(known.FilePath)!, "other", ClusterConfig.DefaultFileName),
            "data",
            known.Raft,
            known.Nodes.Select(node => node.Id == "n3"
                ? new NodeConfig { Id = node.Id, Host = node.Host, Port = ports[0], PeerPort = ports[1], LinePort = ports[2] }
                : node));
        other.Save();
        return other;
    }

    private static async Task WaitForRetirementAsync(TestCluster cluster)
    {
        await TestCluster.WaitUntilAsync(
            async () => (await cluster.GetStatusesAsync()).Any(node => node is { Node: "n3", Health: "retired" }), "n3 to retire");
        await WaitForReadAsync(cluster, cluster.Address("n3"), HttpStatusCode.ServiceUnavailable);
    }

    private static async Task WaitForReadAsync(TestCluster cluster, NodeConfig node, HttpStatusCode expected)
    {
        using HttpClient http = cluster.CreateHttpClient();
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                using HttpResponseMessage response =
                    await http.GetAsync(new Uri(node.ClientUri, $"/v1/topics/{Topic}/messages?consistency=local"));
                return response.StatusCode == expected;
            },
            $"a read at port {node.Port} to return {expected}");
    }
}
