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
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// Publishes a single message without Kestrel, which spends more time on a request than the log spends on the message
/// (docs/internals/tuning.md). It handles a <see cref="PlainPost"/> that can be stored immediately. Every request that needs an error, a lookup
/// or a wait goes to Kestrel and <see cref="PublishEndpoint"/>.
/// </summary>
internal sealed class PublishFastPath(
    NodeId self, LiveSettings settings, ReplicaLoop loop, LogProposer proposer,
    TopicResolver topics, NodeLimits limits, ClusterGate cluster, Publisher publisher, FaultTable faults, RequestKind kind)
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
            || !(post.Node.IsEmpty || Ascii.Equals(post.Node, RouteHeaders.AnyNode) || Ascii.Equals(post.Node, self.Value))
            || !settings.AnswersTo(new HostString(Encoding.ASCII.GetString(post.Host)).Host)
            || topics.TryFind(Encoding.ASCII.GetString(post.Topic)) is not { Config.FollowsKeys: false } topic
            || !(post.AsksQuorum || topic.Config.Acks == TopicAcks.Quorum)
            || LimitUse.TryOf(limits.RequestBytes, post.Body.Length) is not { } held)
        {
            return false;
        }

        if (TryAdmit(post, topic, connection, held) is not { } proposal)
        {
            held.Dispose();
            return false;
        }

        proposer.ProposeEach([proposal]);
        return true;
    }

    /// <summary>Sends the result of the proposal to the client.</summary>
    public void Respond(FastPathConnection connection, WriteOperation write, in ProposalResult appended, long arrived)
    {
        WriteResult result = write.Complete(AppendResult.Of(appended));
        if (result.Outcomes is [{ StoredCount: 1 }])
        {
            void Write(Utf8JsonWriter json) => PublishResponse.WriteOne(json, result.Describe(default), result.FindId(default));
            Respond(connection, StatusCodes.Status200OK, JsonAnswer.ContentType, Write, arrived);
        }
        else if (result.Append.Status == ProposalStatus.OutcomeUnknown)
        {
            Problem problem = PublishProblems.OutcomeUnknown();
            Respond(connection, problem.Status, ProblemWriter.ContentType, json => ProblemWriter.Write(json, problem), arrived);
        }
        else
        {
            // The message was rejected or is a duplicate, so a second attempt through Kestrel stores no second copy.
            connection.FallBackToKestrel();
        }
    }

    /// <summary>Returns null unless the body is one valid message that needs neither a delay nor a lookup.</summary>
    private FastPathProposal? TryAdmit(in PlainPost post, TopicMetadata topic, FastPathConnection connection, LimitUse held)
    {
        try
        {
            RoutedBatch batch = publisher.Context.Router.Begin(topic, partition: null, post.Identity);
            if (MessageJsonReader.ReadDocument(post.Body, batch) || batch.HasDelayed)
            {
                return null;
            }

            // The fast path reads no token, so its caller is anonymous.
            var write = new WriteOperation(publisher.Context, WritePolicy.WholeBatch, topic, batch);
            return write.MayReadLog ? null : new(this, connection, write, publisher.Admit(default, write)[0], held);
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
internal sealed class FastPathProposal(
    PublishFastPath fastPath, FastPathConnection connection, WriteOperation write, AdmittedBatch batch, LimitUse held)
    : PendingBatch(batch)
{
    protected override void OnCompleted(in ProposalResult result, bool mayInline)
    {
        held.Dispose();
        fastPath.Respond(connection, write, result, Arrived);
    }
}
