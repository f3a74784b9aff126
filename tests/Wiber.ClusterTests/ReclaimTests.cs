using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using Wiber.Admin;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Platform.Backups;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Reclaiming and archive health, with real processes. Payloads are random bytes, so compression cannot hide one from a
/// search of the files.
/// </summary>
public sealed class ReclaimTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);
    private static readonly LogOptions Small = new() { SegmentBytes = LogOptions.SegmentBytesMin };

    [Fact]
    public async Task After_a_reclaim_no_file_of_a_running_node_has_a_removed_payload()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(log: Small);
        WiberClient client = cluster.Client;
        Dictionary<string, byte[]> removed = [];
        List<byte[]> kept = [];

        // The messages of the first round are archived before they are removed; those of the second are still in the log.
        foreach (string tier in (string[])["archive", "log"])
        {
            OutgoingMessage Doomed(string kind) => OutgoingMessage.Binary(removed[$"{kind} in the {tier}"] = CreatePayload());
            OutgoingMessage Neighbor()
            {
                kept.Add(CreatePayload());
                return OutgoingMessage.Binary(kept[^1]);
            }

            IReadOnlyList<PublishAnswer> stored = await client.PublishAsync(
                "kept",
                [Neighbor() with { Id = tier }, Doomed("deleted message"), Doomed("duplicate") with { Id = tier, KeepFirst = true }, Neighbor()]);
            await client.PublishAsync($"deleted-{tier}", [Doomed("deleted topic")]);
            await client.PublishAsync($"trimmed-{tier}", [Doomed("trimmed prefix"), "last"]);
            await client.PublishAsync("later", [Doomed("cancelled delay") with { Delay = TimeSpan.FromHours(1) }]);
            await client.PublishAsync(
                $"deleted-{tier}", [Doomed("delivered delay") with { Delay = TimeSpan.FromMilliseconds(300) }]);
            await WaitForCountAsync(client, $"deleted-{tier}", 2);
            if (tier == "archive")
            {
                await ReclaimAsync(client);
                Assert.All(
                    cluster.NodeIds, id => Assert.Contains("deleted message in the archive", FindInFiles(cluster, id, removed)));
            }

            await WaitForCountAsync(client, PlannedDelivery.WaitingTopic, 1);
            Message pending = (await cluster.ReadAllAsync(await cluster.WaitForLeaderAsync(), PlannedDelivery.WaitingTopic))[0];
            await client.DeleteMessageAsync(PlannedDelivery.WaitingTopic, 0, pending.Offset);
            await client.DeleteMessageAsync("kept", 0, stored[1].Offset!.Value);
            await client.DeleteTopicAsync($"deleted-{tier}");
            await client.AlterTopicAsync($"trimmed-{tier}", new TopicSettings { RetentionMessages = 1 });
            await WaitForCountAsync(client, $"trimmed-{tier}", 1);
        }

        await cluster.WaitForCatchUpAsync();
        Assert.All(cluster.NodeIds, id => Assert.Contains("duplicate in the log", FindInFiles(cluster, id, removed)));
        string leader = await cluster.WaitForLeaderAsync();
        string down = cluster.NodeIds.First(id => id != leader);
        await cluster.Node(down).KillAsync();

        ProgramRun run = await RunAsync(cluster, "reclaim", "--json");

        Assert.True(run.ExitCode == 0, run.Errors);
        Assert.Contains($"{down} is down", run.Errors, StringComparison.Ordinal);
        Assert.InRange(JsonDocument.Parse(run.Output).RootElement.GetProperty("freedBytes").GetInt64(), 10_000, 1_000_000);
        Assert.All(cluster.NodeIds.Where(id => id != down), id => Assert.Empty(FindInFiles(cluster, id, removed)));

        await cluster.Node(down).StartAsync();
        await cluster.WaitForCatchUpAsync();
        await ReclaimAsync(client);
        foreach (string id in cluster.NodeIds)
        {
            Assert.Empty(FindInFiles(cluster, id, removed));
            Assert.Equal(kept, (await cluster.ReadAllAsync(id, "kept")).Select(message => message.Payload.GetBytesFromBase64()));
            Assert.Single(await cluster.ReadAllAsync(id, "trimmed-log"));
        }
    }

    [Fact]
    public async Task A_backup_reports_progress_and_a_node_with_a_lost_archive_file_is_not_a_copy()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(log: Small);
        await cluster.Client.PublishAsync("kept", [OutgoingMessage.Binary(CreatePayload())]);
        await ReclaimAsync(cluster.Client);
        List<string> steps = [];
        string path = Path.Combine(Path.GetDirectoryName(cluster.Config.FilePath)!, "backup");
        await cluster.Client.BackupAsync(new BackupFile(path).WithProgress(report => steps.Add(report.Message.Split(':')[0])));
        Assert.Equal(["copying", "verifying"], steps.Distinct());

        // No node can repair a file that all of them have lost.
        await cluster.KillAllAsync();
        foreach (string id in cluster.NodeIds)
        {
            Array.ForEach(
                Directory.GetFiles(Path.Combine(cluster.Address(id).DataDirectory, "archive"), "*.archive"), File.Delete);
        }

        await cluster.StartAllAsync();
        await cluster.WaitForAllToFollowAsync();
        await cluster.WaitForConnectionsAsync();
        using HttpClient http = cluster.CreateHttpClient();
        var readiness = new Uri(cluster.Address("n1").ClientUri, "/readyz");
        using HttpResponseMessage unready = await http.GetAsync(readiness);
        Assert.Contains("lacks archived messages", await unready.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        WiberApiException removal = await Assert.ThrowsAsync<WiberApiException>(() => cluster.Client.RemoveNodeAsync("n3"));
        Assert.Contains("the archive of n1, n2 is incomplete", removal.Detail, StringComparison.Ordinal);
        var options = new RollingRestartOptions { NodeTimeout = TimeSpan.FromSeconds(1) };
        RollingRestartException restart = await Assert.ThrowsAsync<RollingRestartException>(
            () => new RollingRestart(cluster.Config, cluster.Client, _ => { }, options).RunAsync());
        Assert.EndsWith("nothing was restarted", restart.Message, StringComparison.Ordinal);

        // This is the remedy that the doctor names.
        await cluster.Client.DeleteTopicAsync("kept");
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                using HttpResponseMessage response = await http.GetAsync(readiness);
                return response.StatusCode == HttpStatusCode.OK;
            },
            "n1 to be ready without the topic");
    }

    private static byte[] CreatePayload() => RandomNumberGenerator.GetBytes(2_000);

    private static async Task ReclaimAsync(WiberClient client) => Assert.All(
        await new SpaceReclaim(client, _ => { }).RunAsync(Timeout),
        node => Assert.True(node.Outcome == NodeReclaim.Reclaimed, $"{node}"));

    private static Task<ProgramRun> RunAsync(TestCluster cluster, params string[] arguments) =>
        ProgramRun.OfAsync(ProgramRun.Locate("Wiber.Tui", "wiber"), [.. arguments, .. cluster.CliOptions], null, Timeout);

    private static Task WaitForCountAsync(WiberClient client, string topic, long count) => TestCluster.WaitUntilAsync(
        async () => (await client.GetTopicAsync(topic)).MessageCount == count, $"{topic} to have {count} messages");

    /// <summary>Returns the names of the payloads of which a file of the node contains a part.</summary>
    private static string[] FindInFiles(TestCluster cluster, string node, Dictionary<string, byte[]> payloads)
    {
        HashSet<string> found = [];
        var folder = new DirectoryInfo(cluster.Address(node).DataDirectory);
        foreach (FileInfo file in folder.EnumerateFiles("*", SearchOption.AllDirectories).Where(file => file.Name != "node.lock"))
        {
            try
            {
                using var stream = new FileStream(
                    file.FullName, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
                byte[] content = new byte[stream.Length];
                stream.ReadAtLeast(content, content.Length, throwOnEndOfStream: false);
                found.UnionWith(
                    payloads.Where(each => content.AsSpan().IndexOf(each.Value.AsSpan(1_000, 32)) >= 0).Select(each => each.Key));
            }
            catch (FileNotFoundException)
            {
                // The node deleted it after the listing.
            }
        }

        return [.. found];
    }
}
