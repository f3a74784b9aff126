using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Groups.State;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>What Kafka clients are told of what went wrong with a group.</summary>
internal static class KafkaGroupErrors
{
    /// <param name="status">What became of a command, or of a partition in it.</param>
    /// <param name="active">What it means to who asked that the group has members.</param>
    public static KafkaError Of(GroupStatus status, KafkaError active) => status switch
    {
        < GroupStatus.UnknownGroup => KafkaError.None,
        GroupStatus.UnknownGroup => KafkaError.GroupIdNotFound,
        GroupStatus.UnknownPartition => KafkaError.UnknownTopicOrPartition,
        GroupStatus.OffsetOutOfRange => KafkaError.OffsetOutOfRange,
        GroupStatus.GroupActive => active,
        GroupStatus.OtherKind => KafkaError.InconsistentGroupProtocol,
        GroupStatus.OtherGeneration => KafkaError.IllegalGeneration,
        GroupStatus.StaleEpoch => KafkaError.StaleMemberEpoch,
        GroupStatus.TooManyOffsets or GroupStatus.TooMuchMetadata => KafkaError.OffsetMetadataTooLarge,
        GroupStatus.TooManyGroups or GroupStatus.TooManyMembers => KafkaError.GroupMaxSizeReached,
        _ => KafkaError.UnknownMemberId,
    };

    /// <summary>Why a command is not in the log, or may not be.</summary>
    public static KafkaError Of(Problem problem) => problem.Code switch
    {
        WiberErrorCodes.NotLeader => KafkaError.NotCoordinator,
        WiberErrorCodes.QuotaExceeded => KafkaError.PolicyViolation,
        WiberErrorCodes.OutcomeUnknown => KafkaError.RequestTimedOut,
        WiberErrorCodes.Forbidden => KafkaError.GroupAuthorizationFailed,
        WiberErrorCodes.TooManyInGroup => KafkaError.GroupMaxSizeReached,
        _ => KafkaError.CoordinatorNotAvailable,
    };
}
