using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// A command for a transactional id, which is its first field. A producer is
/// encoded as i64 id, i32 epoch.
/// </summary>
internal abstract record TransactionCommand(string Id) : BrokerCommand
{
    public override bool IsValid => IsValidId(Id);

    public static bool IsValidId(string id) => id.Length > 0 && FieldWriter.TextBytes(id) <= TransactionLimits.IdBytesMax;

    public static TransactionCommand? Read(BrokerCommandType type, ref FieldReader reader)
    {
        string id = reader.ReadText();
        return type switch
        {
            BrokerCommandType.InitTransactions => new InitTransactions(id, ProducerEpoch.Read(ref reader), reader.ReadInt32()),
            BrokerCommandType.AddToTransaction => AddToTransaction.Read(id, ref reader),
            BrokerCommandType.StageOffsets => StageOffsets.Read(id, ref reader),
            BrokerCommandType.EndTransaction =>
                new EndTransaction(id, ProducerEpoch.Read(ref reader), reader.ReadFlag(), reader.ReadFlag()),
            _ => new AbortTransaction(id, reader.ReadIndex()),
        };
    }

    private protected override void Write(ref FieldWriter writer)
    {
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

    public override CommandInfo Info =>
        new(BrokerCommandType.InitTransactions, ClusterFeature.Baseline, ClientAction.Transact, RunsOnFullDisk: false);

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

    public override CommandInfo Info =>
        new(BrokerCommandType.AddToTransaction, ClusterFeature.Baseline, ClientAction.Transact, RunsOnFullDisk: false);

    public static AddToTransaction Read(string id, ref FieldReader reader) =>
        new(id, ProducerEpoch.Read(ref reader), reader.ReadPartitions(BrokerLimits.PartitionsMax));

    private protected override void WriteRest(ref FieldWriter writer)
    {
        Producer.Write(ref writer);
        writer.WritePartitions(Partitions);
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

    public override CommandInfo Info =>
        new(BrokerCommandType.StageOffsets, ClusterFeature.Baseline, ClientAction.Transact, RunsOnFullDisk: false);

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
    public override CommandInfo Info =>
        new(BrokerCommandType.EndTransaction, ClusterFeature.Baseline, ClientAction.Transact, RunsOnFullDisk: true);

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
    public override CommandInfo Info =>
        new(BrokerCommandType.AbortTransaction, ClusterFeature.Baseline, ClientAction.Transact, RunsOnFullDisk: true);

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
