using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker;
using Wiber.Node.Replica;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Kafka;

/// <summary>What a Kafka client is told where others get a <see cref="Problem"/>: clients decide by the code whether to try again.</summary>
internal static class KafkaProblems
{
    public static KafkaError Of(Problem problem) => Of(problem.Code);

    /// <summary>For who changes a topic, which only the leader does.</summary>
    public static KafkaError OfTopic(Problem problem) =>
        Of(problem) is var error && error == KafkaError.NotLeaderOrFollower ? KafkaError.NotController : error;

    /// <summary>The code for an operation that admission rejected.</summary>
    public static KafkaError OfAdmission(Problem problem, ClientAction action) => (problem.Code, ActionRules.KindOf(action)) switch
    {
        (WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden, ResourceKind.Topic) => KafkaError.TopicAuthorizationFailed,
        (WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden, ResourceKind.Group) => KafkaError.GroupAuthorizationFailed,
        (WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden, ResourceKind.TransactionalId) =>
            KafkaError.TransactionalIdAuthorizationFailed,
        (WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden, _) => KafkaError.ClusterAuthorizationFailed,
        (WiberErrorCodes.InvalidArgument, ResourceKind.Group) => KafkaError.InvalidGroupId,
        (WiberErrorCodes.NotReady, ResourceKind.Group) => KafkaError.CoordinatorNotAvailable,

        // As in Kafka, a name is invalid only to a client that creates the topic. To the others the topic does not exist.
        (WiberErrorCodes.InvalidTopic, _) when action != ClientAction.CreateTopic => KafkaError.UnknownTopicOrPartition,
        _ => Of(problem),
    };

    /// <summary>What became of a batch.</summary>
    public static KafkaError Of(in ProposalResult result) => result switch
    {
        { Outcome: { } outcome } => Of(outcome.Status),
        { Status: ProposalStatus.NotLeader or ProposalStatus.NoLeader or ProposalStatus.Superseded } => KafkaError.NotLeaderOrFollower,

        // Surely not stored, and a retry succeeds soon.
        { Status: ProposalStatus.Overloaded or ProposalStatus.NotUpgraded } => KafkaError.NotEnoughReplicas,
        _ => KafkaError.RequestTimedOut,
    };

    public static KafkaException Of(MessageBatchError error) => new(
        error is MessageBatchError.PayloadTooLarge or MessageBatchError.BatchTooLarge or MessageBatchError.TooManyMessages
            ? KafkaError.MessageTooLarge
            : KafkaError.InvalidRecord,
        new MessageBatchProblem(error, MessageBatchProblem.WholeBatch) { IsWide = true }.ToString());

    private static KafkaError Of(ApplyStatus status) => status switch
    {
        ApplyStatus.Stored or ApplyStatus.DuplicateBatch => KafkaError.None,
        ApplyStatus.UnknownTopic or ApplyStatus.UnknownPartition => KafkaError.UnknownTopicOrPartition,
        ApplyStatus.TopicReplaced => KafkaError.NotLeaderOrFollower,
        ApplyStatus.MessageTooLarge => KafkaError.MessageTooLarge,
        ApplyStatus.MissingKey => KafkaError.InvalidRecord,
        ApplyStatus.OutOfOrder => KafkaError.OutOfOrderSequenceNumber,
        ApplyStatus.FencedProducer => KafkaError.InvalidProducerEpoch,
        ApplyStatus.UnknownProducer => KafkaError.InvalidProducerIdMapping,
        ApplyStatus.NotInTransaction => KafkaError.InvalidTxnState,
        ApplyStatus.TransactionTooLarge or ApplyStatus.TooManyAborted => KafkaError.PolicyViolation,

        // Clients take it as a success whose offset nobody knows.
        ApplyStatus.ForgottenDuplicate => KafkaError.DuplicateSequenceNumber,
        _ => KafkaError.UnknownServerError,
    };

    private static KafkaError Of(string? code) => code switch
    {
        WiberErrorCodes.NotLeader or WiberErrorCodes.NoLeader => KafkaError.NotLeaderOrFollower,
        WiberErrorCodes.NotReady => KafkaError.LeaderNotAvailable,
        WiberErrorCodes.OutcomeUnknown => KafkaError.RequestTimedOut,
        WiberErrorCodes.Overloaded => KafkaError.NotEnoughReplicas,
        WiberErrorCodes.QuotaExceeded => KafkaError.PolicyViolation,
        WiberErrorCodes.DiskFull => KafkaError.KafkaStorageError,
        WiberErrorCodes.UnknownTopic or WiberErrorCodes.UnknownPartition => KafkaError.UnknownTopicOrPartition,
        WiberErrorCodes.TopicExists => KafkaError.TopicAlreadyExists,
        WiberErrorCodes.InvalidTopic => KafkaError.InvalidTopicException,
        WiberErrorCodes.TooManyTopics or WiberErrorCodes.TooManyPartitions or WiberErrorCodes.TooManyDelayed => KafkaError.PolicyViolation,
        WiberErrorCodes.InvalidArgument => KafkaError.InvalidConfig,
        WiberErrorCodes.TooLarge => KafkaError.MessageTooLarge,
        WiberErrorCodes.InvalidMessage => KafkaError.InvalidRecord,
        WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden => KafkaError.TopicAuthorizationFailed,
        _ => KafkaError.UnknownServerError,
    };
}
