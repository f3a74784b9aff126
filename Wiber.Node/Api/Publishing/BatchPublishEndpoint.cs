using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// <c>POST /v1/batches</c>: stores message batches as the client encoded them, for topics and partitions that they
/// name, see <see cref="BatchFrame"/>. They are appended all or none, one behind the other.
/// </summary>
/// <remarks>
/// Answers an array with <c>{"topic", "partition", "status", "baseOffset", "count", "storedCount", "timestamp", "offsets"?,
/// "partitions"?}</c> for each batch: status is <c>stored</c>, <c>duplicate</c> (the whole batch was there), <c>accepted</c>
/// (acks leader or none) or the code of the problem for which this one was refused. <c>offsets</c> is there if the messages do
/// not follow each other from baseOffset on, because some were there before, and <c>partitions</c> if some of those are in
/// another one. Errors: 307 not_leader, 400 invalid_message, invalid_argument, 404 unknown_topic, unknown_partition, 409
/// id_conflict, 413 too_large, 415 unsupported_content_type, 503 no_leader, overloaded, 504 outcome_unknown.
/// </remarks>
internal sealed class BatchPublishEndpoint(
    MessageBroker broker, Leadership leadership, AdmissionControl admission, NodeLimits limits, TopicResolver topics, Publisher publisher)
{
    public async Task HandleAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Query.AllowOnly(request, "acks", "keepFirst");
        bool keepsFirst = PublishProblems.KeepsFirst(request);
        RequestContentType.Require(request.ContentType, BatchFrame.MediaType);
        ProposalAcks? acks = AcksText.Read(request);
        WritePolicy policy = ReadPolicy(request, WritePolicy.WholeBatch);
        await leadership.RequireAsync(request);
        using RequestBody body = await RequestBody.ReadAsync(request, limits.RequestBytes, context.RequestAborted);
        List<BatchTarget> targets = ReadTargets(body.Span);
        body.ReturnBuffer();
        Caller caller = Caller.Of(request) with { Hint = request.Headers[PublishHint.Header] };
        ILookup<string, int> positions = Enumerable.Range(0, targets.Count).ToLookup(i => targets[i].Topic);

        // Check all batches first, so that a rejected request creates no topic.
        foreach (IGrouping<string, int> topic in positions)
        {
            caller.Require(ClientAction.Publish, topic.Key);
            RequireAdmissible(caller, targets, topic, await topics.FindConfigAsync(topic.Key, context.RequestAborted));
        }

        var parts = new WritePart[targets.Count];
        for (int i = 0; i < parts.Length; i++)
        {
            parts[i] = new WritePart(await topics.FindAsync(targets[i].Topic, caller), targets[i].Batch);
        }

        if (parts.Length == 0)
        {
            await JsonAnswer.WriteAsync(context.Response, json => json.WriteRawValue("[]"u8));
            return;
        }

        WriteResult result = await publisher.WriteAsync(caller, new WriteOperation(publisher.Context, policy, parts) { RequestedAcks = acks });
        if (result.Append.Status == ProposalStatus.Accepted)
        {
            context.Response.StatusCode = StatusCodes.Status202Accepted;
            await JsonAnswer.WriteAsync(context.Response, json => BatchAnswer.WriteAccepted(json, targets));
            return;
        }

        PublishProblems.RequireApplied(leadership, result.Append, request);
        await BatchAnswer.WriteAsync(context, broker, result, keepsFirst);
    }

    /// <summary>Returns the policy that a request names, or that of its route.</summary>
    /// <exception cref="ProblemException">The policy is unknown.</exception>
    internal static WritePolicy ReadPolicy(HttpRequest request, WritePolicy ofRoute) => (string?)request.Headers[WiberHeaders.WritePolicy] switch
    {
        null => ofRoute,
        WiberHeaders.MirrorPolicy => WritePolicy.Verbatim,
        _ => throw new ProblemException(Problem.InvalidArgument($"header {WiberHeaders.WritePolicy} must be {WiberHeaders.MirrorPolicy}, or be omitted")),
    };

    /// <summary>Copies every batch into a record of its own; that is the only time its bytes are copied.</summary>
    internal static List<BatchTarget> ReadTargets(ReadOnlySpan<byte> body)
    {
        var targets = new List<BatchTarget>();
        while (!body.IsEmpty)
        {
            if (targets.Count == ApiLimits.BatchesMax)
            {
                throw new ProblemException(Problem.TooLarge(
                    $"the request exceeds the limit of {ApiLimits.BatchesMax} batches; split it into several requests"));
            }

            if (!BatchFrame.TryRead(ref body, out ReadOnlySpan<byte> batch, out uint checksum, out string problem))
            {
                throw Invalid(targets.Count, problem);
            }

            targets.Add(MessageBatchValidator.TryValidate(batch, out MessageBatchProblem found, out int payloadBytesMax)
                ? BatchTarget.Of(batch, checksum, payloadBytesMax)
                : throw Invalid(targets.Count, found.ToString()));
        }

        return targets;
    }

    private void RequireAdmissible(in Caller caller, List<BatchTarget> targets, IGrouping<string, int> topic, TopicConfig config)
    {
        var destination = new BatchDestination(topic.Key, config);
        foreach (int i in topic)
        {
            if (admission.CheckBatch(caller, destination, targets[i].Batch) is { } problem)
            {
                throw new ProblemException(problem with { Detail = $"batch {i}: {problem.Detail}" });
            }
        }
    }

    private static ProblemException Invalid(int batch, string problem) =>
        new(Problem.InvalidMessage($"batch {batch}: {problem}"));
}

/// <summary>A batch that came in a request, ready to be proposed.</summary>
/// <param name="Topic">Where it goes.</param>
/// <param name="Partition">Where in it.</param>
/// <param name="Count">Its messages.</param>
/// <param name="PayloadBytesMax">Bytes of its largest payload.</param>
/// <param name="Proposal">The batch in a record.</param>
internal sealed record BatchTarget(string Topic, int Partition, int Count, int PayloadBytesMax, Proposal Proposal)
{
    public EncodedBatch Batch => new(Proposal, PayloadBytesMax);

    /// <summary>Takes a copy of a valid batch with its checksum.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="checksum">Its CRC-32C.</param>
    /// <param name="payloadBytesMax">Bytes of its largest payload, as its validation found.</param>
    public static BatchTarget Of(ReadOnlySpan<byte> batch, uint checksum, int payloadBytesMax)
    {
        bool opened = MessageBatchReader.TryOpen(batch, out MessageBatchReader reader, out _);
        Invariant.Require(opened);
        PublishProblems.RequireOwnNumber(reader);
        byte[] record = LogEntry.AllocateRecord(batch.Length);
        batch.CopyTo(record.AsSpan(LogRecordHeader.Bytes));
        return new BatchTarget(
            Encoding.ASCII.GetString(reader.Topic),
            reader.Partition,
            reader.Count,
            payloadBytesMax,
            new Proposal(EntryKind.Messages, record, batch.Length, checksum));
    }
}
