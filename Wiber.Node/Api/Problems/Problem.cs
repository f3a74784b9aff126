namespace Wiber.Node.Api.Problems;

/// <summary>An error as a client sees it: problem details by RFC 9457 with a stable <paramref name="Code"/>.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Code">One of <see cref="ProblemCode"/>; programs decide by it.</param>
/// <param name="Detail">A sentence for a person: what is wrong and what to do.</param>
internal sealed record Problem(int Status, string Code, string Detail)
{
    /// <summary>After how many seconds a retry makes sense, if it does.</summary>
    public int? RetryAfterSeconds { get; init; }

    /// <summary>Where the leader is, with <see cref="ProblemCode.NotLeader"/>.</summary>
    public Uri? LeaderUrl { get; init; }

    /// <summary>The path that was asked for, on the leader.</summary>
    public string? Location { get; init; }

    /// <summary>Writes the result of each message, with <see cref="ProblemCode.IdConflict"/>.</summary>
    public Action<System.Text.Json.Utf8JsonWriter>? WriteResults { get; init; }

    public static Problem InvalidArgument(string detail) =>
        new(StatusCodes.Status400BadRequest, ProblemCode.InvalidArgument, detail);

    public static Problem InvalidMessage(string detail) =>
        new(StatusCodes.Status400BadRequest, ProblemCode.InvalidMessage, detail);

    public static Problem TooLarge(string detail) => new(StatusCodes.Status413PayloadTooLarge, ProblemCode.TooLarge, detail);

    public static Problem UnknownTopic(string topic) =>
        new(
            StatusCodes.Status404NotFound,
            ProblemCode.UnknownTopic,
            $"topic \"{topic}\" does not exist; check the name, or create the topic");

    public static Problem UnknownPartition(string topic, int partition) =>
        new(StatusCodes.Status404NotFound, ProblemCode.UnknownPartition, $"topic \"{topic}\" has no partition {partition}");

    public static Problem UnknownPosition(string topic) => new(
        StatusCodes.Status410Gone,
        ProblemCode.UnknownPosition,
        $"unknown cursor for topic \"{topic}\": the cluster was recreated or restored from an older backup after the cursor was issued. "
        + "Start again with from=earliest to read all stored messages, or with from=latest to read only new ones");

    public static Problem NoLeader() =>
        new(
            StatusCodes.Status503ServiceUnavailable, ProblemCode.NoLeader,
            "the cluster has no leader, so the request was not applied; retry shortly, and check that a majority of the nodes is running")
        {
            RetryAfterSeconds = 1,
        };

    public static Problem Overloaded() =>
        new(
            StatusCodes.Status503ServiceUnavailable, ProblemCode.Overloaded,
            "the node is overloaded and did not process the request; retry shortly")
        {
            RetryAfterSeconds = 1,
        };

    public static Problem ArchiveUnavailable() => new(
        StatusCodes.Status503ServiceUnavailable,
        ProblemCode.ArchiveUnavailable,
        "this node's copy of the requested messages is corrupt or missing, and the node is fetching them from another node, "
        + "or the node was killed and needs a majority to catch up; "
        + "retry shortly or read from another node, and run `wiber doctor` if the error persists")
    {
        RetryAfterSeconds = 1,
    };

    public static Problem NotReady(string detail) =>
        new(StatusCodes.Status503ServiceUnavailable, ProblemCode.NotReady, detail) { RetryAfterSeconds = 1 };

    /// <param name="leader">Where the leader is.</param>
    /// <param name="request">What to repeat there, if it was asked by HTTP.</param>
    public static Problem NotLeader(Uri leader, HttpRequest? request) =>
        new(
            StatusCodes.Status307TemporaryRedirect, ProblemCode.NotLeader,
            $"this node is not the leader; send the request to the leader at {leader}")
        {
            LeaderUrl = leader,
            Location = request is null
                ? null
                : new Uri(leader, request.Path.ToUriComponent() + request.QueryString.ToUriComponent()).AbsoluteUri,
        };
}

/// <summary>The stable codes of problem details. Clients decide by them; a code never changes its meaning.</summary>
internal static class ProblemCode
{
    /// <summary>307: another node leads; the answer says where.</summary>
    public const string NotLeader = "not_leader";

    /// <summary>503: an election is under way, or no majority is up. Nothing was stored.</summary>
    public const string NoLeader = "no_leader";

    /// <summary>
    /// 504: it may or may not have been stored. Retry with the same ids, or the same producer and sequence, and it is stored
    /// once.
    /// </summary>
    public const string OutcomeUnknown = "outcome_unknown";

    /// <summary>503, or 429 for the publish rate of a token: the node takes no more for now. Nothing was stored.</summary>
    public const string Overloaded = "overloaded";

    /// <summary>503: archived messages are corrupt or missing on this node.</summary>
    public const string ArchiveUnavailable = "archive_unavailable";

    /// <summary>400: the body is not a message or a batch of messages.</summary>
    public const string InvalidMessage = "invalid_message";

    /// <summary>400: the name cannot be a topic's, or a setting of it cannot be.</summary>
    public const string InvalidTopic = "invalid_topic";

    /// <summary>400: a query parameter or header has an unusable value.</summary>
    public const string InvalidArgument = "invalid_argument";

    /// <summary>401: the request has no token that is known.</summary>
    public const string Unauthorized = "unauthorized";

    /// <summary>403: the role of the request's token is too weak.</summary>
    public const string Forbidden = "forbidden";

    /// <summary>403: a web page of another machine asks.</summary>
    public const string ForbiddenOrigin = "forbidden_origin";

    /// <summary>421: the request calls the node by a name that is not known as one of its cluster.</summary>
    public const string ForbiddenHost = "forbidden_host";

    /// <summary>The request names another cluster.</summary>
    public const string OtherCluster = "other_cluster";

    /// <summary>403: only from the machine that the node runs on.</summary>
    public const string LocalOnly = "local_only";

    /// <summary>404: there is no topic of this name.</summary>
    public const string UnknownTopic = "unknown_topic";

    /// <summary>404: the topic has no such partition.</summary>
    public const string UnknownPartition = "unknown_partition";

    /// <summary>404: there is no message at this offset, or there is none any more.</summary>
    public const string UnknownMessage = "unknown_message";

    /// <summary>404: there is no consumer group of this name.</summary>
    public const string UnknownGroup = "unknown_group";

    /// <summary>404: the transaction is not open.</summary>
    public const string UnknownTransaction = "unknown_transaction";

    /// <summary>The schedule does not exist.</summary>
    public const string UnknownSchedule = "unknown_schedule";

    /// <summary>A schedule with this name exists and has other settings.</summary>
    public const string ScheduleExists = "schedule_exists";

    /// <summary>The cluster has reached its limit of schedules.</summary>
    public const string TooManySchedules = "too_many_schedules";

    /// <summary>409: another producer has taken over the transactional id.</summary>
    public const string ProducerFenced = "producer_fenced";

    /// <summary>409: the transaction was aborted, by its timeout or by an operator.</summary>
    public const string TransactionAborted = "transaction_aborted";

    /// <summary>404: the consumer group has no such member; it may join again.</summary>
    public const string UnknownMember = "unknown_member";

    /// <summary>409: another consumer joined the group under this name since.</summary>
    public const string MemberReplaced = "member_replaced";

    public const string QueueDeleted = "queue_deleted";

    /// <summary>409: the partition is not the member's.</summary>
    public const string NotOwner = "not_owner";

    /// <summary>409: the offset is behind the partition's end.</summary>
    public const string OffsetOutOfRange = "offset_out_of_range";

    /// <summary>409: the group has members.</summary>
    public const string GroupActive = "group_active";

    /// <summary>409: there are as many groups, members, subscriptions, partitions or offsets of groups as there may be.</summary>
    public const string TooManyInGroup = "too_many_in_group";

    /// <summary>404: the cluster has no member of this name.</summary>
    public const string UnknownNode = "unknown_node";

    /// <summary>404: no such path.</summary>
    public const string UnknownPath = "unknown_path";

    /// <summary>405: the path does not know this method.</summary>
    public const string MethodNotAllowed = "method_not_allowed";

    /// <summary>409: the cluster has as many topics as it may have.</summary>
    public const string TooManyTopics = "too_many_topics";

    /// <summary>409: there is a topic of this name with other settings.</summary>
    public const string TopicExists = "topic_exists";

    /// <summary>409: the topics of the cluster would have more partitions together than they may have.</summary>
    public const string TooManyPartitions = "too_many_partitions";

    /// <summary>409: as many messages are deleted one by one as may be.</summary>
    public const string TooManyDeleted = "too_many_deleted";

    /// <summary>409: the cluster has reached its limit of aborted offset ranges.</summary>
    public const string TooManyAborted = "too_many_aborted";

    /// <summary>409: as many messages wait for their time as may.</summary>
    public const string TooManyDelayed = "too_many_delayed";

    /// <summary>404: the parent of a job, or a run, does not exist.</summary>
    public const string UnknownJob = "unknown_job";

    /// <summary>409: a run is at one of its limits, the parent is cancelled, or a child has the id of a job outside it.</summary>
    public const string RunConflict = "run_conflict";

    /// <summary>409: an id belongs to another payload. The other messages of the request are stored.</summary>
    public const string IdConflict = "id_conflict";

    /// <summary>409: so many later sequences of this producer came that it cannot be known whether this one is a retry.</summary>
    public const string SequenceTooOld = "sequence_too_old";

    /// <summary>409: this producer used the sequence for other messages.</summary>
    public const string SequenceReused = "sequence_reused";

    /// <summary>409: the key of a conditional message does not have the expected offset.</summary>
    public const string ConditionFailed = "condition_failed";

    /// <summary>400: the body does not describe a node.</summary>
    public const string InvalidNode = "invalid_node";

    /// <summary>409: there is a member of this name, and it is another one than was asked for.</summary>
    public const string AlreadyMember = "already_member";

    /// <summary>
    /// 409: an earlier change of the members is not done yet, or the leader is new. The same request may be sent again.
    /// </summary>
    public const string ChangeInProgress = "change_in_progress";

    /// <summary>409: of the voters that would be left, no majority is up.</summary>
    public const string WouldLoseQuorum = "would_lose_quorum";

    /// <summary>409: the cluster has as many members as it may have.</summary>
    public const string TooManyNodes = "too_many_nodes";

    /// <summary>409: a token of this name exists.</summary>
    public const string TokenExists = "token_exists";

    /// <summary>404: no token has this name.</summary>
    public const string UnknownToken = "unknown_token";

    /// <summary>409: the tokens have reached their limit.</summary>
    public const string TooManyTokens = "too_many_tokens";

    /// <summary>409, or 429 for connections: the request would exceed a quota of a token.</summary>
    public const string QuotaExceeded = "quota_exceeded";

    /// <summary>409: the node does not require tokens.</summary>
    public const string TokensDisabled = "tokens_disabled";

    /// <summary>409: no node answers at the address that was given.</summary>
    public const string NodeUnreachable = "node_unreachable";

    /// <summary>409: the node's cluster.toml cannot be used as it is now; the detail names the line.</summary>
    public const string InvalidConfig = "invalid_config";

    /// <summary>409: another node answers at the address that was given.</summary>
    public const string WrongNode = "wrong_node";

    /// <summary>410: the cursor or the id of an event is not of this cluster; whoever reads decides where to begin again.</summary>
    public const string UnknownPosition = "unknown_position";

    /// <summary>413: body, batch or message is over its limit.</summary>
    public const string TooLarge = "too_large";

    /// <summary>408: the body came too slowly.</summary>
    public const string TooSlow = "too_slow";

    /// <summary>415: the body's content type is not one of those that are understood.</summary>
    public const string UnsupportedContentType = "unsupported_content_type";

    /// <summary>500: this node is damaged or defective and stops if it must; the log says what it is.</summary>
    public const string InternalError = "internal_error";

    /// <summary>503: the node is not ready, see the detail.</summary>
    public const string NotReady = "not_ready";

    /// <summary>507: a voter's disk has reached its reserve. Nothing was stored.</summary>
    public const string DiskFull = "disk_full";
}

/// <summary>Ends a request with a problem.</summary>
internal sealed class ProblemException(Problem problem) : Exception(problem.Detail)
{
    public Problem Problem { get; } = problem;
}
