using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Legacy;
using Wiber.Node.Broker.Jobs.Transitions;

namespace Wiber.Node.Broker.Jobs;

/// <summary>Chooses the ledger for an entry's cluster version.</summary>
internal static class JobLedgers
{
    public static JobLedger Open(GroupStep step, GroupEdit edit) =>
        step.Table.Supports(ClusterFeature.JobRows) ? new JobTransitions(step, edit) : new InMemoryLedger(step, edit);
}
