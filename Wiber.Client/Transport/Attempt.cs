using System.Net.Http.Headers;
using System.Net.WebSockets;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>One request to one node, and its result.</summary>
/// <param name="Outcome">The kind of result.</param>
internal sealed record Attempt(AttemptOutcome Outcome)
{
    /// <summary>The response body.</summary>
    public byte[] Answer { get; init; } = [];

    /// <summary>The position of a message that was sent over a publish connection.</summary>
    public PublishAnswer? Published { get; init; }

    /// <summary>Null if there was no HTTP response.</summary>
    public ResponseOrigin? Origin { get; init; }

    /// <summary>
    /// The problem details of an ID conflict, whose results are in <see cref="Answer"/>; or null. Each message decides whether it is
    /// an error.
    /// </summary>
    public byte[]? IdConflict { get; init; }

    /// <summary>The headers that came with <see cref="Answer"/>.</summary>
    public HttpResponseHeaders? Headers { get; init; }

    /// <summary>The response with its body unread, if the request asked for that. The caller disposes it.</summary>
    public HttpResponseMessage? Response { get; init; }

    /// <summary>The connection of <see cref="Response"/>.</summary>
    public (Route Route, SocketMeter? Meter) Connection { get; init; }

    public WebSocket? WebSocket { get; init; }

    /// <summary>The leader that a redirect points to.</summary>
    public Uri? Leader { get; init; }

    /// <summary>The value of the Retry-After header.</summary>
    public TimeSpan RetryAfter { get; init; }

    /// <summary>Whether an earlier attempt of the same call had an unknown outcome.</summary>
    public bool FollowsUnconfirmed { get; init; }

    /// <summary>The error, unless the request succeeded or was redirected.</summary>
    public WiberApiException? Error { get; init; }
}

/// <summary>The result of sending a request to one node.</summary>
internal enum AttemptOutcome
{
    /// <summary>The request succeeded.</summary>
    Answered,

    /// <summary>The node rejected the request, as any other node would.</summary>
    Refused,

    /// <summary>The node named the leader.</summary>
    Redirected,

    /// <summary>The node did not act on the request; another one, or the same one later, may.</summary>
    NotDone,

    /// <summary>There was no response, or one that does not say whether the node acted.</summary>
    Unknown,
}
