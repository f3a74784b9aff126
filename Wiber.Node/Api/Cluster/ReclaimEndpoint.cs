using Wiber.Node.Api.Admission;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// <c>POST /v1/reclaim</c>: commits a <see cref="Reclaim"/> and returns its index. Each node reports in its status when it has
/// finished.
/// </summary>
internal sealed class ReclaimEndpoint(MessageBroker broker, Leadership leadership, LogProposer proposer, ExpiryClock expiryClock)
{
    public async Task HandleAsync(HttpContext context)
    {
        leadership.Require(context.Request);
        foreach (BrokerCommand compaction in broker.PlanReclaim(FindExpired))
        {
            await proposer.ProposeAsync(compaction, context.Request);
        }

        ApplyOutcome outcome = await proposer.ProposeAsync(new Reclaim(), context.Request);
        await context.Response.WriteAsJsonAsync(
            new ReclaimResponse((long)outcome.Entry.Index.Value),
            WiberJsonContext.Default.ReclaimResponse,
            cancellationToken: context.RequestAborted);
    }

    private Timestamp FindExpired(long ageMs) =>
        new(broker.Rewinds.ToExpired((expiryClock.Read(ageMs).TimeUs ?? 0) - (ageMs * 1_000)));
}
