using System.Buffers.Binary;
using System.Net;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Protocol.Messages;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: messages that are sent without waiting are answered like any others, each with its own place or problem. Method: the frames
/// as docs/reference/binary-formats.md has them, over a connection that is upgraded by hand.
/// </summary>
public sealed class PublishConnectionTests(ThreeLocalNodes nodes) : IClassFixture<ThreeLocalNodes>, IAsyncLifetime
{
    private readonly HttpClient _http = new();
    private TestCluster? _cluster;

    private TestCluster Cluster => _cluster ?? throw new InvalidOperationException("not started");

    public async ValueTask InitializeAsync() => _cluster = await nodes.ResetAsync();

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Messages_keep_the_order_in_which_they_were_sent_and_a_retry_is_stored_once()
    {
        const int Count = 500;
        await using Stream leader = await OpenAsync(await Cluster.WaitForLeaderAsync());
        byte[] all = [.. Enumerable.Range(1, Count).SelectMany(i => Request((uint)i, Batch("order", (ulong)i, $"{i}")))];

        Dictionary<uint, PublishFramePlace> first = await PublishAsync(leader, all, Count);
        Dictionary<uint, PublishFramePlace> second = await PublishAsync(leader, all, Count);

        Assert.All(first, answer => Assert.Equal((answer.Key - 1, false), (answer.Value.Offset, answer.Value.IsDuplicate)));
        Assert.All(second, answer => Assert.Equal(first[answer.Key] with { IsDuplicate = true }, answer.Value));
        FetchAnswer read = await Cluster.Client.FetchAsync("order", FetchStart.At(0), limit: 2 * Count);
        Assert.Equal(Enumerable.Range(1, Count).Select(i => $"{i}"), read.Messages.Select(message => message.GetText()));
    }

    [Fact]
    public async Task What_cannot_be_stored_is_said_of_each_message_and_the_others_are_stored()
    {
        await Cluster.Client.CreateTopicAsync(new NewTopic { Topic = "mixed", Partitions = 2 });
        await using Stream leader = await OpenAsync(await Cluster.WaitForLeaderAsync());
        byte[] two = Batch("mixed", 0, "a", "b");
        await leader.WriteAsync(
            (byte[])
            [
                .. Request(1, Batch("mixed", 0, "good")),
                .. Request(2, two),
                .. Request(3, Batch("mixed", 0, 7, "nowhere"), hasPartition: true),
                .. Request(4, Batch("mixed", 0, 1, "here"), hasPartition: true),
            ]);

        Dictionary<uint, (int Status, string Text)> answers = await ReadAsync(leader, 4);

        Assert.Equal([200, 400, 404, 200], answers.OrderBy(each => each.Key).Select(each => each.Value.Status));
        Assert.Contains("\"code\":\"invalid_message\"", answers[2].Text, StringComparison.Ordinal);
        Assert.Contains("\"code\":\"unknown_partition\"", answers[3].Text, StringComparison.Ordinal);
        Assert.Equal(2, (await Cluster.Client.GetTopicAsync("mixed")).Partitions.Sum(partition => partition.MessageCount));
    }

    [Fact]
    public async Task A_follower_names_the_leader()
    {
        string leader = await Cluster.WaitForLeaderAsync();
        await using Stream follower = await OpenAsync(Cluster.NodeIds.First(id => id != leader));
        await follower.WriteAsync(Request(9, Batch("elsewhere", 0, "x")));

        (int status, string text) = (await ReadAsync(follower, 1))[9];

        Assert.Equal(307, status);
        Assert.Contains(
            $"\"leaderUrl\":\"{Cluster.Address(leader).ClientUri.GetLeftPart(UriPartial.Authority)}\"", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("what is this?", 413)]
    [InlineData("\u0010\0\0\0damaged request!", 400)]
    public async Task What_is_no_request_ends_the_connection_with_a_reason(string bytes, int status)
    {
        await using Stream leader = await OpenAsync(await Cluster.WaitForLeaderAsync());
        await leader.WriteAsync(Encoding.Latin1.GetBytes(bytes));

        Assert.Equal(status, Assert.Single(await ReadAsync(leader, 1)).Value.Status);
        Assert.Equal(0, await leader.ReadAsync(new byte[1]));
    }

    [Fact]
    public async Task A_caller_that_blocks_behind_an_answer_keeps_nobody()
    {
        await PublishAndBlockAsync(Cluster.Client, times: 20);

        Assert.Equal(40, (await Cluster.Client.GetTopicAsync("blocked")).Partitions.Sum(partition => partition.MessageCount));
    }

    [Fact]
    public async Task The_call_timeout_ends_an_attempt_that_may_take_longer()
    {
        // With other members, the call would fail over to them.
        await using TestCluster single = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        await single.Client.PublishAsync("silent", OutgoingMessage.Text("creates the topic"));
        NodeProcess leader = single.Node("n1");
        var options = new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(3), AttemptTimeout = TimeSpan.FromHours(1) };
        using var client = new WiberClient([leader.Node.ClientUri], options);
        for (int i = 0; i < 50; i++)
        {
            await client.PublishAsync("silent", OutgoingMessage.Text("connects"));
        }

        await leader.SuspendAsync();
        try
        {
            WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
                () => client.PublishAsync("silent", OutgoingMessage.Text("waits")).WaitAsync(TimeSpan.FromMinutes(1)));

            Assert.True(error.MayBeStored);
        }
        finally
        {
            await leader.ResumeAsync();
        }
    }

    /// <summary>This would deadlock if continuations ran on the thread that reads the responses.</summary>
    private static async Task PublishAndBlockAsync(WiberClient client, int times)
    {
        for (int i = 0; i < times; i++)
        {
            await client.PublishAsync("blocked", OutgoingMessage.Text($"{i}")).ConfigureAwait(false);
            client.PublishAsync("blocked", OutgoingMessage.Text($"{i} again")).GetAwaiter().GetResult();
        }
    }

    [Fact]
    public async Task Without_an_upgrade_the_path_says_what_it_is_for()
    {
        using HttpResponseMessage answer = await _http.GetAsync(new Uri(Cluster.Address("n1").ClientUri, PublishFrame.Path));
        Assert.Equal(HttpStatusCode.UpgradeRequired, answer.StatusCode);
        Assert.Equal(PublishFrame.Protocol, answer.Headers.Upgrade.ToString());
    }

    private static byte[] Batch(string topic, ulong sequence, params string[] texts) => Batch(topic, sequence, 0, texts);

    private static byte[] Batch(string topic, ulong sequence, int partition, params string[] texts)
    {
        var writer = new MessageBatchWriter();
        writer.Begin(topic, partition, sequence == 0 ? 0ul : 77, sequence);
        foreach (string text in texts)
        {
            Assert.True(writer.TryAdd(OutgoingMessage.Text(text).ToContent(), out _));
        }

        return writer.Body.ToArray();
    }

    private static byte[] Request(uint number, byte[] batch, bool hasPartition = false)
    {
        byte[] header = new byte[PublishFrame.RequestHeaderBytes];
        PublishFrame.WriteRequestHeader(header, new PublishFrameRequest(number, null, hasPartition, 0), batch);
        return [.. header, .. batch];
    }

    private static async Task<Dictionary<uint, PublishFramePlace>> PublishAsync(Stream stream, byte[] requests, int count)
    {
        await stream.WriteAsync(requests);
        var places = new Dictionary<uint, PublishFramePlace>();
        await ReadAsync(stream, count, (answer, frame) =>
        {
            Assert.Equal(200, answer.Status);
            places.Add(answer.Number, PublishFrame.ReadStored(frame, out string? id));
            Assert.NotNull(id);
        });
        return places;
    }

    private static async Task<Dictionary<uint, (int Status, string Text)>> ReadAsync(Stream stream, int count)
    {
        var answers = new Dictionary<uint, (int, string)>();
        await ReadAsync(stream, count, (answer, frame) => answers.Add(
            answer.Number, (answer.Status, Encoding.UTF8.GetString(frame[(PublishFrame.AnswerHeaderBytes - PublishFrame.LengthBytes)..]))));
        return answers;
    }

    private static async Task ReadAsync(Stream stream, int count, Action<PublishFrameAnswer, byte[]> read)
    {
        byte[] length = new byte[PublishFrame.LengthBytes];
        for (int i = 0; i < count; i++)
        {
            await stream.ReadExactlyAsync(length);
            byte[] frame = new byte[BinaryPrimitives.ReadInt32LittleEndian(length)];
            await stream.ReadExactlyAsync(frame);
            read(PublishFrame.ReadAnswer(frame), frame);
        }
    }

    private async Task<Stream> OpenAsync(string node)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(Cluster.Address(node).ClientUri, PublishFrame.Path));
        request.Headers.Connection.Add("Upgrade");
        request.Headers.Upgrade.ParseAdd(PublishFrame.Protocol);
        HttpResponseMessage answer = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(HttpStatusCode.SwitchingProtocols, answer.StatusCode);
        return await answer.Content.ReadAsStreamAsync();
    }
}
