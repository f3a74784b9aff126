using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Writes;

/// <summary>
/// The messages of one request, encoded into one batch for each partition. It records the position of each message, so that the
/// response can follow the order of the request.
/// </summary>
/// <param name="topic">The topic.</param>
/// <param name="route">Decides the partitions.</param>
/// <param name="identity">The producer and the sequence number of the request, or null.</param>
/// <param name="payloadBytesMax">The topic's limit.</param>
internal sealed class RoutedBatch(
    string topic, PartitionRoute route, (ulong ProducerId, ulong Sequence)? identity, int payloadBytesMax)
{
    /// <summary>Stands for the partition of the delayed messages, which belongs to another topic.</summary>
    private const int Waiting = -1;

    private readonly List<MessageBatchWriter> _parts = [];
    private readonly List<int> _partitions = [];
    private readonly List<MessagePart> _places = [];
    private int _expectedBytes;
    private int _largestPayloadBytes;
    private int _largestDelayedPayloadBytes;

    /// <summary>Reads the time from which a delay counts.</summary>
    public Func<CalendarTime> Calendar { get; init; } = static () => default;

    /// <summary>Whether a delayed message goes to its partition at once, with the time before which queues do not run it.</summary>
    public bool DelaysInPlace { get; init; }

    public JobParent? Parent { get; init; }

    /// <summary>Whether a message or a job is delayed.</summary>
    public bool HasDelayed { get; private set; }

    public int PayloadBytesMax => payloadBytesMax;

    /// <summary>Messages of the request.</summary>
    public int Count => _places.Count;

    /// <summary>A batch for each partition that gets messages.</summary>
    public IReadOnlyList<MessageBatchWriter> Parts => _parts;

    public string Topic => topic;

    /// <summary>The number of partitions of the topic.</summary>
    public int PartitionCount => route.Partitions;

    /// <summary>The partition that the sender chose for all messages, or null.</summary>
    public int? ChosenPartition => route.Chosen;

    /// <summary>The partition of each batch.</summary>
    public IReadOnlyList<int> Partitions => _partitions;

    /// <summary>The position of each message, in the order of the request.</summary>
    public IReadOnlyList<MessagePart> Places => _places;

    /// <summary>The messages that <see cref="TryDelay"/> has delayed.</summary>
    public List<MessagePart> Conflicts => field ??= [];

    /// <summary>An empty batch that routes the same messages to the same partitions.</summary>
    public RoutedBatch CreateEmpty(JobParent? parent) =>
        new(topic, route, identity, payloadBytesMax) { Calendar = Calendar, DelaysInPlace = DelaysInPlace, Parent = parent };

    /// <summary>Finishes the batches, which give their buffers away.</summary>
    public WritePart[] Seal(TopicMetadata destination)
    {
        var parts = new WritePart[_parts.Count];
        for (int part = 0; part < parts.Length; part++)
        {
            bool isDelayed = _partitions[part] == Waiting;
            var batch = EncodedBatch.Seal(_parts[part], isDelayed ? _largestDelayedPayloadBytes : _largestPayloadBytes);
            if (Parent is not null)
            {
                batch = batch with { Proposal = Proposal.Of(EntryKind.Messages, Parent.Link.AddTo(batch.Body)) };
            }

            parts[part] = new WritePart(destination, batch) { IsDelayed = isDelayed };
        }

        return parts;
    }

    /// <summary>Returns a copy in which some messages are delayed, or null if one of them would then exceed a limit.</summary>
    /// <param name="parts">The result of <see cref="Seal"/>.</param>
    /// <param name="delays">The id and the due time of those messages.</param>
    public RoutedBatch? TryDelay(WritePart[] parts, Dictionary<MessagePart, DelayedId> delays)
    {
        RoutedBatch copy = CreateEmpty(parent: null);
        copy._largestDelayedPayloadBytes = _largestDelayedPayloadBytes;
        var moved = new Dictionary<MessagePart, MessagePart>();
        for (int part = 0; part < parts.Length; part++)
        {
            for (MessageBatchReader source = parts[part].Batch.Open(); source.MoveNext();)
            {
                var place = new MessagePart(part, source.Position);
                bool isAdded = delays.TryGetValue(place, out DelayedId delay)
                    ? copy.TryAddDelayed(StoredContent.With(source.Current, id: null, source.Current.Headers.ToArray()), delay.Id, delay.Due, out _)
                    : copy.TryCopy(source, copy.FindPart(_partitions[part]), out _);
                if (!isAdded)
                {
                    return null;
                }

                moved[place] = copy._places[^1];
            }
        }

        copy.Conflicts.AddRange(delays.Keys.Select(place => moved[place]));
        for (int i = 0; i < _places.Count; i++)
        {
            MessagePart place = moved[_places[i] with { DeliverAt = null }];
            copy._places[i] = place with { DeliverAt = place.DeliverAt ?? _places[i].DeliverAt };
        }

        return copy;
    }

    /// <summary>Adds a message, or returns why it cannot be added.</summary>
    public bool TryAdd(in MessageContent message, out MessageBatchError error) =>
        Parent is null ? TryAdd(message, route.Of(message.Key), null, out error) : TryAddJob(message, due: null, out error);

    /// <summary>Announces the size of the request, so that the batches are rarely copied as they grow.</summary>
    public void Expect(int messages, int bytes)
    {
        _places.EnsureCapacity(messages);
        _expectedBytes = bytes;
    }

    /// <summary>Adds the current message of a validated batch, or returns why it cannot be added.</summary>
    public bool TryAddCurrent(in MessageBatchReader source, out MessageBatchError error)
    {
        MessageView message = source.Current;
        bool hasKey = message.Has(MessageFields.Key);
        int part = FindPart(route.Of(hasKey ? message.Key : default(MessageField)), isSpread: hasKey && route.Chosen is null && source.Count > 1);
        return TryCopy(source, part, out error);
    }

    /// <summary>Adds a delayed message. Unless <see cref="DelaysInPlace"/> is set, it waits in another topic.</summary>
    /// <param name="message">The message.</param>
    /// <param name="id">Its id, which the topic learns at the delivery.</param>
    /// <param name="time">When it is due.</param>
    /// <param name="error">Why it cannot be added.</param>
    public bool TryAddDelayed(in MessageContent message, string? id, DateTimeOffset time, out MessageBatchError error)
    {
        if (DelaysInPlace)
        {
            return TryAddJob(message, time, out error);
        }

        // An invalid message must fail now, and not at its delivery.
        var delivered = new MessageBatchWriter();
        delivered.Begin(topic);
        if (!delivered.TryAdd(message, out error))
        {
            return false;
        }

        if (message.Headers.Length > MessageBatchLimits.WideHeadersMax - PlannedDeliveryHeaders.CountMax)
        {
            error = MessageBatchError.TooManyHeaders;
            return false;
        }

        var planned = new PlannedDelivery { Topic = topic, Time = time, Partition = route.Chosen, Id = id };
        MessageHeader[] headers = [.. message.Headers, .. planned.ToHeaders()];
        bool isAdded = TryAdd(message with { Id = default, Headers = headers }, Waiting, time, out error);
        HasDelayed |= isAdded;
        return isAdded;
    }

    private bool TryCopy(in MessageBatchReader source, int part, out MessageBatchError error)
    {
        int payloadBytes = source.Current.Payload.Length;
        error = MessageBatchError.PayloadTooLarge;
        if (payloadBytes > payloadBytesMax || !_parts[part].TryAddCurrent(source, out error))
        {
            return false;
        }

        _places.Add(new MessagePart(part, _parts[part].Count - 1));
        _largestPayloadBytes = Math.Max(_largestPayloadBytes, payloadBytes);
        return true;
    }

    private bool TryAddJob(in MessageContent job, DateTimeOffset? due, out MessageBatchError error)
    {
        var start = new JobStart
        {
            DueUs = (due - DateTimeOffset.UnixEpoch)?.Ticks / TimeSpan.TicksPerMicrosecond ?? 0,
            Parent = Parent?.Link,
        };
        bool isAdded = TryAdd(job with { Headers = start.AddTo(job.Headers) }, route.Of(job.Key), due, out error);
        HasDelayed |= isAdded && due is not null;
        return isAdded;
    }

    private bool TryAdd(in MessageContent message, int partition, DateTimeOffset? time, out MessageBatchError error)
    {
        int part = FindPart(partition);
        MessageBatchWriter batch = _parts[part];
        int position = batch.Count;
        int payloadBytes = message.Payload.MeasureBytes();
        if (_places.Count == MessageBatchLimits.MessagesMax)
        {
            error = MessageBatchError.TooManyMessages;
        }
        else if (payloadBytes > payloadBytesMax)
        {
            error = MessageBatchError.PayloadTooLarge;
        }
        else if (batch.TryAdd(message, out error))
        {
            _places.Add(new MessagePart(part, position) { DeliverAt = time });
            ref int largest = ref partition == Waiting ? ref _largestDelayedPayloadBytes : ref _largestPayloadBytes;
            largest = Math.Max(largest, payloadBytes);
        }

        return error == MessageBatchError.None;
    }

    private int FindPart(int partition, bool isSpread = false)
    {
        if (_partitions.IndexOf(partition) is >= 0 and var part)
        {
            return part;
        }

        // The slack covers the partition count in the header and the padding of the record.
        const int SlackBytes = 16;
        int shareBytes = isSpread && route.Partitions > 1 ? _expectedBytes / route.Partitions * 5 / 4 : _expectedBytes;
        var batch = new MessageBatchWriter(LogRecordHeader.Bytes, shareBytes + SlackBytes);
        (ulong producer, ulong sequence) = identity ?? default;
        if (partition == Waiting)
        {
            batch.Begin(PlannedDelivery.WaitingTopic, 0, producer, sequence);
        }
        else
        {
            batch.Begin(topic, partition, producer, sequence, route.ChosenOutOf);
        }

        _parts.Add(batch);
        _partitions.Add(partition);
        return _parts.Count - 1;
    }
}

/// <summary>The position of a message in a write.</summary>
/// <param name="Part">The index of its part.</param>
/// <param name="Position">Its index in that part.</param>
internal readonly record struct MessagePart(int Part, int Position)
{
    /// <summary>When it is due, if it is delayed.</summary>
    public DateTimeOffset? DeliverAt { get; init; }
}
