using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Json;
using Wiber.Node.Broker.Reading;
using Wiber.Platform.Measuring;
using Wiber.Protocol.Text;

namespace Wiber.Node.Api.Compatibility.Chat;

/// <summary>What a client of the chat protocol sends, see docs/reference/compatibility-protocols.md.</summary>
internal abstract record ChatRequest
{
    private ChatRequest()
    {
    }

    /// <summary>Reads an object.</summary>
    public static ChatRequest Read(JsonElement json)
    {
        try
        {
            return ReadObject(json);
        }
        catch (InvalidOperationException)
        {
            // What is raised for half a surrogate pair, in the name of any field too.
            return new Refused("a string in the JSON object is not valid Unicode");
        }
    }

    private static ChatRequest ReadObject(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            return new Refused("each request must be a JSON object such as {\"type\": \"login\", \"sender\": \"ana\"}");
        }

        string? sender = Text(json, "sender");
        return Text(json, "type") switch
        {
            "login" => IsName(sender)
                ? new Login(sender!, Text(json, "token"))
                : new Refused($"a login request requires a sender of 1 to {ChatLimits.NameBytesMax} bytes without control characters"),
            "chat" => Text(json, "content") is { } content
                ? new Say(content, Time(json))
                : new Refused("a chat request requires a content field that is a string"),
            "logout" => new Logout(),
            _ => new Refused("the type must be login, chat or logout"),
        };
    }

    private static bool IsName(string? name) =>
        !string.IsNullOrWhiteSpace(name)
        && !name.Any(char.IsControl)
        && Encoding.UTF8.GetByteCount(name) <= ChatLimits.NameBytesMax;

    /// <summary>A text; nothing if it is another kind of value.</summary>
    private static string? Text(JsonElement json, string name) =>
        json.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    /// <summary>The sender's time: seconds since 1970 or RFC 3339; nothing if it is neither.</summary>
    private static DateTimeOffset? Time(JsonElement json)
    {
        if (!json.TryGetProperty("timestamp", out JsonElement value))
        {
            return null;
        }

        if (value.ValueKind == JsonValueKind.String)
        {
            return InstantText.TryParse(value.GetString(), out DateTimeOffset time) ? time : null;
        }

        bool isInRange = value.ValueKind == JsonValueKind.Number
            && value.TryGetDouble(out double seconds)
            && seconds >= 0
            && seconds < (DateTimeOffset.MaxValue - DateTimeOffset.UnixEpoch).TotalSeconds;
        return isInRange ? DateTimeOffset.UnixEpoch.AddSeconds(value.GetDouble()) : null;
    }

    /// <param name="Name">Who it is.</param>
    /// <param name="Token">Their API token; null if none came.</param>
    internal sealed record Login(string Name, string? Token) : ChatRequest
    {
        /// <summary>Without the token.</summary>
        public override string ToString() => $"login {Name}";
    }

    internal sealed record Say(string Content, DateTimeOffset? Timestamp) : ChatRequest;

    internal sealed record Logout : ChatRequest;

    /// <summary>It is none. After the last one nothing more is read.</summary>
    internal sealed record Refused(string Reason, bool IsLast = false) : ChatRequest;
}

/// <summary>Reads JSON objects that come one after the other, with nothing or white space between them.</summary>
/// <param name="input">What the client sends.</param>
/// <param name="objectTimeout">An object that was begun must end within this time.</param>
/// <param name="memory">Where what is not whole yet is counted.</param>
internal sealed class ChatReader(PipeReader input, TimeSpan objectTimeout, ResourceLimit memory)
    : RequestReader<ChatRequest>(input, objectTimeout, ChatLimits.ObjectBytesMax, memory)
{
    private static readonly JsonReaderOptions Options = new() { MaxDepth = ChatLimits.DepthMax, AllowMultipleValues = true };

    protected override ChatRequest? TryTake(ref ReadOnlySequence<byte> buffer)
    {
        SkipWhiteSpace(ref buffer);
        try
        {
            var reader = new Utf8JsonReader(buffer, isFinalBlock: false, new JsonReaderState(Options));
            if (!JsonDocument.TryParseValue(ref reader, out JsonDocument? document))
            {
                return null;
            }

            using (document)
            {
                buffer = buffer.Slice(reader.BytesConsumed);
                return ChatRequest.Read(document.RootElement);
            }
        }
        catch (JsonException)
        {
            return new ChatRequest.Refused("the request is not valid JSON", IsLast: true);
        }
    }

    protected override ChatRequest TooSlow(string reason) => new ChatRequest.Refused($"the request timed out: {reason}", IsLast: true);

    protected override ChatRequest TooLong(int limit) => new ChatRequest.Refused(
        $"the JSON object exceeds the limit of {limit} bytes", IsLast: true);

    protected override ChatRequest TooMuch() => new ChatRequest.Refused(
        "this node is overloaded; retry later, or connect to another node", IsLast: true);

    private static void SkipWhiteSpace(ref ReadOnlySequence<byte> buffer)
    {
        var reader = new SequenceReader<byte>(buffer);
        reader.AdvancePastAny(" \t\r\n"u8);
        buffer = reader.UnreadSequence;
    }
}

/// <summary>
/// What a client of the chat protocol gets: an object a line, <c>{"type", "sender"?, "content", "timestamp"}</c>, with the time
/// in seconds since 1970.
/// </summary>
internal static class ChatText
{
    private const double UsPerSecond = 1_000_000;

    /// <summary>Writes what the node itself has to say.</summary>
    public static void WriteSystem(IBufferWriter<byte> target, string content, long timestampUs) =>
        Write(target, "system"u8, default, Encoding.UTF8.GetBytes(content), timestampUs);

    /// <summary>Writes a stored message, with its sender's corrected time.</summary>
    public static void Write(IBufferWriter<byte> target, StoredMessage stored)
    {
        MessageView message = stored.Open();
        long timestampUs = CorrectedTime.Of(stored, message).TimestampUs;
        if (ChatNotice.IsIn(message))
        {
            Write(target, "system"u8, default, message.Payload, timestampUs);
        }
        else
        {
            Write(target, "chat"u8, message.Sender, message.Payload, timestampUs, hasSender: true);
        }
    }

    private static void Write(
        IBufferWriter<byte> target,
        ReadOnlySpan<byte> type,
        ReadOnlySpan<byte> sender,
        ReadOnlySpan<byte> content,
        long timestampUs,
        bool hasSender = false)
    {
        using (var json = new Utf8JsonWriter(target, JsonText.Options))
        {
            json.WriteStartObject();
            json.WriteString("type"u8, type);
            if (hasSender)
            {
                json.WriteString("sender"u8, sender);
            }

            // Not every message of the topic came by this protocol: what is no UTF-8 is shown as far as it can be.
            json.WriteString("content"u8, Encoding.UTF8.GetString(content));
            json.WriteNumber("timestamp"u8, timestampUs / UsPerSecond);
            json.WriteEndObject();
        }

        target.Write("\n"u8);
    }
}
