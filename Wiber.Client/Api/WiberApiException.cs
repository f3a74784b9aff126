using System.Net;

namespace Wiber.Client.Api;

/// <summary>A call was refused, or could not be completed in time.</summary>
public sealed class WiberApiException : Exception
{
    private readonly string? _localDetail;

    /// <summary>Describes a failed call.</summary>
    /// <param name="code">One of <see cref="WiberErrorCodes"/>, or another code that the node sent.</param>
    /// <param name="status">The HTTP status; null if no node answered.</param>
    /// <param name="detail">What happened.</param>
    /// <param name="innerException">What it was found by, or null.</param>
    public WiberApiException(string code, int? status, string detail, Exception? innerException = null)
        : base($"{detail} ({code})", innerException)
    {
        Code = code;
        Status = status;
        Detail = detail;
        MayBeStored = code is WiberErrorCodes.OutcomeUnknown or WiberErrorCodes.SequenceTooOld;
    }

    /// <summary>The stable code that says what kind of failure it is.</summary>
    public string Code { get; }

    /// <summary>The HTTP status; null if no node answered.</summary>
    public int? Status { get; }

    /// <summary>What happened, without the code.</summary>
    public string Detail { get; }

    /// <summary>
    /// Whether the cluster could not do it for now, such as while it has no leader: the same call may succeed later. Otherwise it
    /// is refused again until something else changes.
    /// </summary>
    public bool IsTransient =>
        Code is WiberErrorCodes.Unreachable or WiberErrorCodes.NoLeader or WiberErrorCodes.NotLeader
            or WiberErrorCodes.Overloaded or WiberErrorCodes.OutcomeUnknown or WiberErrorCodes.ChangeInProgress
        || Status is (int)HttpStatusCode.TooManyRequests or >= (int)HttpStatusCode.InternalServerError;

    /// <summary>
    /// Whether messages that were published may be stored all the same, or another change may be done; false if they are not.
    /// </summary>
    public bool MayBeStored { get; private set; }

    /// <summary>
    /// The messages that were published and not acknowledged, if sending them again may help. Sent together and to the same topic,
    /// they are stored once, whatever became of the first try: see <see cref="OutgoingMessage.FirstTry"/>.
    /// </summary>
    public IReadOnlyList<OutgoingMessage> Unacknowledged { get; private set; } = [];

    /// <summary>Notes what a publish was of, so that its caller can send it again.</summary>
    /// <param name="messages">What was sent.</param>
    /// <param name="identity">How it was numbered.</param>
    /// <param name="isResend">Whether it was sent before, and what became of that is not known.</param>
    internal void NotePublish(IReadOnlyList<OutgoingMessage> messages, PublishIdentity identity, bool isResend)
    {
        MayBeStored |= isResend && !IsOfRequestItself;
        if (MayBeStored)
        {
            Unacknowledged = [.. messages.Select(message => message with { FirstTry = identity })];
        }
        else if (IsTransient)
        {
            Unacknowledged = messages;
        }
    }

    /// <summary>
    /// What only users of this machine may know, such as the folder of another cluster; null if nothing. Neither
    /// <see cref="Exception.Message"/> nor <see cref="Detail"/> has it, for servers pass those on.
    /// </summary>
    public string? LocalDetail
    {
        get => _localDetail ?? (InnerException as WiberApiException)?.LocalDetail;
        init => _localDetail = value;
    }

    /// <summary>The message for users of this machine: with <see cref="LocalDetail"/>.</summary>
    public string LocalMessage => LocalDetail is null ? Message : $"{Detail}, {LocalDetail} ({Code})";

    /// <summary>As ever, and with <see cref="LocalDetail"/>: it is for logs.</summary>
    public override string ToString() =>
        _localDetail is null ? base.ToString() : $"{base.ToString()}{Environment.NewLine}   {_localDetail}";

    /// <summary>Whether it was refused for what was sent, whatever the cluster is like: sent again, it is refused again.</summary>
    internal bool IsOfRequestItself => (HttpStatusCode?)Status is HttpStatusCode.BadRequest
        or HttpStatusCode.RequestEntityTooLarge or HttpStatusCode.UnsupportedMediaType;
}

/// <summary>An error as nodes send it: problem details (RFC 9457) with a stable code.</summary>
public sealed record Problem
{
    /// <summary>Kind of problem as a URI.</summary>
    public string? Type { get; init; }

    /// <summary>Kind of problem in words.</summary>
    public string? Title { get; init; }

    /// <summary>The HTTP status.</summary>
    public int? Status { get; init; }

    /// <summary>What happened this time.</summary>
    public string? Detail { get; init; }

    /// <summary>Kind of problem for programs, see <see cref="WiberErrorCodes"/>.</summary>
    public string? Code { get; init; }

    /// <summary>With <c>not_leader</c>: base address of the leader.</summary>
    public Uri? LeaderUrl { get; init; }
}

/// <summary>The values of <c>code</c> that callers act on. Nodes send more; those are refusals to be shown to the user.</summary>
public static class WiberErrorCodes
{
    /// <summary>The node is a follower; another one is the leader.</summary>
    public const string NotLeader = "not_leader";

    /// <summary>No leader is elected, or the node does not know it.</summary>
    public const string NoLeader = "no_leader";

    /// <summary>Whether the messages are stored is not known. A retry must carry the same producer and sequence.</summary>
    public const string OutcomeUnknown = "outcome_unknown";

    /// <summary>
    /// Whether the messages are stored is not known any more: too much came from their producer since, or the topic got other
    /// partitions.
    /// </summary>
    public const string SequenceTooOld = "sequence_too_old";

    /// <summary>The node has no room for the request now.</summary>
    public const string Overloaded = "overloaded";

    /// <summary>A node's disk is full, and nothing was stored. Writes resume when space is freed.</summary>
    public const string DiskFull = "disk_full";

    /// <summary>The topic's name is not allowed.</summary>
    public const string InvalidTopic = "invalid_topic";

    /// <summary>Only Wiber's nodes can do it, and the client works with a Kafka cluster.</summary>
    public const string NeedsWiber = "needs_wiber";

    /// <summary>No broker of a Kafka cluster answers. Who works with Wiber's nodes is told to start them instead.</summary>
    public const string KafkaUnreachable = "kafka_unreachable";

    /// <summary>A Kafka cluster refuses the user's name or password.</summary>
    public const string KafkaLogin = "kafka_login";

    /// <summary>No connection with a Kafka cluster can be made safe with TLS.</summary>
    public const string KafkaTls = "kafka_tls";

    /// <summary>There is no such topic.</summary>
    public const string UnknownTopic = "unknown_topic";

    /// <summary>
    /// A reader goes on where this cluster never was: it was founded anew since, or restored from an older backup. Whether to read
    /// all that is there, or only what comes, is up to the reader.
    /// </summary>
    public const string UnknownPosition = "unknown_position";

    /// <summary>There is no such message, or not any more.</summary>
    public const string UnknownMessage = "unknown_message";

    /// <summary>The node is not a member of the cluster.</summary>
    public const string UnknownNode = "unknown_node";

    /// <summary>There is no such consumer group.</summary>
    public const string UnknownGroup = "unknown_group";

    /// <summary>The consumer group has no such member: it left, or was silent too long. It may join again.</summary>
    public const string UnknownMember = "unknown_member";

    /// <summary>Another consumer joined the group under this name since.</summary>
    public const string MemberReplaced = "member_replaced";

    /// <summary>Another change of the members is not done yet; the same request may be sent again.</summary>
    public const string ChangeInProgress = "change_in_progress";

    /// <summary>The node takes this only from its own machine.</summary>
    public const string LocalOnly = "local_only";

    /// <summary>The request has no token that the cluster knows.</summary>
    public const string Unauthorized = "unauthorized";

    /// <summary>The role of the request's token is too weak for it.</summary>
    public const string Forbidden = "forbidden";

    /// <summary>The leader gets no answer from the node that is to become a member.</summary>
    public const string NodeUnreachable = "node_unreachable";

    /// <summary>
    /// Made by the client: a node's certificate is not one that the cluster's authority signed for its address.
    /// </summary>
    public const string Untrusted = "untrusted";

    /// <summary>
    /// Made by the client: at the address of a node whose data directory is on this machine, a node of another cluster answers.
    /// </summary>
    public const string OtherCluster = "other_cluster";

    /// <summary>Made by the client: nobody answered a request in time.</summary>
    public const string NoAnswer = "no_answer";

    /// <summary>Made by the client: no node could be reached in time.</summary>
    public const string Unreachable = "unreachable";

    /// <summary>Made by the client: a node answered something that is not of this API.</summary>
    public const string InvalidAnswer = "invalid_answer";
}
