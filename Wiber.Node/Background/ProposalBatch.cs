using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background;

/// <summary>The entries that a job proposes in one step, and their results.</summary>
internal sealed class ProposalBatch(params Proposal[] proposals)
{
    private readonly ProposalResult[] _results = new ProposalResult[proposals.Length];
    private int _pendingCount = proposals.Length;

    public Proposal[] Proposals => proposals;

    /// <summary>Whether the leader appends either all entries or none.</summary>
    public bool IsAtomic { get; init; }

    /// <summary>Whether the job continues without the results, and checks <see cref="IsCompleted"/> in a later round.</summary>
    public bool IsDetached { get; init; }

    public bool IsCompleted => Volatile.Read(ref _pendingCount) == 0;

    /// <summary>The result of each proposal. A proposal that was rejected or timed out has no outcome.</summary>
    public IReadOnlyList<ProposalResult> Results
    {
        get
        {
            Invariant.Require(IsCompleted);
            return _results;
        }
    }

    public bool IsApplied => Results.All(result => result.Status == ProposalStatus.Applied);

    public static ProposalBatch Of(params IEnumerable<BrokerCommand> commands) => new(Encode(commands));

    public static Proposal[] Encode(IEnumerable<BrokerCommand> commands) =>
        [.. commands.Select(command => Proposal.Of(EntryKind.Command, command.Encode()))];

    /// <summary>Sends the proposals to the replica.</summary>
    /// <param name="tryPropose">Queues an atomic group; returns false if the queue is full.</param>
    /// <param name="resume">Called once, when the job can continue. It may run on the replica's thread, and must not block.</param>
    public void Submit(Func<IReadOnlyList<PendingProposal>, bool> tryPropose, Action resume)
    {
        PendingProposal[] pending = [.. proposals.Select((_, slot) => new Part(this, slot, IsDetached ? null : resume))];
        foreach (PendingProposal[] group in pending.Chunk(IsAtomic ? int.MaxValue : 1))
        {
            if (!tryPropose(group))
            {
                Array.ForEach(group, each => each.End(new ProposalResult(ProposalStatus.Overloaded)));
            }
        }

        if (IsDetached || pending.Length == 0)
        {
            resume();
        }
    }

    private sealed class Part(ProposalBatch batch, int slot, Action? resume) : PendingProposal(batch.Proposals[slot])
    {
        protected override void OnCompleted(in ProposalResult result, bool mayInline)
        {
            batch._results[slot] = result;
            if (Interlocked.Decrement(ref batch._pendingCount) == 0)
            {
                resume?.Invoke();
            }
        }
    }
}
