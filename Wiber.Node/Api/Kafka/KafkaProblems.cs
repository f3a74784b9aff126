using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker;
using Wiber.Node.Replica;
using Problem = Wiber.Node.Api.Problems.Problem;
using ProblemCode = Wiber.Node.Api.Problems.ProblemCode;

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
        (ProblemCode.Unauthorized or ProblemCode.Forbidden, ResourceKind.Topic) => KafkaError.TopicAuthorizationFailed,
        (ProblemCode.Unauthorized or ProblemCode.Forbidden, ResourceKind.Group) => KafkaError.GroupAuthorizationFailed,
        (ProblemCode.Unauthorized or ProblemCode.Forbidden, ResourceKind.TransactionalId) =>
            KafkaError.TransactionalIdAuthorizationFailed,
        (ProblemCode.Unauthorized or ProblemCode.Forbidden, _) => KafkaError.ClusterAuthorizationFailed,
        (ProblemCode.InvalidArgument, ResourceKind.Group) => KafkaError.InvalidGroupId,
        (ProblemCode.NotReady, ResourceKind.Group) => KafkaError.CoordinatorNotAvailable,

        // As in Kafka, a name is invalid only to a client that creates the topic. To the others the topic does not exist.
        (ProblemCode.InvalidTopic, _) when action != ClientAction.CreateTopic => KafkaError.UnknownTopicOrPartition,
        _ => Of(problem),
    };

    public static KafkaError Of(WiberApiException exception) => Of(exception.Code);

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
        ProblemCode.NotLeader or ProblemCode.NoLeader => KafkaError.NotLeaderOrFollower,
        ProblemCode.NotReady => KafkaError.LeaderNotAvailable,
        ProblemCode.OutcomeUnknown => KafkaError.RequestTimedOut,
        ProblemCode.Overloaded => KafkaError.NotEnoughReplicas,
        ProblemCode.QuotaExceeded => KafkaError.PolicyViolation,
        ProblemCode.DiskFull => KafkaError.KafkaStorageError,
        ProblemCode.UnknownTopic or ProblemCode.UnknownPartition => KafkaError.UnknownTopicOrPartition,
        ProblemCode.TopicExists => KafkaError.TopicAlreadyExists,
        ProblemCode.InvalidTopic => KafkaError.InvalidTopicException,
        ProblemCode.TooManyTopics or ProblemCode.TooManyPartitions or ProblemCode.TooManyDelayed => KafkaError.PolicyViolation,
        ProblemCode.InvalidArgument => KafkaError.InvalidConfig,
        ProblemCode.TooLarge => KafkaError.MessageTooLarge,
        ProblemCode.InvalidMessage => KafkaError.InvalidRecord,
        ProblemCode.Unauthorized or ProblemCode.Forbidden => KafkaError.TopicAuthorizationFailed,
        _ => KafkaError.UnknownServerError,
    };
}
