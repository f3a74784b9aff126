using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using System.Text.Unicode;
using Wiber.Client.Messages;

namespace Wiber.Node.Api.Kafka.Protocol;

/// <summary>
/// Writes the types of the Kafka protocol into one buffer that grows as needed and can be used again. For <c>isFlexible</c> see
/// <see cref="KafkaReader"/>. Not for use by several threads at once.
/// </summary>
internal sealed class KafkaWriter(int capacityBytes = 1024)
{
    private const short ApiVersionsKey = 18;

    private readonly List<(int Position, ReadOnlyMemory<byte> Bytes)> _referred = [];
    private byte[] _buffer = new byte[capacityBytes];
    private int _end;
    private int _frameStart;
    private int _frameReferredBytes;

    /// <summary>
    /// From this length on <see cref="WriteBytes"/> does not copy what it is given, which must stay as it is as long as the answer.
    /// </summary>
    public int ReferredBytesMin { get; init; } = int.MaxValue;

    /// <summary>
    /// All that was written since the last <see cref="Clear"/>, but for what was not copied. Valid until the writer is used again.
    /// </summary>
    public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, _end);

    /// <summary>The first error that the answer being written has, or <see cref="KafkaError.None"/>.</summary>
    public KafkaError Error { get; private set; }

    /// <summary>Forgets what was written and keeps the buffer.</summary>
    public void Clear()
    {
        _end = 0;
        _referred.Clear();
    }

    /// <summary>Gives all that was written since the last <see cref="Clear"/>, in order and in pieces of so many bytes at most.</summary>
    public List<ReadOnlyMemory<byte>> Cut(int pieceBytesMax)
    {
        var pieces = new List<ReadOnlyMemory<byte>>();
        int start = 0;
        foreach ((int position, ReadOnlyMemory<byte> bytes) in _referred)
        {
            Add(_buffer.AsMemory(start, position - start));
            Add(bytes);
            start = position;
        }

        Add(_buffer.AsMemory(start, _end - start));
        return pieces;

        void Add(ReadOnlyMemory<byte> rest)
        {
            while (!rest.IsEmpty)
            {
                int bytes = Math.Min(rest.Length, pieceBytesMax);
                pieces.Add(rest[..bytes]);
                rest = rest[bytes..];
            }
        }
    }

    /// <summary>Begins the frame of an answer: its size, which <see cref="EndResponse"/> fills in, and its header.</summary>
    public void BeginResponse(short apiKey, short version, int correlationId)
    {
        _frameStart = _end;
        _frameReferredBytes = 0;
        Error = KafkaError.None;
        WriteInt32(0);
        WriteInt32(correlationId);

        // Clients read the answer that tells them the versions before they know what the node speaks.
        if (apiKey != ApiVersionsKey && KafkaApis.IsFlexible(apiKey, version))
        {
            WriteNoTags();
        }
    }

    /// <summary>Ends the frame that was begun last.</summary>
    public void EndResponse() =>
        BinaryPrimitives.WriteInt32BigEndian(_buffer.AsSpan(_frameStart), _end - _frameStart - sizeof(int) + _frameReferredBytes);

    public void WriteBoolean(bool value) => Take(1)[0] = value ? (byte)1 : (byte)0;

    public void WriteSByte(sbyte value) => Take(1)[0] = (byte)value;

    public void WriteInt16(short value) => BinaryPrimitives.WriteInt16BigEndian(Take(sizeof(short)), value);

    public void WriteErrorCode(short code)
    {
        Error = Error == KafkaError.None ? (KafkaError)code : Error;
        WriteInt16(code);
    }

    public void WriteInt32(int value) => BinaryPrimitives.WriteInt32BigEndian(Take(sizeof(int)), value);

    public void WriteInt64(long value) => BinaryPrimitives.WriteInt64BigEndian(Take(sizeof(long)), value);

    public void WriteGuid(Guid value) => value.TryWriteBytes(Take(16), bigEndian: true, out _);

    /// <summary>
    /// Truncates a string that exceeds the protocol's limit. A response can echo one: each invalid byte of a name in the request became
    /// a replacement character of three bytes.
    /// </summary>
    public void WriteString(string? value, bool isFlexible)
    {
        int length = value is null ? -1 : Encoding.UTF8.GetByteCount(value);
        if (length > short.MaxValue)
        {
            Utf8.FromUtf16(value, new byte[short.MaxValue], out int chars, out length);
            value = value![..chars];
        }

        if (isFlexible)
        {
            WriteVarint(length + 1);
        }
        else
        {
            WriteInt16((short)length);
        }

        if (length > 0)
        {
            Encoding.UTF8.GetBytes(value, Take(length));
        }
    }

    public void WriteBytes(ReadOnlyMemory<byte>? value, bool isFlexible)
    {
        WriteCount(value?.Length ?? -1, isFlexible);
        if (value?.Length >= ReferredBytesMin)
        {
            _referred.Add((_end, value.Value));
            _frameReferredBytes += value.Value.Length;
        }
        else if (value is { Length: > 0 } bytes)
        {
            bytes.Span.CopyTo(Take(bytes.Length));
        }
    }

    /// <summary>Writes how many items, or bytes, follow; -1 for null.</summary>
    public void WriteCount(int count, bool isFlexible)
    {
        if (isFlexible)
        {
            WriteVarint(count + 1);
        }
        else
        {
            WriteInt32(count);
        }
    }

    /// <summary>Ends a struct that has no tagged fields.</summary>
    public void WriteNoTags() => Take(1)[0] = 0;

    /// <summary>Begins the tagged fields at the end of a struct.</summary>
    /// <returns>Where they are counted, for <see cref="BeginTag"/>.</returns>
    public int BeginTags()
    {
        WriteNoTags();
        return _end - 1;
    }

    /// <summary>Begins a tagged field. They must come in the order of their numbers.</summary>
    /// <returns>Where it begins, for <see cref="EndTag"/>.</returns>
    public int BeginTag(int tags, int tag)
    {
        _buffer[tags]++;
        WriteVarint(tag);
        Take(1);
        return _end;
    }

    /// <summary>Puts its size in front of a tagged field, which moves if one byte is too short for it.</summary>
    public void EndTag(int start)
    {
        int length = _end - start;
        int sizeBytes = VarintBytes(length);
        if (sizeBytes > 1)
        {
            Take(sizeBytes - 1);
            _buffer.AsSpan(start, length).CopyTo(_buffer.AsSpan(start + sizeBytes - 1));
        }

        Varint.Write(_buffer.AsSpan(start - 1), length);
    }

    private void WriteVarint(int value) => Varint.Write(Take(VarintBytes(value)), value);

    private static int VarintBytes(int value) => (BitOperations.Log2((uint)value | 1) / 7) + 1;

    private Span<byte> Take(int count)
    {
        int start = _end;
        int end = checked(start + count);
        if (end > _buffer.Length)
        {
            Array.Resize(ref _buffer, (int)Math.Clamp(_buffer.Length * 2L, end, Array.MaxLength));
        }

        _end = end;
        return _buffer.AsSpan(start, count);
    }
}
