using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

/// <summary>The bugs that can be played in what the broker stores.</summary>
internal static class CheckpointMutants
{
    public static BrokerDelta Change(Mutant mutant, BrokerDelta delta, Random random) => mutant switch
    {
        Mutant.BrokerStoreLosesOlderChange when random.Next(4) == 0 =>
            delta with { Partitions = [], OffsetIndex = [], Producers = [] },
        Mutant.DeletionsNotStored => delta with { Holes = [] },
        Mutant.OwnersNotStored => delta with { Owners = [] },
        Mutant.NumbersNotStored => delta with { RecordProducers = [] },
        Mutant.GroupOffsetsNotStored =>
            delta with { Groups = delta.Groups with { Changed = delta.Groups.Changed with { Offsets = [] } } },
        Mutant.ReclaimNotStored => delta with { ReclaimRequestedAt = default },
        Mutant.RewindsNotStored => delta with { Rewinds = default },
        Mutant.KeysNotStored => Change(delta, changes => changes.Keys.Clear()),
        Mutant.LatestBitsNotStored => Change(delta, changes => changes.Blocks.ToList().ForEach(
            row => changes.Note(row.Topic, row.Partition, row.Block with { Latest = 0, Tombstones = 0 }))),
        Mutant.CompactionProgressNotStored => delta with
        {
            Partitions =
            [
                .. delta.Partitions.Select(
                    row => row.Compaction is null ? row : row with { Compaction = default(CompactionProgress) }),
            ],
        },
        Mutant.AcknowledgementsNotStored =>
            delta with { Groups = delta.Groups with { Removed = delta.Groups.Removed with { Jobs = [] } } },
        Mutant.JobRowsNotStored => delta with { JobRows = new JobRowDelta([], []) },
        Mutant.AbortsNotStored => Omit(delta, TransactionRowKind.Aborted),
        Mutant.HeldKeysNotStored => Omit(delta, TransactionRowKind.HeldKeys),
        Mutant.TransactionsNotStored => Omit(delta, TransactionRowKind.Producer),
        _ => delta,
    };

    private static BrokerDelta Omit(BrokerDelta delta, TransactionRowKind kind) =>
        delta with { Transactions = [.. delta.Transactions.Where(row => row.Key.Kind != kind)] };

    private static BrokerDelta Change(BrokerDelta delta, Action<CompactionChanges> change)
    {
        change(delta.Compaction);
        return delta;
    }
}
