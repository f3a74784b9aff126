using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.BrowserTests;

/// <summary>Random messages, in which each content type meets each payload, whether that fits it or not.</summary>
internal static class AnyMessages
{
    private static readonly string?[] ContentTypes =
    [
        null, "text/plain", "text/csv; charset=utf-8", "application/json", "Application/JSON; charset=utf-8", "application/cloudevents+json",
        "application/problem+json; v=1", "application/x-ndjson", "application/xml", "application/octet-stream", "text/x+json",
    ];

    private static readonly string[] Texts = ["", " ", "plain", " padded ", "two\r\nlines\n", "a: b", "\"\\", "gr\u00fcn \U0001F600", "\0\u202e\u2028", "<b>"];

    private static readonly byte[][] Payloads =
    [
        .. Texts.Concat(
        [
            """{"n":1}""", """{"id": 12345678901234567890, "price": 1.10, "a": 1, "a": 2}""", """["M\u00fcller","\ud800"]""",
            "\"a string\"", "\"{\\\"n\\\":1}\"", "\"\"", "1e400", "null", "true", "{\n  \"pretty\": [ 1 ]\n}", """{"payload":"}"}""", "{broken",
            new string('[', 70) + new string(']', 70),
        ]).Select(Encoding.UTF8.GetBytes),
        [0, 0xff, 0xfe], [0xef, 0xbb, 0xbf, (byte)'1'],
    ];

    public static IEnumerable<OutgoingMessage> Create(int seed, int count)
    {
        var random = new Random(seed);
        T Pick<T>(T[] values) => values[random.Next(values.Length)];
        string? PickName() => random.Next(3) == 0 ? null : Pick([.. Texts.Where(text => !text.Any(char.IsControl))]);
        MessageHeader PickHeader() => random.Next(4) switch
        {
            0 => MessageHeader.OfBytes("a", Pick<byte[]?>([null, [0xff], []])),
            _ => new MessageHeader(Pick(["a", "A", "10", "2", "__proto__", "x: y"]), Pick(Texts)),
        };

        for (int i = 0; i < count; i++)
        {
            bool isNull = random.Next(12) == 0;
            bool hasBinaryKey = random.Next(5) == 0;
            DateTimeOffset? timestamp = random.Next(2) == 0 ? DateTimeOffset.UnixEpoch.AddYears(55).AddMicroseconds(random.Next()) : null;
            var message = new OutgoingMessage
            {
                // The lengths of the two lists are coprime, so every pair occurs.
                ContentType = ContentTypes[i % ContentTypes.Length],
                Payload = isNull ? default : Payloads[(i + seed) % Payloads.Length],
                IsPayloadNull = isNull,
                IsCopy = true,
                Id = Pick<string?>([null, $"id {i}", $"{i + 1}.0"]),
                Key = hasBinaryKey ? null : PickName(),
                Sender = PickName(),
                Recipient = PickName(),
                HeaderList = [.. Enumerable.Range(0, random.Next(4)).Select(_ => PickHeader())],
                Timestamp = timestamp,
                Clock = timestamp is not null && random.Next(2) == 0
                    ? new ClockOffset { Offset = TimeSpan.FromMilliseconds(1.5), Bound = TimeSpan.FromMilliseconds(2) }
                    : null,
            };
            yield return hasBinaryKey ? message with { KeyBytes = Pick<byte[]>([[0xff, (byte)i], [(byte)'\n'], []]) } : message;
        }
    }
}
