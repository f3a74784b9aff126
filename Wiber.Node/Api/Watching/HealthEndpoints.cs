using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Background.Health;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Watching;

/// <summary>
/// <c>/healthz</c>: the process works. <c>/readyz</c>: the node is healthy, and leads or has a working link to the leader. A leader
/// has also raised the cluster version if it can.
/// </summary>
internal sealed class HealthEndpoints(MessageBroker broker, ReplicaLoop loop, PeerNetwork network, NodeHealth nodeHealth)
{
    public static Task HandleHealthAsync(HttpContext context) => context.Response.WriteAsync("ok\n", context.RequestAborted);

    public Task HandleReadyAsync(HttpContext context) => FindProblem(loop.Status, nodeHealth.Verdict) is { } problem
        ? ProblemWriter.WriteAsync(context, Problem.NotReady(problem))
        : context.Response.WriteAsync("ready\n", context.RequestAborted);

    private string? FindProblem(ReplicaStatus status, HealthVerdict health) => status switch
    {
        _ when !health.IsReady() => $"{health.Describe()}; run `wiber doctor` if this persists",
        { Leader: null } => "this node knows no leader; check that a majority of the nodes is running and reachable",

        // A follower that receives heartbeats but cannot reply is of no use to the cluster.
        { Role: not Role.Leader, Leader: { } leader } when !network.IsConnected(leader) =>
            "this node has no working connection to the leader",
        { KnowsCommitIndex: false } => "this node has not yet learned which entries are committed; retry shortly",
        { Role: Role.Leader } when broker.ClusterVersion < VersionRaiser.AllowedBy(network.CommonVersion) =>
            "this node is raising the cluster version; retry shortly",
        _ => null,
    };
}
