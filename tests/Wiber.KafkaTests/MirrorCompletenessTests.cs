using Wiber.Admin.Mirroring;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Lifecycle;
using Wiber.Client.Mirroring;
using Wiber.Protocol.Api;
using Wiber.Testing;
using static Wiber.KafkaTests.MirrorClusters;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: a mirror moves everything or names it, and no group skips a message. Method: two clusters, and mirrors in this process.
/// </summary>
[Collection(nameof(MirrorClusters))]
public sealed class MirrorCompletenessTests(MirrorClusters clusters)
{
    private WiberClient A => clusters.A;

    private WiberClient B => clusters.B;

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_group_stops_before_a_message_that_was_sent_to_the_target(bool isKafka, bool inheritsHeaders)
    {
        string topic = await clusters.CreateTopicAsync("1", "2");
        await CommitAsync(A, topic, 2);
        await (await CopyAsync(clusters.SideA(), clusters.SideB(isKafka), topic)).CopyGroupsAsync();
        await B.PublishAsync(topic, OutgoingMessage.Text("direct") with
        {
            HeaderList = inheritsHeaders ? (await ReadAsync(B, topic))[0].GetHeaders() : null,
        });
        await SendAsync(A, topic, "3", "4");
        await CommitAsync(A, topic, 3);

        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(isKafka), topic);

        Assert.Equal([topic], await mirror.CopyGroupsAsync());
        Assert.Equal("direct 3 4", await TextsAsync(B, topic, (await B.GetGroupAsync(topic)).Partitions.Single().Offset!.Value));
        Assert.Contains(mirror.Warnings, each => each.Contains("a second time", StringComparison.Ordinal));
        Assert.True(Assert.Single(await mirror.CheckAsync()).IsIdentical);
    }

    [Fact]
    public async Task A_schedule_prevents_the_cutover_until_it_has_moved()
    {
        const string Rarely = "0 0 * 2 MON#5";
        string topic = await clusters.CreateTopicAsync("1");
        await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        foreach (string state in (string[])["running", "lost", "moved", "changed"])
        {
            await A.CreateScheduleAsync($"{topic}-{state}", Rarely, topic, "x", new() { Paused = state != "running" });
        }

        await B.CreateScheduleAsync($"{topic}-moved", Rarely, topic, "x");
        await B.CreateScheduleAsync($"{topic}-changed", Rarely, topic, "y");

        CutoverReport report = await CutoverCheck.RunAsync(clusters.SideA(), clusters.SideB(), [topic], compare: false);

        Assert.Contains("-running\" still runs on the source", Assert.Single(report.Reasons), StringComparison.Ordinal);
        Assert.Equal(
            [$"schedule \"{topic}-changed\" has other settings on the target", $"schedule \"{topic}-lost\" is missing on the target"],
            report.Warnings);
    }

    [Fact]
    public async Task Unread_copies_that_expired_on_the_target_prevent_the_cutover()
    {
        string topic = await clusters.CreateTopicAsync("1", "2", "3");
        await CommitAsync(A, topic, 1);
        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        await B.AlterTopicAsync(topic, new TopicSettings { RetentionMessages = 1 });
        await TestCluster.WaitUntilAsync(async () => await TextsAsync(B, topic) is "3" or "", "retention");
        await B.AlterTopicAsync(topic, new TopicSettings { RetentionMessages = 0 });
        await mirror.CopyGroupsAsync();

        CutoverReport report = await CutoverCheck.RunAsync(clusters.SideA(), clusters.SideB(), [topic], compare: false);

        Assert.Contains("copies expired on the target", Assert.Single(report.Reasons), StringComparison.Ordinal);
        Assert.Contains(report.Reasons[0], mirror.Warnings);
        await CommitAsync(A, topic, 3);
        Assert.Empty((await CutoverCheck.RunAsync(clusters.SideA(), clusters.SideB(), [topic])).Reasons);
    }

    [Fact]
    public async Task A_group_that_was_reset_on_the_source_is_named()
    {
        string topic = await clusters.CreateTopicAsync("1", "2");
        await CommitAsync(A, topic, 1);
        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        await mirror.CopyGroupsAsync();
        await mirror.CopyGroupsAsync();
        Assert.Empty(mirror.Warnings);
        await A.ResetGroupAsync(topic, new GroupReset { Topic = topic, To = "earliest" });

        await mirror.CopyGroupsAsync();

        Assert.Contains("is ahead on the target", Assert.Single(mirror.Warnings), StringComparison.Ordinal);
        Assert.Equal(mirror.Warnings, (await CutoverCheck.RunAsync(clusters.SideA(), clusters.SideB(), [topic])).Warnings);
    }

    [Fact]
    public async Task A_delayed_message_that_is_copied_before_its_topic_is_delivered()
    {
        const string Waiting = PlannedDelivery.WaitingTopic;
        await using TestCluster source = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        await using TestCluster target = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        (MirrorSide from, MirrorSide to) = (new(source.Client, false), new(target.Client, false));
        await source.Client.CreateTopicAsync(new NewTopic { Topic = "later", Partitions = 2 });

        // On a slow machine, the source can deliver a message before it is copied.
        ClusterMirror mirror = null!;
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                await source.Client.PublishAsync("later", OutgoingMessage.Text("x") with { Delay = TimeSpan.FromSeconds(2) });
                mirror = await CopyAsync(from, to, Waiting);
                return mirror.Partitions[0].CopiedCount > 0;
            },
            "a waiting message to be copied");
        await MirrorClusters.OpenAsync(from, to, ["later"]);
        await TestCluster.WaitUntilAsync(async () => await TextsAsync(target.Client, Waiting) == "", "the delivery");

        TopicDescription copy = await target.Client.GetTopicAsync("later");
        Assert.Equal((2, mirror.Partitions[0].CopiedCount), (copy.Partitions.Count, copy.MessageCount));
        Assert.Contains(mirror.Warnings, each => each.Contains("arrives twice", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Generated_ids_do_not_collide_with_mirrored_ones()
    {
        // New clusters, so that both logs and topics are numbered alike.
        TestCluster[] both = await Task.WhenAll(
            TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local),
            TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local));
        await using TestCluster source = both[0];
        await using TestCluster target = both[1];
        foreach (WiberClient client in both.Select(each => each.Client))
        {
            await SendAsync(client, "jobs", "job");
            await TestCluster.WaitUntilAsync(
                async () => (await client.FetchAsync("jobs", FetchStart.Earliest)).History is not null, "the cluster version");
            await client.CountAttemptAsync("g", new GroupAttempt
            {
                Topic = "jobs", Partition = 0, Offset = 0, Reason = "failed", Attempts = 1,
            });
            for (int i = 0; i < 10; i++)
            {
                await client.PublishAsync("later", OutgoingMessage.Text("x") with { Delay = TimeSpan.FromMilliseconds(200) });
            }

            await TestCluster.WaitUntilAsync(async () => (await ReadAsync(client, "later")).Count == 10, "the deliveries");
        }

        await CopyAsync(new MirrorSide(source.Client, false), new MirrorSide(target.Client, false), "later", "jobs.dead");

        Assert.Equal(
            (20, 2), ((await ReadAsync(target.Client, "later")).Count, (await ReadAsync(target.Client, "jobs.dead")).Count));
    }

    [Fact]
    public async Task Settings_are_copied_or_named()
    {
        var settings = new NewTopic
        {
            Topic = "settings", Partitions = 2, RetentionMs = 3_600_000, RetentionMessages = 9, MessageBytesMax = 500,
            Acks = "leader",
        };
        await A.CreateTopicAsync(settings with { KeyHash = "crc32" });
        await clusters.CreateKafkaTopicAsync("configs", new() { ["max.compaction.lag.ms"] = "60000" });
        await A.CreateTopicAsync(settings with { Topic = "settings-kafka" });

        ClusterMirror wiber = await CopyAsync(clusters.SideA(), clusters.SideB(), "settings");
        ClusterMirror kafka = await CopyAsync(clusters.SideA(), clusters.SideB(isKafka: true), "settings-kafka");

        TopicDescription copy = await B.GetTopicAsync("settings");
        Assert.Equal((3_600_000, 9, 500, "leader"), (copy.RetentionMs, copy.RetentionMessages, copy.MessageBytesMax, copy.Acks));
        Assert.Equal("crc32", copy.KeyHash);
        Assert.Empty(wiber.Warnings);
        foreach (bool isKafka in (bool[])[true, false])
        {
            ClusterMirror mirror = await CopyAsync(clusters.SideA(isKafka), clusters.SideB(), "configs");
            Assert.Contains("max.compaction.lag.ms=60000", Assert.Single(mirror.Warnings), StringComparison.Ordinal);
        }

        Assert.All(
            ["retentionMessages is 9", "messageBytesMax is 500", "map keys to other partitions"],
            text => Assert.Contains(kafka.Warnings, each => each.Contains(text, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Messages_that_expired_before_they_were_copied_are_named()
    {
        string topic = await clusters.CreateTopicAsync("1");
        await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        await SendAsync(A, topic, "2", "3", "4");
        await A.AlterTopicAsync(topic, new TopicSettings { RetentionMessages = 1 });
        await TestCluster.WaitUntilAsync(async () => await TextsAsync(A, topic) == "4", "retention");

        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), topic);

        Assert.Equal(2, Assert.Single(mirror.Partitions).ExpiredCount);
        Assert.Equal("2 expired before copying", Assert.Single(await mirror.CheckAsync()).Describe());
    }

    [Fact]
    public async Task A_key_whose_tombstone_expired_on_the_source_is_a_difference()
    {
        const string Topic = "prices";
        await A.CreateTopicAsync(new NewTopic { Topic = Topic, Partitions = 1, CleanupPolicy = CleanupPolicies.Compact });
        await A.PublishAsync(Topic, [Keyed("gone", "1"), Keyed("changed", "1"), Keyed("kept", "1")]);
        await CopyAsync(clusters.SideA(isKafka: true), clusters.SideB(), Topic);
        await A.AlterTopicAsync(Topic, new TopicSettings { TombstoneRetentionMs = 0 });
        await A.PublishAsync(Topic, [Keyed("gone", "") with { IsPayloadNull = true }, Keyed("changed", "2")]);
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                await new SpaceReclaim(A, _ => { }).RunAsync(TimeSpan.FromMinutes(1), CancellationToken.None);
                return await TextsAsync(A, Topic) == "1 2";
            },
            "the tombstone to expire");

        MirrorCheck check = Assert.Single(await (await CopyAsync(clusters.SideA(), clusters.SideB(), Topic)).CheckAsync());

        Assert.Equal((1, 0, false), (check.StaleCount, check.MissingCount, check.IsRight));
        Assert.Equal(0, (await B.GetTopicAsync(Topic)).RetentionMs);

        static OutgoingMessage Keyed(string key, string text) => OutgoingMessage.Text(text) with { Key = key };
    }

    [Fact]
    public async Task The_cutover_check_gives_every_reason_until_none_is_left()
    {
        string topic = await clusters.CreateTopicAsync("1");
        await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        await SendAsync(A, topic, "2");
        await A.PublishAsync(topic, OutgoingMessage.Text("tomorrow") with { Delay = TimeSpan.FromDays(1) });
        await CommitAsync(A, topic, 1);
        await A.EnsureQueueAsync($"{topic}-queue", topic);
        GroupConsumer worker = await GroupConsumer.JoinAsync(A, $"{topic}-queue", new() { Topics = [topic], Queue = true });
        await using (worker)
        await using (IAsyncEnumerator<Message> jobs = worker.ReceiveAsync().GetAsyncEnumerator())
        {
            Assert.True(await jobs.MoveNextAsync());
            await A.PauseGroupAsync(topic);
            Task<CutoverReport> checking = CutoverCheck.RunAsync(clusters.SideA(), clusters.SideB(), [topic]);
            while (await Task.WhenAny(checking, Task.Delay(200)) != checking)
            {
                await SendAsync(A, topic, "more");
            }

            CutoverReport early = await checking;
            Assert.All(
                ["not copied from offset 1", "delayed messages", "has no offset", "still has consumers", "still receiving"],
                text => Assert.Contains(early.Reasons, each => each.Contains(text, StringComparison.Ordinal)));
            Assert.Contains(early.Reasons, each => each.Contains("running or retrying jobs", StringComparison.Ordinal));
            Assert.Contains(early.Warnings, each => each.Contains("is paused", StringComparison.Ordinal));
        }

        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        Assert.Contains(mirror.Warnings, each => each.Contains("delayed messages", StringComparison.Ordinal));
        await mirror.CopyGroupsAsync();
        await CopyAsync(clusters.SideA(), clusters.SideB(), PlannedDelivery.WaitingTopic);

        // The delayed message is also a job of the queue, until the queue is deleted.
        CutoverReport late = await CutoverCheck.RunAsync(clusters.SideA(), clusters.SideB(), [topic]);
        Assert.Contains("postponed or delayed jobs", Assert.Single(late.Reasons), StringComparison.Ordinal);
        await A.DeleteGroupAsync($"{topic}-queue");

        Assert.Empty((await CutoverCheck.RunAsync(clusters.SideA(), clusters.SideB(), [topic])).Reasons);
        Assert.Equal("tomorrow", await TextsAsync(B, PlannedDelivery.WaitingTopic));
    }

    [Fact]
    public async Task An_open_transaction_on_the_source_prevents_the_cutover()
    {
        string topic = await clusters.CreateTopicAsync("1");
        using Confluent.Kafka.IProducer<string, string> open = await BeginTransactionAsync(clusters.ClusterA, topic, "open");
        await SendAsync(A, topic, "hidden");
        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        Assert.Contains("open transactions", Assert.Single(mirror.Warnings), StringComparison.Ordinal);

        CutoverReport[] reports = await Task.WhenAll(
            CutoverCheck.RunAsync(clusters.SideA(), clusters.SideB(), [topic]),
            CutoverCheck.RunAsync(clusters.SideA(isKafka: true), clusters.SideB(), [topic]));

        Assert.All(reports, each => Assert.Contains("open transactions", Assert.Single(each.Reasons), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_progress_names_what_an_open_transaction_hides(bool isKafka)
    {
        string topic = await clusters.CreateTopicAsync("1");
        ClusterMirror mirror = await CopyAsync(clusters.SideA(isKafka), clusters.SideB(), topic);
        var progress = new MirrorProgress(mirror);
        using var stop = new CancellationTokenSource();
        Task following = mirror.FollowAsync(stop.Token);
        using Confluent.Kafka.IProducer<string, string> open = await BeginTransactionAsync(clusters.ClusterA, topic, "open");
        await SendAsync(A, topic, "hidden");

        await WaitForAsync($"2 offsets hidden by open transactions in {topic}[0]");
        open.CommitTransaction();
        await WaitForAsync("nothing left");
        await TestCluster.WaitUntilAsync(async () => await TextsAsync(B, topic) == "1 open hidden", "the copies");

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => following);

        Task WaitForAsync(string text) => TestCluster.WaitUntilAsync(
            () => Task.FromResult(progress.Describe().EndsWith(text, StringComparison.Ordinal)),
            text,
            () => Task.FromResult(progress.Describe()));
    }

    /// <summary>Commits for a group that has the name of its topic.</summary>
    private static Task<CommitAnswer> CommitAsync(WiberClient client, string topic, long offset) =>
        client.CommitAsync(
            topic, new GroupCommit { Offsets = [new CommitOffset { Topic = topic, Partition = 0, Offset = offset }] });
}
