using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Simulation.Cluster;

/// <summary>The proposal of a client that tells a permanent rejection by admission from an overloaded node.</summary>
internal sealed class RejectableProposal(Proposal proposal) : PendingProposal(proposal)
{
    public bool IsRejected { get; set; }
}
