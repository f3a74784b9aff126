using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Fixtures.Client;

/// <summary>Messages with every kind of field and payload.</summary>
public static class SampleMessages
{
    public static TheoryData<OutgoingMessage> All => new()
    {
        OutgoingMessage.Text("hello"),
        OutgoingMessage.Text("<b>\"q\"\\ \n\t ü € 😀 \u2028 \0"),
        OutgoingMessage.Text(""),
        OutgoingMessage.Json(" { \"a\" :\r\n [1, 2.50, \"ü\\u00fc\"] } \n"u8.ToArray()),
        OutgoingMessage.Json("null"u8.ToArray()),
        OutgoingMessage.Binary(new byte[] { 0, 1, 254, 255 }),
        new OutgoingMessage
        {
            Payload = "x"u8.ToArray(),
            ContentType = "text/plain; charset=utf-8",
            Id = "id-1",
            Key = "k",
            Sender = "ana",
            Recipient = "bö",
            Headers = new Dictionary<string, string> { ["b"] = "2", ["a"] = "" },
            Timestamp = DateTimeOffset.UnixEpoch.AddTicks(17_123_456_789_012_347),
        },
        OutgoingMessage.Text("no headers") with { Headers = new Dictionary<string, string>() },
        OutgoingMessage.Text("x") with { KeyBytes = new byte[] { 0, 255 } },
        OutgoingMessage.Text("x") with { KeyBytes = "text"u8.ToArray(), HeaderList = [new("a", "1"), MessageHeader.OfBytes("a", null)] },
        new OutgoingMessage { Payload = default, IsPayloadNull = true, Key = "k", ContentType = "application/json" },
        new OutgoingMessage { Payload = new byte[] { 255 }, IsCopy = true },
    };
}
