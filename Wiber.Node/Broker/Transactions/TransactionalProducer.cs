using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Transactions;

/// <summary>The state of a transactional id, and its open transaction. Guarded by the lock of the table.</summary>
internal sealed class TransactionalProducer(string id, ProducerEpoch current) : ITransactionState
{
    private readonly List<CommitClassicOffsets> _staged = [];

    public string Id => id;

    public ProducerEpoch Current { get; set; } = current;

    /// <summary>
    /// The epoch before <see cref="Current"/>, if its holder may continue: it identifies a retry. It is
    /// <see cref="ProducerEpoch.None"/> after another instance took the id over.
    /// </summary>
    public ProducerEpoch Previous { get; set; } = ProducerEpoch.None;

    public int TimeoutMs { get; set; }

    public TransactionPhase Phase { get; set; }

    /// <summary>The entry that opened the last transaction.</summary>
    public LogIndex BeganAt { get; set; }

    public long BeganUs { get; set; }

    public long UsedUs { get; set; }

    /// <summary>The partitions of the open transaction, with the offsets that it has written.</summary>
    public SortedDictionary<TopicPartition, OffsetRanges> Partitions { get; } = [];

    /// <summary>The number of ranges that the open transaction has started.</summary>
    public int RangeCount { get; set; }

    /// <summary>The group offsets of the open transaction, in the order of the log.</summary>
    public IReadOnlyList<CommitClassicOffsets> Staged => _staged;

    public int StagedBytes { get; private set; }

    public TransactionRowKey Key => new(TransactionRowKind.Producer, 0, 0, Current.ProducerId);

    public static TransactionalProducer Read(byte[] value)
    {
        var reader = new FieldReader(value);
        var producer = new TransactionalProducer(reader.ReadText(), ProducerEpoch.Read(ref reader))
        {
            Previous = ProducerEpoch.Read(ref reader),
            TimeoutMs = reader.ReadInt32(),
            Phase = (TransactionPhase)reader.ReadByte(),
            BeganAt = reader.ReadIndex(),
            BeganUs = reader.ReadInt64(),
            UsedUs = reader.ReadInt64(),
            RangeCount = reader.ReadInt32(),
        };
        for (int partitions = reader.ReadInt32(); partitions > 0; partitions--)
        {
            OffsetRanges written = producer.Partitions[new TopicPartition(reader.ReadInt32(), reader.ReadInt32())] = new();
            for (int ranges = reader.ReadInt32(); ranges > 0; ranges--)
            {
                written.Extend(new OffsetRange(reader.ReadInt64(), reader.ReadInt64()));
            }
        }

        for (int commits = reader.ReadInt32(); commits > 0; commits--)
        {
            CommitClassicOffsets? commit = StageOffsets.ReadCommit(ref reader);
            Invariant.Require(commit is not null && producer.TryStage(commit));
        }

        Invariant.Require(reader.IsWhole);
        return producer;
    }

    /// <summary>Returns false if the transaction would exceed <see cref="TransactionLimits.StagedBytesMax"/>.</summary>
    public bool TryStage(CommitClassicOffsets commit)
    {
        int bytes = StagedBytes + commit.Encode().Length;
        if (bytes > TransactionLimits.StagedBytesMax)
        {
            return false;
        }

        _staged.Add(commit);
        StagedBytes = bytes;
        return true;
    }

    /// <summary>Drops the content of the transaction, which has ended.</summary>
    public void Clear()
    {
        Partitions.Clear();
        _staged.Clear();
        (RangeCount, StagedBytes) = (0, 0);
    }

    public void Write(ref FieldWriter writer)
    {
        writer.Write(Id);
        Current.Write(ref writer);
        Previous.Write(ref writer);
        writer.Write(TimeoutMs);
        writer.Write((byte)Phase);
        writer.Write(BeganAt);
        writer.Write(BeganUs);
        writer.Write(UsedUs);
        writer.Write(RangeCount);
        writer.Write(Partitions.Count);
        foreach ((TopicPartition partition, OffsetRanges written) in Partitions)
        {
            writer.Write(partition.Topic);
            writer.Write(partition.Partition);
            writer.Write(written.Count);
            foreach (OffsetRange range in written.All)
            {
                writer.Write(range.Start);
                writer.Write(range.End);
            }
        }

        writer.Write(_staged.Count);
        foreach (CommitClassicOffsets commit in _staged)
        {
            writer.Write(commit.Encode());
        }
    }

    public TransactionDescription Describe() => new(
        Id,
        Current,
        Phase,
        TimeoutMs,
        BeganAt,
        BeganUs,
        [.. Partitions.Select(each => (each.Key, each.Value.Count > 0 ? each.Value[0].Start : (long?)null))],
        [.. _staged.Select(commit => commit.Group).Distinct()]);
}

/// <summary>What became of the last transaction. The numbers are in the state store: never change one.</summary>
internal enum TransactionPhase : byte
{
    /// <summary>There was none since the producer started.</summary>
    Empty = 0,
    Open = 1,
    Committed = 2,
    Aborted = 3,
}

/// <summary>A transactional id at one moment.</summary>
/// <param name="Id">The transactional id.</param>
/// <param name="Producer">Its current epoch.</param>
/// <param name="Phase">The state of its last transaction.</param>
/// <param name="TimeoutMs">How long a transaction may be open.</param>
/// <param name="BeganAt">The entry that opened the last transaction.</param>
/// <param name="BeganUs">The time of that entry.</param>
/// <param name="Partitions">The partitions of the open transaction, each with the first offset that it has written.</param>
/// <param name="Groups">The groups that the open transaction has offsets for.</param>
internal sealed record TransactionDescription(
    string Id,
    ProducerEpoch Producer,
    TransactionPhase Phase,
    int TimeoutMs,
    LogIndex BeganAt,
    long BeganUs,
    IReadOnlyList<(TopicPartition Partition, long? FirstOffset)> Partitions,
    IReadOnlyList<string> Groups);
