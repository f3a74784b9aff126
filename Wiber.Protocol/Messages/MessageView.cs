using System.Buffers;
using System.Text;
using System.Text.Unicode;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Messages;

/// <summary>
/// Provides a zero-copy view of an encoded message: every property is a slice of its bytes. Text is UTF-8. An absent field is
/// empty, and its flag is not set in <see cref="Fields"/>.
/// </summary>
/// <remarks>
/// The view stores field offsets rather than spans, which keeps it cheap to copy when reading millions of messages.
/// </remarks>
public readonly ref struct MessageView
{
    private readonly ReadOnlySpan<byte> _encoded;
    private readonly int _idAt;
    private readonly int _keyAt;
    private readonly int _senderAt;
    private readonly int _recipientAt;
    private readonly int _contentTypeAt;
    private readonly int _timestampAt;
    private readonly int _headersAt;
    private readonly int _headerCount;
    private readonly int _payloadAt;

    private MessageView(ReadOnlySpan<byte> encoded, out MessageBatchError error)
    {
        _encoded = encoded;
        Fields = (MessageFields)encoded[0];
        _idAt = 1;
        if (Fields == WideMessage.Mark)
        {
            if (!WideMessage.TryOpen(encoded, out MessageFields fields, out bool isPayloadNull))
            {
                error = MessageBatchError.UnsupportedFlags;
                return;
            }

            IsWide = true;
            IsPayloadNull = isPayloadNull;
            Fields = fields;
            _idAt = WideMessage.HeadBytes;
        }

        if ((Fields & ~MessageFields.ClientTimestamp) == MessageFields.None)
        {
            // Most messages have no more than that.
            _timestampAt = _idAt;
            _headersAt = _idAt;
            _payloadAt = Fields == MessageFields.None ? _idAt : _idAt + sizeof(long);
            error = _payloadAt > encoded.Length ? MessageBatchError.Truncated : CheckPayload(encoded.Length - _payloadAt);
            return;
        }

        var cursor = new FieldCursor(encoded[_idAt..]);
        _keyAt = encoded.Length - Pass(Fields, MessageFields.Id, IsWide, ref cursor);
        _senderAt = encoded.Length - Pass(Fields, MessageFields.Key, IsWide, ref cursor);
        _recipientAt = encoded.Length - Pass(Fields, MessageFields.Sender, IsWide, ref cursor);
        _contentTypeAt = encoded.Length - Pass(Fields, MessageFields.Recipient, IsWide, ref cursor);
        _timestampAt = encoded.Length - Pass(Fields, MessageFields.ContentType, IsWide, ref cursor);
        _ = ReadTimestamp(Fields, ref cursor);
        _ = ReadClock(Fields, ref cursor);
        _headerCount = Has(MessageFields.Headers) ? cursor.ReadVarint() : 0;
        cursor.Fail(MessageRules.CheckHeaderCount(_headerCount, IsWide));
        _headersAt = encoded.Length - cursor.Rest.Length;
        error = cursor.Error;
        if (error == MessageBatchError.None)
        {
            _payloadAt = encoded.Length - SkipHeaders(cursor.Rest, out error).Length;
        }
    }

    /// <summary>Gets the optional fields that are present.</summary>
    public MessageFields Fields { get; }

    /// <summary>
    /// Gets a value indicating whether the key and header values can be binary and use the wide limits. If false, they are
    /// UTF-8.
    /// </summary>
    public bool IsWide { get; }

    /// <summary>
    /// Gets a value indicating whether the payload is null rather than empty. Kafka clients distinguish the two.
    /// </summary>
    public bool IsPayloadNull { get; }

    /// <summary>
    /// Gets a value indicating whether the key is a single line of text, which is always true unless <see cref="IsWide"/> is
    /// set.
    /// </summary>
    public bool IsKeyText => !IsWide || MessageRules.CheckLine(Key) == MessageBatchError.None;

    /// <summary>Gets the ID that the sender assigned, 1 to 256 bytes.</summary>
    public ReadOnlySpan<byte> Id => Read(MessageFields.Id, _idAt);

    public ReadOnlySpan<byte> Key => Read(MessageFields.Key, _keyAt);

    public ReadOnlySpan<byte> Sender => Read(MessageFields.Sender, _senderAt);

    public ReadOnlySpan<byte> Recipient => Read(MessageFields.Recipient, _recipientAt);

    public ReadOnlySpan<byte> ContentType => Read(MessageFields.ContentType, _contentTypeAt);

    /// <summary>Gets the sender's timestamp in microseconds since the Unix epoch, or null.</summary>
    public long? ClientTimestampUs
    {
        get
        {
            var cursor = new FieldCursor(_encoded[_timestampAt..]);
            return ReadTimestamp(Fields, ref cursor);
        }
    }

    /// <summary>Gets the sender's clock offset, or null. It is present only with <see cref="ClientTimestampUs"/>.</summary>
    public ClientClock? ClientClock
    {
        get
        {
            var cursor = new FieldCursor(_encoded[_timestampAt..]);
            _ = ReadTimestamp(Fields, ref cursor);
            return ReadClock(Fields, ref cursor);
        }
    }

    /// <summary>
    /// Gets the sender's timestamp converted to cluster time, in microseconds since the Unix epoch. Without a clock offset, it
    /// is unchanged.
    /// </summary>
    public long? CorrectedTimestampUs => ClientTimestampUs + (ClientClock?.OffsetUs ?? 0);

    public MessageHeaderReader Headers => new(_encoded[_headersAt..], _headerCount, IsWide);

    public ReadOnlySpan<byte> Payload => _encoded[_payloadAt..];

    public bool Has(MessageFields field) => (Fields & field) != 0;

    /// <summary>Tries to parse a message without its length prefix. Checks all lengths, but does not validate the text.</summary>
    public static bool TryParse(ReadOnlySpan<byte> encoded, out MessageView message, out MessageBatchError error)
    {
        message = default;
        error = MessageBatchError.Truncated;
        if (!encoded.IsEmpty)
        {
            var parsed = new MessageView(encoded, out error);
            message = error == MessageBatchError.None ? parsed : default;
        }

        return error == MessageBatchError.None;
    }

    private ReadOnlySpan<byte> Read(MessageFields field, int at) =>
        Has(field) ? new FieldCursor(_encoded[at..]).ReadBytes() : default;

    /// <summary>Checks a text field, if it is there, and tells how many bytes lie behind it.</summary>
    private static int Pass(MessageFields fields, MessageFields field, bool isWide, scoped ref FieldCursor cursor)
    {
        if ((fields & field) != 0)
        {
            cursor.Fail(MessageRules.CheckLength(field, cursor.ReadBytes().Length, isWide));
        }

        return cursor.Rest.Length;
    }

    private static long? ReadTimestamp(MessageFields fields, scoped ref FieldCursor cursor) =>
        (fields & MessageFields.ClientTimestamp) != 0 ? cursor.ReadInt64() : null;

    private static ClientClock? ReadClock(MessageFields fields, scoped ref FieldCursor cursor)
    {
        if ((fields & MessageFields.ClientClock) == 0)
        {
            return null;
        }

        if ((fields & MessageFields.ClientTimestamp) == 0)
        {
            cursor.Fail(MessageBatchError.ClockWithoutTimestamp);
        }

        long offsetUs = cursor.ReadInt64();
        uint boundUs = cursor.ReadUInt32();
        return new ClientClock(offsetUs, boundUs == Messages.ClientClock.UnknownBound ? null : boundUs);
    }

    /// <summary>Checks the headers and returns the payload behind them.</summary>
    private ReadOnlySpan<byte> SkipHeaders(ReadOnlySpan<byte> encoded, out MessageBatchError error)
    {
        var reader = new MessageHeaderReader(encoded, _headerCount, IsWide);
        while (reader.MoveNext())
        {
            // Each step checks one header; there is nothing else to do with it here.
        }

        error = reader.Error == MessageBatchError.None ? CheckPayload(reader.Rest.Length) : reader.Error;
        return reader.Rest;
    }

    private MessageBatchError CheckPayload(int bytes) =>
        IsPayloadNull && bytes > 0 ? MessageBatchError.TrailingBytes : MessageRules.CheckPayload(bytes);
}

/// <summary>Represents a message to add to a batch. Only the payload is required, and it can be empty.</summary>
public readonly ref struct MessageContent
{
    public MessageField Id { get; init; }

    public MessageField Key { get; init; }

    public MessageField Sender { get; init; }

    public MessageField Recipient { get; init; }

    public MessageField ContentType { get; init; }

    /// <summary>Gets the sender's timestamp in microseconds since the Unix epoch.</summary>
    public long? ClientTimestampUs { get; init; }

    /// <summary>Gets the sender's clock offset. It requires <see cref="ClientTimestampUs"/>.</summary>
    public ClientClock? ClientClock { get; init; }

    public ReadOnlySpan<MessageHeader> Headers { get; init; }

    public MessageField Payload { get; init; }

    /// <summary>
    /// Gets a value indicating whether the key and header values can be binary or null and use the wide limits, and an absent
    /// payload is null rather than empty. Every node of the cluster must support such messages.
    /// </summary>
    public bool TakesBytes { get; init; }
}

/// <summary>
/// Represents a field or payload to write into a batch: either text, which is encoded as UTF-8 directly into the batch, or raw
/// bytes. The default value, or null, is an absent field.
/// </summary>
public readonly ref struct MessageField
{
    private readonly ReadOnlySpan<char> _text;
    private readonly ReadOnlySpan<byte> _bytes;

    public MessageField(ReadOnlySpan<char> text)
    {
        _text = text;
        IsText = true;
        IsPresent = true;
    }

    public MessageField(ReadOnlySpan<byte> bytes)
    {
        _bytes = bytes;
        IsPresent = true;
    }

    /// <summary>Gets a value indicating whether the field has a value, which can be empty.</summary>
    public bool IsPresent { get; }

    public static implicit operator MessageField(string? text) => text is null ? default : new MessageField(text.AsSpan());

    public static implicit operator MessageField(byte[]? bytes) => bytes is null ? default : new MessageField(bytes.AsSpan());

    public static implicit operator MessageField(ReadOnlySpan<char> text) => new(text);

    public static implicit operator MessageField(ReadOnlySpan<byte> bytes) => new(bytes);

    /// <summary>Whether it was given as text.</summary>
    internal bool IsText { get; }

    /// <summary>The value, if it was given as bytes; empty for text.</summary>
    internal ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>Returns the size of the value in bytes, as UTF-8 if it is text.</summary>
    public int MeasureBytes() => IsText ? Encoding.UTF8.GetByteCount(_text) : _bytes.Length;

    /// <summary>Writes exactly <see cref="MeasureBytes"/> bytes. False if the text has half a surrogate pair.</summary>
    internal bool TryWrite(Span<byte> target)
    {
        if (IsText)
        {
            return Utf8.FromUtf16(_text, target, out _, out _, replaceInvalidSequences: false) == OperationStatus.Done;
        }

        _bytes.CopyTo(target);
        return true;
    }
}

/// <summary>Specifies the optional fields of a message, as stored in its flags byte. Fields are encoded in this order.</summary>
[Flags]
public enum MessageFields : byte
{
    None = 0,

    /// <summary>The ID that the sender assigned. A second message with this ID in the same topic is a duplicate.</summary>
    Id = 1,

    /// <summary>The key that related messages share.</summary>
    Key = 2,

    /// <summary>The sender.</summary>
    Sender = 4,

    /// <summary>The recipient.</summary>
    Recipient = 8,

    /// <summary>The media type of the payload.</summary>
    ContentType = 16,

    /// <summary>The sender's timestamp, in microseconds since the Unix epoch.</summary>
    ClientTimestamp = 32,

    /// <summary>The headers.</summary>
    Headers = 64,

    /// <summary>
    /// The sender's clock offset; see <see cref="Messages.ClientClock"/>. It requires the timestamp, and is encoded directly
    /// after it.
    /// </summary>
    ClientClock = 128,
}
