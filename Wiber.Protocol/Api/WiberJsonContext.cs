using System.Text.Json.Serialization;

namespace Wiber.Protocol.Api;

/// <summary>Provides source-generated JSON serialization for the API types.</summary>
[JsonSourceGenerationOptions(
    // The serializer ignores generated write methods if there are converters, so they would only enlarge the assembly.
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    MaxDepth = PayloadForm.JsonDepthMax + AnswerDepthMax,
    Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(PublishAnswer))]
[JsonSerializable(typeof(PublishAnswer[]))]
[JsonSerializable(typeof(BatchPublishAnswer[]))]
[JsonSerializable(typeof(Message))]
[JsonSerializable(typeof(FetchAnswer))]
[JsonSerializable(typeof(NodeStatus))]
[JsonSerializable(typeof(ScheduleRun))]
[JsonSerializable(typeof(QueueDescription))]
[JsonSerializable(typeof(ClusterStatus))]
[JsonSerializable(typeof(TopicList))]
[JsonSerializable(typeof(TopicDescription))]
[JsonSerializable(typeof(TopicSettings))]
[JsonSerializable(typeof(NewTopic))]
[JsonSerializable(typeof(MemberList))]
[JsonSerializable(typeof(ClusterMember))]
[JsonSerializable(typeof(NewNode))]
[JsonSerializable(typeof(NodeCertificate))]
[JsonSerializable(typeof(CertificateUpdate))]
[JsonSerializable(typeof(LeaderMove))]
[JsonSerializable(typeof(LeaderAnswer))]
[JsonSerializable(typeof(IsolationRequest))]
[JsonSerializable(typeof(NodeIsolation))]
[JsonSerializable(typeof(ClientList))]
[JsonSerializable(typeof(NewToken))]
[JsonSerializable(typeof(TokenChange))]
[JsonSerializable(typeof(TokenDescription))]
[JsonSerializable(typeof(TokenList))]
[JsonSerializable(typeof(PeerMessageList))]
[JsonSerializable(typeof(RaftEventList))]
[JsonSerializable(typeof(NodeTime))]
[JsonSerializable(typeof(NodeTimeStatistics))]
[JsonSerializable(typeof(GroupJoin))]
[JsonSerializable(typeof(GroupHeartbeat))]
[JsonSerializable(typeof(GroupAssignment))]
[JsonSerializable(typeof(GroupCommit))]
[JsonSerializable(typeof(CommitAnswer))]
[JsonSerializable(typeof(GroupAttempt))]
[JsonSerializable(typeof(AttemptAnswer))]
[JsonSerializable(typeof(LeaseRequest))]
[JsonSerializable(typeof(LeaseResponse))]
[JsonSerializable(typeof(JobPage))]
[JsonSerializable(typeof(JobCauseList))]
[JsonSerializable(typeof(GroupReset))]
[JsonSerializable(typeof(GroupDescription))]
[JsonSerializable(typeof(GroupList))]
[JsonSerializable(typeof(OpenTransactionList))]
[JsonSerializable(typeof(OrderingStatus))]
[JsonSerializable(typeof(ForcedMessages))]
[JsonSerializable(typeof(ReloadAnswer))]
[JsonSerializable(typeof(LogChunk))]
[JsonSerializable(typeof(ReclaimResponse))]
[JsonSerializable(typeof(ProblemDocument))]
internal sealed partial class WiberJsonContext : JsonSerializerContext
{
    /// <summary>More than any answer has around a payload.</summary>
    private const int AnswerDepthMax = 16;
}

/// <summary>Defines the custom HTTP headers of the node API.</summary>
internal static class WiberHeaders
{
    /// <summary>On a publish request, the producer ID used to deduplicate retries: a nonzero unsigned 64-bit integer.</summary>
    public const string Producer = "Wiber-Producer";

    /// <summary>On a request with encoded batches, <see cref="MirrorPolicy"/>. Nodes of 0.9.0 ignore it, and would reject a parameter.</summary>
    public const string WritePolicy = "Wiber-Write-Policy";

    /// <summary>The messages keep their partitions and ids, as those of a Kafka producer do.</summary>
    public const string MirrorPolicy = "mirror";

    /// <summary>On a publish request, the producer's sequence number.</summary>
    public const string Sequence = "Wiber-Sequence";

    /// <summary>
    /// On a publish request, how many milliseconds a node without a leader may wait for one before failing, up to the maximum
    /// election timeout. Without it, the node does not wait.
    /// </summary>
    public const string LeaderWait = "Wiber-Leader-Wait-Ms";

    /// <summary>
    /// On a request, indicates that the client cannot reach the leader, so a follower forwards the request instead of
    /// redirecting it.
    /// </summary>
    public const string Forward = "Wiber-Forward";

    /// <summary>
    /// On a response, indicates that the node has lost contact with the majority, so other nodes might have newer data.
    /// </summary>
    public const string Stalled = "Wiber-Stalled";

    /// <summary>
    /// On <c>GET /healthz</c>, requests a progress report. The response has the header only while uploads or replication advance.
    /// Its value is two ages in milliseconds: that of the leader's oldest write, and that of its oldest unapplied log entry.
    /// </summary>
    public const string Progress = "Wiber-Progress";

    /// <summary>On a fetch, the reader's consumer group, escaped as in a URL. Only injected faults use it.</summary>
    public const string Group = "Wiber-Group";

    /// <summary>On a batch fetch response, the offset to fetch next.</summary>
    public const string NextOffset = "Wiber-Next-Offset";

    /// <summary>On a batch fetch response, the end offset of the partition.</summary>
    public const string EndOffset = "Wiber-End-Offset";

    /// <summary>In a response: a publish connection and a batch of jobs accept everything that JSON does. Nodes of 0.9.0 do not send it.</summary>
    internal const string AllRules = "Wiber-All-Rules";
}
