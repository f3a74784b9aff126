using System.Buffers;
using System.Buffers.Binary;

namespace Wiber.Testing.Requests;

/// <summary>Writes the primitive types of the Kafka protocol. Flexible versions encode lengths as varints.</summary>
internal sealed class KafkaEncoder(bool isFlexible)
{
    private readonly ArrayBufferWriter<byte> _bytes = new();

    public byte[] ToArray() => _bytes.WrittenSpan.ToArray();

    public KafkaEncoder Raw(ReadOnlySpan<byte> bytes)
    {
        _bytes.Write(bytes);
        return this;
    }

    /// <summary>Writes the low <paramref name="size"/> bytes of the value, big-endian.</summary>
    public KafkaEncoder Integer(long value, int size)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, value);
        return Raw(bytes[^size..]);
    }

    public KafkaEncoder Varint(ulong value) =>
        value < 0x80 ? Integer((long)value, 1) : Integer((long)(value & 0x7f) | 0x80, 1).Varint(value >> 7);

    public KafkaEncoder ZigZag(long value) => Varint(unchecked((ulong)((value << 1) ^ (value >> 63))));

    /// <summary>Writes the length of an array; -1 is null.</summary>
    public KafkaEncoder Count(int count) => isFlexible ? Varint((ulong)(count + 1)) : Integer(count, 4);

    /// <summary>Truncates the value to the longest string of the protocol.</summary>
    public KafkaEncoder String(byte[]? value)
    {
        int length = Math.Min(value?.Length ?? -1, short.MaxValue);
        return (isFlexible ? Count(length) : Integer(length, 2)).Raw(value.AsSpan(0, Math.Max(length, 0)));
    }

    public KafkaEncoder Bytes(byte[]? value) => Count(value?.Length ?? -1).Raw(value);
}
