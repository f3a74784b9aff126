using System.Text;
using Wiber.Client.Messages;
using Wiber.Client.Mirroring;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// <c>POST /v1/batches?acks=quorum</c>: stores message batches as the client encoded them, for topics and partitions that they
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
    MessageBroker broker, Leadership leadership, LogProposer proposer, AdmissionControl admission, NodeLimits limits,
    Publisher publisher)
{
    public async Task HandleAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Query.AllowOnly(request, "acks", "keepFirst");
        bool keepsFirst = PublishProblems.KeepsFirst(request);
        RequestContentType.Require(request.ContentType, BatchFrame.MediaType);
        _ = AcksText.TryParse(Query.Choice(request, "acks", AcksText.All), out TopicAcks acks);
        await leadership.RequireAsync(request);
        using RequestBody body = await RequestBody.ReadAsync(request, limits.RequestBytes, context.RequestAborted);
        List<BatchTarget> targets = ReadTargets(body.Span);
        body.ReturnBuffer();
        var caller = Caller.Of(request);
        ILookup<string, int> positions = Enumerable.Range(0, targets.Count).ToLookup(i => targets[i].Topic);

        // Check all batches first, so that a rejected request creates no topic.
        foreach (IGrouping<string, int> topic in positions)
        {
            caller.Require(ClientAction.Publish, topic.Key);
            RequireAdmissible(caller, targets, topic, await publisher.ForeseeAsync(topic.Key, context.RequestAborted));
        }

        var topics = new Dictionary<string, TopicDescription>(positions.Count);
        foreach (IGrouping<string, int> topic in positions)
        {
            topics[topic.Key] = await publisher.FindTopicAsync(topic.Key, caller);
        }

        if (targets.Count == 0)
        {
            await JsonAnswer.WriteAsync(context.Response, json => json.WriteRawValue("[]"u8));
            return;
        }

        // A mirror keeps the partitions of its source, as a Kafka producer keeps its choice.
        int[] following = [.. Enumerable.Range(0, targets.Count).Where(i => topics[targets[i].Topic].Config.FollowsKeys && !targets[i].IsMirrored)];
        foreach (int i in following)
        {
            publisher.RequireKeyPartitions(targets[i].Topic, [targets[i].Proposal]);
            acks = TopicAcks.Quorum;
        }

        targets.ForEach(publisher.RequireNoWaitingConflict);
        if (targets.Exists(target => publisher.MustCompare(target.Topic, AcksText.ForProposal(acks), target.Batch.Body)))
        {
            acks = TopicAcks.Quorum;
        }

        var batches = new PendingBatch[targets.Count];
        caller = caller with { Hint = context.Request.Headers[Client.Api.PublishHint.Header] };
        for (int i = 0; i < batches.Length; i++)
        {
            TopicDescription topic = topics[targets[i].Topic];
            batches[i] = new PendingBatch(AdmittedBatch.Admit(admission, caller, topic, targets[i].Batch), AcksText.ForProposal(acks));
        }

        PublishResult result = await proposer.ProposeAsync(batches);
        if (result.Status == ProposalStatus.Accepted)
        {
            context.Response.StatusCode = StatusCodes.Status202Accepted;
            await JsonAnswer.WriteAsync(context.Response, json => BatchAnswer.WriteAccepted(json, targets));
            return;
        }

        IReadOnlyList<ApplyOutcome> outcomes = PublishProblems.RequireApplied(leadership, result, request);
        if (following.Length > 0 && !await publisher.TryDeleteOutdatedAsync(following.Select(i => outcomes[i])))
        {
            throw new ProblemException(PublishProblems.OutcomeUnknown());
        }

        await BatchAnswer.WriteAsync(context, broker, outcomes, keepsFirst);
    }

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
        var destination = new BatchDestination(topic.Key, config.Partitions, config.MessageBytesMax)
        {
            RequiresKeys = config.Compaction is not null,
        };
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

    public bool IsMirrored => MessageBatchReader.TryOpen(Batch.Body, out MessageBatchReader batch, out _)
        && batch.MoveNext()
        && batch.Current.Headers.ToArray() is [.., { Name: MirrorCopy.OffsetHeader }];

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
