using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Wiber.Client.Messages;
using Wiber.Gateway.Hosting;

namespace Wiber.Gateway.Live.Documents;

/// <summary>
/// A message as lists of the page show it, with the beginning of its payload, key and headers. The page asks for the rest when
/// somebody opens it. What a message does not have is left out.
/// </summary>
internal sealed record MessageHead
{
    public bool IsHead => true;

    public required string Topic { get; init; }

    /// <summary>The incarnation of the topic, without which an offset identifies no message.</summary>
    public int? TopicNumber { get; init; }

    public required int Partition { get; init; }

    public required long Offset { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Id { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Key { get; init; }

    /// <summary>The key, if it is no text.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? KeyBase64 { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Sender { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Recipient { get; init; }

    /// <summary>The first headers: as many as fit.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<MessageHeader>? HeaderList { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ContentType { get; init; }

    /// <summary><c>base64</c> if the payload is bytes.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Encoding { get; init; }

    /// <summary>Whether the API embeds the payload as a JSON value.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsJson => Encoding is null && PayloadForm.IsJson(ContentType);

    public DateTimeOffset? Timestamp { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public double? TimestampBoundMs { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? ClientTimestamp { get; init; }

    public DateTimeOffset? CorrectedTimestamp { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public double? CorrectedBoundMs { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JsonElement? Hlc { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? Term { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Late { get; init; }

    /// <summary>Text as it is, JSON as it was written, bytes in base64; or the beginning of it.</summary>
    public required string Payload { get; init; }

    /// <summary>How long the payload is, in characters.</summary>
    public required int PayloadChars { get; init; }

    /// <summary>Whether the payload is null, and not just empty.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool PayloadIsNull { get; init; }

    /// <summary>Whether the payload goes on.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsCut { get; init; }

    /// <summary>Whether the key or headers go on.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AreFieldsCut { get; init; }

    /// <summary>Returns the head of a message that a response contains.</summary>
    public static MessageHead Of(Message message, FetchAnswer response) =>
        Of(message, GatewayLimits.HeadCharsMax) with { TopicNumber = response.GetPosition().TopicNumber };

    /// <param name="message">The message.</param>
    /// <param name="charsMax">How much to keep of the payload, of the key, and of all headers together.</param>
    /// <param name="taken">The payload, if it was taken out of the message.</param>
    public static MessageHead Of(Message message, int charsMax, PayloadBeginning? taken = null)
    {
        string payload = taken?.Text ?? message.GetText();
        int payloadChars = taken?.Chars ?? payload.Length;
        string? keyBase64 = message.KeyBytes is { } bytes ? Convert.ToBase64String(bytes.Span) : null;
        IReadOnlyList<MessageHeader> headers = message.GetHeaders();
        MessageHeader[] kept = Keep(headers, charsMax);
        return new MessageHead
        {
            Topic = message.Topic,
            TopicNumber = (message.Origin as TopicPosition)?.TopicNumber,
            Partition = message.Partition,
            Offset = message.Offset,
            Id = message.Id,
            Key = message.Key is { } key ? Cut(key, charsMax) : null,
            KeyBase64 = keyBase64 is null ? null : Cut(keyBase64, charsMax),
            Sender = message.Sender,
            Recipient = message.Recipient,
            HeaderList = kept.Length == 0 ? null : kept,
            ContentType = message.ContentType,
            Encoding = message.Encoding,
            Timestamp = message.Timestamp,
            TimestampBoundMs = message.TimestampBoundMs,
            ClientTimestamp = message.ClientTimestamp,
            CorrectedTimestamp = message.CorrectedTimestamp,
            CorrectedBoundMs = message.CorrectedBoundMs,
            Hlc = message.Hlc,
            Term = message.Term,
            Late = message.Late ?? false,
            Payload = Cut(payload, charsMax),
            PayloadChars = payloadChars,
            PayloadIsNull = message.IsPayloadNull,
            IsCut = payloadChars > charsMax,
            AreFieldsCut = kept.Length < headers.Count || (message.Key ?? keyBase64)?.Length > charsMax,
        };
    }

    /// <summary>The beginning of a text, without half a character at its end.</summary>
    private static string Cut(string text, int charsMax) =>
        text.Length <= charsMax ? text
        : charsMax > 0 && char.IsHighSurrogate(text[charsMax - 1]) ? text[..(charsMax - 1)]
        : text[..charsMax];

    private static MessageHeader[] Keep(IReadOnlyList<MessageHeader> headers, int charsMax)
    {
        int chars = 0;
        return [.. headers.TakeWhile(header => (chars += CharsOf(header)) <= charsMax)];
    }

    private static int CharsOf(MessageHeader header) => header.Name.Length + (header.Bytes?.Length ?? header.Value.Length);
}

/// <summary>The beginning of a payload.</summary>
/// <param name="Text">One character more than is wanted, if there are more.</param>
/// <param name="Chars">How long all of it is.</param>
internal sealed record PayloadBeginning(string Text, int Chars)
{
    private const int CharBytesMax = 4;

    /// <summary>Of a text in UTF-8 that is much longer.</summary>
    public static PayloadBeginning Of(ReadOnlySpan<byte> text, int charsMax)
    {
        // A character that is cut in two at the end of these is not among those that are kept.
        string begin = Encoding.UTF8.GetString(text[..Math.Min(text.Length, (charsMax + 2) * CharBytesMax)]);
        return new PayloadBeginning(begin[..Math.Min(begin.Length, charsMax + 1)], Encoding.UTF8.GetCharCount(text));
    }
}
