using System.Net.Http.Headers;
using Wiber.Client.Api;

namespace Wiber.Client.Transport;

/// <summary>One request to one node and what came of it.</summary>
/// <param name="Outcome">What came of it.</param>
internal sealed record Attempt(AttemptOutcome Outcome)
{
    /// <summary>The body of an answer.</summary>
    public byte[] Answer { get; init; } = [];

    /// <summary>Where a message is that was published over a connection for that.</summary>
    public PublishAnswer? Published { get; init; }

    /// <summary>The headers of an answer.</summary>
    public HttpResponseHeaders? Headers { get; init; }

    /// <summary>An answer whose body is unread, if the request asked for that; whoever takes it disposes of it.</summary>
    public HttpResponseMessage? Response { get; init; }

    /// <summary>The leader, of a redirect.</summary>
    public Uri? Leader { get; init; }

    /// <summary>How long the node asks to be left alone.</summary>
    public TimeSpan RetryAfter { get; init; }

    /// <summary>The failure, of anything but an answer or a redirect.</summary>
    public WiberApiException? Error { get; init; }
}

/// <summary>What came of sending a request to one node.</summary>
internal enum AttemptOutcome
{
    /// <summary>The node answered.</summary>
    Answered,

    /// <summary>The node refuses the request, and so would any other.</summary>
    Refused,

    /// <summary>The node named the leader.</summary>
    Redirected,

    /// <summary>The node did not act on the request; another one, or the same one later, may.</summary>
    NotDone,

    /// <summary>There was no answer, or one that does not say whether the node acted.</summary>
    Unknown,
}
