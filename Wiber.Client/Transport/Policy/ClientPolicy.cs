using System.Net;
using System.Net.Sockets;

namespace Wiber.Client.Transport.Policy;

/// <summary>
/// Decides about a client's requests in flight. It has no socket, task or clock, and is not thread-safe. A driver reports events,
/// sends <see cref="LinkTable.Probes"/>, and calls <see cref="Tick"/> when <see cref="PolicyTime.NextTick"/> has come.
/// </summary>
internal sealed class ClientPolicy(LinkTable links, WiberClientOptions options, Random random)
{
    private readonly HashSet<PendingRequest> _requests = [];

    public LinkTable Links => links;

    public PolicyTime Time => links.Time;

    public Backoff Backoff { get; } = new(links.Time, random);

    /// <summary>Whether the timeout of a call also runs while the call makes progress.</summary>
    public bool HasDeadline => options.Deadline is not null;

    /// <summary>When a request that other calls may be waiting for last advanced or succeeded.</summary>
    public long LastProgress { get; private set; }

    /// <summary>The error of the last failed attempt, unless a node has handled a call since.</summary>
    public WiberApiException? LastFailure { get; set; }

    public void NoteProgress(long time) => LastProgress = Math.Max(LastProgress, time);

    public void Begin(PendingRequest request)
    {
        _requests.Add(request);
        Time.RequestTick(Math.Min(Time.Now + Timing.StepMs, Math.Min(request.Expiry, request.Budget?.Expiry ?? Timing.Forever)));
    }

    public void End(PendingRequest request) => _requests.Remove(request);

    public void NoteSample(PendingRequest request, ByteCounts? counts) => NoteProgress(request.NoteSample(counts));

    /// <summary>The response headers have arrived. Returns the error if they show that the request has missed its node.</summary>
    public WiberApiException? NoteResponse(PendingRequest request, HttpStatusCode status, ResponseOrigin origin)
    {
        bool isSuccess = (int)status is >= 200 and < 300;
        links.NoteResponse(request.Route.Address, origin);
        WiberApiException? error = FindForwardingError(request, origin, isSuccess) ?? FindOtherCluster(request, origin);

        // These statuses come from another cluster, and from a proxy that has no node.
        if (error is not null || status is HttpStatusCode.MisdirectedRequest or HttpStatusCode.BadGateway)
        {
            NoteFailure(request, isTimeout: false);
            return error;
        }

        request.Node.NoteResponse();
        NoteProgress(isSuccess && request.Request.Limit is not null ? Time.Now : Timing.Never);
        return null;
    }

    /// <summary>Responses have arrived on a publish connection.</summary>
    public void NoteFrames(PendingRequest request)
    {
        request.Restart();
        request.Node.NoteResponse();
        NoteProgress(Time.Now);
    }

    /// <summary>The request's connection has failed.</summary>
    /// <param name="request">The request.</param>
    /// <param name="isTimeout">Whether the host did not respond at all, instead of refusing or closing the connection.</param>
    public void NoteFailure(PendingRequest request, bool isTimeout)
    {
        if (isTimeout)
        {
            request.Node.NoteSilence(request.Start);
        }
        else
        {
            request.Node.NoteFailure();
        }

        links.NoteFailure(request.Route.Address);
    }

    /// <summary>Returns the requests that the driver is to cancel, because they have timed out or their node is silent.</summary>
    public List<PendingRequest> Tick()
    {
        Time.BeginTick();
        List<PendingRequest> abandoned = [.. _requests.Where(HasExpired)];
        _requests.ExceptWith(abandoned);
        NodeLink? only = links.ListNodes() is [var node] ? links[node] : null;
        ILookup<NodeLink, PendingRequest> movable = _requests
            .Where(request => request.Kind == PendingKind.Stream || (request.Kind != PendingKind.Pinned && request.Node != only))
            .ToLookup(request => request.Node);
        foreach (NodeLink link in links.All.Where(link => link.Watch(movable[link], links, options.ConnectTimeout.ToMs())))
        {
            abandoned.AddRange(movable[link]);
        }

        foreach (PendingRequest request in abandoned.Where(request => request.Node.State == LinkState.Silent))
        {
            links.NoteFailure(request.Route.Address);
        }

        _requests.ExceptWith(abandoned);
        return abandoned;
    }

    /// <summary>The timeout of a call is not evidence against its node, which may have had little time.</summary>
    private bool HasExpired(PendingRequest request)
    {
        Time.RequestTick(request.NextSample);
        if (request.NextSample <= Time.Now)
        {
            // The sample has become due while the driver took the others, and may show progress.
            return false;
        }

        if (Time.IsDue(request.Expiry))
        {
            request.Node.NoteSilence(request.Start);
            return true;
        }

        return request.Budget is { } budget && Time.IsDue(budget.Expiry);
    }

    private static WiberApiException? FindForwardingError(PendingRequest request, ResponseOrigin origin, bool isSuccess)
    {
        // If a proxy drops the routing header, the entry responds itself, which only a call with failover can accept.
        Route route = request.Route;
        bool isOtherNode = request is { Kind: PendingKind.Pinned, Request.PathAndQuery: not "/healthz" }
            && isSuccess && origin.Node != route.Node;
        return route.IsIndirect && (origin.Unreachable is not null || isOtherNode)
            ? new WiberApiException(
                WiberErrorCodes.Unreachable,
                null,
                $"{route.Node} cannot be reached through {route.Address.Authority}",
                origin.Unreachable == "down" ? new SocketException((int)SocketError.ConnectionRefused) : null)
            : null;
    }

    /// <summary>A read that was sent before any seed had responded could not name its cluster, so no node has checked it.</summary>
    private WiberApiException? FindOtherCluster(PendingRequest request, ResponseOrigin origin) =>
        request is { Route.ClusterId: null, Request.IsWrite: false } && links.Id is { } own && origin.ClusterId is { } id && id != own
            ? new WiberApiException(
                WiberErrorCodes.OtherCluster,
                null,
                $"{request.Route.Address.Authority} belongs to cluster {id}, but another address to cluster {own}; "
                    + "specify the addresses of one cluster")
            : null;
}
