using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Topics;

/// <summary>
/// The producers of a partition that number their messages one by one, as those of Kafka do. One is forgotten when it stored
/// nothing for a day, or when there are too many and it is the one that stored nothing for the longest. Both go by the log, so
/// they are equal on every node. For the applying thread.
/// </summary>
internal sealed class RecordProducerTable
{
    private readonly Dictionary<ulong, LinkedListNode<RecordProducer>> _producers = [];
    private readonly LinkedList<RecordProducer> _byUse = [];

    public IReadOnlyCollection<RecordProducer> All => _byUse;

    public RecordProducer? Find(ulong producerId) =>
        _producers.TryGetValue(producerId, out LinkedListNode<RecordProducer>? node) ? node.Value : null;

    /// <summary>A producer stored something; it is the last to be forgotten.</summary>
    /// <returns>The one that had to go for it, if it is new and there were too many.</returns>
    public RecordProducer? NoteUse(RecordProducer producer)
    {
        RecordProducer? forgotten = null;
        if (_producers.TryGetValue(producer.Key.ProducerId, out LinkedListNode<RecordProducer>? node))
        {
            Invariant.Require(node.Value == producer);
            _byUse.Remove(node);
        }
        else
        {
            forgotten = _producers.Count == BrokerLimits.ProducersPerPartition ? ForgetFirst() : null;
            node = new LinkedListNode<RecordProducer>(producer);
            _producers.Add(producer.Key.ProducerId, node);
        }

        _byUse.AddLast(node);
        return forgotten;
    }

    /// <summary>Forgets a producer that stored nothing since a time; nothing if there is none.</summary>
    public RecordProducer? ForgetIdle(long sinceUs) => HasIdle(sinceUs) ? ForgetFirst() : null;

    /// <summary>Another thread can call this, but may get an outdated result.</summary>
    public bool HasIdle(long sinceUs) => _byUse.First?.Value.LastUsedUs < sinceUs;

    private RecordProducer ForgetFirst()
    {
        RecordProducer first = _byUse.First!.Value;
        first.IsForgotten = true;
        _byUse.RemoveFirst();
        _producers.Remove(first.Key.ProducerId);
        return first;
    }
}

/// <summary>
/// A producer in a partition that numbers its messages, and what is known of its last batches. The numbers are counted from 0,
/// and 0 comes again after the highest.
/// </summary>
internal sealed class RecordProducer(ProducerKey key)
{
    private readonly List<NumberedBatch> _batches = new(BrokerLimits.BatchesPerRecordProducer);

    private short _epoch;

    // So many numbers up to the last one are known to be stored, without a gap.
    private int _storedCount;

    /// <summary>Who it is and where.</summary>
    public ProducerKey Key { get; } = key;

    /// <summary>The last entry that stored messages of it.</summary>
    public LogIndex LastUsed { get; private set; }

    /// <summary>The time of that entry.</summary>
    public long LastUsedUs { get; private set; }

    /// <summary>It was dropped; what was not written of it need not be.</summary>
    public bool IsForgotten { get; set; }

    /// <summary>The changes that this producer was noted in.</summary>
    public ChangesId? NotedIn { get; set; }

    /// <summary>Decides about a batch.</summary>
    /// <param name="sent">How the producer numbered it.</param>
    /// <param name="numbers">The numbers of its messages.</param>
    /// <param name="isWhole">
    /// Whether all that it ever stored here is known; not so when the cluster was restored from a backup that is older.
    /// </param>
    /// <param name="original">If it was stored before, what is known of that.</param>
    public SequenceVerdict Judge(RecordNumbers sent, NumberRange numbers, bool isWhole, out NumberedBatch original)
    {
        original = default;
        if (sent.Epoch < _epoch)
        {
            return SequenceVerdict.Fenced;
        }

        if (sent.Epoch == _epoch)
        {
            int known = _batches.FindIndex(batch => batch.Numbers == numbers);
            if (known >= 0)
            {
                original = _batches[known];
                return SequenceVerdict.Duplicate;
            }

            if (IsStored(numbers))
            {
                return SequenceVerdict.ForgottenDuplicate;
            }
        }

        bool isNext = sent.Epoch == _epoch ? CountSkipped(sent) is not null : sent.First == 0;
        return isNext || !isWhole ? SequenceVerdict.Next : SequenceVerdict.OutOfOrder;
    }

    /// <summary>A batch was stored, of which <see cref="Judge"/> said that it comes next.</summary>
    public void Add(RecordNumbers sent, NumberedBatch batch, LogEntry entry)
    {
        if (_batches.Count == 0 || sent.Epoch != _epoch || CountSkipped(sent) is not { } skipped)
        {
            _batches.Clear();
            _storedCount = 0;
        }
        else if (skipped > 0)
        {
            // What was skipped is not here: it must never be called stored.
            _storedCount = 0;
        }

        if (_batches.Count == BrokerLimits.BatchesPerRecordProducer)
        {
            _batches.RemoveAt(0);
        }

        _epoch = sent.Epoch;
        _storedCount = Math.Min(_storedCount + batch.Numbers.Count, NumberRange.BehindMax);
        _batches.Add(batch);
        (LastUsed, LastUsedUs) = (entry.Index, entry.Header.TimestampUs);
    }

    /// <summary>The producer as it is to be stored.</summary>
    public RecordProducerRow ToRow() => new(Key, _epoch, _storedCount, LastUsed, LastUsedUs, [.. _batches]);

    /// <summary>Puts a stored producer back in place.</summary>
    internal static RecordProducer Restore(RecordProducerRow row)
    {
        Invariant.Require(row.Batches.Count is >= 1 and <= BrokerLimits.BatchesPerRecordProducer);
        var producer = new RecordProducer(row.Key)
        {
            _epoch = row.Epoch,
            _storedCount = row.StoredCount,
            LastUsed = row.LastUsed,
            LastUsedUs = row.LastUsedUs,
        };
        producer._batches.AddRange(row.Batches);
        return producer;
    }

    /// <summary>
    /// How many numbers are between the last one and a batch that goes on from there: none, or those that were stored in the topic that had
    /// the name before. Nothing if the batch does not go on.
    /// </summary>
    private int? CountSkipped(RecordNumbers sent)
    {
        int skipped = NumberRange.Distance(NumberRange.After(_batches[^1].Numbers.Last), sent.First);
        int settled = sent.SettledFrom is { } from ? NumberRange.Distance(from, sent.First) : 0;
        return skipped <= settled && skipped < NumberRange.BehindMax ? skipped : null;
    }

    /// <summary>Whether all of these numbers are stored, though perhaps in other batches.</summary>
    private bool IsStored(NumberRange numbers)
    {
        int last = _batches[^1].Numbers.Last;
        int firstBehind = NumberRange.Distance(numbers.First, last);
        return firstBehind < _storedCount && NumberRange.Distance(numbers.Last, last) <= firstBehind;
    }
}

/// <summary>How the numbers of a batch stand to those that its producer used.</summary>
internal enum SequenceVerdict
{
    /// <summary>It is to be stored.</summary>
    Next,

    /// <summary>It is one of the last batches.</summary>
    Duplicate,

    /// <summary>It is stored, and where is not known any more.</summary>
    ForgottenDuplicate,

    /// <summary>Something before it is missing.</summary>
    OutOfOrder,

    /// <summary>The producer has begun anew, and this is from before.</summary>
    Fenced,
}
