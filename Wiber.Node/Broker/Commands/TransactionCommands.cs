using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// A command for a transactional id, which is its first field. Requires <see cref="ClusterFeature.Transactions"/>. A producer is
/// encoded as i64 id, i32 epoch.
/// </summary>
internal abstract record TransactionCommand(string Id) : BrokerCommand
{
    public override bool IsValid => IsValidId(Id);

    private protected sealed override int FieldBytes
    {
        get
        {
            FieldWriter counter = FieldWriter.Counting();
            counter.Write(Id);
            WriteRest(ref counter);
            return counter.Bytes;
        }
    }

    public static bool IsValidId(string id) => id.Length > 0 && FieldWriter.TextBytes(id) <= TransactionLimits.IdBytesMax;

    /// <summary>Returns null if the fields are incomplete or invalid.</summary>
    public static TransactionCommand? Read(BrokerCommandType type, ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        string id = reader.ReadText();
        TransactionCommand? command = type switch
        {
            BrokerCommandType.InitTransactions => new InitTransactions(id, ProducerEpoch.Read(ref reader), reader.ReadInt32()),
            BrokerCommandType.AddToTransaction => AddToTransaction.Read(id, ref reader),
            BrokerCommandType.StageOffsets => StageOffsets.Read(id, ref reader),
            BrokerCommandType.EndTransaction =>
                new EndTransaction(id, ProducerEpoch.Read(ref reader), reader.ReadFlag(), reader.ReadFlag()),
            _ => new AbortTransaction(id, reader.ReadIndex()),
        };
        return reader.IsWhole && command is { IsValid: true } ? command : null;
    }

    private protected sealed override void WriteFields(Span<byte> target)
    {
        Invariant.Require(IsValid);
        var writer = new FieldWriter(target);
        writer.Write(Id);
        WriteRest(ref writer);
    }

    private protected abstract void WriteRest(ref FieldWriter writer);
}

/// <summary>Starts a new epoch: aborts the open transaction and fences the earlier epochs.</summary>
/// <param name="Id">The transactional id.</param>
/// <param name="Producer">The caller's epoch if it continues after an error, or <see cref="ProducerEpoch.None"/>.</param>
/// <param name="TimeoutMs">How long a transaction may be open.</param>
internal sealed record InitTransactions(string Id, ProducerEpoch Producer, int TimeoutMs) : TransactionCommand(Id)
{
    public override bool IsValid => base.IsValid && TimeoutMs > 0;

    private protected override BrokerCommandType Type => BrokerCommandType.InitTransactions;

    private protected override void WriteRest(ref FieldWriter writer)
    {
        Producer.Write(ref writer);
        writer.Write(TimeoutMs);
    }
}

/// <summary>Opens a transaction if none is open, and allows it to write to partitions. The list may be empty.</summary>
internal sealed record AddToTransaction(string Id, ProducerEpoch Producer, IReadOnlyList<TopicPartition> Partitions)
    : TransactionCommand(Id)
{
    public override bool IsValid => base.IsValid && Partitions.Count <= BrokerLimits.PartitionsMax;

    private protected override BrokerCommandType Type => BrokerCommandType.AddToTransaction;

    public static AddToTransaction Read(string id, ref FieldReader reader)
    {
        var producer = ProducerEpoch.Read(ref reader);
        var partitions = new TopicPartition[reader.ReadCount(BrokerLimits.PartitionsMax, 2 * sizeof(int))];
        for (int i = 0; i < partitions.Length; i++)
        {
            partitions[i] = new TopicPartition(reader.ReadInt32(), reader.ReadInt32());
        }

        return new AddToTransaction(id, producer, partitions);
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        Producer.Write(ref writer);
        writer.Write(Partitions.Count);
        foreach (TopicPartition partition in Partitions)
        {
            writer.Write(partition.Topic);
            writer.Write(partition.Partition);
        }
    }
}

/// <summary>Adds group offsets to a transaction. They take effect when it commits.</summary>
/// <param name="Id">The transactional id.</param>
/// <param name="Producer">The caller.</param>
/// <param name="MayOpen">Whether it opens a transaction if none is open, as in Kafka's second protocol.</param>
/// <param name="Commit">The offsets. Their member and generation are checked now, and not at the commit.</param>
internal sealed record StageOffsets(string Id, ProducerEpoch Producer, bool MayOpen, CommitClassicOffsets Commit)
    : TransactionCommand(Id)
{
    public override bool IsValid => base.IsValid && Commit.IsValid;

    private protected override BrokerCommandType Type => BrokerCommandType.StageOffsets;

    public static StageOffsets? Read(string id, ref FieldReader reader)
    {
        (ProducerEpoch producer, bool mayOpen) = (ProducerEpoch.Read(ref reader), reader.ReadFlag());
        return ReadCommit(ref reader) is { } commit ? new StageOffsets(id, producer, mayOpen, commit) : null;
    }

    /// <summary>Reads an embedded command. Its type is checked first, so that commands cannot nest.</summary>
    public static CommitClassicOffsets? ReadCommit(ref FieldReader reader) =>
        reader.ReadBytes() is [_, not (byte)BrokerCommandType.StageOffsets, ..] body && TryDecode(body, out BrokerCommand? inner)
            ? inner as CommitClassicOffsets
            : null;

    private protected override void WriteRest(ref FieldWriter writer)
    {
        Producer.Write(ref writer);
        writer.Write(MayOpen ? (byte)1 : (byte)0);
        writer.Write(Commit.Encode());
    }
}

/// <summary>Commits or aborts the open transaction: its messages and its group offsets, together.</summary>
/// <param name="Id">The transactional id.</param>
/// <param name="Producer">The caller.</param>
/// <param name="IsCommit">True to commit, false to abort.</param>
/// <param name="RaisesEpoch">Whether the next transaction gets a new epoch, as in Kafka's second protocol.</param>
internal sealed record EndTransaction(string Id, ProducerEpoch Producer, bool IsCommit, bool RaisesEpoch) : TransactionCommand(Id)
{
    private protected override BrokerCommandType Type => BrokerCommandType.EndTransaction;

    private protected override void WriteRest(ref FieldWriter writer)
    {
        Producer.Write(ref writer);
        writer.Write(IsCommit ? (byte)1 : (byte)0);
        writer.Write(RaisesEpoch ? (byte)1 : (byte)0);
    }
}

/// <summary>Aborts a transaction after its timeout or for an operator, and raises the epoch.</summary>
/// <param name="Id">The transactional id.</param>
/// <param name="BeganAt">The entry that opened the transaction. A later transaction is not affected.</param>
internal sealed record AbortTransaction(string Id, LogIndex BeganAt) : TransactionCommand(Id)
{
    private protected override BrokerCommandType Type => BrokerCommandType.AbortTransaction;

    private protected override void WriteRest(ref FieldWriter writer) => writer.Write(BeganAt);
}

/// <summary>One incarnation of a transactional producer.</summary>
internal readonly record struct ProducerEpoch(long ProducerId, short Epoch)
{
    public static ProducerEpoch None => new(-1, -1);

    public static ProducerEpoch Read(ref FieldReader reader) => new(reader.ReadInt64(), reader.ReadWidenedInt16());

    public void Write(ref FieldWriter writer)
    {
        writer.Write(ProducerId);
        writer.Write((int)Epoch);
    }
}
