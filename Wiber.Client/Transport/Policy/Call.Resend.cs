using System.Net.Sockets;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport.Policy;

// A request that did not get to its node is sent to it again if the token, the cluster or the route has changed.
internal sealed partial class Call
{
    /// <summary>A load balancer may pick an entry that is itself partitioned from the node.</summary>
    private const int SendsMax = 3;

    private int _sends;
    private bool _hasNewToken;
    private Probe[]? _entryProbes;

    /// <param name="attempt">The result of the current attempt.</param>
    /// <param name="hasNewToken">Whether the client's token has changed since the attempt began.</param>
    public void NoteAttempt(Attempt attempt, bool hasNewToken = false)
    {
        (_attempt, _hasNewToken, _entryProbes) = (attempt, hasNewToken, null);
        _sends++;
        bool isUndelivered = attempt.Error is { Status: null };
        if (isUndelivered && _route.IsIndirect)
        {
            _links[Node].NoteDetourFailure();
        }

        if (!Request.IsVerification)
        {
            _links.VerifyAddresses(isUrgent: isUndelivered);
        }
    }

    private bool? ShouldResend(Attempt attempt)
    {
        if (attempt is not { Error: { } error, Outcome: not AttemptOutcome.Unknown } || _sends >= SendsMax || Request.IsVerification)
        {
            return false;
        }

        if (error.Code == WiberErrorCodes.Unauthorized)
        {
            return _hasNewToken;
        }

        if (error.Code == WiberErrorCodes.OtherCluster && TryReplaceCluster(attempt.Origin?.ClusterId) is not false and var isReplaced)
        {
            return isReplaced;
        }

        // A call with failover tries another node instead.
        return Budget is null && error is { Status: null } or { Code: WiberErrorCodes.LocalOnly or WiberErrorCodes.OtherCluster }
            ? HasOtherRoute(attempt, error)
            : false;
    }

    /// <summary>
    /// A restored or recreated cluster has a new id. The client switches to it if it has the same name, responds at a seed, and
    /// the old cluster responds at no entry.
    /// </summary>
    private bool? TryReplaceCluster(string? newId)
    {
        if (_links.IsPinned || _route.ClusterId is not { } oldId || newId is null || !ClusterView.HaveSameName(oldId, newId)
            || !_links[_route.Address].IsSeed)
        {
            return false;
        }

        _entryProbes ??= _links.Id == oldId ? [.. _links.All.Where(link => link.IsEntry).Select(link => link.Verify(ageMsMax: 0))] : [];
        if (_entryProbes.Any(probe => probe.ClusterId == oldId))
        {
            return false;
        }

        if (!_entryProbes.All(probe => probe.HasEnded))
        {
            return null;
        }

        _links.Replace(oldId, newId);
        return _links.Id == newId;
    }

    private bool? HasOtherRoute(Attempt attempt, WiberApiException error)
    {
        NodeLink link = _links[Node];
        if (error.InnerException is OperationCanceledException && link.IsSeed)
        {
            return false;
        }

        bool isDown = error.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
        if (_route.IsIndirect && !isDown && link.IsVerifying(Timing.DiscoveryWaitMs))
        {
            return null;
        }

        Route next = _links.Resolve(Node);
        bool mayPickAnotherEntry = _route.IsIndirect && error is { Status: null, InnerException: null }
            && (attempt.Origin is not null || next.Address != _route.Address);
        return next.IsIndirect != _route.IsIndirect || mayPickAnotherEntry;
    }
}
