using System.Text;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>Real nodes repair their files, rebuild, or wait, and never give up the last copy.</summary>
public sealed class RebuildTests
{
    [Fact]
    public async Task A_node_without_its_identity_keeps_its_files_until_the_others_have_a_leader_and_then_rebuilds()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("kept"));
        await cluster.WaitForEqualHashesAsync();
        await Task.WhenAll(cluster.Node("n1").KillAsync(), cluster.Node("n2").KillAsync());
        string folder = cluster.Address("n1").DataDirectory;
        File.Delete(Path.Combine(folder, "identity"));

        Task starting = cluster.Node("n1").StartAsync();
        await cluster.WaitForLogAsync("n1", "will rebuild when");
        Assert.False(Directory.Exists(Path.Combine(folder, "corrupt")));
        await TestCluster.WaitUntilAsync(
            async () => (await cluster.Client.GetClusterStatusAsync()).Nodes[0].Problem
                ?.Contains("is corrupt", StringComparison.Ordinal) == true,
            "the status to show why n1 waits");
        await cluster.Node("n2").StartAsync();
        await starting;
        await cluster.WaitForEqualHashesAsync();
        await cluster.WaitForRoleAsync("n1", "voter");

        Assert.Single(await cluster.ReadAllAsync("n1", "t"));
        Assert.NotEmpty(Directory.GetFiles(Path.Combine(folder, "corrupt", "log")));
    }

    [Fact]
    public async Task Nodes_that_have_all_lost_their_identity_and_vote_restore_them()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        string[] nodes = ["n1", "n2", "n3"];
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("kept"));
        await cluster.WaitForEqualHashesAsync();
        await Task.WhenAll(nodes.Select(node => cluster.Node(node).KillAsync()));
        foreach (string folder in nodes.Select(node => cluster.Address(node).DataDirectory))
        {
            File.Delete(Path.Combine(folder, "identity"));
            File.Delete(Path.Combine(folder, "vote"));
        }

        await Task.WhenAll(nodes.Select(node => cluster.Node(node).StartAsync()));
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("later"));
        await cluster.WaitForEqualHashesAsync();

        Assert.Equal(2, (await cluster.ReadAllAsync("n1", "t")).Count);
    }

    [Fact]
    public async Task Nodes_that_all_have_a_corrupt_record_repair_each_other_without_a_leader()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        string[] nodes = ["n1", "n2", "n3"];
        foreach (string node in nodes)
        {
            await cluster.Client.PublishAsync("t", OutgoingMessage.Text($"corrupt on {node}"));
        }

        await cluster.WaitForEqualHashesAsync();
        await Task.WhenAll(nodes.Select(node => cluster.Node(node).KillAsync()));
        foreach (string node in nodes)
        {
            using FileStream file = File.Open(Directory.GetFiles(Path.Combine(cluster.Address(node).DataDirectory, "log"), "*.log").Max()!, FileMode.Open);
            byte[] start = new byte[16 * 1024];
            await file.ReadExactlyAsync(start);
            file.Position = start.AsSpan().IndexOf(Encoding.UTF8.GetBytes($"corrupt on {node}"));
            file.WriteByte(0);
        }

        await Task.WhenAll(nodes.Select(node => cluster.Node(node).StartAsync()));
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("later"));
        await cluster.WaitForEqualHashesAsync();

        foreach (string node in nodes)
        {
            Assert.Equal(4, (await cluster.ReadAllAsync(node, "t")).Count);
            Assert.False(File.Exists(Path.Combine(cluster.Address(node).DataDirectory, "corrupt", "identity")));
        }
    }
}
