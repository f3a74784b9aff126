using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Text.Json;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Watching;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// <c>GET /v1/publish</c> with <c>Upgrade: wiber-publish</c>: single messages over one connection, see <see cref="PublishFrame"/>.
/// </summary>
internal sealed class PublishConnectionEndpoint(
    MessageBroker broker, ReplicaLoop loop, Leadership leadership, LogProposer proposer, AdmissionControl admission,
    NodeLimits limits, FatalErrors fatal, Publisher publisher, PipelinedStarts starts, RequestKind kind, FaultEffects faults,
    CancellationToken stopping)
{
    public async Task HandleAsync(HttpContext context)
    {
        if (context.Features.Get<IHttpUpgradeFeature>() is not { IsUpgradableRequest: true } upgrade
            || context.Request.Headers.Upgrade != PublishFrame.Protocol)
        {
            context.Response.Headers.Upgrade = PublishFrame.Protocol;
            await ProblemWriter.WriteAsync(context, new Problem(
                StatusCodes.Status426UpgradeRequired,
                WiberErrorCodes.InvalidArgument,
                $"this path requires a connection upgrade to {PublishFrame.Protocol}; "
                + "to publish over plain HTTP, use POST /v1/topics/TOPIC/messages"));
            return;
        }

        context.Response.Headers.Upgrade = PublishFrame.Protocol;
        context.Response.Headers[PublishFrame.TraceHeader] = "true";
        context.Response.Headers[PublishFrame.JobsHeader] = "true";
        Stream stream = await upgrade.UpgradeAsync();
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping);

        // A redirect to the leader must not name the path of the upgrade request.
        Caller caller = Caller.Of(context.Request) with { Request = null };
        var connection = new PublishConnection(
            broker, loop, leadership, proposer, admission, limits, fatal, publisher, starts, caller, kind,
            new GatheredOutput(context, stream, ended.Token));
        try
        {
            await connection.RunAsync(stream, faults, ended.Token);
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            // The client went away, or the node stops.
        }
    }
}

/// <summary>
/// A connection on which a client publishes without waiting. Its messages are proposed together as they came, and answered by the
/// thread that applied them.
/// </summary>
internal sealed class PublishConnection(
    MessageBroker broker, ReplicaLoop loop, Leadership leadership, LogProposer proposer, AdmissionControl admission,
    NodeLimits limits, FatalErrors fatal, Publisher publisher, PipelinedStarts starts, Caller caller, RequestKind kind,
    GatheredOutput output)
{
    private const int InputBytes = 16 * 1024;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    /// <summary>What was sent last of that which cannot be proposed at once.</summary>
    private Task _later = Task.CompletedTask;

    /// <summary>Takes requests until the client sends no more, or something else.</summary>
    /// <exception cref="OperationCanceledException">It was ended.</exception>
    public async Task RunAsync(Stream stream, FaultEffects faults, CancellationToken ended)
    {
        PipeReader input = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: InputBytes, useZeroByteReads: true));
        var reader = new PublishRequestReader(input, RequestTimeout, limits.RequestBytes);
        while (await reader.ReadAsync(ended) is { } requests)
        {
            await faults.DelayAsync(ended);
            output.Expect(requests.All.Count);
            Publish(requests.All, ended);
            if (requests.Fault is { } fault)
            {
                output.Expect(1);
                Refuse(fault.Number, fault.Problem, null);
                output.Flush();
                break;
            }

            // A client that takes no answers has no more requests read.
            await output.WaitAsync(ApiLimits.PipelinedMax);
        }

        await output.WaitAsync(0);
    }

    /// <summary>Tells the client what became of a message. What is written goes out with <see cref="GatheredOutput.Flush"/>.</summary>
    public void Answer(PipelinedMessage message, in ProposalResult result)
    {
        if (message.MayOutdateValues && result.Outcome is { IsStored: true } written)
        {
            // This thread applies the log, and must not read it.
            ThreadPool.UnsafeQueueUserWorkItem(
                static told => _ = told.Connection.DeleteOutdatedAsync(told.Message, told.Outcome),
                (Connection: this, Message: message, Outcome: written),
                preferLocal: false);
        }
        else if (message.IsJob && result.Outcome is { IsStored: true } stored && StartedJobs.FindLoss(broker, stored.Topic, stored) is { } loss)
        {
            Refuse(message.Number, loss, message);
        }
        else if (message.IsJob && result.Outcome is { IsStored: true } repeated && StartedJobs.IsNotQueued(broker, repeated.Topic, repeated, 0))
        {
            // The client repeats the start on the queue's route, which returns the result.
            Refuse(message.Number, new(StatusCodes.Status409Conflict, WiberErrorCodes.IdConflict, IdConflicts.DescribeNotQueued("of the job")), message);
        }
        else if (result.Outcome is { IsStored: true } outcome && outcome[0].Duplicate)
        {
            // When the original was stored is in the log, and who tells has no time to look there.
            ThreadPool.UnsafeQueueUserWorkItem(
                static told => told.Connection.AnswerDuplicate(told.Message, told.Outcome),
                (Connection: this, Message: message, Outcome: outcome),
                preferLocal: false);
        }
        else if (result is { Status: ProposalStatus.Applied, Outcome: { } applied } && PublishProblems.Of(applied) is null)
        {
            AnswerStored(message, applied, applied.TimestampUs);
        }
        else if (result.Status == ProposalStatus.Accepted)
        {
            var place = new PublishFramePlace(message.Partition, null, null, false);
            output.Add((message, place), static (target, told) => PublishFrame.WriteStored(
                target, told.message.Number, StatusCodes.Status202Accepted, told.place, []));
            message.End(StatusCodes.Status202Accepted);
        }
        else
        {
            Refuse(message.Number, result.Outcome is { } refused
                ? PublishProblems.Of(refused)!
                : PublishProblems.Of(leadership, new PublishResult(result.Status, [], result.Leader), null), message);
        }
    }

    public void Flush() => output.Flush();

    private static void WriteProblem(IBufferWriter<byte> target, uint number, Problem problem)
    {
        var document = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(document))
        {
            ProblemWriter.Write(json, problem);
        }

        PublishFrame.WriteProblem(target, number, problem.Status, problem.RetryAfterSeconds, document.WrittenSpan);
    }

    private void Publish(IReadOnlyList<PipelinedRequest> requests, CancellationToken ended)
    {
        var proposals = new List<PendingBatch>(requests.Count);
        bool isLeader = loop.Status.Role == Role.Leader;
        foreach (PipelinedRequest request in requests)
        {
            // Before the topic is looked up, so that no error reveals anything about another token's topic.
            if (!caller.May(ClientAction.Publish, request.Topic)
                && admission.Admit(new Operation(caller, ClientAction.Publish, request.Topic)) is { } denied)
            {
                Refuse(request.Header.Number, denied, null);
            }
            else if (LimitUse.TryOf(limits.RequestBytes, request.Frame.Length) is not { } held)
            {
                Refuse(request.Header.Number, Problem.Overloaded(), null);
            }
            else if (isLeader && _later.IsCompleted && TryFindTopic(request) is { } topic)
            {
                if (TryPlace(request, topic, held) is { } message)
                {
                    proposals.Add(message);
                }
            }
            else
            {
                _later = PublishLaterAsync(request, held, _later, ended);
            }
        }

        if (proposals.Count > 0)
        {
            proposer.ProposeEach(proposals);
        }

        output.Flush();
    }

    private TopicDescription? TryFindTopic(PipelinedRequest request) =>
        request.Header.IsJob ? starts.TryFindTopic(caller, request.Topic, request.Batch) : publisher.FindReadyTopic(request.Topic);

    private PipelinedMessage? TryPlace(PipelinedRequest request, TopicDescription topic, LimitUse held)
    {
        try
        {
            ProposalAcks acks = AcksText.ForProposal(request.Header.Acks is { } asked ? (TopicAcks)asked : topic.Config.Acks);
            return new PipelinedMessage(
                this,
                request.Header.Number,
                publisher.Place(caller, topic, request.Batch, request.Header.HasPartition),
                request.Header.IsJob || topic.Config.FollowsKeys || publisher.MustCompare(topic.Name, acks, request.Batch)
                    ? ProposalAcks.Quorum
                    : acks,
                new PipelinedUse(kind, NodeActivities.StartPublish(kind, request.Topic, request.Header.Trace), held))
            {
                IsJob = request.Header.IsJob,
                MayOutdateValues = topic.Config.FollowsKeys,
            };
        }
        catch (ProblemException exception)
        {
            held.Dispose();
            Refuse(request.Header.Number, exception.Problem, null);
            return null;
        }
    }

    /// <summary>Publishes what needs something first: a leader, its topic, or those that were sent before it and do.</summary>
    private async Task PublishLaterAsync(PipelinedRequest request, LimitUse held, Task before, CancellationToken ended)
    {
        Problem problem;
        await before;
        try
        {
            await leadership.WaitAsync((ulong)request.Header.LeaderWaitMs, ended);
            leadership.Require(null);
            TopicDescription topic = request.Header.IsJob
                ? await starts.FindTopicAsync(caller, request.Topic, request.Frame.AsMemory(request.BatchStart), ended)
                : await publisher.FindTopicAsync(request.Topic, caller);
            if (TryPlace(request, topic, held) is { } message)
            {
                proposer.ProposeEach([message]);
            }

            output.Flush();
            return;
        }
        catch (ProblemException exception)
        {
            problem = exception.Problem;
        }
        catch (OperationCanceledException)
        {
            // Nobody waits for it any more.
            held.Dispose();
            return;
        }
#pragma warning disable CA1031 // Nobody waits for this task: what shows damage stops the node, as with any request.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            fatal.StopIfCorrupt(exception);
            problem = ProblemMiddleware.InternalError;
        }

        held.Dispose();
        Refuse(request.Header.Number, problem, null);
        output.Flush();
    }

    private async Task DeleteOutdatedAsync(PipelinedMessage message, ApplyOutcome outcome)
    {
        bool isDone = false;
        try
        {
            isDone = await publisher.TryDeleteOutdatedAsync([outcome]);
        }
#pragma warning disable CA1031 // The client must get a response; corruption stops the node.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            fatal.StopIfCorrupt(exception);
        }

        message.MayOutdateValues = false;
        Answer(message, isDone ? new ProposalResult(ProposalStatus.Applied, outcome) : new ProposalResult(ProposalStatus.OutcomeUnknown));
        output.Flush();
    }

    private void AnswerDuplicate(PipelinedMessage message, ApplyOutcome outcome)
    {
        long? timestampUs = null;
        (bool payloadDiffers, bool isSuperseded) = (false, false);
        try
        {
            var originals = Originals.Of(broker, [outcome]);
            timestampUs = originals.FindTime(outcome, outcome[0]);
            payloadDiffers = originals.PayloadDiffers(0, 0);
            isSuperseded = originals.IsSuperseded(0, 0);
        }
#pragma warning disable CA1031 // It is stored whatever the log says of its time; what shows damage stops the node.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            fatal.StopIfCorrupt(exception);
        }

        AnswerStored(message, outcome, timestampUs, payloadDiffers, isSuperseded);
        output.Flush();
    }

    private void AnswerStored(
        PipelinedMessage message, ApplyOutcome outcome, long? timestampUs, bool payloadDiffers = false, bool isSuperseded = false)
    {
        bool isCancelled = broker.RepeatsCancelledJob(outcome, outcome[0]);
        output.Add((message, outcome, timestampUs, isCancelled, payloadDiffers, isSuperseded), static (target, told) =>
        {
            MessageOutcome place = told.outcome[0];
            MessageBatchReader batch = told.outcome.OpenBatch();
            batch.MoveNext();
            PublishFrame.WriteStored(
                target,
                told.message.Number,
                StatusCodes.Status200OK,
                new PublishFramePlace(place.Partition, place.Offset, told.timestampUs, place.Duplicate)
                {
                    IsCancelled = told.isCancelled,
                    PayloadDiffers = told.payloadDiffers,
                    IsSuperseded = told.isSuperseded,
                },
                MessageId.Of(batch.Current, told.outcome.IdIndex, 0, stackalloc byte[MessageId.BytesMax]));
        });
        message.End(StatusCodes.Status200OK);
    }

    private void Refuse(uint number, Problem problem, PipelinedMessage? message)
    {
        output.Add((number, problem), static (target, told) => WriteProblem(target, told.number, told.problem));
        message?.End(problem.Status);
    }
}

/// <summary>A message of a <see cref="PublishConnection"/> that was proposed.</summary>
internal sealed class PipelinedMessage(
    PublishConnection connection, uint number, PlacedMessage placed, ProposalAcks acks, PipelinedUse use)
    : PendingBatch(placed.Batch, acks)
{
    private readonly Activity? _replication = NodeActivities.StartReplication(use.Span, placed.Batch.Proposal.Record.Length);

    /// <summary>The client's number for it.</summary>
    public uint Number => number;

    public int Partition => placed.Partition;

    public bool IsJob { get; init; }

    /// <summary>Whether other partitions must still be checked for its key before it is acknowledged.</summary>
    public bool MayOutdateValues { get; set; }

    /// <summary>It was answered with this status.</summary>
    public void End(int status)
    {
        use.Kind.Note(status, Stopwatch.GetTimestamp() - Arrived);
        use.Held.Dispose();
        NodeActivities.NoteStatus(use.Span, status);
        use.Span?.Dispose();
    }

    public override void FlushResponses() => connection.Flush();

    protected override void OnCompleted(in ProposalResult result, bool mayInline)
    {
        NodeActivities.NoteOutcome(_replication, result.Status);
        _replication?.Dispose();
        connection.Answer(this, result);
    }
}

/// <summary>What goes on with a message until it is answered.</summary>
/// <param name="Kind">Counts it.</param>
/// <param name="Span">Its span; null if nobody wants one.</param>
/// <param name="Held">Its memory.</param>
internal readonly record struct PipelinedUse(RequestKind Kind, Activity? Span, LimitUse Held);
