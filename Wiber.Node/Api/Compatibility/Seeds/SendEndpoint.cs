using System.Diagnostics;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Compatibility.Seeds;

/// <summary>
/// <c>POST /send</c> and <c>POST /replicate</c>: store a message through the leader's log and answer when a majority has it on
/// disk. A <c>msg_id</c> that is there already answers with the number and the times of the original.
/// </summary>
internal sealed class SendEndpoint(
    MessageBroker broker, Leadership leadership, NodeLimits limits, TopicResolver topics, Publisher publisher, StoreLatency latency)
{
    private const int BodyBytesMax = 1024 * 1024;
    private const string JsonContentType = "application/json";

    /// <summary>Senders of this API do not report their clocks, so no offset is applied.</summary>
    private static readonly SeedsCorrection NoCorrection = new(AppliedOffset: 0, "hybrid", Magnitude: 0, new SeedsAccuracy(0, 0, 0));

    public Task HandleSendAsync(HttpContext context) =>
        HandleAsync(context, SeedMessageReader.ReadSent, hasTimes: true);

    public Task HandleReplicateAsync(HttpContext context) =>
        HandleAsync(context, SeedMessageReader.ReadReplicated, hasTimes: false);

    private async Task HandleAsync(HttpContext context, Func<ReadOnlyMemory<byte>, SeedMessage> read, bool hasTimes)
    {
        HttpRequest request = context.Request;
        using RequestBody body = await RequestBody.ReadAsync(
            request, limits.RequestBytes, context.RequestAborted, BodyBytesMax);
        SeedMessage message = read(body.Memory);
        await leadership.RequireAsync(request);
        string id = message.Id ?? Guid.NewGuid().ToString();
        long started = Stopwatch.GetTimestamp();
        WriteResult result = await StoreAsync(Caller.Of(request), message, id);
        if (result.Append.Status == ProposalStatus.OutcomeUnknown)
        {
            await SeedsAnswer.OutcomeUnknownAsync(context, id);
            return;
        }

        PublishProblems.RequireStored(leadership, result, request);
        ApplyOutcome outcome = result.Outcomes[0];
        latency.Add(started);
        MessageOutcome place = outcome[0];
        long seq = SeedsTopic.Seq(place.Offset);
        if (!hasTimes)
        {
            await JsonAnswer.WriteAsync(context.Response, new SeedsReplicated("ok", seq, id), SeedsJsonContext.Default.SeedsReplicated);
            return;
        }

        (double Original, double Corrected)? times = FindTimes(message, outcome, place);
        var sent = new SeedsSent("ok", seq, id, times?.Corrected, times?.Original, NoCorrection);
        await JsonAnswer.WriteAsync(context.Response, sent, SeedsJsonContext.Default.SeedsSent);
    }

    private async Task<WriteResult> StoreAsync(Caller caller, SeedMessage message, string id)
    {
        TopicMetadata topic = await topics.FindAsync(SeedsTopic.Name, caller, partitions: 1);
        var content = new MessageContent
        {
            Id = id,
            Sender = message.Sender,
            Recipient = message.Recipient,
            ClientTimestampUs = message.TimestampUs,
            ContentType = message.IsJson ? JsonContentType : null,
            Payload = message.Payload.Span,
        };
        return await publisher.WriteAsync(caller, WritePolicy.DsMessaging, topic, content, SeedsTopic.Partition);
    }

    /// <summary>The times of the message; of a duplicate, those of the original, if that is still there.</summary>
    private (double Original, double Corrected)? FindTimes(SeedMessage message, ApplyOutcome outcome, MessageOutcome place)
    {
        if (!place.Duplicate)
        {
            long leaderUs = outcome.TimestampUs;
            double sentTs = SeedsTopic.Seconds(message.TimestampUs ?? leaderUs);
            return (sentTs, sentTs);
        }

        return broker.FindOriginal(SeedsTopic.Name, place.Partition, place.Offset) is { } found
            ? (SeedMessageWriter.OriginalTs(found, found.Open()), SeedMessageWriter.CorrectedTs(found, found.Open()))
            : null;
    }
}

/// <summary>How long storing a message took on average since the node started. For any number of threads.</summary>
internal sealed class StoreLatency
{
    private long _ticks;
    private long _count;

    /// <summary>In seconds; 0 before the first message.</summary>
    public double AverageSeconds
    {
        get
        {
            long count = Interlocked.Read(ref _count);
            return count == 0 ? 0 : Interlocked.Read(ref _ticks) / (double)Stopwatch.Frequency / count;
        }
    }

    /// <param name="started">The timestamp of <see cref="Stopwatch"/> at which it began.</param>
    public void Add(long started)
    {
        Interlocked.Add(ref _ticks, Stopwatch.GetTimestamp() - started);
        Interlocked.Increment(ref _count);
    }
}
