using System.Net;

namespace Wiber.Client.Api;

/// <summary>The exception that is thrown when a call is rejected or does not complete in time.</summary>
public sealed class WiberApiException : Exception
{
    private readonly string? _localDetail;

    /// <summary>Initializes a new instance that describes a failed call.</summary>
    /// <param name="code">A value of <see cref="WiberErrorCodes"/>, or another code that the node returned.</param>
    /// <param name="status">The HTTP status code, or null if no node responded.</param>
    /// <param name="detail">The description of the failure.</param>
    /// <param name="innerException">The exception that caused this one, or null.</param>
    public WiberApiException(string code, int? status, string detail, Exception? innerException = null)
        : base($"{detail} ({code})", innerException)
    {
        Code = code;
        Status = status;
        Detail = detail;
        AwaitsSecret = innerException is WiberApiException { AwaitsSecret: true };
        MayBeStored = code is WiberErrorCodes.OutcomeUnknown or WiberErrorCodes.SequenceTooOld or WiberErrorCodes.NoAnswer;
    }

    /// <summary>Gets the stable error code.</summary>
    public string Code { get; }

    /// <summary>Gets the HTTP status code, or null if no node responded.</summary>
    public int? Status { get; }

    /// <summary>Gets the description of the failure, without the code.</summary>
    public string Detail { get; }

    /// <summary>
    /// Gets a value indicating whether the failure is temporary, such as a missing leader, so that the same call might succeed
    /// later. Otherwise, the call keeps failing until something else changes.
    /// </summary>
    public bool IsTransient =>
        Code is WiberErrorCodes.Unreachable or WiberErrorCodes.NoLeader or WiberErrorCodes.NotLeader
            or WiberErrorCodes.Overloaded or WiberErrorCodes.OutcomeUnknown or WiberErrorCodes.ChangeInProgress
        || Status is (int)HttpStatusCode.TooManyRequests or >= (int)HttpStatusCode.InternalServerError
        || AwaitsSecret;

    /// <summary>Whether the secret in the client's token file has stopped working. Every retry rereads the file.</summary>
    internal bool AwaitsSecret { get; set; }

    /// <summary>Whether a node lacks a leader or is not ready, as a restarted node is until it has reached a leader.</summary>
    internal bool AwaitsLeader => Code is WiberErrorCodes.NoLeader or "not_ready";

    /// <summary>
    /// Gets a value indicating whether the messages might have been stored, or the change applied, despite the error. False
    /// means that they were not.
    /// </summary>
    public bool MayBeStored { get; internal set; }

    /// <summary>
    /// Gets the unacknowledged messages, if resending them might succeed. When resent together to the same topic, they are
    /// stored once regardless of the first attempt's outcome; see <see cref="OutgoingMessage.FirstTry"/>.
    /// </summary>
    public IReadOnlyList<OutgoingMessage> Unacknowledged { get; private set; } = [];

    /// <summary>
    /// Gets the result of each message after <see cref="WiberErrorCodes.IdConflict"/>, and is otherwise empty. The messages without
    /// <see cref="PublishAnswer.PayloadDiffers"/> and <see cref="PublishAnswer.NotQueued"/> are stored.
    /// </summary>
    public IReadOnlyList<PublishAnswer> Results { get; internal init; } = [];

    /// <summary>Notes what a publish was of, so that its caller can send it again.</summary>
    /// <param name="messages">What was sent.</param>
    /// <param name="identity">How it was numbered.</param>
    /// <param name="isResend">Whether it was sent before, and what became of that is not known.</param>
    internal void NotePublish(IReadOnlyList<OutgoingMessage> messages, PublishIdentity identity, bool isResend)
    {
        MayBeStored |= isResend && Code != WiberErrorCodes.ConditionFailed;
        if (MayBeStored)
        {
            Unacknowledged = [.. messages.Select(message => message with { FirstTry = identity })];
        }
        else if (IsTransient)
        {
            Unacknowledged = messages;
        }

        // These are in the topic, but a resend would be rejected again.
        MayBeStored |= Code == WiberErrorCodes.QueueDeleted;
    }

    /// <summary>
    /// Gets details intended only for local users, such as the directory of another cluster, or null. They are excluded from
    /// <see cref="Exception.Message"/> and <see cref="Detail"/>, which servers forward to clients.
    /// </summary>
    public string? LocalDetail
    {
        get => _localDetail ?? (InnerException as WiberApiException)?.LocalDetail;
        init => _localDetail = value;
    }

    /// <summary>Whether the address through which the node is reached refused or closed the connection.</summary>
    internal bool IsEntryClosed { get; init; }

    /// <summary>Gets the message for local users, including <see cref="LocalDetail"/>.</summary>
    public string LocalMessage => LocalDetail is null ? Message : $"{Detail}, {LocalDetail} ({Code})";

    /// <summary>Returns the string representation of the exception for logs, including <see cref="LocalDetail"/>.</summary>
    public override string ToString() =>
        _localDetail is null ? base.ToString() : $"{base.ToString()}{Environment.NewLine}   {_localDetail}";

    /// <summary>Whether it was refused for what was sent, whatever the cluster is like: sent again, it is refused again.</summary>
    internal bool IsOfRequestItself => (HttpStatusCode?)Status is HttpStatusCode.BadRequest
        or HttpStatusCode.RequestEntityTooLarge or HttpStatusCode.UnsupportedMediaType;
}

/// <summary>Represents an error response from a node: problem details (RFC 9457) with a stable code.</summary>
internal sealed record ProblemDocument
{
    /// <summary>Gets the URI of the problem type.</summary>
    public string? Type { get; init; }

    /// <summary>Gets the human-readable summary of the problem type.</summary>
    public string? Title { get; init; }

    /// <summary>Gets the HTTP status code.</summary>
    public int? Status { get; init; }

    /// <summary>Gets the description of this occurrence.</summary>
    public string? Detail { get; init; }

    /// <summary>Gets the machine-readable error code. See <see cref="WiberErrorCodes"/>.</summary>
    public string? Code { get; init; }

    /// <summary>Gets the base address of the leader, for <c>not_leader</c>.</summary>
    public Uri? LeaderUrl { get; init; }
}

/// <summary>
/// Defines the values of <c>code</c> that callers handle. Nodes also return other codes, for rejections that should be shown to
/// the user.
/// </summary>
public static class WiberErrorCodes
{
    /// <summary>The node is not the leader.</summary>
    public const string NotLeader = "not_leader";

    /// <summary>No leader is elected, or the node does not know the leader.</summary>
    public const string NoLeader = "no_leader";

    /// <summary>
    /// It is unknown whether the messages were stored. A retry must use the same producer ID and sequence number.
    /// </summary>
    public const string OutcomeUnknown = "outcome_unknown";

    /// <summary>
    /// It can no longer be determined whether the messages were stored, because the producer has sent too much since or the
    /// topic's partitions have changed.
    /// </summary>
    public const string SequenceTooOld = "sequence_too_old";

    /// <summary>The key does not have the <see cref="OutgoingMessage.ExpectedOffset"/>. No attempt has stored the message.</summary>
    public const string ConditionFailed = "condition_failed";

    /// <summary>
    /// An ID belongs to an earlier message with another payload. The other messages of the call are stored; see
    /// <see cref="WiberApiException.Results"/> and <see cref="OutgoingMessage.KeepFirst"/>.
    /// </summary>
    public const string IdConflict = "id_conflict";

    /// <summary>The node is overloaded.</summary>
    public const string Overloaded = "overloaded";

    /// <summary>A node's disk is full, and nothing was stored. Writes resume when space is freed.</summary>
    public const string DiskFull = "disk_full";

    /// <summary>The request would exceed a quota of a token, and was not applied.</summary>
    public const string QuotaExceeded = "quota_exceeded";

    /// <summary>The node's copy of the requested messages is corrupt or missing. The client tries the other nodes.</summary>
    public const string ArchiveUnavailable = "archive_unavailable";

    /// <summary>The topic name is invalid.</summary>
    public const string InvalidTopic = "invalid_topic";

    /// <summary>The operation requires Wiber nodes, but the client is connected to a Kafka cluster.</summary>
    public const string NeedsWiber = "needs_wiber";

    /// <summary>
    /// No broker of the Kafka cluster responds. This is separate from the code for unreachable Wiber nodes, whose remedy is to
    /// start them.
    /// </summary>
    public const string KafkaUnreachable = "kafka_unreachable";

    /// <summary>The Kafka cluster rejected the user name or password.</summary>
    public const string KafkaLogin = "kafka_login";

    /// <summary>A TLS connection to the Kafka cluster could not be established.</summary>
    public const string KafkaTls = "kafka_tls";

    /// <summary>The topic does not exist.</summary>
    public const string UnknownTopic = "unknown_topic";

    /// <summary>
    /// The read position is unknown because the cluster was recreated, or restored from an older backup, after it was issued.
    /// The reader must choose to restart from the earliest or the latest message.
    /// </summary>
    public const string UnknownPosition = "unknown_position";

    /// <summary>The message does not exist or has been removed.</summary>
    public const string UnknownMessage = "unknown_message";

    /// <summary>The node is not a member of the cluster.</summary>
    public const string UnknownNode = "unknown_node";

    /// <summary>The consumer group does not exist.</summary>
    public const string UnknownGroup = "unknown_group";

    /// <summary>The cluster does not know the parent job or the run.</summary>
    public const string UnknownJob = "unknown_job";

    /// <summary>A job cannot join a run, because the run is at a limit or the job's ID is taken.</summary>
    public const string RunConflict = "run_conflict";

    /// <summary>The transaction is not open.</summary>
    public const string UnknownTransaction = "unknown_transaction";

    /// <summary>The schedule does not exist.</summary>
    public const string UnknownSchedule = "unknown_schedule";

    /// <summary>A schedule with this name exists and has other settings.</summary>
    public const string ScheduleExists = "schedule_exists";

    /// <summary>The member is not in the group, because it left or its session expired. It can rejoin.</summary>
    public const string UnknownMember = "unknown_member";

    /// <summary>Another consumer has joined the group under this member name.</summary>
    public const string MemberReplaced = "member_replaced";

    /// <summary>Another membership change is in progress. The request can be retried.</summary>
    public const string ChangeInProgress = "change_in_progress";

    /// <summary>The node accepts this request only from its own machine.</summary>
    public const string LocalOnly = "local_only";

    /// <summary>An injected fault waits for one message of a <see cref="PublishHint.Splittable"/> batch.</summary>
    internal const string SplitBatch = "split_batch";

    /// <summary>The request has no valid token.</summary>
    public const string Unauthorized = "unauthorized";

    /// <summary>The token's role does not permit the request.</summary>
    public const string Forbidden = "forbidden";

    /// <summary>A token of this name already exists.</summary>
    public const string TokenExists = "token_exists";

    /// <summary>No token has this name.</summary>
    public const string UnknownToken = "unknown_token";

    /// <summary>The node does not require tokens, so it cannot manage them.</summary>
    public const string TokensDisabled = "tokens_disabled";

    /// <summary>The leader cannot reach the node that is being added.</summary>
    public const string NodeUnreachable = "node_unreachable";

    /// <summary>Raised by the client: the node's certificate was not signed by the cluster's CA for that address.</summary>
    public const string Untrusted = "untrusted";

    /// <summary>A node of another cluster responds at the address. The request was not applied.</summary>
    public const string OtherCluster = "other_cluster";

    /// <summary>Raised by the client: no reply to a request arrived in time.</summary>
    public const string NoAnswer = "no_answer";

    /// <summary>Raised by the client: no node could be reached in time.</summary>
    public const string Unreachable = "unreachable";

    /// <summary>Raised by the client: a response does not conform to the API.</summary>
    public const string InvalidAnswer = "invalid_answer";

    /// <summary>The queue of a worker was deleted, or that of a start whose message is already stored.</summary>
    internal const string QueueDeleted = "queue_deleted";

    /// <summary>400: the body is not a message or a batch of messages.</summary>
    internal const string InvalidMessage = "invalid_message";

    /// <summary>400: a query parameter or header has an unusable value.</summary>
    internal const string InvalidArgument = "invalid_argument";

    /// <summary>403: a web page of another machine asks.</summary>
    internal const string ForbiddenOrigin = "forbidden_origin";

    /// <summary>421: the request calls the node by a name that is not known as one of its cluster.</summary>
    internal const string ForbiddenHost = "forbidden_host";

    /// <summary>404: the topic has no such partition.</summary>
    internal const string UnknownPartition = "unknown_partition";

    /// <summary>The cluster has reached its limit of schedules.</summary>
    internal const string TooManySchedules = "too_many_schedules";

    /// <summary>409: another producer has taken over the transactional id.</summary>
    internal const string ProducerFenced = "producer_fenced";

    /// <summary>409: the transaction was aborted, by its timeout or by an operator.</summary>
    internal const string TransactionAborted = "transaction_aborted";

    /// <summary>409: the partition is not the member's.</summary>
    internal const string NotOwner = "not_owner";

    /// <summary>409: the offset is behind the partition's end.</summary>
    internal const string OffsetOutOfRange = "offset_out_of_range";

    /// <summary>409: the group has members.</summary>
    internal const string GroupActive = "group_active";

    /// <summary>409: there are as many groups, members, subscriptions, partitions or offsets of groups as there may be.</summary>
    internal const string TooManyInGroup = "too_many_in_group";

    /// <summary>404: no such path.</summary>
    internal const string UnknownPath = "unknown_path";

    /// <summary>405: the path does not know this method.</summary>
    internal const string MethodNotAllowed = "method_not_allowed";

    /// <summary>409: the cluster has as many topics as it may have.</summary>
    internal const string TooManyTopics = "too_many_topics";

    /// <summary>409: there is a topic of this name with other settings.</summary>
    internal const string TopicExists = "topic_exists";

    /// <summary>409: the topics of the cluster would have more partitions together than they may have.</summary>
    internal const string TooManyPartitions = "too_many_partitions";

    /// <summary>409: as many messages are deleted one by one as may be.</summary>
    internal const string TooManyDeleted = "too_many_deleted";

    /// <summary>409: the cluster has reached its limit of aborted offset ranges.</summary>
    internal const string TooManyAborted = "too_many_aborted";

    /// <summary>409: as many messages wait for their time as may.</summary>
    internal const string TooManyDelayed = "too_many_delayed";

    /// <summary>409: this producer used the sequence for other messages.</summary>
    internal const string SequenceReused = "sequence_reused";

    /// <summary>400: the body does not describe a node.</summary>
    internal const string InvalidNode = "invalid_node";

    /// <summary>409: there is a member of this name, and it is another one than was asked for.</summary>
    internal const string AlreadyMember = "already_member";

    /// <summary>409: of the voters that would be left, no majority is up.</summary>
    internal const string WouldLoseQuorum = "would_lose_quorum";

    /// <summary>409: the cluster has as many members as it may have.</summary>
    internal const string TooManyNodes = "too_many_nodes";

    /// <summary>409: the tokens have reached their limit.</summary>
    internal const string TooManyTokens = "too_many_tokens";

    /// <summary>409: the node's cluster.toml cannot be used as it is now; the detail names the line.</summary>
    internal const string InvalidConfig = "invalid_config";

    /// <summary>409: another node answers at the address that was given.</summary>
    internal const string WrongNode = "wrong_node";

    /// <summary>413: body, batch or message is over its limit.</summary>
    internal const string TooLarge = "too_large";

    /// <summary>408: the body came too slowly.</summary>
    internal const string TooSlow = "too_slow";

    /// <summary>415: the body's content type is not one of those that are understood.</summary>
    internal const string UnsupportedContentType = "unsupported_content_type";

    /// <summary>500: this node is damaged or defective and stops if it must; the log says what it is.</summary>
    internal const string InternalError = "internal_error";

    /// <summary>503: the node is not ready, see the detail.</summary>
    internal const string NotReady = "not_ready";
}
