namespace Wiber.Node.Api.Problems;

/// <summary>An error as a client sees it: problem details by RFC 9457 with a stable <paramref name="Code"/>.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Code">One of <see cref="WiberErrorCodes"/>; programs decide by it.</param>
/// <param name="Detail">A sentence for a person: what is wrong and what to do.</param>
internal sealed record Problem(int Status, string Code, string Detail)
{
    /// <summary>After how many seconds a retry makes sense, if it does.</summary>
    public int? RetryAfterSeconds { get; init; }

    /// <summary>Where the leader is, with <see cref="WiberErrorCodes.NotLeader"/>.</summary>
    public Uri? LeaderUrl { get; init; }

    /// <summary>The path that was asked for, on the leader.</summary>
    public string? Location { get; init; }

    /// <summary>Writes the result of each message, with <see cref="WiberErrorCodes.IdConflict"/>.</summary>
    public Action<System.Text.Json.Utf8JsonWriter>? WriteResults { get; init; }

    public static Problem InvalidArgument(string detail) =>
        new(StatusCodes.Status400BadRequest, WiberErrorCodes.InvalidArgument, detail);

    public static Problem InvalidMessage(string detail) =>
        new(StatusCodes.Status400BadRequest, WiberErrorCodes.InvalidMessage, detail);

    public static Problem TooLarge(string detail) => new(StatusCodes.Status413PayloadTooLarge, WiberErrorCodes.TooLarge, detail);

    public static Problem UnknownTopic(string topic) =>
        new(
            StatusCodes.Status404NotFound,
            WiberErrorCodes.UnknownTopic,
            $"topic \"{topic}\" does not exist; check the name, or create the topic");

    public static Problem UnknownPartition(string topic, int partition) =>
        new(StatusCodes.Status404NotFound, WiberErrorCodes.UnknownPartition, $"topic \"{topic}\" has no partition {partition}");

    public static Problem UnknownPosition(string topic) => new(
        StatusCodes.Status410Gone,
        WiberErrorCodes.UnknownPosition,
        $"unknown cursor for topic \"{topic}\": the cluster was recreated or restored from an older backup after the cursor was issued. "
        + "Start again with from=earliest to read all stored messages, or with from=latest to read only new ones");

    public static Problem NoLeader() =>
        new(
            StatusCodes.Status503ServiceUnavailable, WiberErrorCodes.NoLeader,
            "the cluster has no leader, so the request was not applied; retry shortly, and check that a majority of the nodes is running")
        {
            RetryAfterSeconds = 1,
        };

    public static Problem Overloaded() =>
        new(
            StatusCodes.Status503ServiceUnavailable, WiberErrorCodes.Overloaded,
            "the node is overloaded and did not process the request; retry shortly")
        {
            RetryAfterSeconds = 1,
        };

    public static Problem ArchiveUnavailable() => new(
        StatusCodes.Status503ServiceUnavailable,
        WiberErrorCodes.ArchiveUnavailable,
        "this node's copy of the requested messages is corrupt or missing, and the node is fetching them from another node, "
        + "or the node was killed and needs a majority to catch up; "
        + "retry shortly or read from another node, and run `wiber doctor` if the error persists")
    {
        RetryAfterSeconds = 1,
    };

    public static Problem NotReady(string detail) =>
        new(StatusCodes.Status503ServiceUnavailable, WiberErrorCodes.NotReady, detail) { RetryAfterSeconds = 1 };

    /// <param name="leader">Where the leader is.</param>
    /// <param name="request">What to repeat there, if it was asked by HTTP.</param>
    public static Problem NotLeader(Uri leader, HttpRequest? request) =>
        new(
            StatusCodes.Status307TemporaryRedirect, WiberErrorCodes.NotLeader,
            $"this node is not the leader; send the request to the leader at {leader}")
        {
            LeaderUrl = leader,
            Location = request is null
                ? null
                : new Uri(leader, request.Path.ToUriComponent() + request.QueryString.ToUriComponent()).AbsoluteUri,
        };
}

/// <summary>Ends a request with a problem.</summary>
internal sealed class ProblemException(Problem problem) : Exception(problem.Detail)
{
    public Problem Problem { get; } = problem;
}
