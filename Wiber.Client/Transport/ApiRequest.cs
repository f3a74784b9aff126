using System.Globalization;
using System.Net.Http.Headers;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

/// <summary>A call of the node API: what is sent, to whichever node, in every attempt alike.</summary>
internal sealed record ApiRequest
{
    /// <summary>Tells nodes that a redirect may be answered: this client takes its token along.</summary>
    private static readonly ProductInfoHeaderValue Name =
        new("Wiber.Client", typeof(ApiRequest).Assembly.GetName().Version?.ToString(3));

    public required HttpMethod Method { get; init; }

    public required string PathAndQuery { get; init; }

    /// <summary>The timeout of the whole call; see <see cref="Policy.CallBudget"/>.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>How long an attempt may make no progress before the next node is tried.</summary>
    public required TimeSpan AttemptTimeout { get; init; }

    /// <summary>When the call began, if it has already waited inside the client, in <see cref="Clocks.NowMs"/> milliseconds.</summary>
    public long? Start { get; init; }

    public ReadOnlyMemory<byte> Body { get; init; }

    public string? ContentType { get; init; }

    /// <summary>Creates the JSON form of encoded jobs, or is null. A node of 0.9.0 rejects their batch if the queue's topic has another name.</summary>
    public Func<PublishBody>? JsonBody { get; init; }

    /// <summary>The first attempt, if it has used a publish connection; otherwise null.</summary>
    public (Uri Node, Attempt Attempt)? First { get; init; }

    /// <summary>Identity of a publish: its producer and that producer's number of it.</summary>
    public PublishIdentity? Identity { get; init; }

    /// <summary>A value of <see cref="PublishHint"/>, or null.</summary>
    public string? Hint { get; init; }

    /// <summary>True if an earlier call sent this and does not know what became of it.</summary>
    public bool IsResend { get; init; }

    /// <summary>Further headers, of a request that is passed on for somebody else.</summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>How long a node without a leader may wait for one; nothing for not at all.</summary>
    public TimeSpan LeaderWait { get; init; }

    /// <summary>How long the node may hold a long poll; zero for other requests.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>True if a follower is to forward the request, because this client cannot reach the leader.</summary>
    public bool IsToForward { get; init; }

    /// <summary>True for a request that goes to exactly its address, without a token.</summary>
    public bool IsVerification { get; init; }

    /// <summary>True for a request that takes over its connection.</summary>
    public bool IsUpgrade { get; init; }

    /// <summary>True for a read through the Kafka bridge, which waits for a transfer that this client cannot see.</summary>
    public bool IsBridged { get; init; }

    /// <summary>True if an answer is handed over with its body unread, and not read to its end first.</summary>
    public bool LeavesBody { get; init; }

    /// <summary>False for a write that could be done twice if it were sent again after an attempt without an answer.</summary>
    public bool IsRepeatable { get; init; } = true;

    /// <summary>
    /// The refusal that says that there is nothing left to do. After an attempt that had no answer it says that that one did it.
    /// </summary>
    public string? DoneCode { get; init; }

    /// <summary>
    /// Lets only so many requests of a kind go out at once, each of which needs a connection; null for one that may wait long for
    /// its answer and keep others from theirs.
    /// </summary>
    public SemaphoreSlim? Limit { get; init; }

    /// <summary>True for a POST that only reads.</summary>
    public bool IsQuery { get; init; }

    /// <summary>True if an attempt without an answer may have changed something.</summary>
    public bool IsWrite => !IsQuery && Method != HttpMethod.Get && Method != HttpMethod.Head;

    public static ApiRequest Get(string pathAndQuery, int timeoutMs) => new()
    {
        Method = HttpMethod.Get,
        PathAndQuery = pathAndQuery,
        Timeout = TimeSpan.FromMilliseconds(timeoutMs),
        AttemptTimeout = TimeSpan.FromMilliseconds(timeoutMs),
    };

    public HttpRequestMessage ToHttp(Uri node)
    {
        var message = new HttpRequestMessage(Method, NodeAddress.Append(node, PathAndQuery));
        message.Headers.UserAgent.Add(Name);
        if (IsWrite || ContentType is not null)
        {
            // Also where there is nothing in it: a request without content is sent again, and nobody told, when a kept
            // connection breaks.
            message.Content = new TrackedContent(Body, ContentType);
        }

        if (Identity is { } identity)
        {
            message.Headers.Add(WiberHeaders.Producer, identity.Producer.ToString(CultureInfo.InvariantCulture));
            message.Headers.Add(WiberHeaders.Sequence, identity.Sequence.ToString(CultureInfo.InvariantCulture));
        }

        if (Hint is not null)
        {
            message.Headers.Add(PublishHint.Header, Hint);
        }

        if (IsToForward)
        {
            message.Headers.Add(WiberHeaders.Forward, "true");
        }

        if (LeaderWait > TimeSpan.Zero || Wait > TimeSpan.Zero)
        {
            message.Headers.Add(
                WiberHeaders.LeaderWait, ((int)LeaderWait.TotalMilliseconds).ToString(CultureInfo.InvariantCulture));
        }

        foreach ((string name, string value) in Headers ?? new Dictionary<string, string>())
        {
            // Each header has its one place, and is not taken at the other.
            _ = message.Headers.TryAddWithoutValidation(name, value)
                || message.Content?.Headers.TryAddWithoutValidation(name, value) == true;
        }

        return message;
    }
}
