using Wiber.Admin.Mirroring;
using Wiber.Client.Api;
using Wiber.Client.Mirroring;
using Wiber.Testing;
using static Wiber.KafkaTests.MirrorClusters;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: a source that keeps its identity but reuses offsets is not trusted, by a running mirror or by a new one. Method: the
/// data folder of the source is copied back, and other messages are sent before the mirror reads again.
/// </summary>
[Collection(nameof(MirrorClusters))]
public sealed class MirrorRestoreTests(MirrorClusters clusters)
{
    [Fact]
    public async Task A_source_whose_last_copied_message_was_replaced_is_rejected_unless_it_is_accepted()
    {
        const string Topic = "restored";
        await using TestCluster source = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        var side = new MirrorSide(source.Client, false);
        await SendAsync(source.Client, Topic, "1");
        await CopyFolderAsync(source, "", ".saved");
        await SendAsync(source.Client, Topic, "lost");
        ClusterMirror running = await CopyAsync(side, clusters.SideB(), Topic);
        await CopyFolderAsync(source, ".saved", "");
        await SendAsync(source.Client, Topic, "2", "3");

        Assert.Equal(
            WiberErrorCodes.UnknownPosition,
            (await Assert.ThrowsAsync<WiberApiException>(() => running.FollowAsync().WaitAsync(TimeSpan.FromSeconds(30)))).Code);
        Assert.Equal(
            WiberErrorCodes.UnknownPosition,
            (await Assert.ThrowsAsync<WiberApiException>(() => CopyAsync(side, clusters.SideB(), Topic))).Code);
        Assert.False((await CutoverCheck.RunAsync(side, clusters.SideB(), [Topic], compare: false)).Ready);

        var accept = new MirrorOptions { Topics = [Topic], AcceptNewSource = true };
        await (await ClusterMirror.OpenAsync(side, clusters.SideB(), accept)).CopyAsync();
        Assert.Equal("1 lost 1 2 3", await TextsAsync(clusters.B, Topic));
    }

    [Fact]
    public async Task Offsets_that_had_no_message_before_the_restore_are_copied()
    {
        string[] topics = ["gap-running", "gap-resumed"];
        await using TestCluster source = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        var side = new MirrorSide(source.Client, false);
        await Task.WhenAll(topics.Select(topic => SendAsync(source.Client, topic, "1")));
        await CopyFolderAsync(source, "", ".saved");
        ClusterMirror[] mirrors = await Task.WhenAll(topics.Select(async topic =>
        {
            await SendAsync(source.Client, topic, "deleted");
            await source.Client.DeleteMessageAsync(topic, 0, 1);
            return await CopyAsync(side, clusters.SideB(), topic);
        }));
        Assert.All(mirrors, mirror => Assert.Equal(2, mirror.Partitions[0].Next));
        await CopyFolderAsync(source, ".saved", "");
        await Task.WhenAll(topics.Select(topic => SendAsync(source.Client, topic, "2", "3")));

        await mirrors[0].CopyAsync();
        await CopyAsync(side, clusters.SideB(), topics[1]);

        Assert.Equal(["1 2 3", "1 2 3"], await Task.WhenAll(topics.Select(topic => TextsAsync(clusters.B, topic))));
    }

    /// <summary>Copies the data folder while the node is down. The arguments are suffixes of the folder's name.</summary>
    private static async Task CopyFolderAsync(TestCluster cluster, string from, string to)
    {
        string folder = cluster.ConfigOf("n1").Nodes[0].DataDirectory;
        await cluster.KillAllAsync();
        SystemCommand.Run("rm", "-rf", folder + to);
        SystemCommand.Run("cp", "-a", folder + from, folder + to);
        await cluster.StartAllAsync();
        await cluster.WaitForLeaderAsync();
    }
}
