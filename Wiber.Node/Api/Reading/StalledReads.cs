using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Problems;
using Wiber.Node.Replica;
using WiberHeaders = Wiber.Client.Api.WiberHeaders;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// What readers get from a stalled node (<see cref="StallWatch"/>): the messages that it has, and an error instead of a wait for new ones.
/// </summary>
internal static class StalledReads
{
    /// <summary>The error for a reader that would wait in vain.</summary>
    public static Problem Problem { get; } = Problem.NoLeader() with
    {
        Detail = "this node has lost contact with the majority and receives no new messages; read from another node, or retry",
    };

    /// <summary>Middleware that marks the responses of a stalled node, so that a client that polls without waiting can leave it too.</summary>
    public static Func<RequestDelegate, RequestDelegate> MarkResponses(StallWatch stall) => next => context =>
    {
        if (stall.IsStalled)
        {
            context.Response.Headers[WiberHeaders.Stalled] = "true";
        }

        return next(context);
    };

    /// <summary>Returns the token that ends a long poll when the node stalls. Pass it to <see cref="RejectIfStalled"/> afterward.</summary>
    /// <remarks>
    /// Older versions of Wiber.Client try the next node after a 503, but fail if every node keeps returning it. For them a stalled node
    /// rejects only every second long poll of a connection, so they move if they can and keep waiting if they cannot. Later versions
    /// identify themselves with <see cref="WiberHeaders.LeaderWait"/>.
    /// </remarks>
    public static CancellationToken BeginLongPoll(HttpContext context, StallWatch stall, int waitMs)
    {
        if (waitMs == 0)
        {
            return CancellationToken.None;
        }

        if (context.Features.Get<ConnectedClient>() is { WasLongPollRejected: true } client)
        {
            client.WasLongPollRejected = false;
            if (IsOlderClient(context.Request))
            {
                return CancellationToken.None;
            }
        }

        return stall.Token;
    }

    /// <summary>Ends a long poll that found no messages with an error if the node has stalled.</summary>
    /// <exception cref="ProblemException">The node has stalled.</exception>
    public static void RejectIfStalled(HttpContext context, CancellationToken stalled)
    {
        if (stalled.IsCancellationRequested)
        {
            context.Features.Get<ConnectedClient>()?.WasLongPollRejected = true;
            throw new ProblemException(Problem);
        }
    }

    /// <summary>Returns the token that ends a stream when the node stalls.</summary>
    /// <remarks>An EventSource never reconnects after an error status, so it gets a stream that ends at once instead.</remarks>
    /// <exception cref="ProblemException">The node has stalled already.</exception>
    public static CancellationToken BeginStream(HttpRequest request, StallWatch stall)
    {
        CancellationToken stalled = stall.Token;
        bool isEventSource = request.Headers.Accept == ServerSentEvents.MediaType && !ForwardRule.IsWiberClient(request);
        return stalled.IsCancellationRequested && !isEventSource ? throw new ProblemException(Problem) : stalled;
    }

    /// <summary>The client of the first release sends no user agent.</summary>
    private static bool IsOlderClient(HttpRequest request) =>
        (ForwardRule.IsWiberClient(request) || request.Headers.UserAgent.Count == 0)
        && !request.Headers.ContainsKey(WiberHeaders.LeaderWait);
}
