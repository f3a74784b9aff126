using Wiber.Admin;
using Wiber.Admin.Backups;
using Wiber.Client.Api;
using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Platform.Backups;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Archived messages reach every node that needs them. Real processes with small segments store a few kept messages between many
/// that expire, so that the kept ones exist only in the archive.
/// </summary>
public sealed class ArchiveTests : IDisposable
{
    private const string Kept = "kept";
    private const string Expiring = "expiring";

    private static readonly LogOptions Small = new() { SegmentBytes = LogOptions.SegmentBytesMin };

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-archive-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Returning_wiped_and_corrupt_nodes_get_the_archive_from_the_others()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(log: Small);
        await ArchiveAsync(cluster, cluster.NodeIds);
        await cluster.Node("n1").KillAsync();
        await ArchiveAsync(cluster, ["n2", "n3"]);
        string[] expected = await ReadAsync(cluster, await cluster.WaitForLeaderAsync());

        await cluster.Node("n1").StartAsync();
        await cluster.WaitForEqualHashesAsync();
        Assert.Equal(expected, await ReadAsync(cluster, "n1"));

        await cluster.WipeAsync("n2");
        await cluster.Node("n2").StartAsync();
        await cluster.WaitForRoleAsync("n2", "voter");
        await cluster.WaitForEqualHashesAsync();
        Assert.Equal(expected, await ReadAsync(cluster, "n2"));

        await cluster.Node("n3").KillAsync();
        foreach (string path in Directory.GetFiles(Path.Combine(cluster.Address("n3").DataDirectory, "archive"), "*.archive"))
        {
            byte[] content = await File.ReadAllBytesAsync(path);
            content[10] ^= 1;
            await File.WriteAllBytesAsync(path, content);
        }

        await cluster.Node("n3").StartAsync();
        await WaitForMessagesAsync(cluster, "n3", expected);
        await cluster.WaitForLogAsync("n3", "ARCHIVE -> repaired");
    }

    [Fact]
    public async Task A_running_node_rebuilds_a_state_store_in_which_a_lookup_finds_a_corrupt_page()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1);
        OutgoingMessage[] messages = [.. Enumerable.Range(0, 1_000).Select(id => OutgoingMessage.Text("m") with { Id = $"{id}" })];
        await cluster.Client.PublishAsync(Kept, messages);
        await cluster.Node("n1").StopAsync();
        await cluster.Node("n1").StartAsync();
        await cluster.WaitForLeaderAsync();
        string path = Path.Combine(cluster.Address("n1").DataDirectory, "broker.db");
        using (FileStream file = File.Open(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            file.Position = file.Length / 2;
            file.Write(new byte[file.Length / 2]);
        }

        await cluster.Client.PublishAsync(Kept, messages);

        await cluster.WaitForLogAsync("n1", "restarting to rebuild");
        Assert.Equal(messages.Length, (await cluster.Client.PublishAsync(Kept, OutgoingMessage.Text("next"))).Offset);
    }

    [Fact]
    public async Task A_single_node_rebuilds_its_state_store_and_its_backup_restores_a_cluster()
    {
        await using TestCluster saved = await TestCluster.StartAsync(nodes: 1, log: Small);
        await ArchiveAsync(saved, saved.NodeIds);
        string[] expected = await ReadAsync(saved, "n1");
        Assert.Equal(5, expected.Length);
        await saved.Node("n1").KillAsync();
        Array.ForEach(Directory.GetFiles(saved.Address("n1").DataDirectory, "broker.db*"), File.Delete);
        await saved.Node("n1").StartAsync();
        await WaitForMessagesAsync(saved, "n1", expected);
        await saved.WaitForLeaderAsync();

        var backup = new BackupFile(Path.Combine(_folder, "backup"));
        Assert.NotEqual(0, (await saved.Client.BackupAsync(backup)).Manifest.ArchiveFileCount);
        await using TestCluster restored = await TestCluster.StartAsync(
            log: Small, prepare: config => TestRestore.RunAsync(config, backup));

        foreach (string node in restored.NodeIds)
        {
            await WaitForMessagesAsync(restored, node, expected);
        }

        await saved.Node("n1").KillAsync();
        string data = saved.Address("n1").DataDirectory;
        Array.ForEach([.. Directory.GetFiles(data, "broker.db*"), Path.Combine(data, "checkpoint")], File.Delete);
        NodeStartException error = await Assert.ThrowsAsync<NodeStartException>(() => saved.Node("n1").StartAsync());
        Assert.Contains("no other node has the state", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_voter_fetches_the_last_state_from_a_learner()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, log: Small);
        await cluster.AddNodeAsync("n2", isLearner: true);
        await ArchiveAsync(cluster, ["n1"]);
        await cluster.WaitForEqualHashesAsync();
        string[] expected = await ReadAsync(cluster, "n1");
        await cluster.Node("n1").KillAsync();
        string data = cluster.Address("n1").DataDirectory;
        Array.ForEach([.. Directory.GetFiles(data, "broker.db*"), Path.Combine(data, "checkpoint")], File.Delete);

        await cluster.Node("n1").StartAsync();

        await cluster.WaitForLogAsync("n1", "fetched the state from n2");
        await WaitForMessagesAsync(cluster, "n1", expected);
    }

    [Fact]
    public async Task A_running_single_node_without_its_archive_files_is_salvaged_into_a_cluster()
    {
        await using TestCluster saved = await TestCluster.StartAsync(nodes: 1, log: Small);
        await ArchiveAsync(saved, saved.NodeIds);
        await saved.Node("n1").StopAsync();
        string folder = saved.Address("n1").DataDirectory;
        Array.ForEach(Directory.GetFiles(Path.Combine(folder, "archive"), "*.archive"), File.Delete);
        await saved.Node("n1").StartAsync();
        await saved.Client.PublishAsync(Kept, OutgoingMessage.Text("survivor"));
        var backup = new BackupFile(Path.Combine(_folder, "backup"));

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => saved.Client.BackupAsync(backup));
        await Assert.ThrowsAsync<BackupException>(() => OfflineBackups.SalvageAsync(folder, backup));
        BackupSummary salvaged = await saved.Client.SalvageAsync(backup);

        Assert.Contains("--salvage", error.Message, StringComparison.Ordinal);
        LostOffsets lost = Assert.Single(salvaged.Manifest.Lost!, range => range.Topic == Kept);
        Assert.Equal((0, 4, 5), (lost.FirstOffset, lost.LastOffset, lost.Messages));
        await using TestCluster restored = await TestCluster.StartAsync(
            log: Small, prepare: config => TestRestore.RunAsync(config, backup));
        await restored.Client.PublishAsync(Kept, OutgoingMessage.Text("next"));
        await restored.WaitForEqualHashesAsync();
        foreach (string node in restored.NodeIds)
        {
            Assert.Equal([5, 6], (await restored.ReadAllAsync(node, Kept)).Select(message => message.Offset));
        }
    }

    /// <summary>Publishes a few kept messages, and then others until the given nodes have removed the kept ones from their logs.</summary>
    private static async Task ArchiveAsync(TestCluster cluster, IEnumerable<string> nodes)
    {
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = Expiring, RetentionMessages = 1 });
        OutgoingMessage filler = OutgoingMessage.Text(new string('x', LogOptions.SegmentBytesMin / 2));
        for (int round = 0; round < 5; round++)
        {
            await cluster.Client.PublishAsync(Kept, OutgoingMessage.Text($"{Guid.NewGuid()}"));
            await cluster.Client.PublishAsync(Expiring, [filler, filler, filler]);
        }

        string[] segments = [.. nodes.SelectMany(node => Directory.GetFiles(Path.Combine(cluster.Address(node).DataDirectory, "log"), "*.log"))];
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                await cluster.Client.PublishAsync(Expiring, [filler, filler, filler]);
                return !segments.Any(File.Exists);
            },
            "the nodes to archive and delete their segments");
    }

    private static async Task<string[]> ReadAsync(TestCluster cluster, string node) =>
        [.. (await cluster.ReadAllAsync(node, Kept)).Select(each => $"{each.Offset} {each.Id} {each.Timestamp:O} {each.GetText()}")];

    /// <summary>A node does not know the topic until it has applied its log or installed a snapshot.</summary>
    private static Task WaitForMessagesAsync(TestCluster cluster, string node, string[] expected) => TestCluster.WaitUntilAsync(
        async () =>
        {
            try
            {
                return (await ReadAsync(cluster, node)).SequenceEqual(expected);
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic || error.IsTransient)
            {
                return false;
            }
        },
        $"{node} to return all {expected.Length} kept messages");
}
