using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>A node with a corrupt or missing file rebuilds from the others, but only while they are a majority.</summary>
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
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(cluster.LogLines("n1", "will rebuild its data when").Any()), "n1 to wait for a majority");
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
}
