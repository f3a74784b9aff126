using System.Buffers.Binary;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>
/// Encodes a batch of messages for one partition. The writer reuses its buffer for the next batch unless <see cref="Detach"/>
/// is called, and makes no other allocations per message. This type is not thread-safe.
/// </summary>
internal sealed class MessageBatchWriter
{
    private const int CapacityBytesMin = 256;

    private readonly int _headroomBytes;
    private readonly int _capacityBytes;
    private byte[] _buffer = [];
    private int _end;

    /// <summary>Initializes a new instance of the batch writer.</summary>
    /// <param name="headroomBytes">
    /// The number of bytes to reserve before the body, so that a header can be prepended without copying.
    /// </param>
    /// <param name="capacityBytes">The initial body capacity. The buffer grows as needed.</param>
    public MessageBatchWriter(int headroomBytes = 0, int capacityBytes = CapacityBytesMin)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(headroomBytes);
        ArgumentOutOfRangeException.ThrowIfNegative(capacityBytes);
        _headroomBytes = headroomBytes;
        _capacityBytes = Math.Max(capacityBytes, CapacityBytesMin);
    }

    /// <summary>Gets the number of messages in the batch.</summary>
    public int Count { get; private set; }

    /// <summary>Gets the size of the encoded batch, excluding headroom.</summary>
    public int BodyBytes => _end == 0 ? 0 : _end - _headroomBytes;

    /// <summary>
    /// Gets the encoded batch, which is complete once it contains a message. The memory is valid until the writer is used
    /// again.
    /// </summary>
    public ReadOnlyMemory<byte> Body => _buffer.AsMemory(_end == 0 ? 0 : _headroomBytes, BodyBytes);

    /// <summary>
    /// Writes the <see cref="BatchFrame"/> header into the headroom and returns the framed batch without copying. The memory is
    /// valid until the writer is used again.
    /// </summary>
    /// <exception cref="InvalidOperationException">The headroom is too small, or the batch is empty.</exception>
    public ReadOnlyMemory<byte> Frame()
    {
        if (Count == 0 || _headroomBytes < BatchFrame.HeaderBytes)
        {
            throw new InvalidOperationException(
                $"cannot frame the batch: it needs at least one message and {BatchFrame.HeaderBytes} bytes of headroom "
                    + "(space reserved for the frame header), but it has "
                    + $"{Count} messages and {_headroomBytes} bytes");
        }

        Memory<byte> framed = _buffer.AsMemory(_headroomBytes - BatchFrame.HeaderBytes, BatchFrame.HeaderBytes + BodyBytes);
        BatchFrame.WriteHeader(framed.Span, BodyBytes, Crc32C.Compute(Body.Span));
        return framed;
    }

    /// <summary>Starts a new batch and discards the previous one.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The zero-based partition.</param>
    /// <param name="producerId">The producer ID, or 0 for none.</param>
    /// <param name="sequence">
    /// The producer's sequence number for this batch. A retry must have the same number and messages.
    /// </param>
    /// <param name="chosenOutOf">
    /// The topic's partition count if the leader chose the partition, or 0 if the client did. If nonzero, the producer ID and
    /// sequence number identify a topic-wide request that this batch is part of.
    /// </param>
    /// <exception cref="ArgumentException">The topic name is invalid. The message states the reason.</exception>
    public void Begin(string topic, int partition = 0, ulong producerId = 0, ulong sequence = 0, int chosenOutOf = 0)
    {
        byte flags = chosenOutOf > 0 ? MessageBatchFormat.ChosenByLeader : (byte)0;
        Begin(MessageBatchFormat.FirstVersion, flags, topic, partition, producerId, sequence, chosenOutOf);
    }

    /// <summary>
    /// Starts a new batch with per-message sequence numbers and discards the previous one. Every node of the cluster must
    /// support this format.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The zero-based partition.</param>
    /// <param name="numbers">The producer and the sequence number of the first message.</param>
    /// <exception cref="ArgumentException">The topic name is invalid. The message states the reason.</exception>
    public void Begin(string topic, int partition, RecordNumbers numbers)
    {
        const byte Numbered = MessageBatchFormat.NumberedByRecord;
        byte flags = numbers.SettledFrom is null ? Numbered : (byte)(Numbered | MessageBatchFormat.SkipsSettled);
        ulong producer = unchecked((ulong)numbers.ProducerId);
        Begin(MessageBatchFormat.SecondVersion, flags, topic, partition, producer, numbers.Sequence, chosenOutOf: 0);
        if (numbers.SettledFrom is { } settledFrom)
        {
            BinaryPrimitives.WriteInt32LittleEndian(_buffer.AsSpan(_end - sizeof(int)), settledFrom);
        }
    }

    private void Begin(
        byte version, byte flags, string topic, int partition, ulong producerId, ulong sequence, int chosenOutOf)
    {
        if (!TopicName.TryValidate(topic, out string problem))
        {
            throw new ArgumentException(problem, nameof(topic));
        }

        ArgumentOutOfRangeException.ThrowIfNegative(partition);
        ArgumentOutOfRangeException.ThrowIfNegative(chosenOutOf);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(chosenOutOf, ushort.MaxValue);
        if (chosenOutOf > 0)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(partition, chosenOutOf);
        }

        Count = 0;
        _end = _headroomBytes;
        int headerBytes = MessageBatchFormat.HeaderBytes + topic.Length + MessageBatchFormat.BytesAfterTopic(flags);
        Reserve(headerBytes);
        Span<byte> header = _buffer.AsSpan(_headroomBytes);
        header[0] = version;
        header[MessageBatchFormat.FlagsOffset] = flags;
        BinaryPrimitives.WriteUInt16LittleEndian(header[MessageBatchFormat.TopicBytesOffset..], (ushort)topic.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(header[MessageBatchFormat.PartitionOffset..], (uint)partition);
        BinaryPrimitives.WriteUInt64LittleEndian(header[MessageBatchFormat.ProducerIdOffset..], producerId);
        BinaryPrimitives.WriteUInt64LittleEndian(header[MessageBatchFormat.SequenceOffset..], sequence);
        BinaryPrimitives.WriteUInt32LittleEndian(header[MessageBatchFormat.CountOffset..], 0);
        System.Text.Encoding.ASCII.GetBytes(topic, header[MessageBatchFormat.HeaderBytes..]);
        if (chosenOutOf > 0)
        {
            Span<byte> afterTopic = header[(MessageBatchFormat.HeaderBytes + topic.Length)..];
            BinaryPrimitives.WriteUInt16LittleEndian(afterTopic, (ushort)chosenOutOf);
        }

        _end += headerBytes;
    }

    /// <summary>
    /// Tries to add a message. If it exceeds a limit or does not fit, the batch is unchanged and <paramref name="error"/> has
    /// the reason. <see cref="MessageBatchError.TooManyMessages"/> and <see cref="MessageBatchError.BatchTooLarge"/> mean that
    /// the batch is full.
    /// </summary>
    /// <exception cref="InvalidOperationException">No batch has been started.</exception>
    public bool TryAdd(in MessageContent message, out MessageBatchError error)
    {
        RequireBegun();
        int messageBytes;
        bool isPlain = IsPlain(message);
        bool isWide = !isPlain && message.TakesBytes && WideMessage.IsNeeded(message);
        error = isPlain ? MeasurePlain(message, out messageBytes) : Measure(message, isWide, out messageBytes);
        if (error != MessageBatchError.None || !TryReserveMessage(messageBytes, out Span<byte> target, out error))
        {
            return false;
        }

        error = isPlain ? WritePlain(message, target) : Write(message, isWide, target);
        if (error != MessageBatchError.None)
        {
            return false;
        }

        CommitMessage(messageBytes, isWide);
        return true;
    }

    /// <summary>Tries to add the current message of a reader by copying its bytes, without validating it again.</summary>
    /// <param name="source">A reader whose last call of <see cref="MessageBatchReader.MoveNext"/> returned true.</param>
    /// <param name="error">The reason if the batch is full.</param>
    /// <exception cref="InvalidOperationException">No batch has been started.</exception>
    public bool TryAddCurrent(in MessageBatchReader source, out MessageBatchError error)
    {
        RequireBegun();
        ReadOnlySpan<byte> message = source.CurrentBytes;
        if (!TryReserveMessage(message.Length, out Span<byte> target, out error))
        {
            return false;
        }

        message.CopyTo(target);
        CommitMessage(message.Length, isWide: message[0] == (byte)WideMessage.Mark);
        return true;
    }

    /// <summary>
    /// Transfers ownership of the buffer to the caller: the headroom and body, padded with zeros to a multiple of
    /// <paramref name="alignmentBytes"/>. The writer continues with a new buffer.
    /// </summary>
    /// <exception cref="InvalidOperationException">The batch is empty.</exception>
    public Memory<byte> Detach(int alignmentBytes = 1)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(alignmentBytes, 1);
        if (Count == 0)
        {
            throw new InvalidOperationException("cannot detach an empty batch; add a message first");
        }

        int wholeBytes = (_end + alignmentBytes - 1) / alignmentBytes * alignmentBytes;
        Reserve(wholeBytes - _end);
        _buffer.AsSpan(_end, wholeBytes - _end).Clear();
        Memory<byte> whole = _buffer.AsMemory(0, wholeBytes);
        _buffer = [];
        _end = 0;
        Count = 0;
        return whole;
    }

    /// <summary>Whether it is bytes and at most a time, as most messages are: then nothing else can be wrong with it.</summary>
    private static bool IsPlain(in MessageContent message) =>
        message.Payload is { IsPresent: true, IsText: false }
        && !message.Id.IsPresent
        && !message.Key.IsPresent
        && !message.Sender.IsPresent
        && !message.Recipient.IsPresent
        && !message.ContentType.IsPresent
        && message.Headers.IsEmpty
        && message.ClientClock is null
        && (message.ClientTimestampUs is not { } timestampUs || MessageRules.IsTime(timestampUs));

    private static MessageBatchError MeasurePlain(in MessageContent message, out int messageBytes)
    {
        int payloadBytes = message.Payload.Bytes.Length;
        messageBytes = 1 + (message.ClientTimestampUs is null ? 0 : sizeof(long)) + payloadBytes;
        return MessageRules.CheckPayload(payloadBytes);
    }

    private static MessageBatchError WritePlain(in MessageContent message, Span<byte> target)
    {
        Span<byte> rest = target[1..];
        target[0] = (byte)MessageFields.None;
        if (message.ClientTimestampUs is { } timestampUs)
        {
            target[0] = (byte)MessageFields.ClientTimestamp;
            BinaryPrimitives.WriteInt64LittleEndian(rest, timestampUs);
            rest = rest[sizeof(long)..];
        }

        message.Payload.Bytes.CopyTo(rest);
        return MessageBatchError.None;
    }

    private static MessageBatchError Measure(in MessageContent message, bool isWide, out int messageBytes)
    {
        long total = isWide ? WideMessage.HeadBytes : 1;
        MessageBatchError error = MessageBatchError.None;
        MeasureField(MessageFields.Id, message.Id, isWide, ref total, ref error);
        MeasureField(MessageFields.Key, message.Key, isWide, ref total, ref error);
        MeasureField(MessageFields.Sender, message.Sender, isWide, ref total, ref error);
        MeasureField(MessageFields.Recipient, message.Recipient, isWide, ref total, ref error);
        MeasureField(MessageFields.ContentType, message.ContentType, isWide, ref total, ref error);
        total += message.ClientTimestampUs is null ? 0 : sizeof(long);
        total += message.ClientClock is null ? 0 : ClientClock.Bytes;
        error = error == MessageBatchError.None && message is { ClientClock: not null, ClientTimestampUs: null }
            ? MessageBatchError.ClockWithoutTimestamp
            : error;
        MeasureHeaders(message.Headers, isWide, ref total, ref error);
        int payloadBytes = message.Payload.MeasureBytes();
        error = error == MessageBatchError.None ? MessageRules.CheckPayload(payloadBytes) : error;

        // Every part is within its limit here, so the sum is far from overflow.
        messageBytes = error == MessageBatchError.None ? (int)(total + payloadBytes) : 0;
        return error;
    }

    private static void MeasureField(
        MessageFields kind, MessageField field, bool isWide, ref long total, ref MessageBatchError error)
    {
        if (field.IsPresent && error == MessageBatchError.None)
        {
            int bytes = field.MeasureBytes();
            error = MessageRules.CheckLength(kind, bytes, isWide);
            total += Varint.Measure(bytes) + bytes;
        }
    }

    private static void MeasureHeaders(
        ReadOnlySpan<MessageHeader> headers, bool isWide, ref long total, ref MessageBatchError error)
    {
        if (headers.IsEmpty || error != MessageBatchError.None)
        {
            return;
        }

        error = MessageRules.CheckHeaderCount(headers.Length, isWide);
        total += Varint.Measure(headers.Length);
        for (int position = 0; position < headers.Length && error == MessageBatchError.None; position++)
        {
            int nameBytes = ((MessageField)headers[position].Name).MeasureBytes();
            MessageField value = headers[position].ValueField;
            int valueBytes = value.MeasureBytes();
            error = value.IsPresent || isWide
                ? MessageRules.CheckHeaderLengths(nameBytes, valueBytes, isWide)
                : MessageBatchError.NullValue;
            int valueLength = isWide ? WideMessage.LengthOf(value) : valueBytes;
            total += Varint.Measure(nameBytes) + nameBytes + Varint.Measure(valueLength) + valueBytes;
        }
    }

    private static MessageBatchError Write(in MessageContent message, bool isWide, Span<byte> target)
    {
        Span<byte> rest = target[(isWide ? WideMessage.HeadBytes : 1)..];
        MessageFields fields = MessageFields.None;
        bool valid = WriteField(MessageFields.Id, message.Id, ref fields, ref rest)
            && WriteField(MessageFields.Key, message.Key, ref fields, ref rest)
            && WriteField(MessageFields.Sender, message.Sender, ref fields, ref rest)
            && WriteField(MessageFields.Recipient, message.Recipient, ref fields, ref rest)
            && WriteField(MessageFields.ContentType, message.ContentType, ref fields, ref rest);
        if (message.ClientTimestampUs is { } timestampUs)
        {
            fields |= MessageFields.ClientTimestamp;
            BinaryPrimitives.WriteInt64LittleEndian(rest, timestampUs);
            rest = rest[sizeof(long)..];
        }

        if (message.ClientClock is { } clock)
        {
            fields |= MessageFields.ClientClock;
            BinaryPrimitives.WriteInt64LittleEndian(rest, clock.OffsetUs);
            BinaryPrimitives.WriteUInt32LittleEndian(rest[sizeof(long)..], clock.BoundUs ?? ClientClock.UnknownBound);
            rest = rest[ClientClock.Bytes..];
        }

        valid = valid && WriteHeaders(message.Headers, isWide, ref fields, ref rest) && message.Payload.TryWrite(rest);
        if (isWide)
        {
            WideMessage.WriteHead(target, fields, !message.Payload.IsPresent);
        }
        else
        {
            target[0] = (byte)fields;
        }

        if (!valid)
        {
            return MessageBatchError.InvalidText;
        }

        if (!MessageView.TryParse(target, out MessageView written, out MessageBatchError error))
        {
            return error;
        }

        // Any bytes may be a key there, but who gives a text means one line.
        error = isWide && message.Key.IsText ? MessageRules.CheckLine(written.Key) : error;
        return error == MessageBatchError.None ? MessageRules.CheckText(written) : error;
    }

    private static bool WriteField(MessageFields kind, MessageField field, ref MessageFields fields, ref Span<byte> rest)
    {
        if (!field.IsPresent)
        {
            return true;
        }

        fields |= kind;
        return WriteText(field, ref rest);
    }

    private static bool WriteHeaders(
        ReadOnlySpan<MessageHeader> headers, bool isWide, ref MessageFields fields, ref Span<byte> rest)
    {
        if (headers.IsEmpty)
        {
            return true;
        }

        fields |= MessageFields.Headers;
        rest = rest[Varint.Write(rest, headers.Length)..];
        bool valid = true;
        for (int position = 0; position < headers.Length && valid; position++)
        {
            MessageField value = headers[position].ValueField;
            valid = WriteText(headers[position].Name, ref rest)
                && WriteValue(value, isWide ? WideMessage.LengthOf(value) : value.MeasureBytes(), ref rest);
        }

        return valid;
    }

    private static bool WriteText(MessageField field, ref Span<byte> rest) => WriteValue(field, field.MeasureBytes(), ref rest);

    private static bool WriteValue(MessageField field, int length, ref Span<byte> rest)
    {
        int bytes = field.MeasureBytes();
        rest = rest[Varint.Write(rest, length)..];
        bool valid = field.TryWrite(rest[..bytes]);
        rest = rest[bytes..];
        return valid;
    }

    private void RequireBegun()
    {
        if (_end == 0)
        {
            throw new InvalidOperationException("call Begin before adding messages");
        }
    }

    /// <summary>Writes the length of a message past the end of the batch, and returns the space for the message.</summary>
    private bool TryReserveMessage(int messageBytes, out Span<byte> target, out MessageBatchError error)
    {
        int encodedBytes = Varint.Measure(messageBytes) + messageBytes;
        target = default;
        error = Count == MessageBatchLimits.MessagesMax ? MessageBatchError.TooManyMessages
            : BodyBytes + encodedBytes > MessageBatchLimits.BatchBytesMax ? MessageBatchError.BatchTooLarge
            : MessageBatchError.None;
        if (error != MessageBatchError.None)
        {
            return false;
        }

        Reserve(encodedBytes);
        target = _buffer.AsSpan(_end, encodedBytes);
        target = target[Varint.Write(target, messageBytes)..];
        return true;
    }

    private void CommitMessage(int messageBytes, bool isWide)
    {
        if (isWide)
        {
            _buffer[_headroomBytes] = MessageBatchFormat.SecondVersion;
        }

        _end += Varint.Measure(messageBytes) + messageBytes;
        Count++;
        BinaryPrimitives.WriteUInt32LittleEndian(_buffer.AsSpan(_headroomBytes + MessageBatchFormat.CountOffset), (uint)Count);
    }

    private void Reserve(int bytes)
    {
        int needed = checked(_end + bytes);
        if (needed > _buffer.Length)
        {
            int grown = Math.Max(_buffer.Length * 2, _headroomBytes + _capacityBytes);

            // All behind the headroom is written before it is used.
            byte[] buffer = GC.AllocateUninitializedArray<byte>(Math.Max(grown, needed));
            buffer.AsSpan(0, _headroomBytes).Clear();
            _buffer.AsSpan(0, Math.Min(_end, _buffer.Length)).CopyTo(buffer);
            _buffer = buffer;
        }
    }
}
