using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

/// <summary>The bugs that can be played between the replica and its disk.</summary>
internal static class StorageMutants
{
    public static PersistBatch Change(Mutant mutant, PersistBatch batch) => mutant switch
    {
        Mutant.VoteNotPersisted when batch.HardState is { } state => batch with { HardState = state with { VotedFor = null } },
        Mutant.TruncationDropped => batch with { TruncateFrom = null },
        Mutant.LastSnapshotPieceDropped when batch.Chunks is [.., var last] && last.Offset > 0 =>
            batch with { Chunks = [.. batch.Chunks.SkipLast(1)] },
        _ => batch,
    };

    public static PersistentState Change(Mutant mutant, PersistentState state, Func<IReadOnlyList<LogEntry>> readLog) => mutant switch
    {
        Mutant.VoteForgottenAtStart => state with { HardState = state.HardState with { VotedFor = null } },
        Mutant.LastEntryForgottenAtStart when readLog() is [.., var last, _] => state with
        {
            Last = LogLink.To(last.Header),
            Terms = [.. state.Terms.Where(term => term.FirstIndex <= last.Index)],
            Memberships = [.. state.Memberships.Where(membership => membership.Index <= last.Index)],
        },
        _ => state,
    };
}
