using Wiber.Node.Api.Security;
using Wiber.Node.Background;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// A new or restored cluster raises its <see cref="ClusterVersion"/> just after its first election. This gate holds the clients of
/// all protocols until then, so that they are not rejected as if a node ran an older release.
/// </summary>
/// <param name="isRaising">Whether the version is about to be raised.</param>
/// <param name="raiser">Wakes the <see cref="VersionRaiser"/>.</param>
/// <param name="timeoutMs">Counts from the first held request. After it, the gate stays open, because a member may be down.</param>
internal sealed class VersionGate(Func<bool> isRaising, JobSignal raiser, int timeoutMs = 2_000)
{
    private const int PollMs = 2;

    private long _deadlineMs = long.MaxValue;

    private bool IsClosed => isRaising() && Environment.TickCount64 < Volatile.Read(ref _deadlineMs);

    /// <summary>A member that has not connected yet looks like one of release 0.1.0, but that cluster would have topics.</summary>
    public static bool IsRaising(MessageBroker broker, ReplicaLoop loop, PeerNetwork peers) =>
        broker.ClusterVersion == ClusterVersion.First
        && loop.Status is { Leader: not null, AwaitsSnapshot: false } status
        && (status.Role == Role.Leader || broker.AppliedIndex >= status.CatchUpIndex)
        && (VersionRaiser.AllowedBy(peers.CommonVersion) > ClusterVersion.First || broker.TopicCount == 0);

    /// <summary>The HTTP middleware. Health checks and the status are never held.</summary>
    public RequestDelegate Hold(RequestDelegate next) => context =>
        IsClosed && AccessRules.ActionOf(context.GetEndpoint()) is not (ClientAction.Handshake or ClientAction.DescribeCluster)
            ? HoldAsync(context, next)
            : next(context);

    public async Task WaitAsync(CancellationToken aborted)
    {
        while (IsClosed)
        {
            Interlocked.CompareExchange(ref _deadlineMs, Environment.TickCount64 + timeoutMs, long.MaxValue);
            raiser.Set();
            await Task.Delay(PollMs, aborted);
        }
    }

    private async Task HoldAsync(HttpContext context, RequestDelegate next)
    {
        await WaitAsync(context.RequestAborted);
        await next(context);
    }
}
