using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Messages;

/// <summary>
/// Reads an encoded batch without copying. For any input, reading yields a message, the end or a specific error, in time
/// bounded by the input size. IDs, names and payloads are slices of the body.
/// <code>
/// if (!MessageBatchReader.TryOpen(body, out var batch, out var error)) ...
/// while (batch.MoveNext()) Use(batch.Current);
/// if (batch.Error != MessageBatchError.None) ...
/// </code>
/// </summary>
internal ref struct MessageBatchReader
{
    private readonly ReadOnlySpan<byte> _body;
    private FieldCursor _cursor;
    private MessageView _current;

    private MessageBatchReader(ReadOnlySpan<byte> body, ReadOnlySpan<byte> topic, int partition, int chosenOutOf, int count)
    {
        _body = body;
        Topic = topic;
        Partition = partition;
        ChosenOutOf = chosenOutOf;
        Count = count;
        ProducerId = BinaryPrimitives.ReadUInt64LittleEndian(body[MessageBatchFormat.ProducerIdOffset..]);
        Sequence = BinaryPrimitives.ReadUInt64LittleEndian(body[MessageBatchFormat.SequenceOffset..]);
        Version = body[0];
        int afterTopicBytes = MessageBatchFormat.BytesAfterTopic(body[MessageBatchFormat.FlagsOffset]);
        _cursor = new FieldCursor(body[(MessageBatchFormat.HeaderBytes + topic.Length + afterTopicBytes)..]);
    }

    /// <summary>Gets the format version: 1, or 2 if messages can have binary fields.</summary>
    public int Version { get; }

    /// <summary>Gets the validated topic name, in ASCII.</summary>
    public ReadOnlySpan<byte> Topic { get; }

    public int Partition { get; }

    /// <summary>
    /// Gets the partition count from which the leader chose <see cref="Partition"/>, or 0 if the client chose it. If the leader
    /// chose, the producer ID and sequence number identify a topic-wide request that this batch is part of.
    /// </summary>
    public int ChosenOutOf { get; }

    /// <summary>Gets the producer ID that, with <see cref="Sequence"/>, deduplicates retries, or 0 for none.</summary>
    public ulong ProducerId { get; }

    /// <summary>Gets the producer's sequence number for this batch.</summary>
    public ulong Sequence { get; }

    /// <summary>Gets the Kafka-style per-message sequence numbers, or null if the producer does not use them.</summary>
    public readonly RecordNumbers? Numbers => _body[MessageBatchFormat.FlagsOffset] switch
    {
        MessageBatchFormat.NumberedByRecord => RecordNumbers.Of(ProducerId, Sequence, settledFrom: null),
        MessageBatchFormat.NumberedByRecord | MessageBatchFormat.SkipsSettled => RecordNumbers.Of(
            ProducerId,
            Sequence,
            BinaryPrimitives.ReadInt32LittleEndian(_body[(MessageBatchFormat.HeaderBytes + Topic.Length)..])),
        _ => null,
    };

    /// <summary>Gets the message count declared in the header, from 1 to <see cref="MessageBatchLimits.MessagesMax"/>.</summary>
    public int Count { get; }

    /// <summary>Gets the zero-based position of <see cref="Current"/>, or -1 before the first message.</summary>
    public int Position { get; private set; } = -1;

    /// <summary>Gets the message that <see cref="MoveNext"/> advanced to.</summary>
    public readonly MessageView Current => _current;

    /// <summary>
    /// Gets the range of the body that holds the message at <see cref="Position"/>, excluding its length prefix.
    /// </summary>
    public Range CurrentRange { get; private set; }

    /// <summary>See <see cref="BatchCondition"/>.</summary>
    internal readonly long? ExpectedOffset => BatchCondition.Find(_body);

    /// <inheritdoc cref="BatchCondition.FindWitness"/>
    internal readonly ulong? Witness => BatchCondition.FindWitness(_body);

    internal readonly ReadOnlySpan<byte> CurrentBytes => _body[CurrentRange];

    /// <summary>
    /// Gets the error that stopped <see cref="MoveNext"/> or <see cref="Skip"/>, or <c>None</c> at the regular end of the
    /// batch.
    /// </summary>
    public MessageBatchError Error { get; private set; }

    /// <summary>Tries to read and validate the batch header and topic.</summary>
    public static bool TryOpen(ReadOnlySpan<byte> body, out MessageBatchReader reader, out MessageBatchError error)
    {
        reader = default;
        error = CheckHeader(body, out ReadOnlySpan<byte> topic, out uint partition, out int chosenOutOf, out uint count);
        if (error == MessageBatchError.None)
        {
            reader = new MessageBatchReader(body, topic, (int)partition, chosenOutOf, (int)count);
        }

        return error == MessageBatchError.None;
    }

    /// <summary>
    /// Advances to the next message and parses it. Returns false at the end, or on an error, which is reported in
    /// <see cref="Error"/>.
    /// </summary>
    public bool MoveNext()
    {
        if (!TakeMessage(out ReadOnlySpan<byte> encoded))
        {
            return false;
        }

        if (!MessageView.TryParse(encoded, out _current, out MessageBatchError error)
            || (_current.IsWide && Version == MessageBatchFormat.FirstVersion))
        {
            Error = error == MessageBatchError.None ? MessageBatchError.WideMessage : error;
            return false;
        }

        return true;
    }

    /// <summary>
    /// Advances to the next message without parsing it. Sets <see cref="CurrentRange"/> but not <see cref="Current"/>.
    /// </summary>
    public bool Skip() => TakeMessage(out _);

    /// <summary>
    /// Returns a copy for use with <c>foreach</c>. <see cref="Error"/> of this reader is not updated, so use it only on batches
    /// known to be valid.
    /// </summary>
    public readonly MessageBatchReader GetEnumerator() => this;

    private static MessageBatchError CheckHeader(
        ReadOnlySpan<byte> body,
        out ReadOnlySpan<byte> topic,
        out uint partition,
        out int chosenOutOf,
        out uint count)
    {
        topic = default;
        partition = 0;
        chosenOutOf = 0;
        count = 0;
        if (body.Length < MessageBatchFormat.HeaderBytes)
        {
            return MessageBatchError.Truncated;
        }

        if (body[0] is not (MessageBatchFormat.FirstVersion or MessageBatchFormat.SecondVersion))
        {
            return MessageBatchError.UnsupportedVersion;
        }

        byte flags = body[MessageBatchFormat.FlagsOffset];
        byte plainFlags = BatchCondition.RemoveFlags(flags);
        bool isChosenByLeader = plainFlags == MessageBatchFormat.ChosenByLeader;
        bool isNumbered = (flags & ~MessageBatchFormat.SkipsSettled) == MessageBatchFormat.NumberedByRecord
            && body[0] == MessageBatchFormat.SecondVersion;
        if (!isChosenByLeader && !isNumbered && plainFlags != 0)
        {
            return MessageBatchError.UnsupportedFlags;
        }

        if (body.Length > MessageBatchLimits.BatchBytesMax)
        {
            return MessageBatchError.BatchTooLarge;
        }

        int topicBytes = BinaryPrimitives.ReadUInt16LittleEndian(body[MessageBatchFormat.TopicBytesOffset..]);
        ReadOnlySpan<byte> afterHeader = body[MessageBatchFormat.HeaderBytes..];
        int afterTopicBytes = MessageBatchFormat.BytesAfterTopic(flags);
        if (topicBytes + afterTopicBytes > afterHeader.Length)
        {
            return MessageBatchError.Truncated;
        }

        topic = afterHeader[..topicBytes];
        if (!TopicName.IsValid(topic))
        {
            return MessageBatchError.InvalidTopic;
        }

        partition = BinaryPrimitives.ReadUInt32LittleEndian(body[MessageBatchFormat.PartitionOffset..]);
        chosenOutOf = isChosenByLeader ? BinaryPrimitives.ReadUInt16LittleEndian(afterHeader[topicBytes..]) : 0;
        if (partition > int.MaxValue || (isChosenByLeader && partition >= chosenOutOf))
        {
            return MessageBatchError.InvalidPartition;
        }

        count = BinaryPrimitives.ReadUInt32LittleEndian(body[MessageBatchFormat.CountOffset..]);
        return count switch
        {
            0 => MessageBatchError.NoMessages,
            > MessageBatchLimits.MessagesMax => MessageBatchError.TooManyMessages,
            _ when count * MessageBatchFormat.MessageBytesMin > afterHeader.Length - topicBytes - afterTopicBytes
                => MessageBatchError.Truncated,
            _ => MessageBatchError.None,
        };
    }

    private bool TakeMessage(out ReadOnlySpan<byte> encoded)
    {
        encoded = default;
        if (Error != MessageBatchError.None)
        {
            return false;
        }

        if (Position + 1 == Count)
        {
            Error = _cursor.Rest.IsEmpty ? MessageBatchError.None : MessageBatchError.TrailingBytes;
            return false;
        }

        Position++;
        encoded = _cursor.ReadBytes();
        Error = _cursor.Error;
        int after = _body.Length - _cursor.Rest.Length;
        CurrentRange = (after - encoded.Length)..after;
        return Error == MessageBatchError.None;
    }
}

/// <summary>Reads lengths and fields one after the other. The first error stays, and every read after it gives nothing.</summary>
internal ref struct FieldCursor(ReadOnlySpan<byte> source)
{
    private ReadOnlySpan<byte> _rest = source;

    /// <summary>What was not read yet.</summary>
    public readonly ReadOnlySpan<byte> Rest => _rest;

    public MessageBatchError Error { get; private set; }

    /// <summary>Notes an error that the caller found, unless there is one already.</summary>
    public void Fail(MessageBatchError error) => Error = Error == MessageBatchError.None ? error : Error;

    public int ReadVarint()
    {
        if (Error != MessageBatchError.None)
        {
            return 0;
        }

        Error = Varint.Read(ref _rest, out int value);
        return value;
    }

    /// <summary>A varint length and that many bytes.</summary>
    public ReadOnlySpan<byte> ReadBytes() => ReadBytes(ReadVarint());

    public ReadOnlySpan<byte> ReadBytes(int bytes)
    {
        if (Error != MessageBatchError.None || bytes > _rest.Length)
        {
            Fail(MessageBatchError.Truncated);
            return default;
        }

        ReadOnlySpan<byte> value = _rest[..bytes];
        _rest = _rest[bytes..];
        return value;
    }

    public uint ReadUInt32()
    {
        if (Error != MessageBatchError.None || !BinaryPrimitives.TryReadUInt32LittleEndian(_rest, out uint value))
        {
            Fail(MessageBatchError.Truncated);
            return 0;
        }

        _rest = _rest[sizeof(uint)..];
        return value;
    }

    public long ReadInt64()
    {
        if (Error != MessageBatchError.None || !BinaryPrimitives.TryReadInt64LittleEndian(_rest, out long value))
        {
            Fail(MessageBatchError.Truncated);
            return 0;
        }

        _rest = _rest[sizeof(long)..];
        return value;
    }
}

/// <summary>
/// Enumerates the headers of a message in order, without copying. Names are UTF-8, and so are values unless the message allows
/// binary fields.
/// </summary>
public ref struct MessageHeaderReader
{
    private FieldCursor _cursor;

    private readonly bool _isWide;

    internal MessageHeaderReader(ReadOnlySpan<byte> encoded, int count, bool isWide)
    {
        _cursor = new FieldCursor(encoded);
        _isWide = isWide;
        Remaining = count;
    }

    /// <summary>Gets the number of remaining headers.</summary>
    public int Remaining { get; private set; }

    /// <summary>Gets the name of the header that <see cref="MoveNext"/> advanced to.</summary>
    public ReadOnlySpan<byte> Name { get; private set; }

    /// <summary>Gets the value of the header that <see cref="MoveNext"/> advanced to.</summary>
    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>Gets a value indicating whether the current value is null rather than empty.</summary>
    public bool IsNull { get; private set; }

    /// <summary>Gets a value indicating whether the current value is text.</summary>
    public readonly bool IsText => !_isWide || (!IsNull && Utf8.IsValid(Value));

    internal readonly MessageBatchError Error => _cursor.Error;

    /// <summary>What follows the headers that were read.</summary>
    internal readonly ReadOnlySpan<byte> Rest => _cursor.Rest;

    /// <summary>Advances to the next header. Returns false if there is none.</summary>
    public bool MoveNext()
    {
        if (Remaining == 0 || Error != MessageBatchError.None)
        {
            return false;
        }

        Remaining--;
        Name = _cursor.ReadBytes();
        if (_isWide)
        {
            Value = WideMessage.ReadNullable(ref _cursor, out bool isNull);
            IsNull = isNull;
        }
        else
        {
            Value = _cursor.ReadBytes();
        }

        _cursor.Fail(MessageRules.CheckHeaderLengths(Name.Length, Value.Length, _isWide));
        return Error == MessageBatchError.None;
    }

    /// <summary>Copies the remaining headers to an array, in order.</summary>
    public readonly MessageHeader[] ToArray()
    {
        var headers = new MessageHeader[Remaining];
        MessageHeaderReader reader = this;
        for (int i = 0; reader.MoveNext(); i++)
        {
            string name = Encoding.UTF8.GetString(reader.Name);
            headers[i] = reader.IsText
                ? new MessageHeader(name, Encoding.UTF8.GetString(reader.Value))
                : MessageHeader.OfBytes(name, reader.IsNull ? null : reader.Value.ToArray());
        }

        return headers;
    }
}
