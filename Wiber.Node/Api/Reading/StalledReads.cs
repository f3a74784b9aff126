using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Problems;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// What readers get from a stalled node (<see cref="ReplicaStallWatch"/>): the messages that it has, and an error instead of a wait for new ones.
/// </summary>
internal static class StalledReads
{
    /// <summary>The error for a reader that would wait in vain.</summary>
    public static Problem Problem { get; } = Problem.NoLeader() with
    {
        Detail = "this node has lost contact with the majority and receives no new messages; read from another node, or retry",
    };

    /// <summary>Middleware that marks the responses of a stalled node, so that a client that polls without waiting can leave it too.</summary>
    public static Func<RequestDelegate, RequestDelegate> MarkResponses(ReplicaStallWatch stall) => next => context =>
    {
        if (stall.IsStalled)
        {
            context.Response.Headers[WiberHeaders.Stalled] = "true";
        }

        return next(context);
    };

    /// <summary>Returns the token that ends a long poll when the node stalls. Pass it to <see cref="RejectIfStalled"/> afterward.</summary>
    public static CancellationToken BeginLongPoll(ReplicaStallWatch stall, int waitMs) => waitMs == 0 ? CancellationToken.None : stall.Token;

    /// <summary>Ends a long poll that found no messages with an error if the node has stalled.</summary>
    /// <exception cref="ProblemException">The node has stalled.</exception>
    public static void RejectIfStalled(CancellationToken stalled)
    {
        if (stalled.IsCancellationRequested)
        {
            throw new ProblemException(Problem);
        }
    }

    /// <summary>Returns the token that ends a stream when the node stalls.</summary>
    /// <remarks>An EventSource never reconnects after an error status, so it gets a stream that ends at once instead.</remarks>
    /// <exception cref="ProblemException">The node has stalled already.</exception>
    public static CancellationToken BeginStream(HttpRequest request, ReplicaStallWatch stall)
    {
        CancellationToken stalled = stall.Token;
        bool isEventSource = request.Headers.Accept == ServerSentEvents.MediaType && !ForwardRule.IsWiberClient(request);
        return stalled.IsCancellationRequested && !isEventSource ? throw new ProblemException(Problem) : stalled;
    }
}
