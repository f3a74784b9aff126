using System.Diagnostics.CodeAnalysis;
using Wiber.Node.Broker.Reading;

namespace Wiber.Node.Api.Ordering;

/// <summary>
/// What an ordered read has read and not given out yet, and from where in the log another reader must read to hold the same.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class OrderedWindow
{
    /// <summary>What holding a message costs apart from its bytes.</summary>
    private const int HeldOverheadBytes = 512;

    private readonly OrderedReads _memory;
    private readonly ReorderLimits _limits;
    private readonly ReorderBuffer<StoredMessage> _buffer;
    private readonly Dictionary<int, SortedSet<long>> _heldOffsets = [];
    private OrderedStart? _restoring;
    private OrderedStart? _resumed;
    private TopicCursor _position;

    /// <param name="memory">Where room for what is held is taken from.</param>
    /// <param name="limits">How much to hold.</param>
    /// <param name="start">Where to begin.</param>
    public OrderedWindow(OrderedReads memory, ReorderLimits limits, OrderedStart start)
    {
        _memory = memory;
        _limits = limits;
        _buffer = new ReorderBuffer<StoredMessage>(limits);
        _buffer.Resume(start.Last);
        _restoring = start;
        _resumed = start;
        _position = start.Low.Copy();
    }

    /// <summary>Whether what another reader had read is still read again.</summary>
    public bool IsRestoring => _restoring is not null;

    /// <summary>Whether <see cref="TryTake"/> has something to give.</summary>
    public bool HasDue => _restoring is null && _buffer.HasDue;

    /// <inheritdoc cref="ReorderBuffer{T}.NextDueUs"/>
    public long? NextDueUs => _buffer.NextDueUs;

    /// <summary>The greatest key that went out.</summary>
    public OrderKey Last => _buffer.Last;

    /// <summary>Everything held, in the order in which it will go out.</summary>
    public IReadOnlyCollection<Held<StoredMessage>> Held => _buffer.All;

    public ReorderStatus Describe(long nowUs)
    {
        long[] agesUs = [.. _buffer.All.Select(each => Math.Max(0, nowUs - each.ArrivedUs))];
        return new ReorderStatus
        {
            Readers = 1,
            Held = _buffer.Count,
            HeldMax = _limits.CountMax,
            HeldBytes = _buffer.Bytes,
            Deliverable = _buffer.CountDue(),
            Delivered = _buffer.Delivered,
            Reordered = _buffer.Reordered,
            Late = _buffer.Late,
            AgeSumUs = agesUs.Sum(),
            OldestAgeUs = agesUs.DefaultIfEmpty().Max(),
        };
    }

    /// <summary>Gives the next message that can go out, if there is one.</summary>
    /// <param name="message">It.</param>
    /// <param name="isLate">Whether something that belongs behind it went out before.</param>
    public bool TryTake([NotNullWhen(true)] out StoredMessage? message, out bool isLate)
    {
        isLate = false;
        Held<StoredMessage>? held = null;
        if (_restoring is null && _buffer.TryTake(out held, out isLate) && !isLate)
        {
            _memory.Return(held.Bytes);
            _heldOffsets[held.Item.Partition].Remove(held.Item.Offset);
        }

        message = held?.Item;
        return message is not null;
    }

    /// <summary>Takes the next message of the log. False if something must go out first, or it must be looked at again.</summary>
    public bool TryAdd(StoredMessage message)
    {
        int partition = message.Partition;
        var key = OrderKey.Of(message, _limits.WindowUs);
        if (_restoring is { } start)
        {
            if (message.Offset >= start.Next[partition])
            {
                // All that was read before lies in front of it in the log.
                _restoring = null;
                return false;
            }

            if (key > start.Last)
            {
                _buffer.AddBack(Hold(message, key));
            }
        }
        else if (!WasDelivered(message, key))
        {
            _buffer.Advance(message.LogTimeUs);
            if (_buffer.HasDue)
            {
                return false;
            }

            bool isLate = key <= _buffer.Last;
            _buffer.Add(isLate ? new Held<StoredMessage>(key, message.LogTimeUs, 0, message) : Hold(message, key));
        }

        _position[partition] = message.Offset + 1;
        return true;
    }

    /// <summary>There is nothing more to take up to here.</summary>
    /// <param name="end">How far the log was looked at.</param>
    /// <param name="horizonUs">No message will be stored before this time any more, if that is known.</param>
    public void MoveTo(TopicCursor end, long? horizonUs)
    {
        _position.MoveTo(end);
        if (_restoring is { } start && _position.HasReached(start.Next))
        {
            _restoring = null;
        }

        if (_restoring is null && horizonUs is { } timeUs)
        {
            _buffer.Advance(timeUs);
        }
    }

    /// <summary>Lets everything go out that is held.</summary>
    public void Force() => _buffer.Force();

    /// <summary>Forgets what is held: its topic is gone, and what comes next is of another one.</summary>
    public void Clear()
    {
        _memory.Return(_buffer.Bytes);
        _buffer.Clear();
        _heldOffsets.Clear();
        _position = TopicCursor.Start;
        _resumed = null;
        _restoring = null;
    }

    /// <summary>From where another reader reads again what is held, and from where what was never read.</summary>
    public (TopicCursor Low, TopicCursor Next) FindPlaces()
    {
        // What a reader was to read again, it is to read again still.
        if (_restoring is { } start)
        {
            return (start.Low.Copy(), start.Next);
        }

        TopicCursor low = _position.Copy();
        foreach ((int partition, SortedSet<long> offsets) in _heldOffsets)
        {
            low[partition] = offsets.Count > 0 ? offsets.Min : low[partition];
        }

        return (low, _position.Copy());
    }

    /// <summary>
    /// Whether the earlier reader delivered a message. A transaction that has committed since can end the restoring early, because
    /// its messages precede, in the log, messages of other partitions that were read.
    /// </summary>
    private bool WasDelivered(StoredMessage message, OrderKey key) =>
        _resumed is { } start && message.Offset < start.Next[message.Partition] && key <= start.Last;

    private Held<StoredMessage> Hold(StoredMessage message, OrderKey key)
    {
        int bytes = message.Bytes + HeldOverheadBytes;
        _memory.Take(bytes);
        if (!_heldOffsets.TryGetValue(message.Partition, out SortedSet<long>? offsets))
        {
            offsets = [];
            _heldOffsets.Add(message.Partition, offsets);
        }

        offsets.Add(message.Offset);
        return new Held<StoredMessage>(key, message.LogTimeUs, bytes, message.Copy());
    }
}

/// <summary>Where an ordered read begins.</summary>
/// <param name="Last">The greatest key that went out.</param>
/// <param name="Low">Where to read from; with a topic's number, of that one.</param>
/// <param name="Next">What was not read yet; what lies between went out if it is not behind the key.</param>
internal sealed record OrderedStart(OrderKey Last, TopicCursor Low, TopicCursor Next)
{
    /// <summary>Where nothing went out yet.</summary>
    public static OrderedStart At(TopicCursor start) => new(OrderKey.Start, start, start);

    /// <summary>Where another ordered read ended.</summary>
    public static OrderedStart At(OrderedCursor cursor) => new(cursor.Last, cursor.Low, cursor.Next);
}
