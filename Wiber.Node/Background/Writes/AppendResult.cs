using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Writes;

/// <summary>The result of entries that were proposed together.</summary>
/// <param name="Status">The status of all entries.</param>
/// <param name="Outcomes">With <see cref="ProposalStatus.Applied"/>, the outcome of each entry.</param>
/// <param name="Leader">With <see cref="ProposalStatus.NotLeader"/>, the leader if it is known.</param>
internal sealed record AppendResult(ProposalStatus Status, IReadOnlyList<ApplyOutcome> Outcomes, NodeId? Leader = null)
{
    public static readonly AppendResult Unknown = new(ProposalStatus.OutcomeUnknown, []);

    /// <summary>The statuses differ only if the leader changed between two entries, and then the outcome of the whole is unknown.</summary>
    public static AppendResult Of(params ReadOnlySpan<ProposalResult> entries)
    {
        ProposalResult first = entries.IsEmpty ? new(ProposalStatus.Applied) : entries[0];
        foreach (ProposalResult entry in entries)
        {
            if (entry.Status != first.Status)
            {
                return Unknown;
            }
        }

        var outcomes = new ApplyOutcome[first.Status == ProposalStatus.Applied ? entries.Length : 0];
        for (int i = 0; i < outcomes.Length; i++)
        {
            outcomes[i] = entries[i].Outcome!;
        }

        return new AppendResult(first.Status, outcomes, first.Leader);
    }

    /// <summary>Replaces the outcomes of some entries with those of their second attempt.</summary>
    public AppendResult WithRetry(int[] retried, AppendResult retry)
    {
        if (retry.Status != ProposalStatus.Applied)
        {
            return Outcomes.Any(outcome => outcome.IsStored) ? Unknown : retry;
        }

        ApplyOutcome[] outcomes = [.. Outcomes];
        foreach ((int entry, ApplyOutcome outcome) in retried.Zip(retry.Outcomes))
        {
            outcomes[entry] = outcome;
        }

        return this with { Outcomes = outcomes };
    }
}
