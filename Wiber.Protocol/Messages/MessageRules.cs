using System.Buffers;
using System.Text.Unicode;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>The limits of single fields, in one place for the writer, the reader and the validator.</summary>
internal static class MessageRules
{
    /// <summary>The year 1.</summary>
    private const long TimestampUsMin = -62_135_596_800_000_000;

    /// <summary>The end of the year 9999.</summary>
    private const long TimestampUsMax = 253_402_300_799_999_999;

    private const byte Delete = 0x7f;
    private const byte C1Lead = 0xc2;
    private const byte C1TrailMax = 0x9f;

    public static MessageBatchError CheckLength(MessageFields field, int bytes, bool isWide) => field switch
    {
        MessageFields.Id when bytes == 0 => MessageBatchError.IdEmpty,
        MessageFields.Id when bytes > MessageBatchLimits.IdBytesMax => MessageBatchError.IdTooLong,
        MessageFields.Key when bytes > (isWide ? MessageBatchLimits.WideKeyBytesMax : MessageBatchLimits.KeyBytesMax) =>
            MessageBatchError.KeyTooLong,
        MessageFields.Sender when bytes > MessageBatchLimits.SenderBytesMax => MessageBatchError.SenderTooLong,
        MessageFields.Recipient when bytes > MessageBatchLimits.RecipientBytesMax => MessageBatchError.RecipientTooLong,
        MessageFields.ContentType when bytes > MessageBatchLimits.ContentTypeBytesMax => MessageBatchError.ContentTypeTooLong,
        _ => MessageBatchError.None,
    };

    public static MessageBatchError CheckHeaderCount(int count, bool isWide) =>
        count > (isWide ? MessageBatchLimits.WideHeadersMax : MessageBatchLimits.HeadersMax)
            ? MessageBatchError.TooManyHeaders
            : MessageBatchError.None;

    public static MessageBatchError CheckHeaderLengths(int nameBytes, int valueBytes, bool isWide)
    {
        int nameBytesMax = isWide ? MessageBatchLimits.WideHeaderNameBytesMax : MessageBatchLimits.HeaderNameBytesMax;
        int valueBytesMax = isWide ? MessageBatchLimits.WideHeaderValueBytesMax : MessageBatchLimits.HeaderValueBytesMax;
        return nameBytes == 0 ? MessageBatchError.HeaderNameEmpty
            : nameBytes > nameBytesMax ? MessageBatchError.HeaderNameTooLong
            : valueBytes > valueBytesMax ? MessageBatchError.HeaderValueTooLong
            : MessageBatchError.None;
    }

    public static MessageBatchError CheckPayload(int bytes) =>
        bytes > MessageBatchLimits.PayloadBytesMax ? MessageBatchError.PayloadTooLarge : MessageBatchError.None;

    /// <summary>
    /// Checks the text of every field; lengths were checked when the message was parsed. Keys and header values of wide messages are no
    /// text.
    /// </summary>
    public static MessageBatchError CheckText(in MessageView message)
    {
        MessageBatchError error = CheckLine(message.Id);
        error = error == MessageBatchError.None && !message.IsWide ? CheckLine(message.Key) : error;
        error = error == MessageBatchError.None ? CheckLine(message.Sender) : error;
        error = error == MessageBatchError.None ? CheckLine(message.Recipient) : error;
        error = error == MessageBatchError.None ? CheckLine(message.ContentType) : error;
        MessageHeaderReader headers = message.Headers;
        while (error == MessageBatchError.None && headers.MoveNext())
        {
            error = CheckLine(headers.Name);
            if (error == MessageBatchError.None && !message.IsWide && !Utf8.IsValid(headers.Value))
            {
                error = MessageBatchError.InvalidText;
            }
        }

        return error == MessageBatchError.None && !IsTimeRight(message) ? MessageBatchError.TimestampOutOfRange : error;
    }

    /// <summary>Whether microseconds since 1970 are a time that programs can have.</summary>
    public static bool IsTime(long timestampUs) => timestampUs is >= TimestampUsMin and <= TimestampUsMax;

    /// <summary>The sender's time and the corrected one must be times; their sum may not even be a number.</summary>
    public static bool IsTimeRight(in MessageView message)
    {
        long offsetUs = message.ClientClock?.OffsetUs ?? 0;
        return message.ClientTimestampUs is not { } timeUs
            || (IsTime(timeUs)
                && offsetUs >= TimestampUsMin - timeUs
                && offsetUs <= TimestampUsMax - timeUs);
    }

    /// <summary>Whether it is one line of plain text.</summary>
    public static MessageBatchError CheckLine(ReadOnlySpan<byte> text)
    {
        if (text.IsEmpty)
        {
            return MessageBatchError.None;
        }

        if (text.IndexOfAnyInRange((byte)0, (byte)0x1f) >= 0 || text.Contains(Delete))
        {
            return MessageBatchError.ControlCharacter;
        }

        if (!Utf8.IsValid(text))
        {
            return MessageBatchError.InvalidText;
        }

        return HasC1Control(text) ? MessageBatchError.ControlCharacter : MessageBatchError.None;
    }

    /// <summary>U+0080 to U+009F, in UTF-8 the bytes c2 80 to c2 9f: terminals act on them too.</summary>
    private static bool HasC1Control(ReadOnlySpan<byte> text)
    {
        for (int lead = text.IndexOf(C1Lead); lead >= 0; lead = text.IndexOf(C1Lead))
        {
            if (text[lead + 1] <= C1TrailMax)
            {
                return true;
            }

            text = text[(lead + 2)..];
        }

        return false;
    }
}

/// <summary>
/// Validates topic names. A valid name is safe in a URL and a log line and, except for the colons in names such as
/// <c>dm:a:b</c>, as a file name.
/// </summary>
internal static class TopicName
{
    /// <summary>The topic in which mirrors store their checkpoints. It is created automatically, and is never mirrored.</summary>
    public const string MirrorCheckpoints = "wiber.mirror";

    /// <summary>The naming rule, for use in error messages.</summary>
    public const string Rule = "a topic name has 1 to 249 characters out of A-Z a-z 0-9 . _ : - and is neither '.' nor '..'";

    private const int ShownCharsMax = 64;

    private static readonly SearchValues<char> AllowedChars =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._:-");

    private static readonly SearchValues<byte> AllowedBytes =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._:-"u8);

    /// <summary>Determines whether a topic name is valid. If not, <paramref name="problem"/> describes the error.</summary>
    public static bool TryValidate(string name, out string problem)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (name.Length == 0)
        {
            problem = $"the topic name is empty; {Rule}";
            return false;
        }

        if (name.Length > MessageBatchLimits.TopicCharsMax)
        {
            problem = $"the topic name has {name.Length} characters; {Rule}";
            return false;
        }

        int bad = name.AsSpan().IndexOfAnyExcept(AllowedChars);
        if (bad >= 0)
        {
            problem = $"the topic name {Show(name)} has {ShowChar(name[bad])} at position {bad + 1}; {Rule}";
            return false;
        }

        if (name is "." or "..")
        {
            problem = $"the topic name '{name}' is reserved; {Rule}";
            return false;
        }

        problem = "";
        return true;
    }

    /// <summary>Determines whether an encoded topic name is valid.</summary>
    public static bool IsValid(ReadOnlySpan<byte> name) =>
        name.Length is > 0 and <= MessageBatchLimits.TopicCharsMax
        && name.IndexOfAnyExcept(AllowedBytes) < 0
        && !name.SequenceEqual("."u8)
        && !name.SequenceEqual(".."u8);

    private static string Show(string name)
    {
        // The name comes from outside: control characters in it must not reach a terminal or a log line.
        string shown = string.Concat(name.Take(ShownCharsMax).Select(character => char.IsControl(character) ? '?' : character));
        return name.Length > ShownCharsMax ? $"'{shown}...'" : $"'{shown}'";
    }

    private static string ShowChar(char character) =>
        character is > ' ' and < '\u007f' ? $"'{character}'" : $"the character U+{(int)character:X4}";
}
