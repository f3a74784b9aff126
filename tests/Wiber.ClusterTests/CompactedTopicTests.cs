using System.Text;
using Wiber.Admin.Backups;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Platform.Backups;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>A compacted topic on real processes: every node and every restored backup has exactly the current values.</summary>
public sealed class CompactedTopicTests
{
    private const string Topic = "state";

    private static readonly LogOptions Small = new() { SegmentBytes = LogOptions.SegmentBytesMin };

    private readonly Dictionary<string, (long Offset, string Value)> _current = [];

    [Fact]
    public async Task Current_values_survive_a_failover_a_join_and_a_restore_and_a_deleted_key_is_in_no_file()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(log: Small);
        await cluster.Client.CreateTopicAsync(
            new NewTopic { Topic = Topic, CleanupPolicy = CleanupPolicies.Compact, TombstoneRetentionMs = 0 });

        // Random text is stored uncompressed, so a search of the files finds it.
        string[] secrets = [.. Enumerable.Range(0, 3).Select(_ => Guid.NewGuid().ToString("N")[..24])];
        (string key, string header, string payload) = (secrets[0], secrets[1], secrets[2]);
        await cluster.Client.PublishAsync(
            Topic, OutgoingMessage.Text(payload) with { Key = key, Headers = new Dictionary<string, string> { ["h"] = header } });
        await WriteAsync(cluster.Client, keys: 40);
        await ReclaimAsync(cluster.Client);
        Assert.All(cluster.NodeIds, node => Assert.NotEmpty(FindFiles(cluster, node, secrets)));

        // The old leader misses the tombstone, its expiry and the reclaim.
        string away = await cluster.WaitForLeaderAsync();
        await cluster.Node(away).KillAsync();
        await cluster.Client.PublishAsync(Topic, new OutgoingMessage { Key = key, Payload = default, IsPayloadNull = true });
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                await WriteAsync(cluster.Client, keys: 20);
                await RequestReclaimAsync(cluster.Client);
                return await HasCurrentValuesAsync(cluster, await cluster.WaitForLeaderAsync());
            },
            "the tombstone to expire");
        await RequestReclaimAsync(cluster.Client);
        long reclaim = (await cluster.GetStatusesAsync()).Max(node => node.Storage!.ReclaimRequestedIndex);
        await cluster.Node(away).StartAsync();
        await cluster.AddNodeAsync("n4");

        await TestCluster.WaitUntilAsync(
            async () => (await cluster.GetStatusesAsync()).Count(node => node.Storage?.ReclaimedIndex >= reclaim) == 4,
            "every node to complete the reclaim");
        Assert.All(cluster.NodeIds, node => Assert.Empty(FindFiles(cluster, node, secrets)));
        await WaitForCurrentValuesAsync(cluster);

        var backup = new BackupFile(Path.Combine(Path.GetDirectoryName(cluster.Config.FilePath)!, "backup"));
        await cluster.KillAllAsync();
        await new OfflineBackups(cluster.ConfigOf(away)).BackupAsync(cluster.Address(away), backup);
        await using TestCluster restored = await TestCluster.StartAsync(
            nodes: 1, log: Small, prepare: config => TestRestore.RunAsync(config, backup));
        await WaitForCurrentValuesAsync(restored);

        // The restored key index must find the values to supersede.
        await WriteAsync(restored.Client, keys: 30);
        await ReclaimAsync(restored.Client);
        await WaitForCurrentValuesAsync(restored);
    }

    private static async Task RequestReclaimAsync(WiberClient client) =>
        await new SpaceReclaim(client, _ => { }).RunAsync(TimeSpan.Zero);

    private static async Task ReclaimAsync(WiberClient client) => Assert.All(
        await new SpaceReclaim(client, _ => { }).RunAsync(TimeSpan.FromSeconds(90)),
        node => Assert.Equal(NodeReclaim.Reclaimed, node.Outcome));

    /// <summary>The files of a node that contain one of the texts.</summary>
    private static string[] FindFiles(TestCluster cluster, string node, string[] texts) =>
    [
        .. Directory.GetFiles(cluster.Address(node).DataDirectory, "*", SearchOption.AllDirectories)
            .Where(path => Path.GetFileName(path) != "node.lock" && texts.Any(ReadText(path).Contains)),
    ];

    private static string ReadText(string path)
    {
        try
        {
            using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var reader = new StreamReader(stream, Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
            return reader.ReadToEnd();
        }
        catch (FileNotFoundException)
        {
            // The node deleted it after the listing.
            return "";
        }
    }

    private async Task WriteAsync(WiberClient client, int keys)
    {
        string[] values = [.. Enumerable.Range(0, keys).Select(_ => Convert.ToBase64String(Guid.NewGuid().ToByteArray()))];
        IReadOnlyList<PublishAnswer> stored = await client.PublishAsync(
            Topic, [.. values.Select((value, key) => OutgoingMessage.Text(value) with { Key = $"key {key}" })]);
        for (int key = 0; key < keys; key++)
        {
            _current[$"key {key}"] = (stored[key].Offset!.Value, values[key]);
        }
    }

    private async Task<bool> HasCurrentValuesAsync(TestCluster cluster, string node)
    {
        try
        {
            IReadOnlyList<Message> messages = await cluster.ReadAllAsync(node, Topic);
            return messages.Select(each => $"{each.Offset} {each.Key} {each.GetText()}").SequenceEqual(
                _current.OrderBy(each => each.Value.Offset).Select(each => $"{each.Value.Offset} {each.Key} {each.Value.Value}"));
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic || error.IsTransient)
        {
            return false;
        }
    }

    private async Task WaitForCurrentValuesAsync(TestCluster cluster)
    {
        foreach (string node in cluster.NodeIds)
        {
            await TestCluster.WaitUntilAsync(() => HasCurrentValuesAsync(cluster, node), $"{node} to have the current values");
        }
    }
}
