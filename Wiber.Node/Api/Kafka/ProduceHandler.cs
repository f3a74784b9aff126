using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Api.Kafka.Transactions;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;
using static Wiber.Node.Api.Kafka.Protocol.ProduceResponse;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Stores what Kafka's producers send, always on the disks of a majority, as an offset is given only there. The batches of a request, and
/// of those behind it on the same connection, are proposed in their order and replicated together.
/// </summary>
internal sealed class ProduceHandler(
    MessageBroker broker, ReplicaLoop loop, Leadership leadership, LogProposer proposer, Publisher publisher,
    KafkaCluster cluster)
{
    /// <summary>What a client calls "all": every replica that keeps up.</summary>
    private const short AcksOfAll = -1;

    /// <summary>An estimate for the proposal and the result of a batch, beyond its records.</summary>
    private const int BatchOverheadBytes = 1_024;

    public KafkaApi Api => new(ProduceRequest.ApiKey, 0, 12, ClientAction.Publish, Handle) { IsPipelined = true };

    private ValueTask<Task<KafkaAnswer?>> Handle(ref KafkaReader body, KafkaCall call) =>
        BeginAsync(ProduceRequest.Read(ref body, call.Version), call);

    /// <summary>Proposes what a request holds; what is awaited here keeps the requests behind it.</summary>
    private async ValueTask<Task<KafkaAnswer?>> BeginAsync(ProduceRequest request, KafkaCall call)
    {
        await call.Throttle!.WaitAsync(request, call);
        KafkaError requestError = await FindRefusalAsync(request, call);
        TransactionalProduce transaction = await TransactionalProduce.FindAsync(request, call, broker, cluster);
        var parts = new List<ProducedPart>();
        var proposals = new List<PendingBatch>();
        int bytesLeft = KafkaRequestReader.BytesMax;
        foreach (ProduceRequest.TopicProduceData topic in request.TopicData)
        {
            KafkaError denied = call.Admit(topic.Name);
            KafkaError refusal = denied == KafkaError.None ? requestError : denied;
            TopicMetadata? known = null;
            if (refusal == KafkaError.None)
            {
                (known, refusal) = await FindTopicAsync(topic.Name, call);
            }

            foreach (ProduceRequest.PartitionProduceData data in topic.PartitionData)
            {
                await call.Runs.SettleAsync(topic.Name, data.Index, call.Ended);
                bool isInTurn = IsInTurn(topic.Name, known, data, call.Runs, out RecordNumbers? numbers);
                KafkaError error =
                    refusal != KafkaError.None ? refusal
                    : FindPartition(known, data.Index) is null ? KafkaError.UnknownTopicOrPartition
                    : isInTurn ? KafkaError.None
                    : KafkaError.NotLeaderOrFollower;
                long reserved = call.Memory.Reserved;
                ProducedPart part = error == KafkaError.None
                    ? Place(call, known!, data, numbers, transaction, bytesLeft)
                    : new ProducedPart(data.Index, [], error, null);
                parts.Add(part);
                if (part.Batches is [var only])
                {
                    proposals.Add(only);
                }
                else if (part.Batches.Count > 1)
                {
                    // The parts of one record batch must get consecutive offsets.
                    proposer.ProposeEach(proposals);
                    proposals.Clear();
                    proposer.ProposeTogether(part.Batches);
                }

                // A rejected batch counts too, or a small request could keep the node decompressing for minutes.
                bytesLeft -= part.Batches.Count > 0
                    ? part.Batches.Sum(batch => batch.Proposal.BodyBytes)
                    : (int)(call.Memory.Reserved - reserved);
            }
        }

        if (proposals.Count > 0)
        {
            proposer.ProposeEach(proposals);
        }

        Task<KafkaAnswer?> answer = EndAsync(request, call.Version, parts, call.Throttle.Promise());
        int next = 0;
        foreach (ProduceRequest.TopicProduceData topic in request.TopicData)
        {
            foreach (ProduceRequest.PartitionProduceData data in topic.PartitionData)
            {
                if (parts[next++].Batches is [{ IsRefused: false } proposal, ..])
                {
                    call.Runs.NoteProposed(topic.Name, data.Index, proposal, answer);
                }
                else
                {
                    call.Runs.NoteRefused(topic.Name, data.Index);
                }
            }
        }

        return answer;
    }

    private async ValueTask<KafkaError> FindRefusalAsync(ProduceRequest request, KafkaCall call)
    {
        if (request.Acks is not (AcksOfAll or 0 or 1))
        {
            return KafkaError.InvalidRequiredAcks;
        }

        // A request that comes during an election is held, and not sent away to look for a leader that there is not.
        await leadership.WaitAsync((ulong)Math.Max(request.TimeoutMs, 0), call.Ended);

        // After a restore, a batch could otherwise overtake one that the replica has rejected, and its sequence would be accepted.
        return cluster.Leader.IsHere && broker.IsWritable ? KafkaError.None : KafkaError.NotLeaderOrFollower;
    }

    private async ValueTask<(TopicMetadata? Topic, KafkaError Error)> FindTopicAsync(string name, KafkaCall call)
    {
        if (broker.FindDestination(name) is { } known)
        {
            return (known, KafkaError.None);
        }

        KafkaError error = await cluster.ConfirmAsync(call.Ended);
        return (error == KafkaError.None ? broker.FindTopic(name) : null, error);
    }

    /// <summary>The topic's number, if it has the partition.</summary>
    private static int? FindPartition(TopicMetadata? topic, int partition) =>
        (uint)partition < (uint)(topic?.Partitions.Count ?? 0) ? topic!.Number : null;

    /// <summary>Whether what came before it in the partition went to the same topic, see <see cref="ProducerRuns"/>.</summary>
    private bool IsInTurn(
        string name,
        TopicMetadata? topic,
        ProduceRequest.PartitionProduceData data,
        ProducerRuns runs,
        out RecordNumbers? numbers)
    {
        numbers = null;
        if (name.Length > MessageBatchLimits.TopicCharsMax || RecordBatch.FindNumbers(data.Records ?? default) is not { } numbered)
        {
            return true;
        }

        numbers = runs.Follow(
            name,
            data.Index,
            FindPartition(topic, data.Index) ?? ProducerRuns.NoTopic,
            loop.Status.Term,
            numbered.Numbers,
            numbered.Count);
        return numbers is not null;
    }

    /// <summary>Makes a batch for the log of what came for a partition, and admits it.</summary>
    /// <param name="call">The request.</param>
    /// <param name="topic">Its topic, which has the partition.</param>
    /// <param name="data">What came.</param>
    /// <param name="numbers">How its producer numbers the messages; nothing if it does not.</param>
    /// <param name="transaction">The request's transactional id.</param>
    /// <param name="bytesLeft">What a request unpacks to is bounded, however many partitions it is for.</param>
    private ProducedPart Place(
        KafkaCall call,
        TopicMetadata topic,
        ProduceRequest.PartitionProduceData data,
        RecordNumbers? numbers,
        TransactionalProduce transaction,
        int bytesLeft)
    {
        try
        {
            // Only Kafka's library can repeat a sequence number, never its application.
            Caller caller = call.Access.Caller with { ThrottledAs = call.Throttle!.Key, Hint = PublishHint.Retry };
            call.Memory.Reserve(BatchOverheadBytes);
            using RecordBatch batch = RecordBatch.Open(
                data.Records ?? default, Math.Clamp(bytesLeft, 0, MessageBatchLimits.BatchBytesMax), call.Memory);
            List<EncodedBatch> encoded =
                BatchEncoder.Encode(topic, data.Index, transaction.Mark(batch, numbers), batch, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            var write = new WriteOperation(publisher.Context, WritePolicy.Verbatim, [.. encoded.Select(each => new WritePart(topic, each))]);
            PendingBatch[] batches = Array.ConvertAll(publisher.Admit(caller, write), admitted => new PendingBatch(admitted) { ContinuesInline = true });
            return new ProducedPart(data.Index, batches, KafkaError.None, null)
            {
                Write = write,
                HasLogTimestamps = topic.Config.Kafka.IsLogAppendTime,
            };
        }
        catch (KafkaException exception)
        {
            return new ProducedPart(data.Index, [], exception.Error, exception.Message)
            {
                RecordIndexes = exception.RecordIndexes,
            };
        }
        catch (ProblemException exception)
        {
            return new ProducedPart(data.Index, [], KafkaProblems.Of(exception.Problem), exception.Message);
        }
    }

    private async Task<KafkaAnswer?> EndAsync(ProduceRequest request, short version, List<ProducedPart> parts, int throttleMs)
    {
        if (parts.Exists(part => part.IsRejectedByTopic) && await cluster.ConfirmLeaderAsync(CancellationToken.None) != KafkaError.None)
        {
            parts = parts.ConvertAll(part => part.IsRejectedByTopic ? new(part.Partition, [], KafkaError.NotLeaderOrFollower, null) : part);
        }

        var answers = new List<PartitionProduceResponse>(parts.Count);
        foreach (ProducedPart part in parts)
        {
            answers.Add(await AnswerAsync(part));
        }

        if (request.Acks == 0)
        {
            // The end of the connection is the only sign that a client gets that wants no answers.
            PartitionProduceResponse? failed = answers.Find(answer => answer.ErrorCode != (short)KafkaError.None);
            return failed is null
                ? null
                : throw new KafkaException((KafkaError)failed.ErrorCode, failed.ErrorMessage ?? "a batch produced "
                    + "with acks=0 was not stored");
        }

        var topics = new List<ProduceResponse.TopicProduceResponse>(request.TopicData.Count);
        int next = 0;
        foreach (ProduceRequest.TopicProduceData topic in request.TopicData)
        {
            topics.Add(new() { Name = topic.Name, PartitionResponses = answers.GetRange(next, topic.PartitionData.Count) });
            next += topic.PartitionData.Count;
        }

        var response = new ProduceResponse { Responses = topics, ThrottleTimeMs = throttleMs };
        return writer => response.Write(writer, version);
    }

    private async ValueTask<PartitionProduceResponse> AnswerAsync(ProducedPart part)
    {
        var answer = new PartitionProduceResponse
        {
            Index = part.Partition, ErrorCode = (short)part.Error, ErrorMessage = part.Text, BaseOffset = -1,
        };
        if (part.RecordIndexes.Count > 0)
        {
            answer.RecordErrors =
                [.. part.RecordIndexes.Select(index => new ProduceResponse.BatchIndexAndErrorMessage { BatchIndex = index })];
        }

        if (part.Write is not { } write)
        {
            return answer;
        }

        var appended = new ProposalResult[part.Batches.Count];
        for (int i = 0; i < appended.Length; i++)
        {
            appended[i] = await part.Batches[i].Task;
        }

        AppendResult result = (await publisher.CompleteAsync(write, AppendResult.Of(appended))).Append;
        KafkaError error = result.Status == ProposalStatus.Applied ? KafkaError.None : KafkaProblems.Of(new ProposalResult(result.Status));
        for (int i = 0; i < result.Outcomes.Count; i++)
        {
            ApplyOutcome outcome = result.Outcomes[i];
            KafkaError found = KafkaProblems.Of(new ProposalResult(result.Status, outcome));
            if (i == 0 && outcome.IsStored)
            {
                answer.BaseOffset = outcome[0].Offset;
                answer.LogStartOffset = broker.FindBounds(outcome.Topic, outcome.Partition)?.FirstOffset ?? -1;
                answer.LogAppendTimeMs = part.HasLogTimestamps ? outcome.TimestampUs / 1_000 : -1;
            }
            else if (outcome.IsStored && outcome[0].Offset != answer.BaseOffset + ((long)i * MessageBatchLimits.MessagesMax))
            {
                // An election came between the parts of a retried batch. Clients take this code as a success without offsets.
                found = KafkaError.DuplicateSequenceNumber;
            }
            else if (outcome.Status == ApplyStatus.TooManyAborted)
            {
                answer.ErrorMessage = PublishProblems.TooManyAborted().Detail;
            }

            error = found != KafkaError.None && error is KafkaError.None or KafkaError.DuplicateSequenceNumber ? found : error;
        }

        answer.ErrorCode = (short)error;
        answer.BaseOffset = error == KafkaError.None ? answer.BaseOffset : -1;
        return answer;
    }

    /// <summary>The proposals for a partition's record batch, or why there are none.</summary>
    private sealed record ProducedPart(int Partition, IReadOnlyList<PendingBatch> Batches, KafkaError Error, string? Text)
    {
        public IReadOnlyList<int> RecordIndexes { get; init; } = [];

        public WriteOperation? Write { get; init; }

        public bool HasLogTimestamps { get; init; }

        /// <summary>Whether the error can depend on the topic's settings, which may have changed under another leader.</summary>
        public bool IsRejectedByTopic =>
            Error is KafkaError.UnknownTopicOrPartition or KafkaError.MessageTooLarge or KafkaError.InvalidRecord or KafkaError.InvalidTimestamp;
    }
}
