using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api;

/// <summary>Who leads, and what a client is told whose request only the leader can answer.</summary>
/// <param name="loop">Knows who leads.</param>
/// <param name="addresses">Where clients reach it.</param>
/// <param name="version">Holds a request that has waited for the first election.</param>
/// <param name="waitMsMax">How long an election should take at most.</param>
internal sealed class Leadership(ReplicaLoop loop, NodeAddresses addresses, VersionGate version, int waitMsMax)
{
    /// <summary>Where clients reach a member, or nothing if this node does not know it.</summary>
    public Uri? ClientUri(NodeId? id) =>
        id is { } known && loop.Status.Membership.Find(known) is { } member ? addresses.ClientUri(member) : null;

    /// <summary>Says where the leader is, or that there is none.</summary>
    /// <param name="leader">The leader, as far as it is known.</param>
    /// <param name="request">What to repeat there, if it was asked by HTTP.</param>
    public Problem NotLeader(NodeId? leader, HttpRequest? request) =>
        ClientUri(leader) is { } uri ? Problem.NotLeader(uri, request) : Problem.NoLeader();

    /// <summary>
    /// Like <see cref="Require"/>, but while there is no leader it waits for one if the request asks for that
    /// (<see cref="WiberHeaders.LeaderWait"/>), at most as long as an election should take: so whoever asks any node after a leader
    /// was lost learns of the next one in one round trip.
    /// </summary>
    /// <exception cref="ProblemException">Another node leads, or none does.</exception>
    public async ValueTask RequireAsync(HttpRequest request)
    {
        await WaitAsync(request);
        Require(request);
    }

    /// <summary>Waits for a leader while there is none, if the request asks for that.</summary>
    public async ValueTask WaitAsync(HttpRequest request)
    {
        if (loop.Status.Leader is null && Query.Header(request, WiberHeaders.LeaderWait) is { } waitMs)
        {
            await WaitAsync(waitMs, request.HttpContext.RequestAborted);
        }
    }

    /// <summary>Waits for a leader while there is none, so long at most.</summary>
    public async ValueTask WaitAsync(ulong waitMs, CancellationToken aborted)
    {
        if (loop.Status.Leader is null)
        {
            var patience = TimeSpan.FromMilliseconds(Math.Min(waitMs, (ulong)waitMsMax));
            await Task.WhenAny(loop.LeaderKnown, Task.Delay(patience, aborted));
            await version.WaitAsync(aborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <exception cref="ProblemException">Another node leads, or none does.</exception>
    public void Require(HttpRequest? request)
    {
        ReplicaStatus status = loop.Status;
        if (status.Role != Role.Leader)
        {
            throw new ProblemException(NotLeader(status.Leader, request));
        }
    }
}
