using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: a member that moves to another address is found by the other nodes and by their clients, though nobody tells them where
/// it is. Method: real processes; the one that moves has a cluster.toml of its own, as on another machine, and the file of the
/// others keeps its old address to the end, also over their restarts.
/// </summary>
public sealed class MovedMemberTests
{
    private const string Topic = "moved";

    [Theory]
    [InlineData(TestProfile.Local)]
    [InlineData(TestProfile.Production)]
    public async Task A_member_that_comes_back_elsewhere_is_found_and_clients_are_sent_there(TestProfile profile)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: profile);
        (string moved, string other) = await FindFollowersAsync(cluster);
        await cluster.Node(moved).StopAsync();
        NodeConfig place = await MoveAsync(cluster, moved);
        await WaitForConnectionAsync(cluster, moved);

        await cluster.Node(other).KillAsync();
        await cluster.Node(other).StartAsync();
        await cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("one has moved, and one has just restarted"));

        using WiberClient client = cluster.ClientOf(other);
        NodeStatus status = null!;
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                // A busy machine may elect another one in between.
                await WaitForLeadershipAsync(cluster, moved);
                await client.PublishAsync(Topic, OutgoingMessage.Text("sent to the moved leader"));
                status = await client.GetStatusAsync(cluster.Address(other).ClientUri);
                return status.Leader == moved;
            },
            $"{moved} to lead");
        Assert.Equal(place.ClientUri, status.LeaderUrl);
        Assert.Equal(place.ClientUri, status.Members!.Single(member => member.Id == moved).Url);
    }

    [Fact]
    public async Task A_node_that_is_removed_and_added_again_elsewhere_gets_the_log_and_votes()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        (string moved, _) = await FindFollowersAsync(cluster);
        await cluster.Client.RemoveNodeAsync(moved);
        await cluster.Node(moved).StopAsync();
        NodeConfig place = await MoveAsync(cluster, moved);

        await cluster.TakeInAsync(place);

        await cluster.WaitForRoleAsync(moved, "voter");
        await WaitForConnectionAsync(cluster, moved);
    }

    [Fact]
    public async Task A_member_that_lost_its_disk_joins_again_from_elsewhere()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        (string moved, _) = await FindFollowersAsync(cluster);
        string? lost = await DiskOfAsync(cluster, moved);
        await cluster.WipeAsync(moved);
        await MoveAsync(cluster, moved);

        await TestCluster.WaitUntilAsync(
            async () => await DiskOfAsync(cluster, moved) != lost, $"{moved} to be a member with another disk");
        await cluster.WaitForRoleAsync(moved, "voter");
    }

    [Fact]
    public async Task A_copy_of_a_running_member_exits_and_leaves_it_connected()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        (string copied, string other) = await FindFollowersAsync(cluster);
        await cluster.WaitForEqualHashesAsync();
        await cluster.Node(copied).StopAsync();
        ClusterConfig config = ConfigureElsewhere(cluster, copied, Path.Combine(cluster.Config.DataDirectory, "copy"));
        (NodeConfig original, NodeConfig copy) = (cluster.Address(copied), config.FindNode(copied)!);
        foreach (string file in Directory.GetFiles(original.DataDirectory, "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(copy.DataDirectory, Path.GetRelativePath(original.DataDirectory, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }

        await cluster.Node(copied).StartAsync();
        await cluster.WaitForConnectionsAsync();

        var process = new NodeProcess(config, copy);
        try
        {
            await TestCluster.StartAsync(config, copy);
            await cluster.WaitForLogAsync(other, "use wiber backup and wiber restore");
            await TestCluster.WaitUntilAsync(() => Task.FromResult(process.GetState().Pid is null), "the copy to exit");
        }
        finally
        {
            await process.KillAsync();
        }

        Assert.Empty(cluster.LogLines(other, copy.PeerUri.Authority));
        await cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("after the copy"));
        await cluster.WaitForEqualHashesAsync();
    }

    private static async Task<(string Moved, string Other)> FindFollowersAsync(TestCluster cluster)
    {
        string leader = await cluster.WaitForLeaderAsync();
        string[] followers = [.. cluster.NodeIds.Where(id => id != leader)];
        return (followers[0], followers[1]);
    }

    /// <summary>Starts a node with its files on other ports.</summary>
    private static async Task<NodeConfig> MoveAsync(TestCluster cluster, string id)
    {
        ClusterConfig own = ConfigureElsewhere(cluster, id, cluster.ConfigOf(id).DataDirectory);
        NodeConfig place = own.FindNode(id)!;
        await TestCluster.StartAsync(own, place);
        return place;
    }

    private static ClusterConfig ConfigureElsewhere(TestCluster cluster, string id, string dataDirectory)
    {
        int[] ports = FreePorts.Pick(2);
        ClusterConfig known = cluster.ConfigOf(id);
        var own = new ClusterConfig(
            known.Name,
            Path.Combine(Path.GetDirectoryName(known.FilePath)!, "elsewhere", ClusterConfig.DefaultFileName),
            dataDirectory,
            known.Raft,
            known.Nodes.Select(node => node.Id == id ? node with { Port = ports[0], PeerPort = ports[1] } : node))
        {
            Tls = known.Tls,
            Security = known.Security,
        };
        own.Save();
        return own;
    }

    /// <summary>Waits until every other node is connected to one, and says so.</summary>
    private static Task WaitForConnectionAsync(TestCluster cluster, string id) => TestCluster.WaitUntilAsync(
        async () => (await cluster.GetStatusesAsync())
            .Where(status => status.Node != id)
            .Count(status => status.Peers!.Value.EnumerateArray().Any(
                peer => peer.GetProperty("id").GetString() == id && peer.GetProperty("connected").GetBoolean())) == 2,
        $"{id} to be found");

    private static Task WaitForLeadershipAsync(TestCluster cluster, string id) => TestCluster.WaitUntilAsync(
        async () =>
        {
            try
            {
                return await cluster.Client.MoveLeaderAsync(id) == id;
            }
            catch (WiberApiException error) when (error.Code is WiberErrorCodes.NoLeader or "would_lose_quorum")
            {
                // It is too far behind as yet.
                return false;
            }
        },
        $"{id} to lead");

    private static async Task<string?> DiskOfAsync(TestCluster cluster, string id) =>
        (await cluster.Client.GetMembersAsync()).Nodes.FirstOrDefault(member => member.Id == id)?.Disk;
}
