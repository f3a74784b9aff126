using System.Buffers.Binary;
using System.Text;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker;

/// <summary>
/// Writes the fields of a command, little-endian, one behind the other; text as its UTF-8 length in two bytes and the bytes. Or
/// it only counts, so that what is written and how long it is are said in one place.
/// </summary>
internal ref struct FieldWriter(Span<byte> target)
{
    private readonly Span<byte> _target = target;
    private bool _isCounting;

    /// <summary>Bytes so far.</summary>
    public int Bytes { get; private set; }

    public delegate void Writing(ref FieldWriter writer);

    public static byte[] Encode(Writing write)
    {
        FieldWriter counter = Counting();
        write(ref counter);
        var bytes = new byte[counter.Bytes];
        var writer = new FieldWriter(bytes);
        write(ref writer);
        return bytes;
    }

    /// <summary>A writer that writes nothing.</summary>
    public static FieldWriter Counting() => new([]) { _isCounting = true };

    /// <summary>How long a text is, without its length.</summary>
    public static int TextBytes(string text) => Encoding.UTF8.GetByteCount(text);

    /// <summary>Whether free text is a valid field. SQLite truncates text at a zero byte.</summary>
    public static bool IsText(string text, int bytesMax) =>
        TextBytes(text) <= bytesMax && !text.Contains('\0', StringComparison.Ordinal);

    public void Write(byte value)
    {
        if (TryAdvance(sizeof(byte), out Span<byte> place))
        {
            place[0] = value;
        }
    }

    public void Write(int value)
    {
        if (TryAdvance(sizeof(int), out Span<byte> place))
        {
            BinaryPrimitives.WriteInt32LittleEndian(place, value);
        }
    }

    public void Write(long value)
    {
        if (TryAdvance(sizeof(long), out Span<byte> place))
        {
            BinaryPrimitives.WriteInt64LittleEndian(place, value);
        }
    }

    /// <summary>Bytes behind their number in four bytes.</summary>
    public void Write(ReadOnlySpan<byte> value)
    {
        Write(value.Length);
        WriteRaw(value);
    }

    public void WriteRaw(scoped ReadOnlySpan<byte> value)
    {
        if (TryAdvance(value.Length, out Span<byte> place))
        {
            value.CopyTo(place);
        }
    }

    public void Write(LogIndex value) => Write(unchecked((long)value.Value));

    public void Write(string value)
    {
        int bytes = TextBytes(value);
        if (TryAdvance(sizeof(ushort), out Span<byte> length))
        {
            BinaryPrimitives.WriteUInt16LittleEndian(length, checked((ushort)bytes));
        }

        if (TryAdvance(bytes, out Span<byte> place))
        {
            Encoding.UTF8.GetBytes(value, place);
        }
    }

    public void WritePartitions(IReadOnlyList<TopicPartition> partitions)
    {
        Write(partitions.Count);
        foreach (TopicPartition partition in partitions)
        {
            Write(partition.Topic);
            Write(partition.Partition);
        }
    }

    public void WriteNames(IReadOnlyList<string> names)
    {
        Write(names.Count);
        foreach (string name in names)
        {
            Write(name);
        }
    }

    private bool TryAdvance(int bytes, out Span<byte> place)
    {
        place = _isCounting ? default : _target.Slice(Bytes, bytes);
        Bytes += bytes;
        return !_isCounting;
    }
}
