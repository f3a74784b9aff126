using System.Diagnostics;
using Wiber.Admin.Mirroring;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Kafka;
using Wiber.Client.Mirroring;
using Wiber.Client.Security;
using Wiber.Platform.Security;
using Wiber.Protocol.Messages;
using Wiber.Testing;
using static Wiber.KafkaTests.MirrorClusters;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: a move to Kafka keeps the guarantees, or the cutover check fails. Method: three nodes, and <see cref="DefaultKafka"/>.
/// </summary>
public sealed class MirrorGuaranteeTests(KafkaNodes nodes) : IClassFixture<KafkaNodes>, IDisposable
{
    /// <summary>A mirror waits indefinitely for a cluster that stops responding.</summary>
    private static readonly TimeSpan RunTimeout = TimeSpan.FromMinutes(2);

    private readonly string _topic = $"t{Guid.NewGuid():N}";
    private readonly List<IDisposable> _disposables = [];

    private WiberClient Client => nodes.Cluster.Client;

    private MirrorSide Source => new(Client, IsKafka: false);

    [Theory]
    [InlineData("4.0")]
    [InlineData("3.5")]
    [InlineData("cloud")]
    public async Task A_move_keeps_replicas_retention_timestamps_and_offsets(string kind)
    {
        using var kafka = new DefaultKafka(brokers: 3) { HasCloudPolicy = kind == "cloud" };
        if (kind == "3.5")
        {
            kafka.Defaults.Remove("message.timestamp.after.max.ms");
            kafka.Defaults.Remove("message.timestamp.before.max.ms");
        }

        MirrorSide target = await ConnectAsync(kafka.Address);
        await Client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 1, DeleteFinished = true });
        await Client.PublishAsync(_topic, OutgoingMessage.Text("future") with { Timestamp = DateTimeOffset.UtcNow.AddDays(1) });

        ClusterMirror mirror = await CopyAsync(Source, target, _topic);
        await CommitAsync(Client, partition: 0, offset: 1);
        await mirror.CopyGroupsAsync();
        CutoverReport idle = await CutoverCheck.RunAsync(Source, target, [_topic]);
        CutoverReport report = await CutoverCheck.RunAsync(Source, target with { AcceptWeakerTarget = true }, [_topic]);

        DefaultKafka.StoredTopic copy = kafka.Topics[_topic];
        DefaultKafka.StoredTopic checkpoints = kafka.Topics[TopicName.MirrorCheckpoints];
        Assert.Equal((3, "2", "-1"), (copy.Replicas, copy.Configs["min.insync.replicas"], copy.Configs["retention.ms"]));
        Assert.Equal((3, "compact"), (checkpoints.Replicas, checkpoints.Configs["cleanup.policy"]));
        Assert.Equal("quorum", (await target.Client.GetTopicAsync(_topic)).Acks);
        Assert.Contains("deleteFinished", Assert.Single(mirror.Warnings), StringComparison.Ordinal);
        Assert.Matches("offsets.retention.minutes.*start its consumers", Assert.Single(idle.Reasons));
        Assert.Empty(report.Reasons);
        Assert.Contains(report.Warnings, each => each.Contains("offsets.retention.minutes", StringComparison.Ordinal));

        // The second offset is the transaction's marker.
        GroupPartition position = Assert.Single((await target.Client.GetGroupAsync(_topic)).Partitions);
        Assert.Equal((2, 0), (position.Offset, position.Lag));
    }

    [Fact]
    public async Task Too_few_brokers_prevent_the_cutover_until_that_is_accepted()
    {
        using var kafka = new DefaultKafka(brokers: 2);
        await SendAsync(Client, _topic, "1");

        (int copied, string warnings) = await RunAsync();
        (int rejected, string reasons) = await RunAsync("--check-cutover");
        (int accepted, string verdict) = await RunAsync("--check-cutover", "--accept-weaker-target");

        Assert.Equal((0, 1, 0), (copied, rejected, accepted));
        Assert.Equal("2", kafka.Topics[_topic].Configs["min.insync.replicas"]);
        Assert.All([warnings, reasons, verdict], each =>
            Assert.Contains("the replica count is 3 on the source but 2 on the target", each, StringComparison.Ordinal));

        async Task<(int, string)> RunAsync(params string[] options)
        {
            using MirrorRun run = MirrorRun.Start(nodes.Cluster.Config.FilePath, $"kafka://{kafka.Address}", ["--topic", _topic, .. options]);
            (int exitCode, string output, string errors) = await run.WaitAsync().WaitAsync(RunTimeout);
            return (exitCode, output + errors);
        }
    }

    [Fact]
    public async Task A_topic_with_the_defaults_of_Kafka_is_weaker_and_reports_no_quorum()
    {
        using var kafka = new DefaultKafka(brokers: 3);
        kafka.Defaults["unclean.leader.election.enable"] = "true";
        MirrorSide target = await ConnectAsync(kafka.Address);
        await SendAsync(Client, _topic, "1");
        TopicDescription existing = await target.Client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 1 });
        await CopyAsync(Source, target, _topic);

        CutoverReport report = await CutoverCheck.RunAsync(Source, target, [_topic]);
        kafka.HidesConfigs = true;
        CutoverReport hidden = await CutoverCheck.RunAsync(Source, target, [_topic]);
        WiberApiException future = await Assert.ThrowsAsync<WiberApiException>(
            () => target.Client.PublishAsync(_topic, OutgoingMessage.Text("2") with { Timestamp = DateTimeOffset.UtcNow.AddDays(1) }));

        Assert.Equal("leader", existing.Acks);
        Assert.Equal(
            [
                "message.timestamp.after.max.ms is unlimited on the source but 3600000 on the target",
                "min.insync.replicas is 2 on the source but 1 on the target",
                "retentionMs is unlimited on the source but 604800000 on the target",
                "the replica count is 3 on the source but 1 on the target",
                "unclean.leader.election.enable is false on the source but true on the target",
            ],
            report.Reasons.Select(each => each.Split(": ")[1].Split(';')[0]));
        Assert.Contains("does not reveal its settings", Assert.Single(hidden.Reasons), StringComparison.Ordinal);
        Assert.Contains("message.timestamp.after.max.ms", future.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Names_that_Kafka_rejects_are_listed_before_anything_is_created()
    {
        using var kafka = new DefaultKafka(brokers: 3);
        MirrorSide target = await ConnectAsync(kafka.Address);
        string[] topics = ["a.b", "a:c", "a_b", _topic];
        await Task.WhenAll(topics.Select(topic => SendAsync(Client, topic, "1")));

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => CopyAsync(Source, target, topics));

        Assert.Equal(topics[..3], topics.Where(topic => error.Detail.Contains(topic, StringComparison.Ordinal)));
        Assert.Empty(kafka.Topics);
    }

    [Fact]
    public async Task Small_messages_fit_a_topic_with_a_small_limit()
    {
        const int Count = 2_000;
        using var kafka = new DefaultKafka(brokers: 1);
        WiberClient client = (await ConnectAsync(kafka.Address)).Client;
        await client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 1, MessageBytesMax = 1_000 });

        await client.PublishAsync(_topic, [.. Enumerable.Repeat(OutgoingMessage.Text(new string('x', 50)), Count)]);

        Assert.Equal(Count, kafka.Topics[_topic].Logs[0].End);
    }

    [Fact]
    public async Task The_lag_includes_a_partition_without_a_commit()
    {
        using var kafka = new DefaultKafka(brokers: 1);
        WiberClient client = (await ConnectAsync(kafka.Address)).Client;
        await client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 2 });
        await SendAsync(client, _topic, "read");
        await client.PublishAsync(_topic, OutgoingMessage.Text("unread"), partition: 1);

        await CommitAsync(client, partition: 0, offset: 1);

        Assert.Equal(1, (await client.GetGroupAsync(_topic)).Lag);
    }

    [Fact]
    public async Task Transaction_markers_are_neither_lag_nor_messages()
    {
        using var kafka = new DefaultKafka(brokers: 3);
        MirrorSide target = await ConnectAsync(kafka.Address);
        await Client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 1 });
        await SendAsync(Client, _topic, "1", "2");
        await CopyAsync(Source, target, _topic);

        await CommitAsync(target.Client, partition: 0, offset: 1);
        long behind = (await target.Client.GetGroupAsync(_topic)).Lag;
        await CommitAsync(target.Client, partition: 0, offset: 2);
        GroupDescription finished = await target.Client.GetGroupAsync(_topic);
        TopicDescription topic = await target.Client.GetTopicAsync(_topic);

        Assert.Equal((2, 0), (behind, finished.Lag));
        Assert.Equal((3, -1, -1), (topic.Partitions[0].EndOffset, topic.Partitions[0].MessageCount, topic.MessageCount));
    }

    [Fact]
    public async Task A_group_can_use_the_consumer_protocol()
    {
        await SendAsync(Client, _topic, "done", "next");
        await CommitAsync(Client, partition: 0, offset: 1);
        WiberClient client = (await ConnectAsync(nodes.Bootstrap, new() { ["group.protocol"] = "consumer" })).Client;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));

        await using GroupConsumer member = await GroupConsumer.JoinAsync(client, _topic, new() { Topics = [_topic] });
        Task handling = member.HandleAsync((_, _) => Task.CompletedTask, deadline.Token);
        await TestCluster.WaitUntilAsync(async () => handling.IsCompleted || (await Client.GetGroupAsync(_topic)).Lag == 0, "the commit");

        Assert.Equal(2, Assert.Single((await Client.GetGroupAsync(_topic)).Partitions).Offset);
        await deadline.CancelAsync();
        await handling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    [Fact]
    public async Task The_target_does_not_receive_the_token_of_the_source()
    {
        // The source ignores tokens, and the target would accept this one.
        string token = "";
        await using TestCluster target = await TestCluster.StartAsync(
            nodes: 1, prepare: config => Task.FromResult(token = TokenFile.Add(config.Security.Tokens!, "mirror", ApiRole.Admin)));
        string file = Path.Combine(Path.GetDirectoryName(target.Config.FilePath)!, "mirror.token");
        await File.WriteAllTextAsync(file, token);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(file, UnixFileMode.UserRead);
        }

        await SendAsync(Client, _topic, "1");

        Assert.Contains("--to-token-file", await RunAsync(token), StringComparison.Ordinal);
        Assert.Contains("token", await RunAsync(null, "--token-file", file), StringComparison.Ordinal);
        Assert.Empty(await target.Client.GetTopicsAsync());
        await RunAsync("the-source's", "--to-token-file", file);
        Assert.Equal("1", await TextsAsync(target.Client, _topic));

        async Task<string> RunAsync(string? inherited, params string[] options)
        {
            ProcessStartInfo start = ConsoleExecutable.CreateStart();
            start.Environment[ApiToken.Variable] = inherited;
            using MirrorRun run = MirrorRun.Start(start, nodes.Cluster.Config.FilePath, target.Config.FilePath, ["--topic", _topic, .. options]);
            return (await run.WaitAsync().WaitAsync(RunTimeout)).Errors;
        }
    }

    public void Dispose() => _disposables.ForEach(each => each.Dispose());

    private Task<CommitAnswer> CommitAsync(WiberClient client, int partition, long offset) => client.CommitAsync(
        _topic, new GroupCommit { Offsets = [new CommitOffset { Topic = _topic, Partition = partition, Offset = offset }] });

    private async Task<MirrorSide> ConnectAsync(string brokers, Dictionary<string, string>? settings = null)
    {
        KafkaBridge bridge = await KafkaBridge.StartAsync(new KafkaPlace(brokers) { Settings = settings ?? [] });
        WiberClient client = bridge.Connect();
        _disposables.AddRange([client, bridge]);
        return new MirrorSide(client, IsKafka: true);
    }
}
