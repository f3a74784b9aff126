using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>
/// Validates a ConsumerGroupHeartbeat request, and completes the fields that it omits because they are unchanged.
/// </summary>
internal static class ConsumerHeartbeat
{
    /// <summary>From this version on, the consumer generates its member id (KIP-1082).</summary>
    private const short OwnIdVersion = 1;

    /// <exception cref="KafkaException">The request is invalid, or names a topic that the caller may not read.</exception>
    public static void Validate(ConsumerGroupHeartbeatRequest request, KafkaCall call)
    {
        // librdkafka can send a partial join if it resubscribes during a rebalance callback. Kafka's INVALID_REQUEST would be
        // fatal, whereas this error makes it send a full one.
        if (request is { MemberEpoch: KafkaMember.JoinEpoch, RebalanceTimeoutMs: < 0 })
        {
            throw new KafkaException(
                KafkaError.UnknownMemberId, "a join requires RebalanceTimeoutMs; join again with all fields");
        }

        if (FindProblem(request, call.Version) is { } problem)
        {
            throw new KafkaException(KafkaError.InvalidRequest, problem);
        }

        if (request.ServerAssignor is not (null or KafkaProfile.UniformAssignor or RangeAssignor.Name))
        {
            throw new KafkaException(
                KafkaError.UnsupportedAssignor,
                $"unknown group.remote.assignor \"{request.ServerAssignor}\"; use uniform or range");
        }

        // Kafka requires only Describe, but here a subscriber can hold back retention.
        bool IsDenied(string topic) => call.Authorize(ClientAction.ReadTopic, topic) != KafkaError.None;
        if (request.SubscribedTopicNames?.FirstOrDefault(IsDenied) is { } denied)
        {
            throw new KafkaException(KafkaError.TopicAuthorizationFailed, $"the token may not read topic \"{denied}\"");
        }
    }

    /// <summary>Returns <paramref name="known"/> itself if the request changes nothing.</summary>
    /// <exception cref="KafkaException">A value exceeds its limit.</exception>
    public static KafkaProfile Merge(KafkaProfile? known, ConsumerGroupHeartbeatRequest request, KafkaClient client)
    {
        KafkaProfile before =
            known ?? new(request.MemberId.Length > 0 ? request.MemberId : $"{Guid.NewGuid()}", request.InstanceId ?? "")
        {
            ClientId = CoordinatedMember.Shorten(client.Id),
            ClientHost = CoordinatedMember.Shorten(client.Address),
        };
        KafkaProfile merged = before with
        {
            RackId = request.RackId ?? before.RackId,
            Assignor = request.ServerAssignor ?? before.Assignor,
            Pattern = request.SubscribedTopicRegex ?? before.Pattern,
            RebalanceTimeoutMs = request.RebalanceTimeoutMs < 0 ? before.RebalanceTimeoutMs : request.RebalanceTimeoutMs,

            // As in Kafka, an invalid name is like a topic that does not exist.
            TopicNames = request.SubscribedTopicNames is { } names
                ? [.. names.Where(GroupName.IsPlain).Distinct().Order(StringComparer.Ordinal)]
                : before.TopicNames,
        };
        return known is not null && known.Matches(merged) ? known
            : merged.IsValid ? merged
            : throw new KafkaException(
                KafkaError.InvalidRequest,
                $"a consumer may have ids of up to {ClassicLimits.NameBytesMax} bytes, a regular expression of up to "
                + $"{KafkaProfile.PatternBytesMax} bytes and {KafkaProfile.TopicsMax} topics, all without zero bytes");
    }

    private static string? FindProblem(ConsumerGroupHeartbeatRequest request, short version) => request switch
    {
        { MemberId: "" } when version >= OwnIdVersion || request.MemberEpoch != KafkaMember.JoinEpoch =>
            "MemberId must not be empty",
        { InstanceId: "" } => "InstanceId must not be empty",
        { MemberEpoch: < KafkaMember.AwayEpoch } => $"MemberEpoch {request.MemberEpoch} is invalid",
        { MemberEpoch: KafkaMember.AwayEpoch, InstanceId: null } => "MemberEpoch -2 requires an InstanceId",
        { MemberEpoch: not KafkaMember.JoinEpoch } => null,
        { TopicPartitions.Count: > 0 } => "TopicPartitions must be empty in a join",
        { SubscribedTopicNames: null, SubscribedTopicRegex: null } =>
            "a join requires SubscribedTopicNames or SubscribedTopicRegex",
        _ => null,
    };
}
