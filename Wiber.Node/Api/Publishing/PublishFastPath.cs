using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Microsoft.AspNetCore.WebUtilities;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Watching;
using Wiber.Node.Background;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// Publishes a single message without Kestrel, which spends more time on a request than the log spends on the message
/// (docs/internals/tuning.md). It handles a <see cref="PlainPost"/> that can be stored immediately. Every request that needs an error, a lookup
/// or a wait goes to Kestrel and <see cref="PublishEndpoint"/>.
/// </summary>
internal sealed class PublishFastPath(
    NodeId self, LiveSettings settings, MessageBroker broker, ReplicaLoop loop, Leadership leadership, LogProposer proposer,
    AdmissionControl admission, NodeLimits limits, ClusterGate cluster, Publisher publisher, FaultTable faults, RequestKind kind)
    : IFastPath
{
    private const int HeadBytesMax = 256;

    public bool IsEligible(ReadOnlySpan<byte> received) => PlainPost.TryRead(received, out _);

    public bool TryHandle(FastPathConnection connection, ReadOnlySpan<byte> received)
    {
        if (!PlainPost.TryRead(received, out PlainPost post)
            || NodeActivities.AreWanted
            || faults.IsArmed
            || loop.Status.Role != Role.Leader
            || !(post.ClusterId.IsEmpty || Ascii.Equals(post.ClusterId, cluster.Id))
            || !(post.Node.IsEmpty || Ascii.Equals(post.Node, ForwardRule.AnyNode) || Ascii.Equals(post.Node, self.Value))
            || !settings.AnswersTo(new HostString(Encoding.ASCII.GetString(post.Host)).Host)
            || broker.FindDestination(Encoding.ASCII.GetString(post.Topic)) is not { Config.FollowsKeys: false } topic
            || !publisher.IsReady(topic)
            || !(post.AsksQuorum || topic.Config.Acks == TopicAcks.Quorum)
            || LimitUse.TryOf(limits.RequestBytes, post.Body.Length) is not { } held)
        {
            return false;
        }

        if (TryEncode(post, topic) is not { } batch)
        {
            held.Dispose();
            return false;
        }

        proposer.ProposeEach([new FastPathProposal(this, connection, batch, held)]);
        return true;
    }

    /// <summary>Sends the result of the proposal to the client.</summary>
    public void Respond(FastPathConnection connection, in ProposalResult result, long arrived)
    {
        if (result.Outcome is { StoredCount: 1 } outcome)
        {
            Respond(connection, StatusCodes.Status200OK, JsonAnswer.ContentType, json => PublishAnswer.WriteOne(json, outcome), arrived);
        }
        else if (result.Status == ProposalStatus.OutcomeUnknown)
        {
            Problem problem = PublishProblems.Of(leadership, new PublishResult(result.Status, []), null);
            Respond(connection, problem.Status, ProblemWriter.ContentType, json => ProblemWriter.Write(json, problem), arrived);
        }
        else
        {
            // The message was rejected or is a duplicate, so a second attempt through Kestrel stores no second copy.
            connection.FallBackToKestrel();
        }
    }

    /// <summary>The log entry, or null unless the body is one valid message without a delay.</summary>
    private AdmittedBatch? TryEncode(in PlainPost post, TopicDescription topic)
    {
        try
        {
            RoutedBatch batch = publisher.Begin(topic, null, post.Identity);
            if (MessageJsonReader.ReadDocument(post.Body, batch) || batch.HasDelayed
                || publisher.MayHaveWaitingIds(topic.Name, batch.Parts[0].Body.Span))
            {
                return null;
            }

            // The fast path reads no token, so its caller is anonymous.
            return AdmittedBatch.Admit(admission, default, topic, batch.Seal(0));
        }
        catch (ProblemException)
        {
            return null;
        }
    }

    private void Respond(FastPathConnection connection, int status, string contentType, Action<Utf8JsonWriter> write, long arrived)
    {
        JsonBuffer document = JsonBuffer.Rent();
        write(document.Json);
        document.Json.Flush();
        ReadOnlySpan<byte> body = document.Body.WrittenSpan;
        var response = new ArrayBufferWriter<byte>(HeadBytesMax + body.Length);
        Utf8.TryWrite(
            response.GetSpan(HeadBytesMax),
            CultureInfo.InvariantCulture,
            $"HTTP/1.1 {status} {ReasonPhrases.GetReasonPhrase(status)}\r\nContent-Length: {body.Length}\r\n"
            + $"Content-Type: {contentType}\r\nDate: {DateTime.UtcNow:R}\r\nVary: Origin\r\n\r\n",
            out int headBytes);
        response.Advance(headBytes);
        response.Write(body);
        document.Return();
        kind.Note(status, Stopwatch.GetTimestamp() - arrived);
        _ = connection.RespondAsync(response.WrittenMemory);
    }
}

/// <summary>A message on the <see cref="PublishFastPath"/>.</summary>
internal sealed class FastPathProposal(PublishFastPath fastPath, FastPathConnection connection, AdmittedBatch batch, LimitUse held)
    : PendingBatch(batch)
{
    protected override void OnCompleted(in ProposalResult result, bool mayInline)
    {
        held.Dispose();
        fastPath.Respond(connection, result, Arrived);
    }
}
