using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Messages in entries up to <see cref="LastRemoved"/> are no longer there. Only clusters without an archive have proposed it.
/// It carries the cuts, because a node that has installed a snapshot may not have the entries to find them.
/// <code>
/// u64 last removed entry
/// per cut: i32 topic, i32 partition, u64 index, i64 base offset, i64 record bytes before
/// </code>
/// </summary>
/// <param name="LastRemoved">The last entry that is not needed any more.</param>
/// <param name="Cuts">
/// Where partitions begin behind it, of which the offset index does not say so by itself; at most one per partition.
/// </param>
internal sealed record TrimLog(LogIndex LastRemoved, IReadOnlyList<PartitionCut> Cuts) : BrokerCommand
{
    private const int CutBytes = 32;

    public override CommandInfo Info =>
        new(BrokerCommandType.TrimLog, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    public static TrimLog Read(ref FieldReader reader)
    {
        LogIndex lastRemoved = reader.ReadIndex();
        var cuts = new PartitionCut[reader.RemainingBytes / CutBytes];
        for (int i = 0; i < cuts.Length; i++)
        {
            cuts[i] = new(reader.ReadInt32(), reader.ReadInt32(), reader.ReadIndex(), reader.ReadInt64(), reader.ReadInt64());
        }

        return new TrimLog(lastRemoved, cuts);
    }

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(LastRemoved);
        foreach (PartitionCut cut in Cuts)
        {
            writer.Write(cut.Topic);
            writer.Write(cut.Partition);
            writer.Write(cut.Index);
            writer.Write(cut.BaseOffset);
            writer.Write(cut.RecordBytesBefore);
        }
    }
}

/// <summary>Where a partition begins when the log in front of it goes.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">From 0.</param>
/// <param name="Index">An entry behind the removed ones from which the partition can be read.</param>
/// <param name="BaseOffset">The offset that the first message stored at or after <paramref name="Index"/> has.</param>
/// <param name="RecordBytesBefore">Bytes of the records of all the partition's entries before <paramref name="Index"/>.</param>
internal readonly record struct PartitionCut(
    int Topic, int Partition, LogIndex Index, long BaseOffset, long RecordBytesBefore);
