using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Configuration;
using Wiber.Platform.Backups;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// This build opens the <see cref="KilledSample"/> of every release. The release has applied a different part of the log on each
/// node, so the nodes agree only if this build gives each remaining entry the result that it had then.
/// </summary>
public sealed class KilledUpgradeTests
{
    private const int NewestClusterVersion = 10;

    public static TheoryData<int> Versions => [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];

    public static TheoryData<int, string, string> Pairs()
    {
        TheoryData<int, string, string> pairs = new() { { 2, "n1", "n2" }, { 7, "n1", "n2" } };
        foreach (int version in Versions)
        {
            pairs.Add(version, "n2", "n1");
        }

        return pairs;
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public void The_nodes_were_killed_at_different_indexes_with_unapplied_jobs_and_trims(int version)
    {
        SortedDictionary<string, UnappliedTail> tails = KilledSample.Load(FolderOf(version)).Tails;
        (UnappliedTail n1, UnappliedTail n2, UnappliedTail n3) = (tails["n1"], tails["n2"], tails["n3"]);
        (string Kind, bool IsExpected)[] kinds =
        [
            ("Messages", true), ("CommitOffsets", true), ("DeleteMessage", true), ("DeleteTopic", true),
            ("TrimLog", version < 3), ("TrimPartitions", version < 5), ("TrimToLimits", version >= 5),
            ("ExchangeJobs", version >= 3), ("SteerJobs", version >= 5), ("PutSchedule", version >= 5),
        ];

        Assert.True(n3.LastIndex < n2.LastIndex && n2.LastIndex < n1.LastIndex);
        Assert.True(n3.AppliedIndex < n2.AppliedIndex && n2.AppliedIndex < n1.AppliedIndex);
        Assert.All(
            [n1, n2, n3, tails[KilledSample.Backup]],
            tail => Assert.Equal(kinds, kinds.Select(each => (each.Kind, tail.Entries.ContainsKey(each.Kind)))));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task The_nodes_start_and_agree_and_one_that_loses_its_folder_rebuilds(int version)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local, prepare: config =>
        {
            KilledSample.Extract(FolderOf(version), config.DataDirectory);
            return Task.CompletedTask;
        });
        await AssertUpgradedAsync(cluster, version);

        await cluster.WipeAsync("n2");
        await cluster.Node("n2").StartAsync();

        await AssertUpgradedAsync(cluster, version);
        await cluster.WaitForRoleAsync("n2", "voter");
    }

    /// <summary>With n2, the last entry of n1 is truncated. With n1, it is committed.</summary>
    [Theory]
    [MemberData(nameof(Pairs))]
    public async Task The_lagging_node_and_another_start_first_and_the_third_rebuilds_its_state_store(int version, string other, string third)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local, prepare: async config =>
        {
            KilledSample.Extract(FolderOf(version), config.DataDirectory);
            foreach (string file in Directory.GetFiles(config.FindNode(third)!.DataDirectory, "broker.db*"))
            {
                File.Delete(file);
            }

            await Task.WhenAll(TestCluster.StartAsync(config, config.FindNode("n3")!), TestCluster.StartAsync(config, config.FindNode(other)!));
            using var client = new WiberClient(config, new WiberClientOptions { CallTimeout = TimeSpan.FromMinutes(1) });
            await client.PublishAsync("upgraded", OutgoingMessage.Text("by two nodes"));
        });

        await AssertUpgradedAsync(cluster, version);
        Assert.Single(await cluster.ReadAllAsync(third, "upgraded"));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task The_backup_is_restored_with_its_unapplied_entries(int version)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local, prepare: config =>
        {
            string folder = Path.Combine(Path.GetDirectoryName(config.FilePath)!, "sample");
            KilledSample.Extract(FolderOf(version), folder);

            // A restore would refuse to discard the last entry of n1.
            foreach (string node in Directory.GetDirectories(folder))
            {
                Directory.Delete(node, recursive: true);
            }

            return TestRestore.RunAsync(config, new BackupFile(Path.Combine(folder, KilledSample.Backup)));
        });

        await AssertUpgradedAsync(cluster, version);
    }

    private static async Task AssertUpgradedAsync(TestCluster cluster, int version)
    {
        KilledSample sample = KilledSample.Load(FolderOf(version));
        await TestCluster.WaitUntilAsync(
            async () => (await cluster.GetStatusesAsync()).Count(status => status.ClusterVersion >= NewestClusterVersion) == cluster.Config.Nodes.Count,
            "the version to be raised");
        await cluster.WaitForEqualHashesAsync();
        await AssertEqualDigestsAsync(cluster);
        foreach (string node in cluster.NodeIds)
        {
            using WiberClient client = cluster.ClientOf(node);
            await AssertMessagesAsync(client, sample);
        }

        await AssertJobsAsync(cluster.Client, sample);
        Assert.Equal(sample.Schedules, (await cluster.Client.GetSchedulesAsync()).Select(schedule => schedule.Name));
        (long offset, string id) = sample.Orders.Last();
        PublishAnswer repeated = await cluster.Client.PublishAsync(KilledSample.OrdersTopic, OutgoingMessage.Text(id) with { Id = id });
        Assert.True(repeated.Duplicate);
        Assert.Equal(offset, repeated.Offset);

        // A node that had diverged or found corruption would agree too, after it has moved its files away and rebuilt.
        Assert.Empty(cluster.NodeIds.SelectMany(node => cluster.LogLines(node, "DIVERGED ->")));
        Assert.DoesNotContain(cluster.NodeIds, node => Directory.Exists(Path.Combine(cluster.Address(node).DataDirectory, "corrupt", "log")));
    }

    /// <summary>The state of a sample fits into one slice, so one digest covers it.</summary>
    private static async Task AssertEqualDigestsAsync(TestCluster cluster)
    {
        using HttpClient http = cluster.CreateHttpClient();
        long?[] digests = [];
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                long index = (await cluster.GetStatusesAsync()).Max(status => status.AppliedIndex);
                digests = await Task.WhenAll(cluster.Config.Nodes.Select(node => TryReadDigestAsync(http, node, index)));
                return digests.All(digest => digest is not null);
            },
            "a digest of every node at one index");
        Assert.Single(digests.Distinct());
    }

    /// <summary>Returns null if the node is at another index.</summary>
    private static async Task<long?> TryReadDigestAsync(HttpClient http, NodeConfig node, long index)
    {
        using HttpResponseMessage response = await http.PostAsJsonAsync(new Uri(node.PeerUri, "/raft/v1/digests"), new { index, turn = 0 });
        JsonNode report = (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>())!;
        JsonNode? digest = report["digests"]!.AsArray().LastOrDefault(each => (long)each!["index"]! == index && (long)each["turn"]! == 0);
        return (long?)digest?["hash"];
    }

    private static async Task AssertMessagesAsync(WiberClient client, KilledSample sample)
    {
        IReadOnlyList<Message> orders = await ReadAsync(client, KilledSample.OrdersTopic);
        Assert.Equal(sample.Orders.Select(order => (order.Key, order.Value)), orders.Select(order => (order.Offset, order.GetText())));
        Assert.Equal(sample.Retained, (await ReadAsync(client, KilledSample.TrimmedTopic)).Select(message => message.Offset));
        Assert.Equal(sample.CommittedOffset, (await client.GetGroupAsync(KilledSample.Group)).Partitions.Single().Offset);
        if (sample.Prices.Count > 0)
        {
            IReadOnlyList<Message> prices = await ReadAsync(client, KilledSample.CompactedTopic, new MessageFilter { Current = true });
            Assert.Equal(sample.Prices.ToDictionary(), prices.ToDictionary(price => price.Key!, price => price.GetText()));
        }

        if (sample.Delayed.Count > 0)
        {
            // In this order, a message that is delivered meanwhile is read at least once.
            string[] waiting = [.. (await ReadAsync(client, PlannedDelivery.WaitingTopic)).Select(message => message.GetText())];
            string[] delivered = [.. (await ReadAsync(client, KilledSample.DelayedTopic)).Select(message => message.GetText())];
            Assert.Distinct(delivered);
            Assert.Equal(sample.Delayed.Order(), waiting.Union(delivered).Order());
        }
    }

    private static async Task AssertJobsAsync(WiberClient client, KilledSample sample)
    {
        foreach ((string queue, SortedDictionary<string, string> jobs) in sample.Jobs)
        {
            IReadOnlyList<Message> letters = await ReadAsync(client, queue + DeadLetter.TopicSuffix);
            foreach ((string id, string state) in jobs)
            {
                // Before version 5, a queue kept no outcomes.
                string expected = sample.ClusterVersion < 5 && state != "unfinished" ? "unknown" : state;
                IEnumerable<string> found = (await client.GetJobsAsync(queue, id: id)).Jobs.Select(DescribeState);
                Assert.Equal($"{queue}/{id}: {expected}", $"{queue}/{id}: {string.Join(", ", found)}");
                if (state == "dead")
                {
                    Assert.Single(letters, letter => letter.GetText() == id);
                }
            }
        }
    }

    private static string DescribeState(QueueJob job) =>
        job.State is "waiting" or "running" or "retrying" or "postponed" ? "unfinished" : job.State;

    private static async Task<IReadOnlyList<Message>> ReadAsync(WiberClient client, string topic, MessageFilter? filter = null) =>
        (await client.FetchAsync(topic, FetchStart.Earliest, filter: filter)).Messages;

    private static string FolderOf(int version, [CallerFilePath] string source = "") =>
        Path.Combine(Path.GetDirectoryName(source)!, "Samples", "killed", $"version-{version}");
}
