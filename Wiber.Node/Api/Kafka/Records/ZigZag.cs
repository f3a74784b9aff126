using System.Numerics;
using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.Node.Api.Kafka.Records;

/// <summary>
/// The integers in records: seven bits a byte, the lowest first, and 0, -1, 1, -2, 2 ... counted as 0, 1, 2, 3, 4 ..., so that
/// small ones of both signs are short.
/// </summary>
internal static class ZigZag
{
    /// <summary>The most that a number takes.</summary>
    public const int BytesMax = 10;

    private const int BitsPerByte = 7;
    private const byte More = 0x80;

    /// <summary>How many bytes <see cref="Write"/> takes.</summary>
    public static int Measure(long value) => (BitOperations.Log2(Encode(value) | 1) / BitsPerByte) + 1;

    /// <summary>Writes a number and returns the bytes it took.</summary>
    public static int Write(Span<byte> target, long value)
    {
        int bytes = 0;
        ulong rest = Encode(value);
        for (; rest >= More; rest >>= BitsPerByte)
        {
            target[bytes++] = (byte)(rest | More);
        }

        target[bytes++] = (byte)rest;
        return bytes;
    }

    /// <summary>Reads a number of 32 bits and moves <paramref name="position"/> behind it.</summary>
    /// <exception cref="KafkaException">There is none.</exception>
    public static int ReadInt32(ReadOnlySpan<byte> source, ref int position)
    {
        long value = ReadInt64(source, ref position);
        return value == (int)value ? (int)value : throw Invalid();
    }

    /// <summary>Reads a number and moves <paramref name="position"/> behind it.</summary>
    /// <exception cref="KafkaException">There is none.</exception>
    public static long ReadInt64(ReadOnlySpan<byte> source, ref int position)
    {
        ulong encoded = 0;
        for (int shift = 0; shift < BytesMax * BitsPerByte && (uint)position < (uint)source.Length; shift += BitsPerByte)
        {
            byte next = source[position++];
            encoded |= (ulong)(next & ~More) << shift;
            if (next < More)
            {
                return (long)(encoded >> 1) ^ -(long)(encoded & 1);
            }
        }

        throw Invalid();
    }

    private static ulong Encode(long value) => (ulong)((value << 1) ^ (value >> 63));

    private static KafkaException Invalid() =>
        new(KafkaError.InvalidRecord, "a record contains a varint that is truncated or too large");
}
