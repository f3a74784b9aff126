using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// The daemon's job that aborts transactions after their timeout.
internal sealed partial class SimulatedNode
{
    private const int TransactionLookUs = 250_000;

    /// <summary>Low enough that runs reach it.</summary>
    private const int HeldKeysMax = 200;

    private void WatchTransactions(TransactionTimeouts timeouts)
    {
        foreach (AbortTransaction abort in timeouts.FindDue(_broker!.Transactions, _world.Events.NowUs / 1000, HeldKeysMax))
        {
            if (_core!.Role == Role.Leader && _world.Mutant != Mutant.TransactionTimeoutIgnored)
            {
                _world.Tally.Add("transactions: aborts proposed by the leader");
                var pending = new PendingProposal(Proposal.Of(EntryKind.Command, abort.Encode()));
                After(_world.Random.Next(_world.Plan.ApplyDelayUsMax), () => Offer(new Proposed(pending)));
            }
        }

        After(TransactionLookUs, () => WatchTransactions(timeouts));
    }
}
