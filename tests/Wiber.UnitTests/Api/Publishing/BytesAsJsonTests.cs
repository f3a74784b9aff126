using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Raft;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;

namespace Wiber.UnitTests.Api.Publishing;

/// <summary>
/// Goal: what is no text in a message is in its JSON too, beside fields that mean what they did before there was such a thing,
/// and a message that was read can be published again and is stored the same to the byte. Method: messages are encoded, shown,
/// and read again by the node and by the client library.
/// </summary>
public sealed class BytesAsJsonTests
{
    private static readonly byte[] AnyBytes = [0, 1, 0xff];

    /// <summary>The fields that say where a message is, and not what it is.</summary>
    private static readonly string[] Place =
        ["topic", "partition", "offset", "timestamp", "timestampBoundMs", "clientTimestamp", "correctedTimestamp", "correctedBoundMs", "hlc", "term"];

    public static TheoryData<OutgoingMessage, string> Messages => new()
    {
        { OutgoingMessage.Text("p") with { Key = "k" }, """{"key":"k","headers":{},"payload":"p"}""" },
        {
            OutgoingMessage.Text("p") with { KeyBytes = "k\u00fc"u8.ToArray(), Headers = Table(("a", "1"), ("b", "")) },
            """{"key":"kü","headers":{"a":"1","b":""},"payload":"p"}"""
        },
        { OutgoingMessage.Text("p") with { KeyBytes = AnyBytes }, """{"key":null,"keyBase64":"AAH/","headers":{},"payload":"p"}""" },
        { OutgoingMessage.Text("p") with { KeyBytes = "\n"u8.ToArray() }, """{"key":null,"keyBase64":"Cg==","headers":{},"payload":"p"}""" },
        { new OutgoingMessage { Payload = default, IsPayloadNull = true }, """{"key":null,"headers":{},"payload":"","payloadIsNull":true}""" },
        {
            new OutgoingMessage { Payload = default, IsPayloadNull = true, ContentType = "application/json" },
            """{"key":null,"headers":{},"contentType":"application/json","payload":"","encoding":"base64","payloadIsNull":true}"""
        },
        {
            new OutgoingMessage { Payload = "{"u8.ToArray(), ContentType = "application/json", IsCopy = true },
            """{"key":null,"headers":{},"contentType":"application/json","payload":"ew==","encoding":"base64"}"""
        },
        { new OutgoingMessage { Payload = AnyBytes, IsCopy = true }, """{"key":null,"headers":{},"payload":"AAH/","encoding":"base64"}""" },
        {
            OutgoingMessage.Text("p") with
            {
                HeaderList = [new("a", "1"), new("b", "2"), new("a", "3"), MessageHeader.OfBytes("a", AnyBytes), MessageHeader.OfBytes("c", null)],
            },
            """
            {"key":null,"headers":{"b":"2","a":"3"},"headerList":[{"name":"a","value":"1"},{"name":"b","value":"2"},{"name":"a","value":"3"},
            {"name":"a","valueBase64":"AAH/"},{"name":"c","value":null}],"payload":"p"}
            """
        },
        {
            OutgoingMessage.Text("p") with { HeaderList = [new("a", "1"), new("a", "1")] },
            """{"key":null,"headers":{"a":"1"},"headerList":[{"name":"a","value":"1"},{"name":"a","value":"1"}],"payload":"p"}"""
        },
    };

    [Theory]
    [MemberData(nameof(Messages))]
    public void A_message_that_was_read_is_published_as_it_was(OutgoingMessage message, string expected)
    {
        ReadOnlyMemory<byte> stored = Encode(message with { Id = "i" });
        JsonObject shown = Show(stored);

        var content = new JsonObject(shown
            .Where(field => !Place.Contains(field.Key) && field.Key != "id" && (field.Key == "key" || field.Value is not null))
            .Select(field => KeyValuePair.Create(field.Key, field.Value?.DeepClone())));
        Assert.Equal(expected.ReplaceLineEndings(""), content.ToJsonString(new JsonSerializerOptions(JsonSerializerOptions.Default)
        {
            Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        }));
        foreach (string name in Place)
        {
            shown.Remove(name);
        }

        Assert.Equal(stored.ToArray(), Publish(Encoding.UTF8.GetBytes(shown.ToJsonString())));
    }

    [Theory]
    [MemberData(nameof(Messages))]
    public void A_copy_by_the_client_library_is_the_same(OutgoingMessage message, string shown)
    {
        ReadOnlyMemory<byte> stored = Encode(message with { Id = "i", Timestamp = DateTimeOffset.UnixEpoch });
        Message read = Show(stored).Deserialize(WiberJsonContext.Default.Message)!;
        OutgoingMessage copy = OutgoingMessage.Copy(read);

        Assert.NotEmpty(shown);
        Assert.Equal(stored.ToArray(), Encode(copy).ToArray());
        Assert.Equal(stored.ToArray(), Publish(PublishBody.Of(copy).Bytes.ToArray()));
    }

    [Fact]
    public void Who_says_two_things_of_the_same_is_told_so()
    {
        OutgoingMessage text = OutgoingMessage.Text("p");
        OutgoingMessage[] contradictory =
        [
            text with { Key = "k", KeyBytes = AnyBytes },
            text with { Headers = Table(("a", "1")), HeaderList = [] },
            text with { IsPayloadNull = true },
        ];

        Assert.All(contradictory, message => Assert.Throws<ArgumentException>(() => PublishBody.Of(message)));
        Assert.All(contradictory, message => Assert.Throws<ArgumentException>(() => Encode(message)));
    }

    [Fact]
    public void An_array_that_is_null_is_no_value()
    {
        byte[]? none = null;

        Assert.Null((OutgoingMessage.Text("p") with { KeyBytes = none }).KeyBytes);
        Assert.Null(new MessageFilter { KeyBytes = none }.KeyBytes);
        Assert.True(MessageHeader.OfBytes("a", none).IsNull);
        Assert.Equal(0, (OutgoingMessage.Text("p") with { KeyBytes = Array.Empty<byte>() }).KeyBytes!.Value.Length);
    }

    private static Dictionary<string, string> Table(params (string Name, string Value)[] headers) =>
        headers.ToDictionary(header => header.Name, header => header.Value);

    private static ReadOnlyMemory<byte> Encode(OutgoingMessage message)
    {
        var batch = new MessageBatchWriter();
        batch.Begin("t");
        Assert.True(batch.TryAdd(message.ToContent(), out MessageBatchError error), error.ToString());
        return batch.Body;
    }

    private static JsonObject Show(ReadOnlyMemory<byte> batch)
    {
        Proposal proposal = Proposal.Of(EntryKind.Messages, batch.Span);
        LogEntry entry = LogEntry.Seal(proposal, new LogIndex(1), new Term(1), 1, chain: 0);
        MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader reader, out _);
        Assert.True(reader.MoveNext());
        (int start, int bytes) = reader.CurrentRange.GetOffsetAndLength(entry.Body.Length);
        var output = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(output, JsonText.Options))
        {
            MessageJsonWriter.Write(json, "t", new StoredMessage(entry, 0, 0, start, bytes));
        }

        return JsonNode.Parse(output.WrittenSpan)!.AsObject();
    }

    private static byte[] Publish(byte[] json)
    {
        var batch = new RoutedBatch("t", new PartitionRoute(1, 0, 0), null, MessageBatchLimits.PayloadBytesMax);
        MessageJsonReader.ReadDocument(json, batch);
        return batch.Parts[0].Body.ToArray();
    }
}
