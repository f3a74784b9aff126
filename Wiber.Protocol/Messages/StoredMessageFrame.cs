using System.Buffers.Binary;
using System.Globalization;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>
/// Represents a stored message and its position in a response of type <see cref="MediaType"/>, which is cheaper than JSON
/// because messages are not decoded. The response consists of the <see cref="Mark"/> byte, a u32 length, the JSON response of
/// that length without its messages, and one frame per message. The frame layout is little-endian:
/// <code>
///  0 u32 bytes of the message   4 u32 partition       8 i64 offset
/// 16 i64 timestampUs           24 u64 hybrid time    32 u64 term
/// 40 u64 log index             48 u32 position       52 u16 clock bound (see <see cref="Wiber.Client.Messages.ClockBound"/>)
/// 54 the message, as <see cref="MessageView"/> reads it
/// </code>
/// If the media type in <c>Accept</c> has the parameter <c>runs</c>, a node may start with <see cref="Mark"/> + 1 and put a varint
/// before each message: 0 if a frame follows, or the size of a message without a frame header. Such a message is the next one of
/// the previous message's batch, so its offset, hybrid time and position are higher by one.
/// </summary>
internal readonly ref struct StoredMessageFrame
{
    /// <summary>The <c>Accept</c> value of a reader that supports this format.</summary>
    public const string MediaType = "application/vnd.wiber.messages";

    /// <summary>The first byte of a response, which cannot start a JSON document.</summary>
    public const byte Mark = 1;

    /// <summary>The size of the mark and length that precede the JSON document.</summary>
    public const int MarkBytes = 1 + sizeof(int);

    /// <summary>The size of the header that precedes each message.</summary>
    public const int HeaderBytes = 54;

    private const int HybridCountBits = 12;

    /// <summary>Gets the size of the encoded message.</summary>
    public required int MessageBytes { get; init; }

    /// <summary>Gets the zero-based partition.</summary>
    public required int Partition { get; init; }

    /// <summary>Gets the offset within the partition.</summary>
    public required long Offset { get; init; }

    /// <summary>Gets the time at which the leader accepted the message, in microseconds since the Unix epoch.</summary>
    public required long TimestampUs { get; init; }

    /// <summary>Gets the hybrid logical clock value of the message.</summary>
    public required ulong HybridTime { get; init; }

    /// <summary>Gets the term of the leader that accepted the message.</summary>
    public required ulong Term { get; init; }

    /// <summary>Gets the index of the log entry that contains the message.</summary>
    public required ulong LogIndex { get; init; }

    /// <summary>Gets the position of the message in that entry.</summary>
    public required int Position { get; init; }

    /// <summary>Gets the encoded error bound of the leader's clock.</summary>
    public required ushort ClockBound { get; init; }

    /// <summary>Formats a hybrid logical clock value as "microseconds.count", which sorts in time order.</summary>
    public static string ToText(ulong hybridTime) => string.Create(
        CultureInfo.InvariantCulture, $"{hybridTime >> HybridCountBits}.{hybridTime & ((1UL << HybridCountBits) - 1):D4}");

    /// <summary>Reads a frame header.</summary>
    /// <param name="source">The source, at least <see cref="HeaderBytes"/> long.</param>
    public static StoredMessageFrame Read(ReadOnlySpan<byte> source) => new()
    {
        MessageBytes = BinaryPrimitives.ReadInt32LittleEndian(source),
        Partition = BinaryPrimitives.ReadInt32LittleEndian(source[4..]),
        Offset = BinaryPrimitives.ReadInt64LittleEndian(source[8..]),
        TimestampUs = BinaryPrimitives.ReadInt64LittleEndian(source[16..]),
        HybridTime = BinaryPrimitives.ReadUInt64LittleEndian(source[24..]),
        Term = BinaryPrimitives.ReadUInt64LittleEndian(source[32..]),
        LogIndex = BinaryPrimitives.ReadUInt64LittleEndian(source[40..]),
        Position = BinaryPrimitives.ReadInt32LittleEndian(source[48..]),
        ClockBound = BinaryPrimitives.ReadUInt16LittleEndian(source[52..]),
    };

    /// <summary>Writes the frame header.</summary>
    /// <param name="target">The destination, at least <see cref="HeaderBytes"/> long.</param>
    public void Write(Span<byte> target)
    {
        BinaryPrimitives.WriteInt32LittleEndian(target, MessageBytes);
        BinaryPrimitives.WriteInt32LittleEndian(target[4..], Partition);
        BinaryPrimitives.WriteInt64LittleEndian(target[8..], Offset);
        BinaryPrimitives.WriteInt64LittleEndian(target[16..], TimestampUs);
        BinaryPrimitives.WriteUInt64LittleEndian(target[24..], HybridTime);
        BinaryPrimitives.WriteUInt64LittleEndian(target[32..], Term);
        BinaryPrimitives.WriteUInt64LittleEndian(target[40..], LogIndex);
        BinaryPrimitives.WriteInt32LittleEndian(target[48..], Position);
        BinaryPrimitives.WriteUInt16LittleEndian(target[52..], ClockBound);
    }
}
