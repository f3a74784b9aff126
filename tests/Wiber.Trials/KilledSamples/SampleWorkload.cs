using System.Text.Json.Nodes;
using Wiber.Testing;

namespace Wiber.Trials.KilledSamples;

/// <summary>Uses the features of a cluster version in rounds, and notes every acknowledged result in the sample.</summary>
internal sealed class SampleWorkload(ReleaseCluster cluster, KilledSample sample)
{
    /// <summary>Close to the longest delay.</summary>
    public const long LongDelayMs = 360 * TimeSpan.MillisecondsPerDay;

    private const int Rounds = 4;
    private const string UncommittedTopic = "uncommitted";

    private readonly List<SampleQueue> _queues = [];

    private int Version => sample.ClusterVersion;

    private bool HasArchive => Version >= 3;

    public async Task PrepareAsync()
    {
        // Each of these fills a segment, so that every round can trim the log.
        await cluster.PostAsync("topics", new { topic = KilledSample.TrimmedTopic });
        for (int count = 0; count <= Rounds; count++)
        {
            sample.Retained.Add(await PublishAsync(KilledSample.TrimmedTopic, new { payload = new string('x', ReleaseCluster.SegmentBytes) }));
        }

        foreach (string topic in (string[])[KilledSample.OrdersTopic, KilledSample.DelayedTopic, UncommittedTopic])
        {
            await cluster.PostAsync("topics", new { topic });
        }

        if (Version >= 3)
        {
            await cluster.PostAsync("topics", new { topic = KilledSample.CompactedTopic, cleanupPolicy = "compact" });
        }

        // Only these releases create a queue without a policy.
        if (Version is >= 3 and <= 9)
        {
            await cluster.PostAsync("topics", new { topic = "tasks" });
            _queues.Add(await SampleQueue.JoinAsync(cluster, sample, "tasks", isDeclared: false));
        }

        if (Version >= 7)
        {
            await cluster.SendAsync(HttpMethod.Put, "queues/invoices", new { attempts = 3, retentionMs = 0 });
            _queues.Add(await SampleQueue.JoinAsync(cluster, sample, "invoices", isDeclared: true));
        }
    }

    public async Task RunRoundAsync(int round)
    {
        // Retention by count does not depend on the date of a test.
        sample.Retained.RemoveAt(0);
        await cluster.SendAsync(HttpMethod.Patch, $"topics/{KilledSample.TrimmedTopic}", new { retentionMessages = sample.Retained.Count });
        await ChangeOrdersAsync(round);
        await PublishAsync($"scratch-{round}", new { payload = "deleted" });
        await cluster.SendAsync(HttpMethod.Delete, $"topics/scratch-{round}");
        if (Version >= 2)
        {
            await DelayAsync($"soon-{round}", delayMs: 1);
            await DelayAsync($"next-year-{round}", LongDelayMs);
        }

        if (Version >= 3)
        {
            await ChangePricesAsync(round);
        }

        if (Version >= 5)
        {
            string name = $"nightly-{round}";
            await cluster.SendAsync(
                HttpMethod.Put,
                $"schedules/{name}",
                new { cron = "0 2 * * *", topic = KilledSample.OrdersTopic, message = new { payload = name }, paused = true });
            sample.Schedules.Add(name);
        }

        foreach (SampleQueue queue in _queues)
        {
            await queue.RunRoundAsync(round);
        }

        await WaitForTrimAsync(round);
    }

    /// <summary>Moves the log so far into the archive, so that a rebuild of the state store starts from a checkpoint.</summary>
    public async Task ArchiveAsync()
    {
        if (!HasArchive)
        {
            return;
        }

        long index = (long)(await cluster.PostAsync("reclaim"))["index"]!;
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(ReleaseCluster.NodeIds.All(
                id => SampleFiles.FirstIndexOf(SampleFiles.ListSegments(cluster.FolderOf(id))[0]) >= index)),
            "the log to be archived");
    }

    /// <summary>Leaves the archiving to the build that opens the sample.</summary>
    public Task RequestReclaimAsync() => HasArchive ? cluster.PostAsync("reclaim") : Task.CompletedTask;

    /// <summary>Appends an entry on a leader without followers.</summary>
    public Task AppendUncommittedAsync() => cluster.PostAsync($"topics/{UncommittedTopic}/messages?acks=leader", new { payload = "lost or kept" });

    private async Task ChangeOrdersAsync(int round)
    {
        long[] offsets = new long[3];
        for (int number = 0; number < offsets.Length; number++)
        {
            // The batch also has a duplicate, which gets no offset.
            string id = $"order-{round}-{number}";
            string duplicate = sample.Orders.Values.FirstOrDefault(id);
            JsonNode results = await cluster.PostAsync(
                $"topics/{KilledSample.OrdersTopic}/messages", new[] { new { id = duplicate, payload = duplicate }, new { id, payload = id } });
            offsets[number] = (long)results[1]!["offset"]!;
            sample.Orders[offsets[number]] = id;
        }

        await cluster.SendAsync(HttpMethod.Delete, $"topics/{KilledSample.OrdersTopic}/messages/{offsets[1]}?partition=0");
        sample.Orders.Remove(offsets[1]);
        await cluster.PostAsync(
            $"groups/{KilledSample.Group}/commits",
            new { offsets = new[] { new { topic = KilledSample.OrdersTopic, partition = 0, offset = offsets[2] } } });
        sample.CommittedOffset = offsets[2];
    }

    private async Task DelayAsync(string payload, long delayMs)
    {
        await cluster.PostAsync($"topics/{KilledSample.DelayedTopic}/messages", new { payload, delayMs });
        sample.Delayed.Add(payload);
    }

    private async Task ChangePricesAsync(int round)
    {
        foreach (string key in (string[])["tea", $"offer-{round}"])
        {
            long offset = await PublishAsync(KilledSample.CompactedTopic, new { key, payload = "outdated" });
            string condition = Version >= 5 ? $"?expectedOffset={offset}" : "";
            await cluster.PostAsync($"topics/{KilledSample.CompactedTopic}/messages{condition}", new { key, payload = $"price-{round}" });
            sample.Prices[key] = $"price-{round}";
        }
    }

    private Task WaitForTrimAsync(int round) => TestCluster.WaitUntilAsync(
        async () =>
        {
            JsonNode topic = await cluster.GetAsync($"topics/{KilledSample.TrimmedTopic}");
            bool isTrimmed = (long)topic["partitions"]![0]!["firstOffset"]! == sample.Retained[0];

            // Without an archive, the leader then proposes a TrimLog, and deletes the segment of the message.
            int fullSegments = SampleFiles.ListSegments(cluster.LeaderFolder).Count(
                segment => new FileInfo(segment) is { Exists: true, Length: > ReleaseCluster.SegmentBytes });
            return isTrimmed && (HasArchive || fullSegments == sample.Retained.Count);
        },
        $"the trim of round {round}");

    private async Task<long> PublishAsync(string topic, object message) =>
        (long)(await cluster.PostAsync($"topics/{topic}/messages", message))["offset"]!;
}
