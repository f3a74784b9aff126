using System.Text.Json.Serialization;
using Wiber.Client.Api.Groups;

namespace Wiber.Client.Api;

/// <summary>Reads and writes the API's documents without reflection.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    MaxDepth = PayloadForm.JsonDepthMax + AnswerDepthMax,
    Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(PublishAnswer))]
[JsonSerializable(typeof(PublishAnswer[]))]
[JsonSerializable(typeof(BatchPublishAnswer[]))]
[JsonSerializable(typeof(Message))]
[JsonSerializable(typeof(FetchAnswer))]
[JsonSerializable(typeof(NodeStatus))]
[JsonSerializable(typeof(ClusterStatus))]
[JsonSerializable(typeof(TopicList))]
[JsonSerializable(typeof(TopicDescription))]
[JsonSerializable(typeof(TopicSettings))]
[JsonSerializable(typeof(NewTopic))]
[JsonSerializable(typeof(MemberList))]
[JsonSerializable(typeof(ClusterMember))]
[JsonSerializable(typeof(NewNode))]
[JsonSerializable(typeof(LeaderMove))]
[JsonSerializable(typeof(LeaderAnswer))]
[JsonSerializable(typeof(IsolationRequest))]
[JsonSerializable(typeof(NodeIsolation))]
[JsonSerializable(typeof(ClientList))]
[JsonSerializable(typeof(PeerMessageList))]
[JsonSerializable(typeof(NodeTime))]
[JsonSerializable(typeof(NodeTimeStatistics))]
[JsonSerializable(typeof(GroupJoin))]
[JsonSerializable(typeof(GroupHeartbeat))]
[JsonSerializable(typeof(GroupAssignment))]
[JsonSerializable(typeof(GroupCommit))]
[JsonSerializable(typeof(CommitAnswer))]
[JsonSerializable(typeof(GroupAttempt))]
[JsonSerializable(typeof(AttemptAnswer))]
[JsonSerializable(typeof(GroupReset))]
[JsonSerializable(typeof(GroupDescription))]
[JsonSerializable(typeof(GroupList))]
[JsonSerializable(typeof(OrderingStatus))]
[JsonSerializable(typeof(ForcedMessages))]
[JsonSerializable(typeof(ReloadAnswer))]
[JsonSerializable(typeof(Problem))]
public sealed partial class WiberJsonContext : JsonSerializerContext
{
    /// <summary>More than any answer has around a payload.</summary>
    private const int AnswerDepthMax = 16;
}

/// <summary>The HTTP headers of a node's API that are its own.</summary>
public static class WiberHeaders
{
    /// <summary>
    /// Of a publish request, so that a retry of it is stored once: who numbers its requests; an unsigned 64-bit number, not 0.
    /// </summary>
    public const string Producer = "Wiber-Producer";

    /// <summary>Of a publish request: the producer's number of it.</summary>
    public const string Sequence = "Wiber-Sequence";

    /// <summary>
    /// Of a publish request: for how many milliseconds a node that knows no leader may wait for one before it says so; at most the
    /// longest election timeout. Without it a node does not wait. Of a long poll: the client retries for as long as nodes have no leader.
    /// </summary>
    public const string LeaderWait = "Wiber-Leader-Wait-Ms";

    /// <summary>Of a request: the client cannot reach the leader, so a follower forwards the request instead of redirecting it.</summary>
    public const string Forward = "Wiber-Forward";

    /// <summary>Of a response: the node has lost contact with the majority, so other nodes may have newer data.</summary>
    public const string Stalled = "Wiber-Stalled";

    /// <summary>Of fetched batches: the offset to go on at.</summary>
    public const string NextOffset = "Wiber-Next-Offset";

    /// <summary>Of fetched batches: the offset of the message that comes next to the partition.</summary>
    public const string EndOffset = "Wiber-End-Offset";
}
