using System.Text.Json.Serialization;

namespace Wiber.Node.Api.Compatibility.Seeds;

// The responses of the ds_messaging API. Times and durations are in seconds, and an unknown value is null.
internal sealed record SeedsError(
    string Status, string Reason, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? MsgId = null);

internal sealed record SeedsRedirect(string Status, string LeaderUrl, string Reason);

internal sealed record SeedsReplicated(string Status, long Seq, string MsgId);

internal sealed record SeedsSent(string Status, long Seq, string MsgId, double? CorrectedTs, double? OriginalTs, SeedsCorrection Correction);

internal sealed record SeedsCorrection(double AppliedOffset, string Method, double Magnitude, SeedsAccuracy Accuracy);

internal sealed record SeedsAccuracy(double? ConfidenceInterval, double? LowerBound, double? UpperBound);

internal sealed record SeedsHeartbeat(string Status, string NodeId, double Time);

internal sealed record SeedsStatus(
    string NodeId, string Host, int Port, string State, string[] Peers, Dictionary<string, SeedsPeer> PeerStatus, string ReplicationMode,
    int Quorum, long CommittedSeq, long NextSeq, ulong CommitIndex, SeedsMetrics Metrics, SeedsDelivery[] RecentDeliveries,
    SeedsConsensus Consensus, SeedsSync TimeSync);

internal sealed record SeedsPeer(double? LastOk, bool Alive);

internal sealed record SeedsMetrics(double AverageStoreLatency, double AverageCorrectionMagnitude, double? LastRecoveryTime);

internal sealed record SeedsConsensus(string Role, ulong CurrentTerm, string? VotedFor, string? LeaderId, string? LeaderUrl);

internal sealed record SeedsVote(ulong Term, [property: JsonPropertyName("voteGranted")] bool VoteGranted);

internal sealed record SeedsAppend(ulong Term, bool Success, [property: JsonPropertyName("matchIndex")] long MatchIndex);

internal sealed record SeedsDelivery(string MsgId, double CorrectedTimestamp, string? Sender);

internal sealed record SeedsSample(string MsgId, double CorrectedTimestamp, string? Sender, double OriginalTimestamp);

internal sealed record SeedsForcedMessage(string MsgId, double CorrectedTimestamp, string? Sender, string? Recipient);

internal sealed record SeedsForced(string Status, string Message, int DeliveredCount, SeedsForcedMessage[] DeliveredMessages);

internal sealed record SeedsOrdering(string Status, SeedsBuffer OrderingStatus);

internal sealed record SeedsBuffer(
    int BufferSize, int MaxBufferSize, double BufferUtilization, double AverageMessageAge, double MaxMessageAge, long MessagesBuffered,
    long MessagesReordered, long MessagesDelivered, long MessagesDropped, double ReorderRate, int DeliveredTrackingSize,
    int DeliverableMessagesCount, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] SeedsSample[]? SampleDeliverableMessages);

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(SeedsError))]
[JsonSerializable(typeof(SeedsRedirect))]
[JsonSerializable(typeof(SeedsReplicated))]
[JsonSerializable(typeof(SeedsSent))]
[JsonSerializable(typeof(SeedsHeartbeat))]
[JsonSerializable(typeof(SeedsStatus))]
[JsonSerializable(typeof(SeedsVote))]
[JsonSerializable(typeof(SeedsAppend))]
[JsonSerializable(typeof(SeedsOrdering))]
[JsonSerializable(typeof(SeedsForced))]
[JsonSerializable(typeof(SeedsTime))]
[JsonSerializable(typeof(SeedsClock))]
[JsonSerializable(typeof(SeedsSkew))]
[JsonSerializable(typeof(SeedsNoSkew))]
[JsonSerializable(typeof(SeedsSynced))]
[JsonSerializable(typeof(SeedsCorrected))]
[JsonSerializable(typeof(SeedsStats))]
[JsonSerializable(typeof(SeedsNotice))]
internal sealed partial class SeedsJsonContext : JsonSerializerContext;
