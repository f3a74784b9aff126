using System.Collections.Concurrent;
using Wiber.Admin;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Platform.Backups;
using Wiber.Testing;

namespace Wiber.NodeTests.Api;

/// <summary>
/// A client that outlives a restore, or the recreation of its cluster or topic, neither skips messages nor commits a stale
/// offset. The new history always grows past the client's position, so that the offset alone looks valid.
/// </summary>
public sealed class ClusterHistoryTests : IAsyncLifetime
{
    private readonly SingleNode _node = new() { HasAllPorts = true };
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-history-").FullName;
    private WiberClient _client = null!;

    private string Backup => Path.Combine(_folder, "x.wiberbackup");

    public async ValueTask InitializeAsync()
    {
        await _node.InitializeAsync();
        _client = new WiberClient([_node.Http.BaseAddress!], LongTimeouts.Client);
        await WaitAsync(() => _node.Broker.HistoryId is not null, "the history to begin");
        await _client.CreateTopicAsync(new NewTopic { Topic = "t", Partitions = 1 });
        await SendAsync("old", 2);
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_worker_resumes_from_the_offsets_in_the_backup(bool isQueue)
    {
        var done = new ConcurrentQueue<string>();
        using var stop = new CancellationTokenSource();

        if (isQueue)
        {
            await _client.EnsureQueueAsync("g", "t");
        }

        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(
            _client, "g", new() { Topics = ["t"], Queue = isQueue, CommitInterval = TimeSpan.FromMilliseconds(50) });
        Task handling = consumer.HandleAsync(
            (message, _) => Task.Run(() => done.Enqueue(message.GetText()), stop.Token), stop.Token);
        await WaitForCommitAsync(2);
        await BackupAsync();
        await SendAsync("lost", 3);
        await WaitForCommitAsync(5);

        await _node.RestartAsync(keepsData: false, Backup);
        await SendAsync("new", 4);
        await WaitForCommitAsync(6);

        Assert.Equal(["old0", "old1", "lost0", "lost1", "lost2", "new0", "new1", "new2", "new3"], done.Distinct());
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_manual_commit_does_not_reach_a_recreated_topic(bool recreatesCluster)
    {
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(
            _client, "g", new() { Topics = ["t"], CommitInterval = null });
        Message stale = await ReceiveUntilAsync(consumer.ReceiveAsync, "old1");

        await (recreatesCluster ? _node.RestartAsync(keepsData: false) : _client.DeleteTopicAsync("t"));
        await SendAsync("new", 4);
        Message first = await ReceiveUntilAsync(consumer.ReceiveAsync, "new0");

        Assert.Equal("not_owner", (await Assert.ThrowsAsync<WiberApiException>(() => consumer.CommitAsync(stale))).Code);
        await consumer.CommitAsync(first);
        await WaitForCommitAsync(1);
    }

    [Fact]
    public async Task A_position_stays_valid_only_if_the_backup_has_it()
    {
        TopicPosition kept = (await _client.FetchAsync("t", FetchStart.Earliest)).GetPosition();
        await BackupAsync();
        await SendAsync("lost", 1);
        var lost = new TopicPosition();
        lost.Pass(await ReceiveUntilAsync(
            token => _client.ReceiveAsync("t", FetchStart.Earliest, cancellationToken: token), "lost0"));
        var reader = new TopicReader(
            new ClusterSource(_client, "t", order: new TimestampOrder { Window = TimeSpan.Zero }), _ => { });
        await using IAsyncEnumerator<Message> ordered = reader.FollowOrderedAsync(FetchStart.At(2), default).GetAsyncEnumerator();
        Assert.True(await ordered.MoveNextAsync());

        await _node.RestartAsync(keepsData: false, Backup);
        await SendAsync("new", 4);

        Assert.Equal("new0", (await _client.FetchAsync("t", FetchStart.At(kept))).Messages[0].GetText());
        await AssertUnknownAsync(() => _client.FetchAsync("t", FetchStart.At(lost)));
        await AssertUnknownAsync(() => ordered.MoveNextAsync().AsTask());

        await _node.RestartAsync(keepsData: true);
        Assert.Equal("new0", (await _client.FetchAsync("t", FetchStart.At(kept))).Messages[0].GetText());

        await _node.RestartAsync(keepsData: false);
        await SendAsync("other", 4);
        await AssertUnknownAsync(() => _client.FetchAsync("t", FetchStart.At(kept)));
    }

    [Fact]
    public async Task A_Kafka_consumer_is_fenced_and_finds_where_the_log_was_truncated()
    {
        JoinGroupResponse member = await JoinKafkaGroupAsync();
        await BackupAsync();
        await SendAsync("lost", 3);
        await _node.RestartAsync(keepsData: true);
        int lostEpoch = await FindEpochAsync();
        await _node.RestartAsync(keepsData: true);
        Assert.Equal(5, await FindEndAsync(lostEpoch));

        // Epochs of a new history come from the clock, and this one has had more elections than seconds.
        DateTimeOffset later = new DateTimeOffset(2020, 1, 1, 0, 0, 0, TimeSpan.Zero).AddSeconds(lostEpoch + 1);
        await WaitAsync(() => DateTimeOffset.UtcNow > later, "the clock to pass the epoch");
        await _node.RestartAsync(keepsData: false, Backup);
        await SendAsync("new", 4);

        int epoch = await FindEpochAsync();
        Assert.InRange(epoch, lostEpoch + 1, int.MaxValue);
        Assert.Equal((2, 6), (await FindEndAsync(lostEpoch), await FindEndAsync(epoch)));
        Assert.Equal(KafkaError.UnknownMemberId, await CommitAsync(member.MemberId, member.GenerationId, 5, -1));
        Assert.Equal(KafkaError.FencedLeaderEpoch, await CommitAsync("", -1, 5, lostEpoch));
        Assert.Equal(KafkaError.None, await CommitAsync("", -1, 2, lostEpoch));

        await _node.RestartAsync(keepsData: false);
        await SendAsync("other", 6);
        Assert.Equal(0, await FindEndAsync(lostEpoch));
    }

    private static Task WaitAsync(Func<bool> condition, string what) =>
        TestCluster.WaitUntilAsync(() => Task.FromResult(condition()), what);

    private static async Task AssertUnknownAsync(Func<Task> read) =>
        Assert.Equal(WiberErrorCodes.UnknownPosition, (await Assert.ThrowsAsync<WiberApiException>(read)).Code);

    private static async Task<Message> ReceiveUntilAsync(Func<CancellationToken, IAsyncEnumerable<Message>> receive, string text)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        return await receive(timeout.Token).FirstAsync(message => message.GetText() == text, timeout.Token);
    }

    private Task<IReadOnlyList<PublishAnswer>> SendAsync(string prefix, int count) =>
        _client.PublishAsync(
            "t", [.. Enumerable.Range(0, count).Select(i => OutgoingMessage.Text($"{prefix}{i}"))], partition: 0);

    private Task<BackupSummary> BackupAsync() => _client.BackupAsync(BackupFile.ForNew(Backup, "openapi", DateTimeOffset.UtcNow));

    private Task WaitForCommitAsync(long offset) => WaitAsync(
        () => _node.Broker.Groups.FindOffsets("g")?.Values.Any(each => each.Offset == offset) == true,
        $"a commit of {offset}");

    private async Task<T> CallAsync<T>(short key, short version, Action<KafkaWriter, short> write)
        where T : IKafkaMessage<T>
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(_node);
        return await wire.CallAsync<T>(key, version, write);
    }

    private async Task<JoinGroupResponse> JoinKafkaGroupAsync()
    {
        var join = new JoinGroupRequest
        {
            GroupId = "k",
            SessionTimeoutMs = 120_000,
            RebalanceTimeoutMs = 1_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range" }],
        };
        JoinGroupResponse joined = await CallAsync<JoinGroupResponse>(JoinGroupRequest.ApiKey, 2, join.Write);
        var sync = new SyncGroupRequest
        {
            GroupId = "k",
            MemberId = joined.MemberId,
            GenerationId = joined.GenerationId,
            Assignments = [new() { MemberId = joined.MemberId }],
        };
        Assert.Equal(0, (await CallAsync<SyncGroupResponse>(SyncGroupRequest.ApiKey, 1, sync.Write)).ErrorCode);
        return joined;
    }

    private async Task<int> FindEpochAsync() =>
        (await CallAsync<MetadataResponse>(
            MetadataRequest.ApiKey, 9, new MetadataRequest { Topics = [new() { Name = "t" }] }.Write))
        .Topics[0].Partitions[0].LeaderEpoch;

    private async Task<long> FindEndAsync(int epoch)
    {
        var request = new OffsetForLeaderEpochRequest
        {
            Topics = [new() { Topic = "t", Partitions = [new() { LeaderEpoch = epoch }] }],
        };
        return (await CallAsync<OffsetForLeaderEpochResponse>(OffsetForLeaderEpochRequest.ApiKey, 3, request.Write))
            .Topics[0].Partitions[0].EndOffset;
    }

    private async Task<KafkaError> CommitAsync(string member, int generation, long offset, int epoch)
    {
        var request = new OffsetCommitRequest
        {
            GroupId = "k",
            MemberId = member,
            GenerationIdOrMemberEpoch = generation,
            Topics = [new() { Name = "t", Partitions = [new() { CommittedOffset = offset, CommittedLeaderEpoch = epoch }] }],
        };
        return (KafkaError)(await CallAsync<OffsetCommitResponse>(OffsetCommitRequest.ApiKey, 7, request.Write))
            .Topics[0].Partitions[0].ErrorCode;
    }
}
