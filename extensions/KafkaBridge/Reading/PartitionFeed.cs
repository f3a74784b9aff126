using System.Threading.Channels;
using Confluent.Kafka;

namespace Wiber.Kafka.Reading;

/// <summary>The messages of a partition from an offset on, as they come from the cluster.</summary>
/// <param name="consumer">Brings them.</param>
/// <param name="partition">The partition.</param>
/// <param name="offset">The first one wanted.</param>
internal sealed class PartitionFeed(FeedConsumer consumer, TopicPartition partition, long offset)
{
    /// <summary>What may wait here to be taken; then no more is fetched for a while.</summary>
    private const long BytesMax = 4 << 20;

    private readonly Lock _gate = new();
    private readonly Queue<ConsumeResult<byte[], byte[]>> _waiting = new();
    private long _bytes;
    private bool _isPaused;

    /// <summary>Where the partition ends, behind what waits; null if more may be on its way.</summary>
    private long? _end;

    /// <summary>The partition does not end before this, whatever was heard of it earlier.</summary>
    private long _least;

    /// <summary>Whether anything came from the cluster: before that, what the consumer knows of the end is from another reader's time.</summary>
    private bool _hasHeard;

    public TopicPartition Partition => partition;

    public FeedConsumer Consumer => consumer;

    /// <summary>Everything before it was taken, or is not there any more.</summary>
    public long Next { get; private set; } = offset;

    /// <summary>Why nothing more comes; null if something may.</summary>
    public Error? Fault { get; private set; }

    /// <summary>Is written to when something changes; null while nobody reads.</summary>
    public ChannelWriter<bool>? Changed { get; set; }

    /// <summary>Whether it was given back once, and may know of an end that is none any more.</summary>
    public bool IsUsed { get; private set; }

    /// <summary>Something came from the cluster.</summary>
    public void Add(ConsumeResult<byte[], byte[]> record)
    {
        bool isFull;
        lock (_gate)
        {
            _hasHeard = true;
            _end = record.IsPartitionEOF ? record.Offset.Value : null;

            // Of a partition that ends before the first one wanted, the consumer gives all from the beginning.
            if (!record.IsPartitionEOF && record.Offset.Value >= Next)
            {
                _waiting.Enqueue(record);
                _bytes += SizeOf(record);
            }

            PassMarks();

            isFull = _bytes > BytesMax && !_isPaused;
            _isPaused |= isFull;
        }

        if (isFull)
        {
            consumer.Pause(this);
        }

        Changed?.TryWrite(true);
    }

    /// <summary>Its reader is done for now.</summary>
    public void Rest()
    {
        Changed = null;
        IsUsed = true;
        NoteEnd(0);
    }

    /// <summary>The partition reaches up to an offset, as its leader said just now.</summary>
    public void NoteEnd(long end)
    {
        lock (_gate)
        {
            _least = end;
        }
    }

    public void Fail(Error error)
    {
        Fault = error;
        Changed?.TryWrite(true);
    }

    /// <summary>Looks at what comes next: a message, or the end, or nothing that is known yet.</summary>
    /// <param name="until">The messages from this offset on do not count.</param>
    /// <param name="record">The message; it stays until it is taken.</param>
    public FeedState Look(long until, out ConsumeResult<byte[], byte[]>? record)
    {
        lock (_gate)
        {
            return _waiting.TryPeek(out record)
                ? record.Offset.Value < until ? FeedState.Message : FeedState.End
                : Next >= until || (Next >= _least && (_end is not null || (_hasHeard && Next == consumer.FindEnd(this)))) ? FeedState.End
                : FeedState.Unknown;
        }
    }

    /// <summary>Goes behind the message that <see cref="Look"/> gave.</summary>
    public void Take()
    {
        bool isResumed;
        lock (_gate)
        {
            ConsumeResult<byte[], byte[]> record = _waiting.Dequeue();
            Next = record.Offset.Value + 1;
            PassMarks();
            _bytes -= SizeOf(record);
            isResumed = _isPaused && _bytes < BytesMax / 2;
            _isPaused &= !isResumed;
        }

        if (isResumed)
        {
            consumer.Resume(this);
        }
    }

    /// <summary>What lies between the last message and the end is no message, but marks of transactions.</summary>
    private void PassMarks() => Next = _waiting.Count == 0 && _end > Next ? _end.Value : Next;

    private static long SizeOf(ConsumeResult<byte[], byte[]> record) =>
        (record.Message.Key?.Length ?? 0) + (record.Message.Value?.Length ?? 0) + 256;
}

/// <summary>What comes next in a partition.</summary>
internal enum FeedState
{
    /// <summary>The cluster has not said yet.</summary>
    Unknown,

    Message,

    /// <summary>Nothing, for now.</summary>
    End,
}
