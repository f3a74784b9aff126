using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Transactions;

/// <summary>
/// <c>POST /v1/transactions/{id}/init</c> takes over a transactional id, and <c>POST /v1/transactions/{id}/commit</c> stores
/// batches in one transaction. Each commit raises the epoch, so the epoch identifies a resend.
/// </summary>
internal sealed class TransactionalPublishEndpoint(
    MessageBroker broker, Leadership leadership, LogProposer proposer, AdmissionControl admission, NodeLimits limits,
    TopicResolver topics, Publisher publisher, ReadGate gate)
{
    /// <summary>A transaction outlasts its request only if the leader fails, and then the client resends it.</summary>
    private const int TimeoutMs = 30_000;

    public async Task HandleInitAsync(HttpContext context)
    {
        (string id, ProducerEpoch producer) = await ReadHolderAsync(context.Request);
        await RespondAsync(context, new InitTransactions(id, producer, TimeoutMs));
    }

    public async Task HandleCommitAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        (string id, ProducerEpoch producer) = await ReadHolderAsync(request);
        RequestContentType.Require(request.ContentType, BatchFrame.MediaType);
        using RequestBody body = await RequestBody.ReadAsync(request, limits.RequestBytes, context.RequestAborted);
        List<BatchTarget> targets = BatchPublishEndpoint.ReadTargets(body.Span);
        body.ReturnBuffer();
        if (producer == ProducerEpoch.None || targets.Count == 0)
        {
            throw new ProblemException(Problem.InvalidArgument(
                "a commit requires the producerId and epoch of the last response, and at least one batch"));
        }

        if (!IsCurrent(id, producer))
        {
            await gate.ConfirmAsync(context.RequestAborted);
        }

        // With an earlier epoch, the end commits nothing: it only reports what became of that epoch's transaction.
        if (IsCurrent(id, producer) && await StoreAsync(request, producer, targets) is { } problem && IsCurrent(id, producer))
        {
            await proposer.ProposeAsync(new EndTransaction(id, producer, IsCommit: false, RaisesEpoch: true), request);
            throw new ProblemException(problem);
        }

        await RespondAsync(context, new EndTransaction(id, producer, IsCommit: true, RaisesEpoch: true));
    }

    private static EncodedBatch Mark(BatchTarget target, RecordNumbers numbers)
    {
        Memory<byte> record = target.Proposal.Record;
        Span<byte> batch = record.Span.Slice(LogRecordHeader.Bytes, target.Proposal.BodyBytes);
        return target.Topic != PlannedDelivery.WaitingTopic && TransactionMark.Add(numbers, mayOpen: true).TryWriteTo(batch)
            ? new EncodedBatch(new Proposal(EntryKind.Messages, record, batch.Length, Crc32C.Compute(batch)), target.PayloadBytesMax)
            : throw new ProblemException(Problem.InvalidMessage(
                "a transaction cannot contain delayed messages, or a batch whose partition the leader chooses"));
    }

    private static Problem? ProblemOf(ApplyOutcome outcome) => outcome.Status switch
    {
        ApplyStatus.ForgottenDuplicate => null,
        ApplyStatus.FencedProducer or ApplyStatus.UnknownProducer => Aborted(),
        ApplyStatus.OutOfOrder or ApplyStatus.NotInTransaction or ApplyStatus.TransactionTooLarge => Aborted(),
        _ => PublishProblems.Of(outcome),
    };

    private static Problem Aborted() => new(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.TransactionAborted,
        "the transaction was aborted, so nothing was stored; call init with this producerId and epoch, then resend the batches");

    private bool IsCurrent(string id, ProducerEpoch producer) => broker.Transactions.Describe(id)?.Producer == producer;

    private async Task<(string Id, ProducerEpoch Producer)> ReadHolderAsync(HttpRequest request)
    {
        Query.AllowOnly(request, "producerId", "epoch");
        string id = (string)request.RouteValues["id"]!;
        admission.Require(new Operation(Caller.Of(request), ClientAction.Transact, id));
        (long? producerId, long? epoch) =
            ((long?)Query.Number(request, "producerId", 0, long.MaxValue), (long?)Query.Number(request, "epoch", 0, short.MaxValue));
        if (!TopicName.TryValidate(id, out _) || (producerId is null) != (epoch is null))
        {
            throw new ProblemException(Problem.InvalidArgument(
                "the transactional id must follow the rules for topic names, and producerId and epoch must be specified together"));
        }

        await leadership.RequireAsync(request);
        return (id, producerId is null ? ProducerEpoch.None : new ProducerEpoch(producerId.Value, (short)epoch!.Value));
    }

    /// <summary>Returns the reason why the transaction must be aborted, or null.</summary>
    private async Task<Problem?> StoreAsync(HttpRequest request, ProducerEpoch producer, List<BatchTarget> targets)
    {
        var caller = Caller.Of(request);
        var sequences = new Dictionary<(string Topic, int Partition), int>();
        var parts = new List<WritePart>();
        foreach (BatchTarget target in targets)
        {
            caller.Require(ClientAction.Publish, target.Topic);
            int first = sequences.GetValueOrDefault((target.Topic, target.Partition));
            sequences[(target.Topic, target.Partition)] = first + target.Count;
            EncodedBatch batch = Mark(target, new RecordNumbers(producer.ProducerId, producer.Epoch, first));
            TopicMetadata topic = await topics.FindAsync(
                target.Topic, caller, validate: planned => PublishProblems.RequirePartition(planned, target.Partition));
            parts.Add(new WritePart(topic, batch));
        }

        WritePolicy policy = BatchPublishEndpoint.ReadPolicy(request, WritePolicy.Transaction);
        WriteResult result = await publisher.WriteAsync(caller, new WriteOperation(publisher.Context, policy, [.. parts]));
        return PublishProblems.RequireApplied(leadership, result.Append, request)
            .Select(ProblemOf)
            .FirstOrDefault(problem => problem is not null);
    }

    private async Task RespondAsync(HttpContext context, TransactionCommand command)
    {
        TransactionOutcome outcome = (await proposer.ProposeAsync(command, context.Request)).Transaction!;
        if (outcome.Status != TransactionStatus.Done)
        {
            throw new ProblemException(outcome.Status switch
            {
                TransactionStatus.InvalidState => Aborted(),
                TransactionStatus.TooManyIds => Problem.InvalidArgument(
                    $"the cluster has reached its limit of {TransactionLimits.IdsMax} transactional ids; reuse an existing id"),
                _ => new Problem(
                    StatusCodes.Status409Conflict,
                    WiberErrorCodes.ProducerFenced,
                    $"another producer has taken over the transactional id \"{command.Id}\", or the id has expired; nothing was stored"),
            });
        }

        var next = new TransactionEpoch(outcome.Producer.ProducerId.ToString(CultureInfo.InvariantCulture), outcome.Producer.Epoch);
        await JsonAnswer.WriteAsync(context.Response, next, MirrorJsonContext.Default.TransactionEpoch);
    }
}
