using System.Net;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Api.Reading;

/// <summary>
/// Goal: a reader whose position is of another cluster, such as one that was founded anew, gets a final answer with the reason,
/// however it reads; it neither waits for ever nor loses or repeats messages unasked. Who chose a place that is yet to come is
/// served. Method: positions that this node never gave, and those that it does give.
/// </summary>
public sealed class UnknownPositionTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const int Count = 3;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static int _topics;

    public static TheoryData<string> Positions => ["{0}~0-1000", "9999~0-1", "9999~0-1000", "{0}~0-3.1-0", "{0}~0-3.7-2"];

    [Theory]
    [MemberData(nameof(Positions))]
    public async Task A_position_that_the_cluster_never_gave_gets_a_final_answer(string position)
    {
        (string topic, string cursor) = await FillAsync(position);

        await AssertGoneAsync($"/v1/topics/{topic}/messages?cursor={cursor}&waitMs=60000");
        await AssertGoneAsync($"/v1/topics/{topic}/messages?cursor={cursor}");
        await AssertGoneAsync($"/v1/topics/{topic}/stream?cursor={cursor}");
        await AssertGoneAsync($"/v1/topics/{topic}/stream?from=latest", lastEventId: cursor);
    }

    [Fact]
    public async Task So_does_a_single_event_and_a_position_of_a_topic_that_is_not_there_yet()
    {
        (string topic, string id) = await FillAsync("{0}~0:1000");

        await AssertGoneAsync($"/v1/topics/{topic}/stream", lastEventId: id);
        await AssertGoneAsync("/v1/topics/nothing-here/stream", lastEventId: "9999~0:5");
        await AssertGoneAsync("/v1/topics/nothing-here/messages?cursor=9999~0-5");
    }

    [Fact]
    public async Task So_does_a_reader_by_timestamps()
    {
        (string topic, _) = await FillAsync("");
        string cursor = (await GetAsync($"/v1/topics/{topic}/messages?order=timestamp&windowMs=0")).GetProperty("cursor").GetString()!;

        // Where a cluster was founded anew, a shorter topic may have the number.
        (string shorter, _) = await FillAsync("", count: 1);
        string moved = await MoveAsync(cursor, shorter);
        await AssertGoneAsync($"/v1/topics/{shorter}/messages?order=timestamp&cursor={moved}");
        await AssertGoneAsync($"/v1/topics/{shorter}/stream?order=timestamp", lastEventId: moved);
    }

    [Fact]
    public async Task So_does_a_client_that_receives_and_a_web_socket()
    {
        (string topic, string cursor) = await FillAsync("{0}~0-1000");
        using var client = new WiberClient([node.Http.BaseAddress!], new WiberClientOptions { WaitsForCluster = true });

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(async () =>
        {
            await foreach (Message _ in client.ReceiveAsync(topic, FetchStart.AtCursor(cursor)))
            {
                Assert.Fail("a message came from nowhere");
            }
        }).WaitAsync(Patience);
        WiberApiException refused = await Assert.ThrowsAsync<WiberApiException>(
            () => client.OpenWebSocketAsync(node.Http.BaseAddress!, $"/v1/topics/{topic}/stream?cursor={cursor}")).WaitAsync(Patience);

        Assert.Equal((WiberErrorCodes.UnknownPosition, false), (error.Code, error.IsTransient));
        Assert.Contains("was recreated", error.Detail, StringComparison.Ordinal);
        Assert.Equal((int)HttpStatusCode.Gone, refused.Status);
    }

    [Fact]
    public async Task Who_chooses_an_offset_that_is_yet_to_come_gets_it_when_it_comes()
    {
        (string topic, _) = await FillAsync("");
        JsonElement page = await GetAsync($"/v1/topics/{topic}/messages?offset={Count + 1}");
        string cursor = page.GetProperty("cursor").GetString()!;
        Assert.Equal($"0-{Count + 1}", cursor);
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await using IAsyncEnumerator<Message> messages = client.ReceiveAsync(topic, FetchStart.At(Count + 1)).GetAsyncEnumerator();
        Task<bool> next = messages.MoveNextAsync().AsTask();

        // The second question follows the first answer.
        await GetAsync($"/v1/topics/{topic}/messages?cursor={cursor}&waitMs=100");
        await client.PublishAsync(topic, [OutgoingMessage.Text("passed over"), OutgoingMessage.Text("wanted")]);

        Assert.True(await next.WaitAsync(Patience));
        Assert.Equal("wanted", messages.Current.GetText());
    }

    [Fact]
    public async Task A_position_of_an_earlier_topic_of_the_name_leads_to_the_first_message()
    {
        (string topic, string cursor) = await FillAsync("{0}~0-3");
        using HttpResponseMessage deleted = await node.Http.DeleteAsync($"/v1/topics/{topic}");
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await client.PublishAsync(topic, OutgoingMessage.Text("new"));

        JsonElement page = await GetAsync($"/v1/topics/{topic}/messages?cursor={cursor}");

        Assert.Equal("new", page.GetProperty("messages")[0].GetProperty("payload").GetString());
    }

    /// <summary>Makes a topic of one partition with some messages.</summary>
    /// <param name="position">A position in it, with <c>{0}</c> for the topic's number.</param>
    /// <param name="count">How many messages.</param>
    private async Task<(string Topic, string Position)> FillAsync(string position, int count = Count)
    {
        string topic = $"position-{Interlocked.Increment(ref _topics)}";
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await client.PublishAsync(topic, Enumerable.Range(0, count).Select(i => OutgoingMessage.Text($"{i}")).ToArray());
        string end = (await GetAsync($"/v1/topics/{topic}/messages?from=latest")).GetProperty("cursor").GetString()!;
        return (topic, position.Replace("{0}", end.Split('~')[0], StringComparison.Ordinal));
    }

    /// <summary>The same position in another topic, as it would be in a cluster that gave that one the number.</summary>
    private async Task<string> MoveAsync(string ordered, string topic)
    {
        string number = (await GetAsync($"/v1/topics/{topic}/messages?from=latest")).GetProperty("cursor").GetString()!.Split('~')[0];
        string[] parts = ordered.Split('_');
        parts[2] = number;
        string whole = string.Join('_', parts[..^1]);
        return $"{whole}_{Crc32C.Compute(System.Text.Encoding.UTF8.GetBytes(whole)):x8}";
    }

    private async Task<JsonElement> GetAsync(string path) =>
        JsonDocument.Parse(await node.Http.GetStringAsync(path)).RootElement;

    private async Task AssertGoneAsync(string path, string? lastEventId = null)
    {
        using var deadline = new CancellationTokenSource(Patience);
        using var request = new HttpRequestMessage(HttpMethod.Get, path);
        if (lastEventId is not null)
        {
            request.Headers.Add("Last-Event-ID", lastEventId);
        }

        using HttpResponseMessage answer = await node.Http.SendAsync(
            request, HttpCompletionOption.ResponseHeadersRead, deadline.Token);
        Assert.Equal((path, HttpStatusCode.Gone), (path, answer.StatusCode));
        string text = await answer.Content.ReadAsStringAsync(deadline.Token);
        Assert.Equal("unknown_position", JsonDocument.Parse(text).RootElement.GetProperty("code").GetString());
    }
}
