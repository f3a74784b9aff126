using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Admin.Mirroring;
using Wiber.Client.Api;

namespace Wiber.Kafka;

/// <summary>Why a request is refused, with the codes that Wiber's nodes use.</summary>
internal sealed class BridgeProblem(int status, string code, string detail) : Exception(detail)
{
    public int Status { get; } = status;

    public string Code { get; } = code;

    /// <summary>A parameter or a body cannot be.</summary>
    public static BridgeProblem Invalid(string detail) => new(StatusCodes.Status400BadRequest, "invalid_argument", detail);

    /// <summary>A Kafka cluster has nothing like it.</summary>
    /// <param name="what">What only Wiber's nodes do, as a sentence.</param>
    public static BridgeProblem NeedsWiber(string what) => new(StatusCodes.Status400BadRequest, WiberErrorCodes.NeedsWiber, what);

    public static BridgeProblem UnknownTopic(string topic) =>
        new(StatusCodes.Status404NotFound, WiberErrorCodes.UnknownTopic, $"topic \"{topic}\" does not exist");

    public static BridgeProblem UnknownPartition(string topic, int partition) =>
        new(StatusCodes.Status404NotFound, "unknown_partition", $"topic \"{topic}\" has no partition {partition}");

    /// <summary>The cluster does not answer.</summary>
    /// <param name="kafka">Knows what went wrong last.</param>
    public static BridgeProblem Silent(KafkaConnection kafka) => kafka.FindFault() is { } fault
        ? Of(fault, kafka)
        : new BridgeProblem(
            StatusCodes.Status503ServiceUnavailable, WiberErrorCodes.KafkaUnreachable,
            "the Kafka cluster did not respond; check the bootstrap servers and the security settings");

    /// <summary>The first thing that went wrong, of answers that speak of several.</summary>
    public static Error ErrorIn(KafkaException exception)
    {
        IEnumerable<Error?> errors = exception switch
        {
            CreateTopicsException made => made.Results.Select(each => each.Error),
            DeleteTopicsException deleted => deleted.Results.Select(each => each.Error),
            CreatePartitionsException grown => grown.Results.Select(each => each.Error),
            DescribeConfigsException read => read.Results.Select(each => each.Error),
            IncrementalAlterConfigsException altered => altered.Results.Select(each => each.Error),
            DeleteGroupsException forgotten => forgotten.Results.Select(each => each.Error),
            DescribeConsumerGroupsException groups => groups.Results.ConsumerGroupDescriptions.Select(each => each.Error),
            ListConsumerGroupsException listed => listed.Results.Errors,
            ListConsumerGroupOffsetsException offsets => offsets.Results.Select(each => each.Error)
                .Concat(offsets.Results.SelectMany(each => each.Partitions ?? []).Select(each => each.Error)),
            AlterConsumerGroupOffsetsException moved => moved.Results.Select(each => each.Error)
                .Concat(moved.Results.SelectMany(each => each.Partitions ?? []).Select(each => each.Error)),
            TopicPartitionOffsetException committed => committed.Results.Select(each => each.Error),
            ListOffsetsException found => found.Result.ResultInfos.Select(each => each.TopicPartitionOffsetError.Error),
            _ => [],
        };
        return errors.FirstOrDefault(error => error?.IsError == true) ?? exception.Error;
    }

    /// <summary>What an error of Kafka's client means.</summary>
    public static BridgeProblem Of(KafkaException exception, KafkaConnection kafka) => Of(ErrorIn(exception), kafka);

    /// <summary>What an error of Kafka's client means.</summary>
    public static BridgeProblem Of(Error error, KafkaConnection kafka)
    {
        // That something took too long, or was cut off, says less than why.
        Error cause = error.Code is ErrorCode.Local_TimedOut or ErrorCode.Local_MsgTimedOut or ErrorCode.Local_AllBrokersDown
            or ErrorCode.Local_Transport or ErrorCode.Local_Fatal or ErrorCode.Local_PurgeQueue or ErrorCode.Local_PurgeInflight
            ? kafka.FindFault() ?? error
            : error;
        (int status, string code) = cause.Code switch
        {
            ErrorCode.Local_Authentication or ErrorCode.SaslAuthenticationFailed =>
                (StatusCodes.Status401Unauthorized, WiberErrorCodes.KafkaLogin),
            ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed =>
                (StatusCodes.Status403Forbidden, WiberErrorCodes.Forbidden),
            ErrorCode.Local_Ssl => (StatusCodes.Status403Forbidden, WiberErrorCodes.KafkaTls),
            ErrorCode.UnknownTopicOrPart or ErrorCode.Local_UnknownTopic or ErrorCode.Local_UnknownPartition =>
                (StatusCodes.Status404NotFound, WiberErrorCodes.UnknownTopic),
            ErrorCode.TopicException => (StatusCodes.Status400BadRequest, WiberErrorCodes.InvalidTopic),
            ErrorCode.TopicAlreadyExists => (StatusCodes.Status409Conflict, "topic_exists"),
            ErrorCode.MsgSizeTooLarge or ErrorCode.RecordListTooLarge => (StatusCodes.Status413PayloadTooLarge, "too_large"),
            ErrorCode.InvalidPartitions or ErrorCode.InvalidReplicationFactor or ErrorCode.InvalidConfig or ErrorCode.PolicyViolation
                or ErrorCode.InvalidRequest or ErrorCode.Local_InvalidArg => (StatusCodes.Status400BadRequest, "invalid_argument"),
            ErrorCode.NonEmptyGroup or ErrorCode.UnknownMemberId => (StatusCodes.Status409Conflict, "group_active"),
            ErrorCode.GroupIdNotFound => (StatusCodes.Status404NotFound, WiberErrorCodes.UnknownGroup),
            ErrorCode.Local_TimedOut or ErrorCode.Local_Transport or ErrorCode.Local_AllBrokersDown or ErrorCode.Local_Resolve
                or ErrorCode.Local_WaitCoord or ErrorCode.Local_MsgTimedOut or ErrorCode.LeaderNotAvailable
                or ErrorCode.NotLeaderForPartition or ErrorCode.GroupCoordinatorNotAvailable or ErrorCode.NotCoordinatorForGroup
                or ErrorCode.GroupLoadInProgress or ErrorCode.RequestTimedOut or ErrorCode.NotController
                or ErrorCode.OffsetNotAvailable or ErrorCode.FencedLeaderEpoch or ErrorCode.UnknownLeaderEpoch
                or ErrorCode.NotEnoughReplicas or ErrorCode.Local_Fatal or ErrorCode.Local_PurgeQueue or ErrorCode.Local_PurgeInflight
                or ErrorCode.Local_GaplessGuarantee => (StatusCodes.Status503ServiceUnavailable, WiberErrorCodes.KafkaUnreachable),
            _ => (StatusCodes.Status409Conflict, "kafka_error"),
        };

        string remedy = cause.Code switch
        {
            ErrorCode.InvalidTimestamp => $"; raise the topic's {TopicGuarantees.AfterConfig} or {TopicGuarantees.BeforeConfig}",
            ErrorCode.MsgSizeTooLarge => "; raise the topic's max.message.bytes, or set a lower batch.size in the properties file",
            _ => "",
        };
        return new BridgeProblem(status, code, cause.Reason + remedy);
    }
}
