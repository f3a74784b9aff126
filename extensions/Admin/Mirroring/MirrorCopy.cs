using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Admin.Mirroring;

/// <summary>Creates, recognizes and compares the copies of messages.</summary>
internal static class MirrorCopy
{
    /// <summary>
    /// The header with the comma-separated tags of the partitions that a copy came through, the original's first.
    /// </summary>
    public const string PathHeader = "wiber-mirror-path";

    private const int TagBytes = 6;

    /// <summary>The length of 16 tags with their separators.</summary>
    private const int PathCharsMax = 16 * ((2 * TagBytes) + 1);

    /// <summary>
    /// Returns the copy to publish. A Kafka cluster may hold an id several times, and Wiber would store only one of those
    /// messages, so an id from Kafka stays a header.
    /// </summary>
    public static OutgoingMessage Of(Message message, CopyMark? mark, string tag, bool isFromKafka)
    {
        string? ownId = message.HasOwnId ? message.Id : null;
        IReadOnlyList<MessageHeader> original = message.ReadHeaders();
        var headers = new List<MessageHeader>(original.Count + 3);
        for (int i = 0; i < original.Count; i++)
        {
            if (!IsMark(original[i]))
            {
                headers.Add(original[i]);
            }
        }

        if (ownId is not null && isFromKafka)
        {
            headers.Add(new MessageHeader(OwnHeaders.Id, ownId));
        }

        headers.Add(new MessageHeader(PathHeader, mark is { Path.Length: > 0 and < PathCharsMax } ? $"{mark.Path},{tag}" : tag));
        headers.Add(new MessageHeader(OwnHeaders.MirrorOffset, message.Offset.ToString(CultureInfo.InvariantCulture)));
        return new OutgoingMessage
        {
            Payload = message.IsPayloadNull ? default : message.GetStoredPayload(),
            IsPayloadNull = message.IsPayloadNull,
            ContentType = message.ContentType,
            Id = isFromKafka ? null : ownId,
            Key = message.Key,
            KeyBytes = message.KeyBytes,
            Sender = message.Sender,
            Recipient = message.Recipient,
            HeaderList = headers,
            Timestamp = message.ClientTimestamp ?? message.Timestamp,
            Clock = message.GetClock(),
            IsCopy = true,
            KeepFirst = true,
        };
    }

    /// <summary>
    /// Reads the mirror's headers, or returns null if the message is not a copy. A mirror writes them last, so a message with
    /// later headers, such as a dead letter, has only inherited them.
    /// </summary>
    public static CopyMark? FindMark(Message message)
    {
        IReadOnlyList<MessageHeader> headers = message.ReadHeaders();
        int last = headers.Count - 1;
        while (last >= 0
            && headers[last].Name is OwnHeaders.Id or OwnHeaders.Sender or OwnHeaders.Recipient or OwnHeaders.ContentType)
        {
            last--;
        }

        return last >= 0 && headers[last].Name == OwnHeaders.MirrorOffset
            && long.TryParse(headers[last].FindText(), NumberStyles.None, CultureInfo.InvariantCulture, out long offset)
            && offset < long.MaxValue
            ? new CopyMark(last > 0 && headers[last - 1].Name == PathHeader ? headers[last - 1].FindText() ?? "" : "", offset)
            : null;
    }

    /// <summary>Returns a hash that a message and its copy have in common.</summary>
    public static string Fingerprint(Message message)
    {
        var content = new ArrayBufferWriter<byte>();
        WriteContent(content, message);
        return Convert.ToHexString(SHA256.HashData(content.WrittenSpan), 0, sizeof(long));
    }

    public static string ShortHash(string text) =>
        Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, TagBytes);

    /// <summary>Returns a hash of a message's key, whether it is text or binary.</summary>
    public static Guid KeyOf(Message message) =>
        new(SHA256.HashData((message.KeyBytes ?? Bytes(message.Key) ?? default).Span).AsSpan(0, 16));

    /// <summary>Writes all that a message and its copy must have in common.</summary>
    public static void WriteContent(IBufferWriter<byte> target, Message message)
    {
        Write(target, message.KeyBytes ?? Bytes(message.Key));
        Write(target, message.IsPayloadNull ? null : message.GetStoredPayload());
        BinaryPrimitives.WriteInt64LittleEndian(
            target.GetSpan(sizeof(long)), (message.ClientTimestamp ?? message.Timestamp)?.ToUnixTimeMilliseconds() ?? 0);
        target.Advance(sizeof(long));
        string? headerId = null;
        IReadOnlyList<MessageHeader> headers = message.ReadHeaders();
        for (int i = 0; i < headers.Count; i++)
        {
            MessageHeader header = headers[i];
            if (header.Name == OwnHeaders.Id)
            {
                headerId = header.FindText();
            }
            else if (!IsMark(header))
            {
                Write(target, Bytes(header.Name));
                Write(target, header.IsNull ? null : header.Bytes ?? Bytes(header.Value));
            }
        }

        Write(target, Bytes(message.HasOwnId ? message.Id : headerId));
        Write(target, Bytes(message.Sender));
        Write(target, Bytes(message.Recipient));
        Write(target, Bytes(message.ContentType));
    }

    private static bool IsMark(MessageHeader header) => header.Name is OwnHeaders.MirrorOffset or PathHeader;

    private static ReadOnlyMemory<byte>? Bytes(string? text) => text is null ? null : Encoding.UTF8.GetBytes(text);

    private static void Write(IBufferWriter<byte> target, ReadOnlyMemory<byte>? value)
    {
        BinaryPrimitives.WriteInt32LittleEndian(target.GetSpan(sizeof(int)), value?.Length ?? -1);
        target.Advance(sizeof(int));
        target.Write((value ?? default).Span);
    }
}

/// <summary>The mirror's headers on a copy.</summary>
/// <param name="Path">The <see cref="MirrorCopy.PathHeader"/>; empty on a copy by release 0.2.0.</param>
/// <param name="Offset">The <see cref="OwnHeaders.MirrorOffset"/>.</param>
internal sealed record CopyMark(string Path, long Offset);
