using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Publishing;

/// <summary>Why messages or topics were not stored, as clients are told.</summary>
internal static class PublishProblems
{
    /// <summary>The outcomes of a request that was decided in every part.</summary>
    /// <exception cref="ProblemException">It was not.</exception>
    public static IReadOnlyList<ApplyOutcome> RequireApplied(
        Leadership leadership, AppendResult result, HttpRequest? request = null) =>
        result.Status == ProposalStatus.Applied ? result.Outcomes : throw new ProblemException(Of(leadership, result, request));

    /// <exception cref="ProblemException">The write has a problem; see <see cref="Find"/>.</exception>
    public static void RequireStored(Leadership leadership, WriteResult result, HttpRequest? request = null)
    {
        if (Find(leadership, result, request) is { } problem)
        {
            throw new ProblemException(problem);
        }
    }

    /// <summary>Returns null if every part of a write is stored, and its queue knows its jobs.</summary>
    public static Problem? Find(Leadership leadership, WriteResult result, HttpRequest? request = null)
    {
        if (result.Append.Status != ProposalStatus.Applied)
        {
            return Of(leadership, result.Append, request);
        }

        if (FindRejection(result.Outcomes) is { } rejection)
        {
            return rejection;
        }

        return result.FindLostJob() is not var (queue, topic) ? null : new Problem(
            StatusCodes.Status409Conflict,
            WiberErrorCodes.QueueDeleted,
            $"queue \"{queue}\" was deleted during the start; the message is stored in topic \"{topic}\", but no queue will run "
            + "it unless it is declared with the existing messages. Start the job again, with a new id if it has one");
    }

    public static Problem Of(WriteRejection rejection) => rejection.Code switch
    {
        WiberErrorCodes.NotReady => Problem.NotReady(rejection.Detail),
        WiberErrorCodes.InvalidMessage => Problem.InvalidMessage(rejection.Detail),
        _ => new Problem(StatusCodes.Status409Conflict, rejection.Code, rejection.Detail),
    };

    /// <summary>Returns the problem of the first rejected part, or an unknown outcome if another part was stored.</summary>
    public static Problem? FindRejection(IReadOnlyList<ApplyOutcome> outcomes)
    {
        if (outcomes.FirstOrDefault(static outcome => Of(outcome) is not null) is not { } rejected)
        {
            return null;
        }

        // Each partition's entry is checked by itself, against its sequences and the topic's settings at that time.
        Problem problem = Of(rejected)!;

        // A duplicate was stored by an earlier attempt, unless the request reuses the sequence numbers of other messages.
        bool countsDuplicates = rejected.Status is ApplyStatus.MessageTooLarge or ApplyStatus.MissingKey;
        bool isPartial = outcomes.Any(
            outcome => outcome.Status == ApplyStatus.Stored || (countsDuplicates && outcome.Status == ApplyStatus.DuplicateBatch));
        return isPartial ? PartlyStored(rejected, problem) : problem;
    }

    /// <summary>Why a request came to nothing, or may have.</summary>
    /// <param name="leadership">Knows who leads instead.</param>
    /// <param name="result">Neither applied nor accepted.</param>
    /// <param name="request">What to repeat at the leader, if it was asked by HTTP.</param>
    public static Problem Of(Leadership leadership, AppendResult result, HttpRequest? request) => result.Status switch
    {
        ProposalStatus.NotLeader => leadership.NotLeader(result.Leader, request),
        ProposalStatus.NoLeader => Problem.NoLeader(),
        ProposalStatus.Overloaded => Problem.Overloaded(),
        ProposalStatus.NotUpgraded => Problem.NotReady(
            "the leader has not raised the cluster version yet, so nothing was stored; retry shortly, and run `wiber doctor` if this persists"),
        ProposalStatus.Superseded => Problem.NoLeader() with
        {
            Detail = "this node lost leadership before the message was committed, so the message was not stored; retry the request",
        },
        _ => OutcomeUnknown(),
    };

    public static Problem OutcomeUnknown() => new(
        StatusCodes.Status504GatewayTimeout,
        WiberErrorCodes.OutcomeUnknown,
        "the write was not confirmed in time, so it may or may not have been stored. "
        + $"To avoid duplicates, retry with the same message id, or the same {WiberHeaders.Producer} and {WiberHeaders.Sequence}");

    /// <summary>Rejects an unknown partition. Admission cannot do that for a delayed message, which waits in another topic.</summary>
    public static void RequirePartition(TopicMetadata topic, int? partition)
    {
        if (partition >= topic.Partitions.Count)
        {
            throw new ProblemException(Problem.UnknownPartition(topic.Name, partition.Value));
        }
    }

    /// <summary>Whether a request keeps the first message of an id without an error.</summary>
    public static bool KeepsFirst(HttpRequest request) => Query.Choice(request, "keepFirst", "false", "true") == "true";

    /// <summary>Returns the <c>id_conflict</c> problem of a request, or null if none of its ids conflicts.</summary>
    public static Problem? Of(IdConflicts conflicts, Action<Utf8JsonWriter> writeResults) => conflicts.Describe("keepFirst=true") is { } detail
        ? new Problem(StatusCodes.Status409Conflict, WiberErrorCodes.IdConflict, detail) { WriteResults = writeResults }
        : null;

    /// <summary>Why a message of a request cannot be stored.</summary>
    /// <param name="problem">What is wrong; its position is that in the request, or <see cref="MessageBatchProblem.WholeBatch"/>
    /// for the only message.</param>
    /// <param name="payloadBytesMax">The most that the topic takes.</param>
    public static Problem Of(MessageBatchProblem problem, int payloadBytesMax)
    {
        string where = problem.Position == MessageBatchProblem.WholeBatch ? "" : $"message {problem.Position}: ";
        string detail = problem.Error == MessageBatchError.PayloadTooLarge
            ? $"{where}the payload exceeds the topic's limit of {payloadBytesMax} bytes; "
                + "send a smaller message, or raise the topic's messageBytesMax"
            : problem.ToString();
        return problem.Error
            is MessageBatchError.PayloadTooLarge or MessageBatchError.BatchTooLarge or MessageBatchError.TooManyMessages
            ? Problem.TooLarge(detail)
            : Problem.InvalidMessage(detail);
    }

    public static Problem MissingKey(string topic) => Problem.InvalidMessage($"topic \"{topic}\" is compacted, so every message must have a key");

    public static Problem NotCompacted(string topic) => Problem.InvalidMessage(
        $"an expected offset requires a compacted topic, but topic \"{topic}\" is not compacted; nothing was stored");

    /// <summary>No message can be delayed for now.</summary>
    public static Problem TooManyDelayed(int max) => new(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.TooManyDelayed,
        $"the cluster has reached its limit of {max} delayed messages, so nothing was stored; retry after some have been delivered");

    public static Problem TooManyAborted() => new(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.TooManyAborted,
        $"the cluster has reached its limit of {TransactionLimits.RangesOfAllMax} offset ranges of aborted and open "
        + "transactions, so nothing was stored; delete old messages or set a retention limit in topics with aborted ones");

    /// <summary>Refuses a batch whose messages are numbered one by one.</summary>
    /// <exception cref="ProblemException">They are: only what comes by the protocol of Kafka may be.</exception>
    public static void RequireOwnNumber(in MessageBatchReader batch)
    {
        if (batch.Numbers is not null)
        {
            throw new ProblemException(Problem.InvalidMessage(
                "batches with per-message sequence numbers are accepted only on the Kafka port"));
        }
    }

    /// <summary>Why an entry was refused, or nothing if it was not.</summary>
    public static Problem? Of(ApplyOutcome outcome) => outcome.Status switch
    {
        ApplyStatus.Stored or ApplyStatus.DuplicateBatch or ApplyStatus.TopicCreated or ApplyStatus.TopicExists => null,
        ApplyStatus.SequenceTooOld => new Problem(
            StatusCodes.Status409Conflict,
            WiberErrorCodes.SequenceTooOld,
            $"this sequence number cannot be deduplicated: the producer has since sent more than {BrokerLimits.SequencesPerProducer} later "
            + "ones, or partitions were added. An earlier attempt may or may not have been stored"),
        ApplyStatus.SequenceReused => new Problem(
            StatusCodes.Status409Conflict,
            WiberErrorCodes.SequenceReused,
            "this producer already used the sequence number for different messages, so nothing was stored; use a new sequence number"),
        ApplyStatus.TooManyTopics or ApplyStatus.TooManyPartitions => TopicProblems.Of(outcome, outcome.Topic),
        ApplyStatus.MessageTooLarge => Problem.TooLarge(
            "a payload exceeds the topic's size limit, so nothing was stored; "
            + "send a smaller message, or raise the topic's messageBytesMax"),
        ApplyStatus.TooManyAborted => TooManyAborted(),
        ApplyStatus.ConditionFailed => ConditionFailed(outcome),
        ApplyStatus.UnknownParent => new Problem(
            StatusCodes.Status404NotFound,
            WiberErrorCodes.UnknownJob,
            $"the queue of {JobStart.ReadParent(outcome.OpenBatch()).Parent} does not know that job, or a queue was deleted, "
            + "so nothing was started"),
        ApplyStatus.RunTooLarge => RunConflict(
            outcome, $"the run would exceed its limit of {JobBounds.Default.JobsPerRun} jobs; give each job more work"),
        ApplyStatus.RunTooDeep => RunConflict(
            outcome, $"a job would have more than {JobBounds.Default.RunDepth} ancestors; name one of those as the parent"),
        ApplyStatus.TooManyHeld => RunConflict(
            outcome,
            $"more than {JobBounds.Default.RowsPerEntry} jobs would wait for the run; let one job wait, and start the others in it"),
        ApplyStatus.ParentCancelled => RunConflict(outcome, "that job was cancelled"),
        ApplyStatus.ParentAttemptEnded => RunConflict(
            outcome, "this attempt at it has ended; to add jobs from outside an attempt, specify the parent as QUEUE/ID"),
        ApplyStatus.IdOutsideRun => RunConflict(
            outcome, "an id belongs to a job that this parent did not start; give the parent or the child a new id"),
        ApplyStatus.NotCompacted => NotCompacted(outcome.Topic),
        ApplyStatus.MissingKey => MissingKey(outcome.Topic),
        ApplyStatus.PartitionsChanged => Problem.NotReady(
            $"the partition count of topic \"{outcome.Topic}\" just changed, so nothing was stored; retry the request"),
        ApplyStatus.UnknownTopic => Problem.UnknownTopic(outcome.Topic) with
        {
            Detail = $"topic \"{outcome.Topic}\" was deleted while the request was in flight, so nothing was stored",
        },
        ApplyStatus.UnknownPartition => Problem.UnknownPartition(outcome.Topic, outcome.Partition),
        _ => throw new InvariantException($"internal error: unexpected result of a message entry: {outcome.Status}"),
    };

    private static Problem RunConflict(ApplyOutcome outcome, string cause) => new(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.RunConflict,
        $"no job of this request was started for {JobStart.ReadParent(outcome.OpenBatch()).Parent}, because {cause}");

    /// <summary>Omits the actual offset: the caller may lack the right to read.</summary>
    private static Problem ConditionFailed(ApplyOutcome outcome)
    {
        long? expected = outcome.OpenBatch().ExpectedOffset;
        string conflict = expected == OutgoingMessage.NoValue
            ? $"the key already has a value in {outcome.Topic}"
            : $"the key's current offset is not {expected} in {outcome.Topic}/{outcome.Partition}";
        return new Problem(
            StatusCodes.Status409Conflict,
            WiberErrorCodes.ConditionFailed,
            $"{conflict}, so nothing was stored; read the current value before you retry");
    }

    private static Problem PartlyStored(ApplyOutcome rejected, Problem cause) => new(
        StatusCodes.Status504GatewayTimeout,
        WiberErrorCodes.OutcomeUnknown,
        $"partition {rejected.Partition} of topic \"{rejected.Topic}\" rejected its messages with {cause.Code}, but other partitions "
        + "stored theirs; read the topic before you send them again");
}

/// <summary>Acks as clients write them, as topics have them, and as the replica takes them.</summary>
internal static class AcksText
{
    public static readonly string[] All = ["quorum", "leader", "none"];

    public static string Of(TopicAcks acks) => All[(int)acks];

    /// <summary>False if it is none of <see cref="All"/>.</summary>
    public static bool TryParse(string text, out TopicAcks acks)
    {
        int found = Array.IndexOf(All, text);
        acks = (TopicAcks)Math.Max(found, 0);
        return found >= 0;
    }

    public static ProposalAcks ForProposal(TopicAcks acks) => (ProposalAcks)acks;

    /// <summary>Reads the parameter <c>acks</c>. Returns null if the request has none.</summary>
    public static ProposalAcks? Read(HttpRequest request) =>
        request.Query.ContainsKey("acks") && TryParse(Query.Choice(request, "acks", All), out TopicAcks acks) ? ForProposal(acks) : null;
}
