using System.Text;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Gateway.Live.Documents;
using Wiber.Gateway.Proxy;

namespace Wiber.FrontEndTests.Gateway;

/// <summary>
/// Goal: a list of large messages is made without reading them whole, and says the same. Method: an answer as nodes write it, read both
/// ways.
/// </summary>
public sealed class LongPayloadTests
{
    private static readonly string Long = new('ä', 20_000);

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(300)]
    public void What_is_taken_out_changes_nothing_that_is_shown(int charsMax)
    {
        string[] messages =
        [
            Message("null", $"\"line\\n{Long}\""),
            Message("\"application/json\"", $$"""{"payload": "{{Long}}", "price": 1.10}"""),
            Message("\"application/json\"", $"\"{Long}\""),
            Message("\"application/json\"", "[1, 2]"),
            Message("\"application/octet-stream\"", $"\"{Convert.ToBase64String(Encoding.UTF8.GetBytes(Long))}\",\"encoding\":\"base64\""),
            Message("null", "\"short\""),
        ];
        byte[] answer = Encoding.UTF8.GetBytes($$"""{"messages":[{{string.Join(',', messages)}}],"cursor":"0-6","complete":true}""");

        (ReadOnlyMemory<byte> rest, IReadOnlyDictionary<int, PayloadBeginning> taken) = LongPayloads.TakeOut(answer, charsMax);

        Assert.Equal([0, 1, 4], taken.Keys.Order());
        Assert.InRange(rest.Length, 1, 45_000);
        Assert.Equal(
            Read(answer).Select(message => MessageHead.Of(message, charsMax)).Select(Shown),
            Read(rest.Span).Select((message, i) => MessageHead.Of(message, charsMax, taken.GetValueOrDefault(i))).Select(Shown));
    }

    [Fact]
    public void An_answer_of_short_payloads_stays_as_it_is()
    {
        ReadOnlyMemory<byte> answer = Encoding.UTF8.GetBytes($$"""{"messages":[{{Message("null", "\"a\"")}}]}""");

        Assert.True(LongPayloads.TakeOut(answer, 300).Json.Equals(answer));
    }

    private static string Message(string contentType, string payload) =>
        $$"""{"topic":"t","partition":0,"offset":1,"headers":{"payload":"x"},"contentType":{{contentType}},"payload":{{payload}},"timestamp":"2026-01-31T12:00:00Z"}""";

    private static IReadOnlyList<Message> Read(ReadOnlySpan<byte> answer) =>
        JsonSerializer.Deserialize(answer, ReadJsonContext.Default.ReadAnswerMessage)!.Messages;

    private static (string Payload, int Chars, bool IsCut) Shown(MessageHead head) => (head.Payload, head.PayloadChars, head.IsCut);
}
