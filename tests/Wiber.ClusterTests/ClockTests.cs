using System.Diagnostics;
using System.Text.Json.Nodes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Clocks;

namespace Wiber.ClusterTests;

/// <summary>
/// Real nodes whose wall clocks are seconds apart: their synchronized clocks agree within what they print, and the times of
/// messages only go forward, whoever leads. The long version is tests/Wiber.Trials, clocks.
/// </summary>
[Collection(Alone.Name)]
public sealed class ClockTests
{
    // Less than half the distance of the wall clocks. The bound follows the round-trip time, so the latencies trial has the tight limit.
    private const long BoundUsMax = 1_000_000;

    [Fact]
    public async Task Synchronized_clocks_agree_within_the_printed_bounds_though_the_wall_clocks_are_seconds_apart()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(argumentsOf: ClusterClocks.WrongClock);
        await ClusterClocks.WaitForOneReignAsync(cluster);
        await Task.WhenAll(cluster.Config.Nodes.Select(node => cluster.Client.SyncTimeAsync(node.ClientUri)));

        IReadOnlyList<MeasuredClock> clocks = await ClusterClocks.MeasureAsync(cluster);

        Assert.Empty(ClusterClocks.FindContradictions(clocks));
        Assert.All(clocks, clock => Assert.InRange(clock.BoundUs, 0, BoundUsMax));
        Assert.Contains(clocks, clock => clock.BoundUs > 0);
        NodeTime[] times = await Task.WhenAll(cluster.Config.Nodes.Select(node => cluster.Client.GetTimeAsync(node.ClientUri)));
        Assert.Equal([false, true, false], times.Select(time => time.InBound));

        // Between the walls that are wrong in opposite directions the one in the middle is right.
        Assert.InRange(times[0].OffsetUs, 2_900_000, 3_100_000);
        Assert.InRange(times[2].OffsetUs, -2_600_000, -2_400_000);
        await cluster.WaitForLogAsync("n1", "CLOCK OUT OF BOUND");
        Assert.Empty(cluster.LogLines("n2", "CLOCK OUT OF BOUND"));
    }

    [Fact]
    public async Task Times_of_messages_never_run_backwards_over_leaders_whose_wall_clocks_are_seconds_apart()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(argumentsOf: ClusterClocks.WrongClock);
        await using PublishLoad load = PublishLoad.Start(cluster, "clocks", publishers: 4, messagesPerSecond: 200);
        for (int round = 0; round < 4; round++)
        {
            await load.WaitForMoreAsync(100);
            string leader = await cluster.WaitForLeaderAsync();
            await cluster.Node(leader).KillAsync();
            await load.WaitForNewAcknowledgementAsync();
            await cluster.Node(leader).StartAsync();
        }

        await load.WaitForMoreAsync(100);
        await load.StopAsync();
        await cluster.WaitForEqualHashesAsync();

        IReadOnlyList<Message> messages = await cluster.ReadAllAsync("n1", "clocks");

        Assert.True(messages.Count > 500);
        Assert.Empty(TimeOrder.FindSteps(messages));

        // Who takes over goes on with the time that the one before had: no step of seconds in either direction.
        Assert.InRange(
            (messages[^1].Timestamp!.Value - messages[0].Timestamp!.Value).TotalSeconds,
            0,
            TimeSpan.FromSeconds(60).TotalSeconds);
    }

    /// <summary>
    /// The clocks are set right while the nodes are down. What is sent then is stamped an hour ahead, and has to go when it is old
    /// enough, also if the leader changes and all nodes are restarted meanwhile.
    /// </summary>
    [Fact]
    public async Task Messages_of_a_clock_that_was_an_hour_ahead_expire_by_their_true_age()
    {
        const int AgeMs = 5_000;
        await using TestCluster cluster = await TestCluster.StartAsync(argumentsOf: _ => ["--test-clock-offset-ms", "3600000"]);
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = "short", RetentionMs = AgeMs });
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = "kept", RetentionMs = 3_600_000 });
        await cluster.Client.PublishAsync("kept", OutgoingMessage.Text("stamped an hour ahead"));
        await StopAllAsync(cluster);
        await StartWithRightClocksAsync(cluster);
        await cluster.Client.PublishAsync("kept", OutgoingMessage.Text("stamped behind that"));
        long sent = Stopwatch.GetTimestamp();
        PublishAnswer last = await cluster.Client.PublishAsync("short", OutgoingMessage.Text("this one, too"));

        Assert.InRange(last.Timestamp!.Value - DateTimeOffset.UtcNow, TimeSpan.FromMinutes(50), TimeSpan.FromMinutes(61));
        Assert.All(await cluster.GetStatusesAsync(), status =>
            Assert.InRange(status.Clock!.TimestampsAheadUs, 3_000_000_000, 3_660_000_000));
        await StopAllAsync(cluster);
        await StartWithRightClocksAsync(cluster);
        await TestCluster.WaitUntilAsync(
            async () => (await cluster.Client.GetTopicAsync("short")).Partitions[0].FirstOffset == 1, "an old message to go");

        Assert.True(Stopwatch.GetElapsedTime(sent).TotalMilliseconds >= AgeMs);
        await cluster.WaitForEqualHashesAsync();
        Assert.Equal(0, (await cluster.Client.GetTopicAsync("kept")).Partitions[0].FirstOffset);
    }

    [Fact]
    public async Task A_rewind_returns_to_current_timestamps_and_keeps_offsets_and_order()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(argumentsOf: _ => ["--test-clock-offset-ms", "3600000"]);
        WiberClient client = cluster.Client;
        await client.CreateTopicAsync(new NewTopic { Topic = "short", RetentionMs = 1_000 });
        await client.CreateTopicAsync(new NewTopic { Topic = "kept", RetentionMs = 3_600_000 });
        PublishAnswer ahead = await client.PublishAsync("kept", OutgoingMessage.Text("ahead"));
        await StopAllAsync(cluster);
        await StartWithRightClocksAsync(cluster);
        DateTimeOffset before = DateTimeOffset.UtcNow.AddSeconds(-1);

        Assert.InRange((await RewindAsync(cluster)).TotalMinutes, 50, 61);

        Assert.Equal(TimeSpan.Zero, await RewindAsync(cluster));
        await StopAllAsync(cluster);
        await StartWithRightClocksAsync(cluster);
        PublishAnswer current = await client.PublishAsync("kept", OutgoingMessage.Text("current"));
        await client.PublishAsync("short", OutgoingMessage.Text("expires"));
        await TestCluster.WaitUntilAsync(
            async () => (await client.GetTopicAsync("short")).Partitions[0].FirstOffset == 1, "a new message to expire");
        await cluster.WaitForEqualHashesAsync();
        foreach (string node in cluster.NodeIds)
        {
            IReadOnlyList<Message> messages = await cluster.ReadAllAsync(node, "kept");
            Assert.Equal([(0L, "ahead"), (1L, "current")], messages.Select(message => (message.Offset, message.GetText())));
            Assert.Equal([ahead.Timestamp, current.Timestamp], messages.Select(message => message.Timestamp));
        }

        Assert.InRange(current.Timestamp!.Value, before, DateTimeOffset.UtcNow.AddSeconds(1));
        Assert.All(await cluster.GetStatusesAsync(), status => Assert.Equal(0, status.Clock!.TimestampsAheadUs));
    }

    [Fact]
    public async Task A_request_that_is_repeated_after_a_rewind_finds_its_reply()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(argumentsOf: _ => ["--test-clock-offset-ms", "3600000"]);
        WiberClient client = cluster.Client;
        await client.CreateTopicAsync(new NewTopic { Topic = "asked" });
        OutgoingMessage request = OutgoingMessage.Text("question") with { Id = "once" };
        using var abandoned = new CancellationTokenSource();
        Task<Message> first = client.RequestAsync("asked", request, cancellationToken: abandoned.Token);
        await TestCluster.WaitUntilAsync(
            async () => (await client.GetTopicAsync("asked")).Partitions[0].EndOffset == 1, "the request to be stored");
        await abandoned.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        await StopAllAsync(cluster);
        await StartWithRightClocksAsync(cluster);
        await RewindAsync(cluster);
        await cluster.WaitForEqualHashesAsync();

        await client.ReplyAsync(Assert.Single(await cluster.ReadAllAsync("n1", "asked")), OutgoingMessage.Text("reply"));

        Assert.Equal("reply", (await client.RequestAsync("asked", request)).GetText());
    }

    [Fact]
    public async Task A_round_by_hand_measures_at_once_and_names_who_does_not_answer()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(clock: new ClockOptions { SyncIntervalMs = 3_600_000 });
        await ClusterClocks.WaitForOneReignAsync(cluster);
        await cluster.Node("n3").KillAsync();

        NodeTime before = await cluster.Client.GetTimeAsync(cluster.Address("n1").ClientUri);
        NodeTime after = await cluster.Client.SyncTimeAsync(cluster.Address("n1").ClientUri);

        Assert.True(after.SyncAttempts > before.SyncAttempts);
        Assert.False(after.Peers.Single(peer => peer.Node == "n3").Reached);
        Assert.True(after.Peers.Single(peer => peer.Node == "n2").Reached);
        NodeTimeStatistics statistics = await cluster.Client.GetTimeStatisticsAsync(cluster.Address("n1").ClientUri);
        Assert.Equal(statistics.Offsets!.Count, statistics.SuccessfulSyncs);
    }

    [Fact]
    public async Task Clocks_follow_a_new_leader_without_waiting_for_the_sync_interval()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(clock: new ClockOptions { SyncIntervalMs = 3_600_000 });
        await ClusterClocks.WaitForOneReignAsync(cluster);

        // A node with fewer than six samples measures every 2 s, even without an election.
        for (int round = 0; round < 6; round++)
        {
            await Task.WhenAll(cluster.Config.Nodes.Select(node => cluster.Client.SyncTimeAsync(node.ClientUri)));
        }

        string leader = await cluster.WaitForLeaderAsync();
        Uri oldLeader = cluster.Address(leader).ClientUri;
        NodeTime before = await cluster.Client.GetTimeAsync(oldLeader);

        await cluster.Client.MoveLeaderAsync(cluster.NodeIds.First(id => id != leader));

        await TestCluster.WaitUntilAsync(
            async () => (await cluster.Client.GetTimeAsync(oldLeader)).Reign > before.Reign, "the old leader's clock to follow");
        await ClusterClocks.WaitForOneReignAsync(cluster);
        Assert.True((await cluster.Client.GetTimeAsync(oldLeader)).SyncAttempts > before.SyncAttempts);
    }

    /// <summary>Returns how far timestamps were ahead. A node rejects the request until it has measured the clocks.</summary>
    private static async Task<TimeSpan> RewindAsync(TestCluster cluster)
    {
        using HttpClient http = cluster.CreateHttpClient(followsRedirects: false);
        long? rewoundUs = null;
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                var uri = new Uri(cluster.Address(await cluster.WaitForLeaderAsync()).ClientUri, "/v1/time/rewind");
                using HttpResponseMessage response = await http.PostAsync(uri, content: null);
                rewoundUs = (long?)JsonNode.Parse(await response.Content.ReadAsStringAsync())?["rewoundUs"];
                return rewoundUs is not null;
            },
            "a rewind");
        return TimeSpan.FromMicroseconds(rewoundUs!.Value);
    }

    private static Task StopAllAsync(TestCluster cluster) =>
        Task.WhenAll(cluster.NodeIds.Select(id => cluster.Node(id).StopAsync()));

    private static async Task StartWithRightClocksAsync(TestCluster cluster)
    {
        await Task.WhenAll(cluster.NodeIds.Select(id => TestCluster.StartAsync(cluster.ConfigOf(id), cluster.Address(id))));
        await cluster.WaitForAllToFollowAsync();
    }
}
