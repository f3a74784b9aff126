using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Text.Json;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Jobs.Delayed;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Watching;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// <c>GET /v1/publish</c> with <c>Upgrade: wiber-publish</c>: single messages over one connection, see <see cref="PublishFrame"/>.
/// </summary>
internal sealed class PublishConnectionEndpoint(IServiceProvider services, RequestKind kind, FaultEffects faults, CancellationToken stopping)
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
        context.Response.Headers[WiberHeaders.AllRules] = "true";
        Stream stream = await upgrade.UpgradeAsync();
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping);

        // A redirect to the leader must not name the path of the upgrade request.
        Caller caller = Caller.Of(context.Request) with { Request = null };
        var connection = services.Create<PublishSession>(caller, kind, new GatheredOutput(context, stream, ended.Token));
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
/// A connection on which a client pipelines single messages. Those that arrive together are proposed together, and the applying thread
/// writes their responses.
/// </summary>
internal sealed class PublishSession(
    ReplicaLoop loop, Leadership leadership, LogProposer proposer, AdmissionControl admission, TopicResolver topics,
    NodeLimits limits, FatalErrors fatal, Publisher publisher, QueueResolver queues, DelayedMessages delayed, Caller caller,
    RequestKind kind, GatheredOutput output)
{
    private const int InputBytes = 16 * 1024;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The last request that had to wait. Later requests queue after it, to keep their order.</summary>
    private Task _later = Task.CompletedTask;

    /// <summary>Serves requests until the client closes the connection, or sends an invalid frame.</summary>
    /// <exception cref="OperationCanceledException">The client has disconnected, or the node is stopping.</exception>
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
                Reject(fault.Number, fault.Problem, null);
                output.Flush();
                break;
            }

            // Backpressure: stop reading from a client that does not read its responses.
            await output.WaitAsync(ApiLimits.PipelinedMax);
        }

        await output.WaitAsync(0);
    }

    /// <summary>Responds to a message. It runs on the applying thread, which then calls <see cref="Flush"/>.</summary>
    public void Complete(PipelinedMessage message, in ProposalResult appended)
    {
        var append = AppendResult.Of(appended);
        if (message.Write.NeedsCleanUp || appended.Outcome is { IsStored: true, StoredCount: 0 })
        {
            // The clean-up and the original of a duplicate need the log, which the applying thread must not read.
            ThreadPool.UnsafeQueueUserWorkItem(
                static state => _ = state.Connection.CompleteAsync(state.Message, state.Append),
                (Connection: this, Message: message, Append: append),
                preferLocal: false);
        }
        else
        {
            Respond(message, message.Write.Complete(append));
        }
    }

    public void Flush() => output.Flush();

    private static void WriteJson(IBufferWriter<byte> target, uint number, int status, int? retryAfterSeconds, Action<Utf8JsonWriter> write)
    {
        var document = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(document))
        {
            write(json);
        }

        PublishFrame.WriteJson(target, number, status, retryAfterSeconds, document.WrittenSpan);
    }

    /// <summary>A frame has no fields for these results, so they are problem details, as on the routes.</summary>
    private static Problem DescribeConflict(MessageResult stored, string id)
    {
        var conflicts = new IdConflicts();
        conflicts.Add(id, stored.IsNotQueued);
        return PublishProblems.Of(conflicts, json => PublishResponse.WriteOne(json, stored, id))!;
    }

    private void Publish(IReadOnlyList<PipelinedRequest> requests, CancellationToken ended)
    {
        var proposals = new List<PendingBatch>(requests.Count);
        bool isLeader = loop.Status.Role == Role.Leader;
        foreach (PipelinedRequest request in requests)
        {
            // Before the topic is looked up, so that no error reveals anything about another token's topic.
            if (!request.Header.IsJob && !caller.May(ClientAction.Publish, request.Topic)
                && admission.Admit(new Operation(caller, ClientAction.Publish, request.Topic)) is { } denied)
            {
                Reject(request.Header.Number, denied, null);
            }
            else if (LimitUse.TryOf(limits.RequestBytes, request.Frame.Length) is not { } held)
            {
                Reject(request.Header.Number, Problem.Overloaded(), null);
            }
            else if (isLeader && _later.IsCompleted && TryFindTopic(request) is { } topic)
            {
                try
                {
                    proposals.Add(Admit(request, topic, Decode(request, topic), held));
                }
                catch (ProblemException exception)
                {
                    held.Dispose();
                    Reject(request.Header.Number, exception.Problem, null);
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

    private TopicMetadata? TryFindTopic(PipelinedRequest request) =>
        request.Header.IsJob ? queues.TryFindTopic(caller, request.Topic) : topics.TryFind(request.Topic);

    private RoutedBatch Decode(PipelinedRequest request, TopicMetadata topic) =>
        EncodedPublish.ReadFrame(publisher.Context.Router, topic, request.Batch, request.Header);

    private PipelinedMessage Admit(PipelinedRequest request, TopicMetadata topic, RoutedBatch batch, LimitUse held)
    {
        var write = new WriteOperation(publisher.Context, request.Header.IsJob ? WritePolicy.Jobs : WritePolicy.Default, topic, batch)
        {
            RequestedAcks = (ProposalAcks?)request.Header.Acks,
            Queue = request.Header.IsJob ? request.Topic : null,
        };
        AdmittedBatch admitted = publisher.Admit(caller, write)[0];
        var use = new PipelinedUse(kind, NodeActivities.StartPublish(kind, request.Topic, request.Header.Trace), held, write.DeferDelivery());
        return new PipelinedMessage(this, request.Header.Number, write, admitted, use);
    }

    /// <summary>Publishes a request that must wait for a leader, for its topic, or for an earlier request.</summary>
    private async Task PublishLaterAsync(PipelinedRequest request, LimitUse held, Task before, CancellationToken ended)
    {
        Problem problem;
        await before;
        try
        {
            await leadership.WaitAsync((ulong)request.Header.LeaderWaitMs, ended);
            leadership.Require(null);
            string name = request.Header.IsJob ? await queues.FindTopicAsync(caller, request.Topic, ended) : request.Topic;
            TopicMetadata topic = await topics.FindAsync(name, caller, validate: planned => Decode(request, planned));
            RoutedBatch batch = Decode(request, topic);
            if (request.Header.IsJob)
            {
                await delayed.AdoptOriginalsAsync(caller, topic, batch, ended);
            }

            proposer.ProposeEach([Admit(request, topic, batch, held)]);
            output.Flush();
            return;
        }
        catch (ProblemException exception)
        {
            problem = exception.Problem;
        }
        catch (OperationCanceledException)
        {
            // The connection has ended.
            held.Dispose();
            return;
        }
#pragma warning disable CA1031 // The client must get a response; corruption stops the node.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            fatal.StopIfCorrupt(exception);
            problem = ProblemMiddleware.InternalError;
        }

        held.Dispose();
        Reject(request.Header.Number, problem, null);
        output.Flush();
    }

    private async Task CompleteAsync(PipelinedMessage message, AppendResult append)
    {
        try
        {
            Respond(message, await publisher.CompleteAsync(message.Write, append));
        }
#pragma warning disable CA1031 // The client must get a response; corruption stops the node.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            fatal.StopIfCorrupt(exception);
            Reject(message.Number, PublishProblems.OutcomeUnknown(), message);
        }

        output.Flush();
    }

    private void Respond(PipelinedMessage message, WriteResult result)
    {
        if (result.Append.Status == ProposalStatus.Accepted)
        {
            var accepted = new PublishFramePlace(message.Write.Parts[0].Batch.Open().Partition, null, null, false);
            output.Add((message.Number, accepted), static (target, state) =>
                PublishFrame.WriteStored(target, state.Number, StatusCodes.Status202Accepted, state.accepted, []));
            message.End(StatusCodes.Status202Accepted);
            return;
        }

        if (PublishProblems.Find(leadership, result) is { } problem)
        {
            Reject(message.Number, problem, message);
            return;
        }

        MessagePart part = message.Write.Routed!.Places[0];
        MessageResult stored = result.Describe(part);
        if (stored.IsNotQueued || message.Write.HasDelayedPart)
        {
            Reject(message.Number, DescribeConflict(stored, result.FindId(part)), message);
            return;
        }

        if (message.Write.Queue is { } queue && queue != stored.Topic)
        {
            RespondWithTopic(message, stored, result.FindId(part));
            return;
        }

        var place = new PublishFramePlace(stored.Partition, stored.Offset, stored.TimestampUs, stored.IsDuplicate)
        {
            IsCancelled = stored.IsCancelled,
            PayloadDiffers = stored.PayloadDiffers,
            IsSuperseded = stored.IsSuperseded,
        };
        output.Add((message.Number, place, Outcome: result.Outcomes[0]), static (target, state) =>
        {
            MessageBatchReader batch = state.Outcome.OpenBatch();
            batch.MoveNext();
            ReadOnlySpan<byte> id = MessageId.Of(batch.Current, state.Outcome.IdIndex, 0, stackalloc byte[MessageId.BytesMax]);
            PublishFrame.WriteStored(target, state.Number, StatusCodes.Status200OK, state.place, id);
        });
        message.End(StatusCodes.Status200OK);
    }

    /// <summary>A frame has no field for the topic of a queue that has another name.</summary>
    private void RespondWithTopic(PipelinedMessage message, MessageResult stored, string id)
    {
        const int Status = StatusCodes.Status201Created;
        output.Add(message.Number, (target, number) => WriteJson(target, number, Status, null, json => PublishResponse.WriteOne(json, stored, id)));
        message.End(Status);
    }

    private void Reject(uint number, Problem problem, PipelinedMessage? message)
    {
        output.Add(problem, (target, each) => WriteJson(target, number, each.Status, each.RetryAfterSeconds, json => ProblemWriter.Write(json, each)));
        message?.End(problem.Status);
    }
}

/// <summary>A message of a <see cref="PublishSession"/> that was proposed.</summary>
internal sealed class PipelinedMessage(
    PublishSession connection, uint number, WriteOperation write, AdmittedBatch batch, PipelinedUse use)
    : PendingBatch(batch, write.Acks)
{
    private readonly Activity? _replication = NodeActivities.StartReplication(use.Span, batch.Proposal.Record.Length);

    /// <summary>Its correlation id.</summary>
    public uint Number => number;

    public WriteOperation Write => write;

    /// <summary>Records the status of its response.</summary>
    public void End(int status)
    {
        use.Kind.Note(status, Stopwatch.GetTimestamp() - Arrived);
        use.Held.Dispose();
        use.Deferral?.Dispose();
        NodeActivities.NoteStatus(use.Span, status);
        use.Span?.Dispose();
    }

    public override void FlushResponses() => connection.Flush();

    protected override void OnCompleted(in ProposalResult result, bool mayInline)
    {
        NodeActivities.NoteOutcome(_replication, result.Status);
        _replication?.Dispose();
        connection.Complete(this, result);
    }
}

/// <summary>The resources that a message holds until its response is written.</summary>
/// <param name="Kind">Counts it.</param>
/// <param name="Span">Its span, or null without a listener.</param>
/// <param name="Held">Its memory.</param>
/// <param name="Deferral">See <see cref="WriteOperation.DeferDelivery"/>.</param>
internal readonly record struct PipelinedUse(RequestKind Kind, Activity? Span, LimitUse Held, IDisposable? Deferral);
