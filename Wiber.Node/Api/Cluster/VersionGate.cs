using Wiber.Node.Api.Security;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// A new, restored or upgraded cluster raises its <see cref="ClusterVersion"/> just after its first election, and the replica rejects all
/// writes until then. This gate holds the clients of all protocols, so that they need not retry.
/// </summary>
/// <param name="isRaising">Whether the version is about to be raised.</param>
/// <param name="timeoutMs">
/// Counts from the first held request, and is shorter than a client's attempt timeout. After it, requests pass, but the replica still
/// rejects writes below the baseline.
/// </param>
internal sealed class VersionGate(Func<bool> isRaising, int timeoutMs = 2_000)
{
    private const int PollMs = 2;

    private long _deadlineMs = long.MaxValue;

    private bool IsClosed => isRaising() && Environment.TickCount64 < Volatile.Read(ref _deadlineMs);

    /// <summary>A cluster without topics also waits for its last member, so that a new one stores its first message at the newest version.</summary>
    public static bool IsRaising(MessageBroker broker, ReplicaLoop loop) =>
        broker.ClusterVersion < (broker.TopicCount == 0 ? ClusterVersion.Newest : ClusterVersion.Baseline)
        && loop.Status is { Leader: not null, AwaitsSnapshot: false } status
        && (status.Role == Role.Leader || broker.AppliedIndex >= status.CatchUpIndex);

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
            await Task.Delay(PollMs, aborted);
        }
    }

    private async Task HoldAsync(HttpContext context, RequestDelegate next)
    {
        await WaitAsync(context.RequestAborted);
        await next(context);
    }
}
