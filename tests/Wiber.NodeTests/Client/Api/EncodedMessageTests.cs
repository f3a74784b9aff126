using System.Text;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Client.Api;

/// <summary>
/// Goal: a message that comes as it is stored says the same as one that comes as JSON, to the last field. Method: a real node is asked
/// both ways, and everything that a program can ask of a message is compared.
/// </summary>
public sealed class EncodedMessageTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private static readonly OutgoingMessage[] Samples =
    [
        OutgoingMessage.Text("plain"),
        OutgoingMessage.Text(""),
        OutgoingMessage.Text("quotes \" \\ <b> & é 🍵\r\n\u0001 tab\t") with { Id = "own", Key = "k", Sender = "ana", Recipient = "bo" },
        OutgoingMessage.Text("typed") with { ContentType = "text/html; charset=utf-8" },
        Json("""{"a":[1,2.50,"\ud800"],"b":null}"""),
        Json("  [1, 2]\t "),
        Json("{\r\n  \"a b\": \"c \\\" d\",\n\t\"e\": 1\n}"),
        Json("\"a text\""),
        Json("17"),
        Json(new string('[', 64) + new string(']', 64)),
        new() { Payload = new byte[] { 0, 1, 254, 255 }, ContentType = "application/octet-stream" },
        OutgoingMessage.Text("told") with { Headers = new Dictionary<string, string> { ["a"] = "1", ["é"] = "" } },
        OutgoingMessage.Text("many") with
        {
            HeaderList =
            [
                new MessageHeader("a", "1"), new MessageHeader("b", "2"), new MessageHeader("a", "3"),
                MessageHeader.OfBytes("a", new byte[] { 0xff }), MessageHeader.OfBytes("none", (byte[]?)null),
            ],
        },
        OutgoingMessage.Text("bytes") with { KeyBytes = new byte[] { 0xfe, 0 } },
        new() { Payload = default, IsPayloadNull = true, Key = "deleted" },
        new() { Payload = default, IsPayloadNull = true, ContentType = "application/json" },
        OutgoingMessage.Text("clocked") with
        {
            Timestamp = DateTimeOffset.UnixEpoch.AddTicks(17_698_608_001_234_560),
            Clock = new ClockOffset { Offset = TimeSpan.FromMicroseconds(-1_500), Bound = TimeSpan.FromMicroseconds(12) },
        },
        OutgoingMessage.Text("timed") with { Timestamp = new DateTimeOffset(1969, 7, 20, 20, 17, 40, 123, TimeSpan.Zero) },
    ];

    /// <summary>What is not what it calls itself: content type and payload. The client refuses to send such, and others do not.</summary>
    private static readonly (string ContentType, string Payload)[] Misnamed =
    [
        ("application/json", "no json"), ("application/json", ""), ("application/json", new string('[', 65) + new string(']', 65)),
        ("text/plain", "\u00ff"), ("a/b+json; x=y", "{"),
    ];

    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Both_forms_say_the_same()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "same", Partitions = 2 });
        await _client.PublishAsync("same", Samples[..4]);
        foreach (OutgoingMessage sample in Samples[4..])
        {
            await _client.PublishAsync("same", sample);
        }

        foreach ((string type, string payload) in Misnamed)
        {
            string message = JsonSerializer.Serialize(
                new { contentType = type, encoding = "base64", payload = Convert.ToBase64String(Encoding.Latin1.GetBytes(payload)) });
            using HttpResponseMessage stored = await node.Http.PostAsync(
                "/v1/topics/same/messages", new StringContent(message, Encoding.UTF8, "application/json"));
            Assert.True(stored.IsSuccessStatusCode, await stored.Content.ReadAsStringAsync());
        }

        string json = await node.Http.GetStringAsync("/v1/topics/same/messages?from=earliest&limit=100&waitMs=0");
        FetchAnswer asJson = JsonSerializer.Deserialize(json, WiberJsonContext.Default.FetchAnswer)!;
        FetchAnswer encoded = await _client.FetchAsync("same", FetchStart.Earliest);

        Assert.Equal(Samples.Length + Misnamed.Length, asJson.Messages.Count);
        Assert.Equal(asJson with { Messages = [] }, encoded with { Messages = [] });
        Assert.All(asJson.Messages.Zip(encoded.Messages), pair =>
        {
            (Message expected, Message actual) = pair;
            Assert.Equal(Describe(expected), Describe(actual));
            Assert.Equal(Describe(expected), Describe(actual with { }));
            Assert.Equal(actual, actual with { });
            Assert.NotEqual(actual, actual with { Sender = "another" });
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Damage_is_an_answer_that_cannot_be_read(bool hasRuns)
    {
        await _client.PublishAsync($"damaged-{hasRuns}", [OutgoingMessage.Text("x"), OutgoingMessage.Text(new string('y', 200))]);
        using var request = new HttpRequestMessage(HttpMethod.Get, $"/v1/topics/damaged-{hasRuns}/messages");
        request.Headers.Add("Accept", StoredMessageFrame.MediaType + (hasRuns ? ";runs=true" : ""));
        using HttpResponseMessage response = await node.Http.SendAsync(request);
        byte[] whole = await response.Content.ReadAsByteArrayAsync();

        for (int length = 0; length <= whole.Length; length++)
        {
            ReadOnlySpan<byte> rest = whole.AsSpan(0, length);
            bool isWhole = EncodedAnswer.TryTakeDocument(ref rest, out _)
                && EncodedAnswer.ReadMessages("damaged", rest, hasRuns) is [_, _];
            Assert.Equal(length == whole.Length, isWhole);
        }
    }

    private static OutgoingMessage Json(string text) =>
        new() { Payload = Encoding.UTF8.GetBytes(text), ContentType = "application/json" };

    /// <summary>What a program can ask of a message, as text.</summary>
    private static string Describe(Message message) => string.Join(
        '\n',
        JsonSerializer.Serialize(message, WiberJsonContext.Default.Message),
        message.Payload.GetRawText(),
        message.Hlc?.GetRawText(),
        message.GetText(),
        Convert.ToHexString(message.GetBytes()),
        message.Key,
        message.KeyBytes is { } key ? Convert.ToHexString(key.Span) : "no bytes",
        message.Encoding,
        string.Join(',', message.GetHeaders().Select(each => $"{each.Name}={each.FindText()}/{each.IsNull}")),
        message.GetClock(),
        message.Timestamp?.Ticks,
        message.ClientTimestamp?.Ticks,
        message.CorrectedTimestamp?.Ticks);
}
