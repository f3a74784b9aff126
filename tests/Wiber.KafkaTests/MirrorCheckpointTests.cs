using Wiber.Admin.Mirroring;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Messages;
using Wiber.Client.Mirroring;
using Wiber.Client.Security;
using Wiber.Platform.Security;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Security;
using Wiber.Testing;
using static Wiber.KafkaTests.MirrorClusters;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: a mirror resumes at the right message of the right topic, whatever happened to either side, and copies nothing twice.
/// Method: two clusters, and mirrors in this process.
/// </summary>
[Collection(nameof(MirrorClusters))]
public sealed class MirrorCheckpointTests(MirrorClusters clusters)
{
    private WiberClient A => clusters.A;

    private WiberClient B => clusters.B;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_recreated_topic_is_copied_from_its_beginning(bool isKafka)
    {
        string topic = await clusters.CreateTopicAsync("old1", "old2");
        ClusterMirror first = await CopyAsync(clusters.SideA(isKafka), clusters.SideB(), topic);
        await A.DeleteTopicAsync(topic);
        await SendAsync(A, topic, "new1", "new2", "new3");

        Assert.Equal("topic_changed", (await Assert.ThrowsAsync<WiberApiException>(() => first.CheckAsync())).Code);
        ClusterMirror second = await CopyAsync(clusters.SideA(isKafka), clusters.SideB(), topic);

        Assert.Equal("old1 old2 new1 new2 new3", await TextsAsync(B, topic));
        Assert.Contains("recreated on the source", Assert.Single(second.Warnings), StringComparison.Ordinal);
        Assert.Equal(3, Assert.Single(await second.CheckAsync()).Count);
    }

    [Fact]
    public async Task A_topic_that_was_deleted_on_the_target_is_copied_again()
    {
        string topic = await clusters.CreateTopicAsync("1", "2");
        await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        await B.DeleteTopicAsync(topic);

        await CopyAsync(clusters.SideA(), clusters.SideB(), topic);

        Assert.Equal("1 2", await TextsAsync(B, topic));
    }

    [Fact]
    public async Task Another_source_is_rejected_unless_it_is_accepted()
    {
        string topic = await clusters.CreateTopicAsync("a1", "a2");
        await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        await using TestCluster other = await TestCluster.StartAsync(nodes: 1, name: "other", profile: TestProfile.Local);
        await SendAsync(other.Client, topic, "c1", "c2", "c3");
        var source = new MirrorSide(other.Client, false);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => CopyAsync(source, clusters.SideB(), topic));
        Assert.Equal((WiberErrorCodes.UnknownPosition, "a1 a2"), (error.Code, await TextsAsync(B, topic)));

        ClusterMirror mirror =
            await ClusterMirror.OpenAsync(source, clusters.SideB(), new() { Topics = [topic], AcceptNewSource = true });
        await mirror.CopyAsync();
        Assert.Equal("a1 a2 c1 c2 c3", await TextsAsync(B, topic));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_checkpoint_outlives_the_copies_and_ignores_inherited_headers(bool isKafka)
    {
        string topic = await clusters.CreateTopicAsync("1", "2", "3");
        await CopyAsync(clusters.SideA(), clusters.SideB(isKafka), topic);
        IReadOnlyList<Message> copies = await ReadAsync(B, topic);
        foreach (Message copy in copies)
        {
            await B.DeleteMessageAsync(topic, 0, copy.Offset);
        }

        await B.PublishAsync(topic, OutgoingMessage.Text("retried") with { HeaderList = copies[0].GetHeaders() });
        await B.PublishAsync(topic, Untagged("forwarded", 1_000));
        await SendAsync(A, topic, "4");

        await CopyAsync(clusters.SideA(), clusters.SideB(isKafka), topic);

        Assert.Equal("retried forwarded 4", await TextsAsync(B, topic));
    }

    [Fact]
    public async Task The_documented_rights_suffice_and_without_transactions_a_lost_checkpoint_repeats_nothing()
    {
        string topic = await clusters.CreateTopicAsync("1", "2");
        string[] tokens = [];
        await using TestCluster target = await TestCluster.StartAsync(
            nodes: 1,
            prepare: config =>
            {
                tokens = [AddToken(config, "plain", "none"), AddToken(config, "atomic", "wiber-mirror-*")];
                return Task.CompletedTask;
            });
        using WiberClient plain = target.Client.WithToken(tokens[0]);
        using WiberClient atomic = target.Client.WithToken(tokens[1]);
        await CopyAsync(clusters.SideA(), new MirrorSide(plain, false), topic);
        Message early = (await ReadAsync(target.Client, TopicName.MirrorCheckpoints))[^1];
        await SendAsync(A, topic, "3", "4");
        await CopyAsync(clusters.SideA(), new MirrorSide(plain, false), topic);

        // As if the mirror had been killed between its copies and its checkpoint.
        await target.Client.PublishAsync(early.Topic, OutgoingMessage.Copy(early) with { Id = null });
        await SendAsync(A, topic, "5");
        await CopyAsync(clusters.SideA(), new MirrorSide(atomic, false), topic);

        Assert.Equal("1 2 3 4 5", await TextsAsync(target.Client, topic));
        Assert.Contains("wiber-mirror-", await TextsAsync(target.Client, early.Topic), StringComparison.Ordinal);

        // What a limited token cannot see may not have moved.
        CutoverReport report = await CutoverCheck.RunAsync(new MirrorSide(plain, false), clusters.SideB(), [topic], compare: false);
        Assert.Contains(report.Reasons, reason => reason.Contains("unrestricted token", StringComparison.Ordinal));

        string AddToken(ClusterConfig config, string name, string transactionalId) => TokenFile.Add(
            config.Security.Tokens!,
            name,
            ApiRole.Admin,
            TokenRights.Of(ApiRole.Admin, [topic, TopicName.MirrorCheckpoints], [topic], [transactionalId]));
    }

    [Fact]
    public async Task A_mirror_begun_by_an_earlier_release_resumes()
    {
        string topic = await clusters.CreateTopicAsync("1", "2", "3");
        await B.PublishAsync(topic, [.. (await ReadAsync(A, topic)).Take(2).Select(
            each => Untagged(each.GetText(), each.Offset) with { Timestamp = each.Timestamp })]);
        await B.PublishAsync(topic, Untagged("forwarded", 2));

        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), topic);

        Assert.Equal("1 2 forwarded 3", await TextsAsync(B, topic));
        MirrorCheck check = Assert.Single(await mirror.CheckAsync());
        Assert.Equal((3, "identical"), (check.Count, check.Describe()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_second_mirror_fences_the_first(bool isKafka)
    {
        (string topic, string other) = (await clusters.CreateTopicAsync("1"), await clusters.CreateTopicAsync("x"));
        ClusterMirror first = await CopyAsync(clusters.SideA(), clusters.SideB(isKafka), topic);
        await SendAsync(A, topic, "2");
        await CopyAsync(clusters.SideA(), clusters.SideB(isKafka), topic, other);
        await SendAsync(A, topic, "3");

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => first.CopyAsync());

        Assert.Equal("mirror_replaced", error.Code);
        await CopyAsync(clusters.SideA(), clusters.SideB(isKafka), topic);
        Assert.Equal("1 2 3", await TextsAsync(B, topic));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cluster_is_not_mirrored_onto_itself(bool isKafka)
    {
        string topic = await clusters.CreateTopicAsync("1");

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => CopyAsync(clusters.SideA(), clusters.SideA(isKafka), topic).WaitAsync(TimeSpan.FromMinutes(1)));

        Assert.Contains("same cluster", error.Detail, StringComparison.Ordinal);
        Assert.Equal("1", await TextsAsync(A, topic));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Copies_are_not_copied_back(bool isKafka)
    {
        string topic = await clusters.CreateTopicAsync("a1", "a2");
        await CopyAsync(clusters.SideA(), clusters.SideB(), topic);
        await SendAsync(B, topic, "b1");
        await B.PublishAsync(
            topic, OutgoingMessage.Text("retried") with { HeaderList = (await ReadAsync(B, topic))[0].GetHeaders() });

        ClusterMirror back = await CopyAsync(clusters.SideB(), clusters.SideA(isKafka), topic);
        ClusterMirror forth = await CopyAsync(clusters.SideA(), clusters.SideB(), topic);

        Assert.Equal(("a1 a2 b1 retried", "a1 a2 b1 retried"), (await TextsAsync(A, topic), await TextsAsync(B, topic)));
        Assert.All(
            [.. await back.CheckAsync(), .. await forth.CheckAsync()], check => Assert.Equal("identical", check.Describe()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Copies_whose_originals_the_target_has_lost_are_copied_back(bool isKafka)
    {
        string topic = await clusters.CreateTopicAsync("1", "2", "3", "4", "5");
        await CopyAsync(clusters.SideA(), clusters.SideB(), topic);

        // Like a restore: the first messages under a new identity, and then another message at the next offset.
        IReadOnlyList<Message> backup = await ReadAsync(A, topic);
        await A.DeleteTopicAsync(topic);
        await A.PublishAsync(
            topic, [.. backup.Take(2).Select(each => OutgoingMessage.Text(each.GetText()) with { Timestamp = each.Timestamp })]);
        await SendAsync(A, topic, "new");
        CutoverReport early = await CutoverCheck.RunAsync(clusters.SideB(), clusters.SideA(isKafka), [topic]);

        ClusterMirror back = await CopyAsync(clusters.SideB(), clusters.SideA(isKafka), topic);

        Assert.Equal("1 2 new 3 4 5", await TextsAsync(A, topic));
        Assert.Contains("not copied from offset 2", Assert.Single(early.Reasons), StringComparison.Ordinal);
        Assert.Equal("identical", Assert.Single(await back.CheckAsync()).Describe());
        await A.DeleteMessageAsync(topic, 0, (await ReadAsync(A, topic))[^2].Offset);
        Assert.Equal("1 missing, first at 3", Assert.Single(await back.CheckAsync()).Describe());
    }

    [Fact]
    public async Task A_mirror_takes_over_from_more_mirrors_than_the_bridge_has_producers()
    {
        string[] topics = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => clusters.CreateTopicAsync("1")));
        foreach (string topic in topics)
        {
            await MirrorClusters.OpenAsync(clusters.SideA(), clusters.SideB(isKafka: true), [topic]);
        }

        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(isKafka: true), topics);

        Assert.All(mirror.Partitions, each => Assert.Equal(1, each.CopiedCount));
    }

    [Fact]
    public async Task A_copy_does_not_chase_a_producer()
    {
        string[] page = [.. Enumerable.Repeat("x", 5_000)];
        string topic = await clusters.CreateTopicAsync("1", "2");
        Action<string>? onWarning = null;
        ClusterMirror mirror =
            await MirrorClusters.OpenAsync(clusters.SideA(), clusters.SideB(), [topic], text => onWarning?.Invoke(text));
        await A.AlterTopicAsync(topic, new TopicSettings { RetentionMessages = 1 });
        await TestCluster.WaitUntilAsync(async () => await TextsAsync(A, topic) == "2", "retention");
        await A.AlterTopicAsync(topic, new TopicSettings { RetentionMessages = 1_000_000 });
        await SendAsync(A, topic, page);

        // The warning about the expired message comes between the first two pages.
        onWarning = text => SendTwice(topic, text.Contains("expired", StringComparison.Ordinal) ? page : ["x"]);
        await mirror.CopyAsync();

        Assert.True((await A.GetTopicAsync(topic)).MessageCount > 15_000);
        Assert.InRange(mirror.Partitions[0].CopiedCount, 5_001, 10_000);
        Assert.True(Assert.Single(await mirror.CheckAsync()).IsRight);
    }

    [Fact]
    public async Task Topics_and_partitions_that_are_created_while_following_are_copied()
    {
        await using TestCluster source = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        await SendAsync(source.Client, "grown", "1");
        ClusterMirror mirror = await MirrorClusters.OpenAsync(new MirrorSide(source.Client, false), clusters.SideB(), []);
        using var stop = new CancellationTokenSource();
        Task following = mirror.FollowAsync(stop.Token);

        await source.Client.AlterTopicAsync("grown", new TopicSettings { Partitions = 2 });
        await source.Client.PublishAsync("grown", OutgoingMessage.Text("2"), partition: 1);
        await SendAsync(source.Client, "added", "3");
        await TestCluster.WaitUntilAsync(
            async () => following.IsCompleted
                || (await B.GetTopicsAsync()).Where(each => each.Topic is "grown" or "added").Sum(each => each.MessageCount) == 3,
            "three copies");
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => following);
        Assert.Equal(("2", "3"), (await TextsAsync(B, "grown", partition: 1), await TextsAsync(B, "added")));
    }

    /// <summary>A message with the only header that release 0.2.0 writes.</summary>
    private static OutgoingMessage Untagged(string text, long offset) =>
        OutgoingMessage.Text(text) with { HeaderList = [new MessageHeader("wiber-mirror-offset", $"{offset}")] };

    private void SendTwice(string topic, string[] texts) => Task.WaitAll(SendAsync(A, topic, texts), SendAsync(A, topic, texts));
}

[CollectionDefinition(nameof(MirrorClusters))]
public sealed class SharedMirrorClusters : ICollectionFixture<MirrorClusters>;
