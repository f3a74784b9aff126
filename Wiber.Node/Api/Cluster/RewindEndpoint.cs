using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Text;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>POST /v1/time/rewind</c>: commits a <see cref="RewindTime"/> if timestamps are ahead of cluster time.</summary>
internal sealed class RewindEndpoint(
    NodeId self, MessageBroker broker, Leadership leadership, LogProposer proposer, ReadGate gate, ClockSynchronizer clocks,
    ILogger logger)
{
    public async Task HandleAsync(HttpContext context)
    {
        leadership.Require(context.Request);
        await gate.ConfirmAsync(context.RequestAborted);
        if (!clocks.CanRewind)
        {
            throw new ProblemException(Problem.NotReady(
                "cannot rewind timestamps, because a majority of the wall clocks has not confirmed cluster time; "
                + "correct the clocks, and check them with `wiber time`"));
        }

        long aheadUs = clocks.AheadUs;
        if (aheadUs > 0)
        {
            if (broker.Rewinds.All.Length == TimeRewinds.CountMax)
            {
                throw new ProblemException(Problem.InvalidArgument(
                    $"the cluster has reached its limit of {TimeRewinds.CountMax} rewinds; wait for the timestamps to catch up"));
            }

            await proposer.ProposeAsync(new RewindTime(clocks.Clock.Read().TimeUs), context.Request);
            logger.LogWarning("[{Node}] CLOCK: rewound timestamps by {Lead}", self, Quantity.RoughTime(aheadUs / 1_000));
        }

        await JsonAnswer.WriteAsync(context.Response, new RewindResponse(aheadUs), InternalJsonContext.Default.RewindResponse);
    }
}
