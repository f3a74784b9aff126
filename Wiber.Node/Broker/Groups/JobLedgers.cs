using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Queues;
using Wiber.Node.Broker.Queues.Legacy;

namespace Wiber.Node.Broker.Groups;

/// <summary>Chooses the ledger for an entry's cluster version.</summary>
internal static class JobLedgers
{
    public static JobLedger Open(GroupStep step, GroupEdit edit) =>
        step.Table.Supports(ClusterFeature.JobRows) ? new JobTransitions(step, edit) : new InMemoryLedger(step, edit);
}
