using Wiber.Protocol.Messages;

namespace Wiber.Client.Messages;

/// <summary>
/// The encoding of a message batch: what a client sends, what lies in a log record and what a consumer reads. Little-endian:
/// <code>
///  0 u8 version   1 u8 flags          2 u16 topic bytes   4 u32 partition
///  8 u64 producer id, 0 for none     16 u64 sequence     24 u32 message count
/// 28 topic, ASCII
///    with flag 1, u16 partitions of the topic
///    with flag 4, i32 number from which on all before those of the batch are settled
///    with flag 16, which requires flag 8, u64 witness
///    with flag 8, i64 expected offset; see BatchCondition
///    the messages
/// </code>
/// Flag 1 says that the leader chose the partition, out of as many as it then knew the topic to have. Version 2 has flag 2: the
/// producer counts its messages and not its batches, as those of Kafka do, see <see cref="RecordNumbers"/>; flag 4 only comes with it.
/// The other flags are zero.
/// A message is its length in bytes as a varint, then that many bytes: a flags byte (<see cref="MessageFields"/>), the fields
/// that it names (each a varint length and its bytes; the client timestamp is an i64 of microseconds; directly behind it the
/// client clock is an i64 of microseconds and a u32 of its bound, 0xffffffff if that is not known; headers are a varint count of
/// names and values), and the payload, which is the rest. Varints are LEB128 in their shortest form.
/// Version 2 may also hold wide messages, see <see cref="WideMessage"/>.
/// </summary>
internal static class MessageBatchFormat
{
    public const byte FirstVersion = 1;
    public const byte SecondVersion = 2;
    public const int FlagsOffset = 1;
    public const int TopicBytesOffset = 2;
    public const int PartitionOffset = 4;
    public const int ProducerIdOffset = 8;
    public const int SequenceOffset = 16;
    public const int CountOffset = 24;
    public const int HeaderBytes = 28;
    public const byte ChosenByLeader = 1;
    public const byte NumberedByRecord = 2;
    public const byte SkipsSettled = 4;
    public const byte Conditional = 8;
    public const byte Witnessed = 16;
    public const int PartitionCountBytes = sizeof(ushort);

    /// <summary>Bytes between the topic and the messages.</summary>
    public static int BytesAfterTopic(byte flags) => flags switch
    {
        ChosenByLeader => PartitionCountBytes,
        NumberedByRecord | SkipsSettled => sizeof(int),
        Conditional => sizeof(long),
        Conditional | ChosenByLeader => PartitionCountBytes + sizeof(long),
        Conditional | Witnessed => sizeof(ulong) + sizeof(long),
        Conditional | Witnessed | ChosenByLeader => PartitionCountBytes + sizeof(ulong) + sizeof(long),
        _ => 0,
    };

    /// <summary>A length and a flags byte: no message is smaller.</summary>
    public const int MessageBytesMin = 2;
}

/// <summary>
/// Defines the limits of a message batch. Writers reject data that exceeds them, and readers treat it as corrupt. Text is
/// measured in UTF-8 bytes. The wide limits apply to messages with binary keys or headers; see
/// <see cref="MessageContent.TakesBytes"/>.
/// </summary>
internal static class MessageBatchLimits
{
    public const int TopicCharsMax = 249;
    public const int IdBytesMax = 256;
    public const int KeyBytesMax = 1024;
    public const int WideKeyBytesMax = 64 * 1024;
    public const int SenderBytesMax = 256;
    public const int RecipientBytesMax = 256;
    public const int ContentTypeBytesMax = 128;
    public const int HeadersMax = 64;
    public const int WideHeadersMax = 256;
    public const int HeaderNameBytesMax = 128;
    public const int WideHeaderNameBytesMax = 1024;
    public const int HeaderValueBytesMax = 4096;
    public const int WideHeaderValueBytesMax = 64 * 1024;
    public const int PayloadBytesMax = 1024 * 1024;
    public const int MessagesMax = 10_000;

    /// <summary>The maximum size of an encoded batch, including its header, topic and messages.</summary>
    public const int BatchBytesMax = 8 * 1024 * 1024;
}

/// <summary>Specifies why a message or an encoded batch is invalid.</summary>
public enum MessageBatchError
{
    None = 0,

    /// <summary>The data is shorter than its declared length.</summary>
    Truncated,

    /// <summary>The batch has a version that this build does not support.</summary>
    UnsupportedVersion,

    /// <summary>A reserved bit is set in the batch header.</summary>
    UnsupportedFlags,

    InvalidTopic,
    InvalidPartition,
    NoMessages,
    TooManyMessages,
    BatchTooLarge,

    /// <summary>A length is not a shortest-form varint of at most five bytes.</summary>
    InvalidLength,

    /// <summary>Unexpected data follows the last message.</summary>
    TrailingBytes,

    IdEmpty,
    IdTooLong,
    KeyTooLong,
    SenderTooLong,
    RecipientTooLong,
    ContentTypeTooLong,
    TooManyHeaders,

    /// <summary>The headers flag is set but the header count is zero, which is not the canonical encoding.</summary>
    HeadersEmpty,
    HeaderNameEmpty,
    HeaderNameTooLong,
    HeaderValueTooLong,
    PayloadTooLarge,

    /// <summary>A text field is not valid UTF-8, or a string contains an unpaired surrogate.</summary>
    InvalidText,

    /// <summary>A single-line text field contains a control character.</summary>
    ControlCharacter,

    /// <summary>The sender's timestamp is before the year 1 or after the year 9999.</summary>
    TimestampOutOfRange,

    /// <summary>The message has a clock offset but no timestamp.</summary>
    ClockWithoutTimestamp,

    /// <summary>A version 1 batch contains a message with binary fields.</summary>
    WideMessage,

    /// <summary>A payload or header value is null in a message that does not allow binary fields.</summary>
    NullValue,
}

/// <summary>Represents an error in a batch and its location.</summary>
/// <param name="Error">The error.</param>
/// <param name="Position">The zero-based position of the message, or -1 if the error concerns the whole batch.</param>
internal readonly record struct MessageBatchProblem(MessageBatchError Error, int Position)
{
    /// <summary>The position of an error that concerns the whole batch.</summary>
    public const int WholeBatch = -1;

    /// <summary>Gets a value indicating whether the wide limits apply. See <see cref="MessageContent.TakesBytes"/>.</summary>
    public bool IsWide { get; init; }

    /// <summary>Returns a one-sentence error message for the sender.</summary>
    public override string ToString() => Position == WholeBatch ? Describe(Error) : $"message {Position}: {Describe(Error)}";

    private int Max(int text, int wide) => IsWide ? wide : text;

    private string Describe(MessageBatchError error) => error switch
    {
        MessageBatchError.None => "no problem",
        MessageBatchError.Truncated => "the data is truncated",
        MessageBatchError.UnsupportedVersion =>
            $"unsupported batch version; expected {MessageBatchFormat.FirstVersion} or {MessageBatchFormat.SecondVersion}",
        MessageBatchError.UnsupportedFlags => "a reserved flag is set",
        MessageBatchError.InvalidTopic => $"the topic is not a valid name; {TopicName.Rule}",
        MessageBatchError.InvalidPartition =>
            $"the partition is not between 0 and {int.MaxValue}, or is not less than the partition count in the batch",
        MessageBatchError.NoMessages => "the batch contains no messages",
        MessageBatchError.TooManyMessages =>
            $"the batch contains more than {MessageBatchLimits.MessagesMax} messages; split it into smaller batches",
        MessageBatchError.BatchTooLarge => $"the batch is larger than {MessageBatchLimits.BatchBytesMax} bytes",
        MessageBatchError.InvalidLength => "a length field is not a valid varint",
        MessageBatchError.TrailingBytes => "unexpected data after the last message",
        MessageBatchError.IdEmpty => "the id is empty; omit it to have one generated",
        MessageBatchError.IdTooLong => $"the id is longer than {MessageBatchLimits.IdBytesMax} bytes",
        MessageBatchError.KeyTooLong =>
            $"the key is longer than {Max(MessageBatchLimits.KeyBytesMax, MessageBatchLimits.WideKeyBytesMax)} bytes",
        MessageBatchError.SenderTooLong => $"the sender is longer than {MessageBatchLimits.SenderBytesMax} bytes",
        MessageBatchError.RecipientTooLong => $"the recipient is longer than {MessageBatchLimits.RecipientBytesMax} bytes",
        MessageBatchError.ContentTypeTooLong => $"the content type is longer than {MessageBatchLimits.ContentTypeBytesMax} bytes",
        MessageBatchError.TooManyHeaders =>
            $"there are more than {Max(MessageBatchLimits.HeadersMax, MessageBatchLimits.WideHeadersMax)} headers",
        MessageBatchError.HeadersEmpty => "the headers flag is set, but the header count is zero",
        MessageBatchError.HeaderNameEmpty => "a header has no name",
        MessageBatchError.HeaderNameTooLong =>
            $"a header name is longer than {Max(MessageBatchLimits.HeaderNameBytesMax, MessageBatchLimits.WideHeaderNameBytesMax)} bytes",
        MessageBatchError.HeaderValueTooLong =>
            $"a header value is longer than {Max(MessageBatchLimits.HeaderValueBytesMax, MessageBatchLimits.WideHeaderValueBytesMax)} bytes",
        MessageBatchError.PayloadTooLarge => $"the payload is larger than {MessageBatchLimits.PayloadBytesMax} bytes",
        MessageBatchError.InvalidText => "a text field is not valid Unicode",
        MessageBatchError.TimestampOutOfRange =>
            "the timestamp must be between the years 1 and 9999, both before and after adding the clock offset",
        MessageBatchError.ClockWithoutTimestamp => "a clock offset requires a timestamp",
        MessageBatchError.WideMessage => "binary keys, binary headers and null values require a batch of version 2",
        MessageBatchError.NullValue => "a null payload or header value requires a message that allows binary fields (TakesBytes)",
        MessageBatchError.ControlCharacter =>
            "id, key, sender, recipient, content type and header names must not contain control characters such as line breaks",
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, "unknown message batch error"),
    };
}

/// <summary>Unsigned LEB128 of at most five bytes, for values from 0 to <see cref="int.MaxValue"/>.</summary>
internal static class Varint
{
    private const int BytesMax = 5;

    public static int Measure(int value)
    {
        int bytes = 1;
        for (uint rest = (uint)value >> 7; rest != 0; rest >>= 7)
        {
            bytes++;
        }

        return bytes;
    }

    /// <summary>Writes the value and returns the bytes it took.</summary>
    public static int Write(Span<byte> target, int value)
    {
        int bytes = 0;
        uint rest = (uint)value;
        for (; rest >= 0x80; rest >>= 7)
        {
            target[bytes++] = (byte)(rest | 0x80);
        }

        target[bytes++] = (byte)rest;
        return bytes;
    }

    /// <summary>
    /// Reads a value and moves <paramref name="source"/> behind it. Longer forms than needed are refused: one value, one
    /// encoding.
    /// </summary>
    public static MessageBatchError Read(ref ReadOnlySpan<byte> source, out int value)
    {
        value = 0;
        ulong result = 0;
        int bytes = Math.Min(source.Length, BytesMax);
        for (int position = 0; position < bytes; position++)
        {
            byte next = source[position];
            result |= (ulong)(next & 0x7f) << (7 * position);
            if (next >= 0x80)
            {
                continue;
            }

            if (result > int.MaxValue || (next == 0 && position > 0))
            {
                return MessageBatchError.InvalidLength;
            }

            value = (int)result;
            source = source[(position + 1)..];
            return MessageBatchError.None;
        }

        return source.Length < BytesMax ? MessageBatchError.Truncated : MessageBatchError.InvalidLength;
    }
}
