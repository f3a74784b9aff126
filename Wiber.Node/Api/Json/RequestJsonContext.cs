using System.Text.Json.Serialization;
using Wiber.Node.Api.Schedules;

namespace Wiber.Node.Api.Json;

/// <summary>Reads request bodies. It rejects unknown fields, so that a misspelled setting or restriction is not ignored.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    RespectNullableAnnotations = true,
    Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(GroupAttempt))]
[JsonSerializable(typeof(GroupCommit))]
[JsonSerializable(typeof(GroupHeartbeat))]
[JsonSerializable(typeof(GroupJoin))]
[JsonSerializable(typeof(GroupReset))]
[JsonSerializable(typeof(JobSelectionRequest))]
[JsonSerializable(typeof(LeaderMove))]
[JsonSerializable(typeof(LeaseRequest))]
[JsonSerializable(typeof(NewNode))]
[JsonSerializable(typeof(NewToken))]
[JsonSerializable(typeof(NewTopic))]
[JsonSerializable(typeof(QueueLimit))]
[JsonSerializable(typeof(QueuePolicy))]
[JsonSerializable(typeof(ScheduleRequest))]
[JsonSerializable(typeof(TokenRotation))]
[JsonSerializable(typeof(TopicSettings))]
internal sealed partial class RequestJsonContext : JsonSerializerContext;
