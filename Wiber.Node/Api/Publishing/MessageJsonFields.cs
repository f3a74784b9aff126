using System.Buffers;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Clock;

namespace Wiber.Node.Api.Publishing;

/// <summary>The fields of one message, as far as its JSON has been read, and what they mean together.</summary>
internal ref struct MessageJsonFields
{
    public const string Known = "payload, id, key, sender, recipient, headers, contentType, encoding, timestamp, clockOffsetMs, "
        + "clockBoundMs, keyBase64, headerList, payloadIsNull, delayMs, deliverAt";

    private const string JsonContentType = "application/json";

    public string? Id;
    public string? Key;
    public byte[]? KeyBytes;
    public string? Sender;
    public string? Recipient;
    public string? ContentType;
    public string? Encoding;
    public long? TimestampUs;
    public long? ClockOffsetUs;
    public long? ClockBoundUs;
    public long? DelayUs;
    public long? DeliverAtUs;
    public MessageHeader[]? Headers;
    public MessageHeader[]? HeaderList;

    /// <summary>The payload as it stands in the JSON text; empty if there is none.</summary>
    public ReadOnlySpan<byte> PayloadJson;

    public bool IsPayloadText;
    public bool IsPayloadNull;

    /// <summary>The key, if there is one; <paramref name="problem"/> why that is not clear.</summary>
    public readonly bool TryGetKey(out MessageField key, out string problem)
    {
        key = KeyBytes is null ? Key : KeyBytes;
        problem = Key is not null && KeyBytes is not null ? "key and keyBase64 cannot be used together; specify one of them" : "";
        return problem.Length == 0;
    }

    /// <summary>
    /// The headers, if there are any; <paramref name="problem"/> why that is not clear. A message that was read has both fields,
    /// and they say the same.
    /// </summary>
    public readonly bool TryGetHeaders(out MessageHeader[]? headers, out string problem)
    {
        headers = HeaderList ?? Headers;
        problem = HeaderList is null || Headers is null or [] || IsSaidBy(HeaderList)
            ? ""
            : "headers and headerList do not match; specify only one of them";
        return problem.Length == 0;
    }

    /// <summary>What the sender said of its clock; <paramref name="problem"/> what does not go together.</summary>
    public readonly bool TryGetClock(out ClientClock? clock, out string problem)
    {
        clock = ClockOffsetUs is { } offsetUs ? new ClientClock(offsetUs, (uint?)ClockBoundUs) : null;
        problem = ClockOffsetUs is not null && TimestampUs is null ? "clockOffsetMs requires timestamp"
            : ClockBoundUs is not null && ClockOffsetUs is null ? "clockBoundMs requires clockOffsetMs"
            : "";
        return problem.Length == 0;
    }

    /// <summary>
    /// When the message is to be delivered; nothing if that is now. <paramref name="problem"/> says why that is not clear.
    /// </summary>
    public readonly bool TryGetDelivery(Func<CalendarTime> now, out DateTimeOffset? time, out string problem)
    {
        time = null;
        problem = "";
        if (DelayUs is null && DeliverAtUs is null)
        {
            return true;
        }

        long fromUs = now().Us;
        long untilUs = DeliverAtUs ?? (fromUs + DelayUs!.Value);
        problem = DelayUs is not null && DeliverAtUs is not null ? "delayMs and deliverAt cannot be used together; specify one of them"
            : untilUs - fromUs > PlannedDelivery.DelayMax.TotalMicroseconds
                ? $"deliverAt is more than {PlannedDelivery.DelayMax.TotalDays} days in the future, which exceeds the maximum delay"
            : "";
        time = untilUs > fromUs ? DateTimeOffset.UnixEpoch.AddTicks(untilUs * TimeSpan.TicksPerMicrosecond) : null;
        return problem.Length == 0;
    }

    /// <summary>Says what the payload is; <paramref name="problem"/> why it is nothing.</summary>
    public readonly bool TryGetPayload(out MessageField payload, out string? contentType, out string problem)
    {
        problem = "";
        payload = PayloadJson;
        contentType = ContentType;
        if (IsPayloadNull)
        {
            payload = default;
            problem = PayloadJson.IsEmpty || PayloadJson.SequenceEqual("\"\""u8) || PayloadJson.SequenceEqual("null"u8)
                ? ""
                : "payload must be empty when payloadIsNull is true";
        }
        else if (PayloadJson.IsEmpty)
        {
            problem = "payload is missing";
        }
        else if (IsPayloadText && (Encoding is not null || !PayloadForm.IsJson(ContentType)))
        {
            return TryDecodeText(out payload, out problem);
        }
        else if (ContentType is not null && !PayloadForm.IsJson(ContentType))
        {
            problem = $"payload must be a string when contentType is \"{ContentType}\"";
        }
        else if (ContentType is null && PayloadJson.SequenceEqual("null"u8))
        {
            problem = "payload is null; send an empty string for an empty message, or set payloadIsNull to true for a tombstone";
        }
        else
        {
            contentType ??= JsonContentType;
            problem = Encoding is null ? "" : "encoding applies only to a string payload; omit it for a JSON payload";
        }

        return problem.Length == 0;
    }

    private readonly bool IsSaidBy(MessageHeader[] list)
    {
        IReadOnlyDictionary<string, string> texts = MessageHeader.ToTexts(list);
        return texts.Count == Headers!.Length
            && Headers.All(header => texts.TryGetValue(header.Name, out string? text) && text == header.Value);
    }

    private readonly bool TryDecodeText(out MessageField payload, out string problem)
    {
        problem = "";
        ReadOnlySpan<byte> text = ReadText(PayloadJson);
        payload = text;
        if (Encoding is null)
        {
            return true;
        }

        if (Encoding != "base64")
        {
            problem = $"encoding must be base64 or omitted, not \"{Encoding}\"";
            return false;
        }

        byte[] decoded = new byte[System.Buffers.Text.Base64.GetMaxDecodedFromUtf8Length(text.Length)];
        if (System.Buffers.Text.Base64.DecodeFromUtf8(text, decoded, out _, out int bytes) != OperationStatus.Done)
        {
            problem = "payload is not valid base64";
            return false;
        }

        payload = new MessageField(decoded.AsSpan(0, bytes));
        return true;
    }

    /// <summary>The text of a JSON string.</summary>
    /// <exception cref="InvalidOperationException">It has half a surrogate pair.</exception>
    private static ReadOnlySpan<byte> ReadText(ReadOnlySpan<byte> json)
    {
        if (!json.Contains((byte)'\\'))
        {
            return json[1..^1];
        }

        var reader = new Utf8JsonReader(json);
        reader.Read();
        byte[] text = new byte[json.Length];
        return text.AsSpan(0, reader.CopyString(text));
    }
}
