using System.Collections.Concurrent;
using System.Threading.Channels;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Client.Reading;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing.Networks;

namespace Wiber.NodeTests.Client;

/// <summary>Pages and batches follow the measured rate, and carry little besides their payloads.</summary>
public sealed class TransferSizeTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public void Dispose() => _client.Dispose();

    [Theory]
    [InlineData(1_000, 1, 0, 16_000)]
    [InlineData(1_000, 500, 0, 4_000)]
    [InlineData(1_000, 4_000, 0, 500)]
    [InlineData(1_000, 4_000, 3_000, 1_600)]
    [InlineData(10, 500, 0, 1_600)]
    [InlineData(10, 4_000, 0, 100)]
    [InlineData(50_000, 1, 0, 100_000)]
    public void The_next_size_takes_the_target_duration_at_the_measured_rate(int bytes, int durationMs, int waitMs, int expected)
    {
        var sizer = new TransferSizer(TimeSpan.FromSeconds(2), bytesMin: 100, bytesMax: 100_000);
        sizer.NoteTransfer(100, TimeSpan.FromMilliseconds(1));

        sizer.NoteTransfer(bytes, TimeSpan.FromMilliseconds(durationMs), TimeSpan.FromMilliseconds(waitMs));

        Assert.Equal(expected, sizer.Bytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_ends_a_page_at_the_requested_size(bool isOrdered)
    {
        string topic = $"sized-{isOrdered}";
        await _client.PublishAsync(topic, Messages(20, 10_000));
        var request = new PageRequest(FetchStart.Earliest, Limit: 1_000, BytesMax: 35_000, Wait: Deadline);

        FetchAnswer page = await _client.FetchPageAsync(
            topic, request, partition: null, order: isOrdered ? new TimestampOrder { Window = TimeSpan.Zero } : null);

        Assert.InRange(page.Messages.Count, 1, 4);
    }

    [Fact]
    public async Task The_messages_of_a_batch_share_one_frame_header()
    {
        await _client.PublishAsync("runs", Messages(1_000, 200));
        using var relay = new ShapedRelay(node.Http.BaseAddress!);
        using var client = new WiberClient([relay.Uri]);

        FetchAnswer page = await client.FetchAsync("runs", FetchStart.Earliest, limit: 1_000);

        Assert.Equal(Enumerable.Range(0, 1_000), page.Messages.Select(message => (int)message.Offset));
        Assert.InRange(relay.BytesDown, 200_000, 210_000);
    }

    [Fact]
    public async Task On_a_slow_link_a_reader_starts_small_and_fetches_each_page_once_ahead_of_its_caller()
    {
        await _client.PublishAsync("ahead", Messages(3_000, 200));
        var requests = new ConcurrentQueue<(string Query, string Accept)>();
        await using FakeApiNode distant = await FakeApiNode.StartAsync(async (context, body) =>
        {
            requests.Enqueue((context.Request.QueryString.Value!, context.Request.Headers.Accept.ToString()));
            await Task.Delay(50);
            await FakeApiNode.ForwardAsync(context, body, node.Http);
        });
        using var client = new WiberClient([distant.Uri]);
        var reader = new TopicReader(new ClusterSource(client, "ahead"), _ => { });
        var offsets = new List<int>();

        await foreach (Message message in reader.ReadAsync(FetchStart.Earliest, default))
        {
            // The first request asks for the end of the topic.
            await ScriptedGroupNode.WaitAsync(() => requests.Count >= 3, "the second page to be requested");
            offsets.Add((int)message.Offset);
        }

        Assert.Equal(Enumerable.Range(0, 3_000), offsets);
        Assert.Contains($"bytes={TransferSizer.FirstBytes}", requests.ElementAt(1).Accept, StringComparison.Ordinal);
        Assert.Distinct(requests.Select(request => request.Query.Split("&limit")[0]));
    }

    [Theory]
    [InlineData(1, new[] { 1, 6, 6, 6, 6, 5 })]
    [InlineData(TimeSpan.TicksPerDay, new[] { 1, 16, 13 })]
    public async Task On_a_slow_link_a_batch_grows_as_far_as_it_fits_the_target_duration(long targetTicks, int[] expected)
    {
        var requests = Channel.CreateUnbounded<int>();
        var queued = new TaskCompletionSource();
        var options = new MessageBatcherOptions(queuedMax: 100, requestMessagesMax: 10, requestBytesMax: 100_000)
        {
            RequestDuration = TimeSpan.FromTicks(targetTicks),
        };
        await using var batcher = new MessageBatcher<int>(PublishAsync, _ => ValueTask.CompletedTask, options);
        foreach ((int index, OutgoingMessage message) in Messages(30, 10_000).Index())
        {
            await batcher.AddAsync(message, index);
            await requests.Reader.WaitToReadAsync();
        }

        queued.SetResult();
        await batcher.FlushAsync().WaitAsync(Deadline);

        requests.Writer.Complete();
        Assert.Equal(expected, await requests.Reader.ReadAllAsync().ToArrayAsync());

        async Task<IReadOnlyList<PublishAnswer>> PublishAsync(IReadOnlyList<OutgoingMessage> messages, CancellationToken token)
        {
            requests.Writer.TryWrite(messages.Count);
            await queued.Task;
            await Task.Delay(50, token);
            return [];
        }
    }

    [Fact]
    public async Task A_publisher_closes_for_as_long_as_its_requests_make_progress()
    {
        await using FakeApiNode slow = await FakeApiNode.StartAsync(async (context, _) =>
        {
            await Task.Delay(100);
            await FakeApiNode.JsonAsync(context, """[{"topic":"t","partition":0,"offset":0,"id":"i","duplicate":false}]""");
        });
        using var client = new WiberClient([slow.Uri]);
        var publisher = new TopicPublisher(client, "t", new() { RequestMessagesMax = 1, CloseIdleMax = TimeSpan.FromSeconds(3) });
        await publisher.PublishAsync(OutgoingMessage.Text("opens the connection"));
        Task published = Task.WhenAll(Messages(35, 1).Select(message => publisher.PublishAsync(message)));

        await publisher.DisposeAsync();

        await published.WaitAsync(Deadline);
    }

    private static OutgoingMessage[] Messages(int count, int payloadBytes) =>
        [.. Enumerable.Repeat(OutgoingMessage.Text(new string('x', payloadBytes)), count)];
}
