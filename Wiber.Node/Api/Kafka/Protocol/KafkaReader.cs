using System.Buffers.Binary;
using System.Text;

namespace Wiber.Node.Api.Kafka.Protocol;

/// <summary>
/// Reads the types of the Kafka protocol, one behind the other. Bytes are slices of the input and never copied. Where an encoding
/// has two forms, <c>isFlexible</c> names the newer one, with lengths as varints that are one too high, so that 0 is null.
/// </summary>
/// <remarks>Anybody can send these bytes, so lengths and counts are checked before anything is allocated.</remarks>
internal ref struct KafkaReader(ReadOnlyMemory<byte> input)
{
    /// <summary>
    /// Items of all arrays in a message. A request that names every partition that a cluster may have stays far below.
    /// </summary>
    public const int ItemsMax = 200_000;

    /// <summary>An estimate for a decoded item, which can be encoded in one byte, and for the item of the response that it causes.</summary>
    private const int ItemBytes = 256;

    /// <summary>The estimate for an item covers a string up to this length.</summary>
    private const int ShortStringBytes = 32;

    private readonly ReadOnlyMemory<byte> _input = input;
    private readonly ReadOnlySpan<byte> _span = input.Span;
    private int _position;
    private int _items;

    /// <summary>Is charged for arrays and strings before they are allocated.</summary>
    public IMemoryBudget? Budget { get; init; }

    /// <summary>Bytes that have not been read.</summary>
    public readonly int Left => _span.Length - _position;

    public bool ReadBoolean() => Take(1)[0] != 0;

    public sbyte ReadSByte() => (sbyte)Take(1)[0];

    public short ReadInt16() => BinaryPrimitives.ReadInt16BigEndian(Take(sizeof(short)));

    public int ReadInt32() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)));

    public long ReadInt64() => BinaryPrimitives.ReadInt64BigEndian(Take(sizeof(long)));

    public Guid ReadGuid() => new(Take(16), bigEndian: true);

    public string ReadString(bool isFlexible) => ReadNullableString(isFlexible) ?? throw UnexpectedNull("a string");

    /// <summary>Reads a text. As in Kafka, bytes that are no UTF-8 become replacement characters.</summary>
    public string? ReadNullableString(bool isFlexible)
    {
        int length = isFlexible ? ReadVarintLength() : ReadInt16();
        return length switch
        {
            < 0 => null,
            > short.MaxValue => throw Fault($"a string of {length} bytes exceeds the limit of {short.MaxValue} bytes"),
            _ => Decode(Take(length)),
        };
    }

    public ReadOnlyMemory<byte> ReadBytes(bool isFlexible) => ReadNullableBytes(isFlexible) ?? throw UnexpectedNull("a field");

    public ReadOnlyMemory<byte>? ReadNullableBytes(bool isFlexible)
    {
        int length = isFlexible ? ReadVarintLength() : ReadInt32();
        if (length < 0)
        {
            return null;
        }

        int start = _position;
        Take(length);
        return _input.Slice(start, length);
    }

    /// <summary>Reads how many items an array has.</summary>
    public int ReadCount(bool isFlexible)
    {
        int count = ReadNullableCount(isFlexible);
        return count >= 0 ? count : throw UnexpectedNull("an array");
    }

    /// <summary>Reads how many items an array has; negative if there is no array.</summary>
    public int ReadNullableCount(bool isFlexible)
    {
        int count = isFlexible ? ReadVarintLength() : ReadInt32();
        if (count > Left)
        {
            throw Fault($"an array specifies {count} items, but only {Left} bytes remain");
        }

        if (count > ItemsMax - _items)
        {
            throw Fault($"the message exceeds the limit of {ItemsMax} items");
        }

        if (count > 0)
        {
            _items += count;
            Budget?.Reserve((long)count * ItemBytes);
        }

        return count;
    }

    /// <summary>Reads how many tagged fields follow at the end of a struct.</summary>
    public int ReadTagCount() => ReadVarint();

    /// <summary>Reads the head of a tagged field.</summary>
    /// <returns>Where it ends, for <see cref="EndTag"/>.</returns>
    public int BeginTag(out int tag)
    {
        tag = ReadVarint();
        int length = ReadVarint();
        return length <= Left ? _position + length : throw Fault($"a tagged field specifies {length} bytes, but only {Left} remain");
    }

    /// <summary>Goes behind a tagged field, whatever of it was read.</summary>
    public void EndTag(int end) =>
        _position = _position <= end ? end : throw Fault($"a tagged field extends past its declared end at byte {end}");

    /// <summary>Goes behind the tagged fields of a struct for which none are known.</summary>
    public void SkipTags()
    {
        for (int left = ReadTagCount(); left > 0; left--)
        {
            EndTag(BeginTag(out _));
        }
    }

    private readonly string Decode(ReadOnlySpan<byte> text)
    {
        if (text.Length > ShortStringBytes)
        {
            Budget?.Reserve(text.Length * sizeof(char));
        }

        return Encoding.UTF8.GetString(text);
    }

    private int ReadVarintLength() => ReadVarint(isOneTooHigh: true);

    /// <summary>Reads an unsigned number, 7 bits a byte, the lowest first.</summary>
    private int ReadVarint(bool isOneTooHigh = false)
    {
        uint value = 0;
        for (int shift = 0; shift < 35; shift += 7)
        {
            byte next = Take(1)[0];
            value |= (uint)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                long number = isOneTooHigh ? (long)value - 1 : value;
                return number <= int.MaxValue ? (int)number : throw Fault($"the length or number {number} is out of range");
            }
        }

        throw Fault("a varint is longer than 5 bytes");
    }

    private ReadOnlySpan<byte> Take(int count)
    {
        if ((uint)count > (uint)Left)
        {
            throw Fault($"{count} bytes are needed, but only {Left} remain");
        }

        ReadOnlySpan<byte> taken = _span.Slice(_position, count);
        _position += count;
        return taken;
    }

    private readonly KafkaFormatException UnexpectedNull(string what) => Fault($"{what} must not be null");

    private readonly KafkaFormatException Fault(string what) => new($"at byte {_position} of {_span.Length}: {what}");
}

/// <summary>Accounts for the memory that decoding a request takes beyond the request's own bytes.</summary>
internal interface IMemoryBudget
{
    /// <summary>The most that this request could still reserve if no other request held anything.</summary>
    public long BytesLeft { get; }

    /// <summary>Reserves memory until the response is sent.</summary>
    /// <exception cref="KafkaException">The node's limit is reached.</exception>
    public void Reserve(long bytes);
}

/// <summary>Bytes that are no message of the Kafka protocol; the text says where and why.</summary>
internal sealed class KafkaFormatException(string message) : Exception(message)
{
    public static void ThrowUnlessBetween(short version, short min, short max)
    {
        if (version < min || version > max)
        {
            throw new KafkaFormatException(
                $"version {version} of this Kafka request is not supported; supported versions are {min} to {max}");
        }
    }
}
