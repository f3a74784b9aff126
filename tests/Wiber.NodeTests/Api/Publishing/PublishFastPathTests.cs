using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.NodeTests.Api.Limits;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api.Publishing;

/// <summary>
/// Goal: a busy client cannot tell which way its messages took. Method: one connection asks so much that it gets a thread, and then
/// what is simple, and what is not.
/// </summary>
public sealed partial class PublishFastPathTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const int Many = 200;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private string _received = "";

    [Fact]
    public async Task Answers_look_alike_and_offsets_follow_each_other()
    {
        using RawClient client = await RawClient.ConnectAsync(node.Http.BaseAddress!);
        await client.SendAsync(Post("alike", "{\"payload\": \"first\"}"));
        (string head, JsonElement first) = await ReadAsync(client);
        for (int i = 1; i < Many; i++)
        {
            await client.SendAsync(Post("alike", $$"""{"payload": {"number": {{i}}}, "key": "k"}"""));
            (string nextHead, JsonElement next) = await ReadAsync(client);
            Assert.Equal(Shape(head), Shape(nextHead));
            Assert.Equal(first.EnumerateObject().Select(field => field.Name), next.EnumerateObject().Select(field => field.Name));
            Assert.Equal(i, next.GetProperty("offset").GetInt64());
        }

        using JsonDocument stored = JsonDocument.Parse(await node.Http.GetStringAsync($"/v1/topics/alike/messages?offset={Many - 1}"));
        Assert.Equal(Many - 1, stored.RootElement.GetProperty("messages")[0].GetProperty("payload").GetProperty("number").GetInt32());
    }

    [Fact]
    public async Task A_repeated_or_refused_message_is_answered_as_ever()
    {
        using RawClient client = await BeBusyAsync("refused");
        for (int i = 0; i < 2; i++)
        {
            await client.SendAsync(Post("refused", "{\"payload\": 1}", "Wiber-Producer: 5\r\nWiber-Sequence: 1\r\n"));
            (_, JsonElement answer) = await ReadAsync(client);
            Assert.Equal((Many, i == 1), (answer.GetProperty("offset").GetInt64(), answer.GetProperty("duplicate").GetBoolean()));
        }

        await client.SendAsync(Post("refused", "{\"payload\": 2}", "Wiber-Producer: 5\r\nWiber-Sequence: 1\r\n"));
        Assert.Equal("sequence_reused", (await ReadAsync(client)).Body.GetProperty("code").GetString());
        await client.SendAsync(Post("refused", "{\"pay\": 2}"));
        Assert.Equal("invalid_message", (await ReadAsync(client)).Body.GetProperty("code").GetString());
        await client.SendAsync(Post("refused", "[{\"payload\": 3}]"));
        Assert.Equal(Many + 1, (await ReadAsync(client)).Body[0].GetProperty("offset").GetInt64());
    }

    [Fact]
    public async Task Requests_that_do_not_wait_for_each_other_are_answered_in_order()
    {
        using RawClient client = await BeBusyAsync("order");
        for (int i = 0; i < Many; i++)
        {
            await client.SendAsync(Post("order", "{\"payload\": 1}"));
            await client.SendAsync(Post("order", "{\"payload\": 2}"));
            Assert.Equal(Many + (2 * i), (await ReadAsync(client)).Body.GetProperty("offset").GetInt64());
            Assert.Equal(Many + (2 * i) + 1, (await ReadAsync(client)).Body.GetProperty("offset").GetInt64());
        }

        await client.SendAsync(Post("order", "{\"payload\": 3}"));
        await client.SendAsync("GET /v1/topics/order HTTP/1.1\r\nHost: localhost\r\n\r\n");
        Assert.Equal(3 * Many, (await ReadAsync(client)).Body.GetProperty("offset").GetInt64());
        Assert.Equal("order", (await ReadAsync(client)).Body.GetProperty("topic").GetString());
    }

    /// <summary>Answers of the web server that the connection has no room for must not be overtaken.</summary>
    [Fact]
    public async Task A_client_that_reads_late_gets_its_answers_in_order()
    {
        const int Rounds = 400;
        const int Several = 120;
        const string One = "{\"payload\": 1}";
        string[] bodies = [$"[{string.Join(',', Enumerable.Repeat(One, Several))}]", $"[{One}]", One];
        using RawClient client = await BeBusyAsync("late");
        int end = Many;
        int sent = 0;
        for (bool isTaken = true; isTaken && sent < Rounds * bodies.Length; sent++)
        {
            // Were the next one there before this is handled, all would go the long way.
            await client.SendAsync(Post("late", bodies[sent % bodies.Length]));
            end += sent % bodies.Length == 0 ? Several : 1;
            isTaken = await HasStoredAsync("late", end);
        }

        for (int i = 0; i < sent; i++)
        {
            JsonElement answer = (await ReadAsync(client)).Body;
            Assert.Equal(i % bodies.Length < 2, answer.ValueKind == JsonValueKind.Array);
        }
    }

    [Theory]
    [InlineData("local host", "", 0, 400)]
    [InlineData("xn--", "", 0, 400)]
    [InlineData("localhost:port", "", 0, 400)]
    [InlineData("localhost", "Accept: */*\r\n", 101, 431)]
    [InlineData("localhost", "Content-Type: application/json\r\n", 2, 415)]
    public async Task A_busy_connection_rejects_what_a_new_connection_rejects(string host, string header, int repeats, int status)
    {
        string topic = $"rejected-{host.Length}-{repeats}";
        string request = Post(topic, "{\"payload\": 1}", string.Concat(Enumerable.Repeat(header, repeats)))
            .Replace("localhost", host, StringComparison.Ordinal);
        using RawClient busy = await BeBusyAsync(topic);
        using RawClient fresh = await RawClient.ConnectAsync(node.Http.BaseAddress!);
        foreach (RawClient client in new[] { fresh, busy })
        {
            await client.SendAsync(request);
            Assert.StartsWith($"HTTP/1.1 {status} ", await client.ReadSomeAsync(Patience), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_client_that_has_ended_gets_its_last_answer()
    {
        using RawClient client = await BeBusyAsync("last");
        await client.SendAsync(Post("last", "{\"payload\": 1}"));
        client.EndSending();
        Assert.Equal(Many, (await ReadAsync(client)).Body.GetProperty("offset").GetInt64());
        Assert.Equal("", await client.ReadSomeAsync(Patience));
    }

    [GeneratedRegex("(?<=\r\n(Date|Content-Length): )[^\r]*")]
    private static partial Regex Values();

    private static string[] Shape(string head) => [.. Values().Replace(head, "").Split("\r\n").Order(StringComparer.Ordinal)];

    private static string Post(string topic, string body, string headers = "") =>
        $"POST /v1/topics/{topic}/messages HTTP/1.1\r\nHost: localhost\r\n{headers}Content-Length: {body.Length}\r\n\r\n{body}";

    /// <summary>False if it does not come to that, as answers wait for their reader.</summary>
    private async Task<bool> HasStoredAsync(string topic, int end)
    {
        for (long start = Environment.TickCount64; Environment.TickCount64 - start < 1_000;)
        {
            using JsonDocument described = JsonDocument.Parse(await node.Http.GetStringAsync($"/v1/topics/{topic}"));
            if (described.RootElement.GetProperty("partitions")[0].GetProperty("endOffset").GetInt64() == end)
            {
                return true;
            }
        }

        return false;
    }

    private async Task<RawClient> BeBusyAsync(string topic)
    {
        RawClient client = await RawClient.ConnectAsync(node.Http.BaseAddress!);
        for (int i = 0; i < Many; i++)
        {
            await client.SendAsync(Post(topic, "{\"payload\": 0}"));
            Assert.Equal(i, (await ReadAsync(client)).Body.GetProperty("offset").GetInt64());
        }

        return client;
    }

    private async Task<(string Head, JsonElement Body)> ReadAsync(RawClient client)
    {
        while (true)
        {
            int headEnd = _received.IndexOf("\r\n\r\n", StringComparison.Ordinal);
            if (headEnd >= 0)
            {
                int bytes = int.Parse(LengthOf().Match(_received).Value, System.Globalization.CultureInfo.InvariantCulture);
                int end = headEnd + 4 + bytes;
                if (_received.Length >= end)
                {
                    (string head, string body) = (_received[..headEnd], _received[(headEnd + 4)..end]);
                    _received = _received[end..];
                    return (head, JsonDocument.Parse(body).RootElement);
                }
            }

            string more = await client.ReadSomeAsync(Patience);
            Assert.NotEqual("", more);
            _received += more;
        }
    }

    [GeneratedRegex("(?<=Content-Length: )[0-9]+")]
    private static partial Regex LengthOf();
}
