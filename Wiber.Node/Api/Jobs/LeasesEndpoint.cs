using System.Text.Json;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// <c>POST /v1/groups/{group}/members/{member}/leases?waitMs=</c>: reports the results of a queue's jobs and leases more. On the
/// leader.
/// </summary>
/// <remarks>
/// Responds with a <see cref="LeaseResponse"/>, whose messages are encoded like those of a fetch. Errors: 307 not_leader, 400
/// invalid_argument, 404 unknown_member, 409 member_replaced, 503 no_leader, not_ready, overloaded, 504 outcome_unknown.
/// </remarks>
internal sealed class LeasesEndpoint(
    MessageBroker broker, Leadership leadership, LogProposer proposer, NodeLimits limits, GroupSessions sessions,
    ClockSynchronizer clocks, FailingWorkers failingWorkers, ProgressTable progressTable, ReadGate gate, QueueStepRunner steps,
    FollowTable follows, DeliveryInterceptor faults, CancellationToken stopping)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, QueueRequests> _queues = new(StringComparer.Ordinal);

    public async Task HandleAsync(HttpContext context)
    {
        (string group, string member) = (GroupPath.Group(context), GroupPath.Member(context));
        Query.AllowOnly(context.Request, "waitMs");
        int waitMs = (int)(Query.Milliseconds(context.Request, "waitMs", ApiLimits.WaitMsMax) ?? 0);
        LeaseRequest wanted = await SmallBody.ReadAsync(
            context.Request, RequestJsonContext.Default.LeaseRequest, GroupProblems.Invalid, SmallBody.LargeBytesMax);
        var request = new JobRequest(group, member, wanted, broker.Jobs.FindPolicy(group));
        leadership.Require(context.Request);
        if (wanted.Max > 0)
        {
            limits.RequireAnswerRoom(Caller.Of(context.Request));
        }

        QueueRequests queue = Enter(group);
        LeaseResult result;
        try
        {
            result = await new LeaseRunner(
                broker, leadership, proposer, sessions, clocks, failingWorkers, progressTable, follows, gate, steps, faults, queue,
                request, context, stopping).RunAsync(waitMs);
        }
        finally
        {
            Exit(group, queue);
        }

        if (faults.IsArmed && result.Topic is { } leased)
        {
            await faults.PassAsync(
                leased.Name, group, [.. result.Messages.Select(job => (job.Partition, job.Offset))], maySplit: false, context.RequestAborted);
        }

        RunSummary?[]? runs = new RunReader(broker, clocks, Caller.Of(context.Request)).DescribeAwaited(
            group,
            result.Messages.Select(message => new JobId(new(result.Topic!.Value.Number, message.Partition), message.Offset)));
        if (result.Messages.Count > 1 && EncodedListAnswer.Accepts(context.Request, "partial") && AreConsecutive(result.Messages))
        {
            // The worker reads the other messages while it requests its next lease.
            result.Messages.RemoveRange(1, result.Messages.Count - 1);
        }

        using MemoryUse held = limits.HoldAnswer(Caller.Of(context.Request), result.Messages);
        await (EncodedListAnswer.IsWanted(context.Request)
            ? EncodedListAnswer.WriteAsync(context.Response, result.Messages, json => WriteEnd(json, result, runs))
            : MessageListAnswer.WriteAsync(
                context.Response,
                result.Messages,
                (json, message) => MessageJsonWriter.Write(json, result.Topic!.Value.Name, message),
                json => WriteEnd(json, result, runs)));
    }

    private static bool AreConsecutive(List<StoredMessage> messages) =>
        messages.Zip(messages.Skip(1))
            .All(pair => pair.Second.Offset == pair.First.Offset + 1 && pair.Second.Partition == pair.First.Partition);

    private static void WriteEnd(Utf8JsonWriter json, LeaseResult result, RunSummary?[]? runs)
    {
        json.WriteNumber("lease"u8, result.Lease);
        json.WriteString("topic"u8, result.Topic?.Name);
        JsonText.WriteNumber(json, "topicNumber"u8, result.Topic?.Number);

        json.WritePropertyName("attempts"u8);
        JsonSerializer.Serialize(json, result.Attempts, WiberJsonContext.Default.IReadOnlyListInt32);
        json.WriteBoolean("alone"u8, result.IsAlone);
        json.WriteBoolean("paused"u8, result.IsPaused);
        if (result.IsLimited)
        {
            json.WriteBoolean("limited"u8, true);
        }

        if (runs is not null)
        {
            json.WritePropertyName("runs"u8);
            JsonSerializer.Serialize(json, runs!, WiberJsonContext.Default.IReadOnlyListRunSummary);
        }

        json.WritePropertyName("failed"u8);
        JsonSerializer.Serialize(json, result.Failed, WiberJsonContext.Default.IReadOnlyListFailedJob);
        json.WritePropertyName("refused"u8);
        JsonSerializer.Serialize(json, result.Rejected, WiberJsonContext.Default.IReadOnlyListJobRange);
    }

    private QueueRequests Enter(string group)
    {
        lock (_gate)
        {
            if (!_queues.TryGetValue(group, out QueueRequests? queue))
            {
                queue = new QueueRequests(broker);
                _queues.Add(group, queue);
            }

            queue.Count++;
            return queue;
        }
    }

    private void Exit(string group, QueueRequests queue)
    {
        lock (_gate)
        {
            if (--queue.Count == 0)
            {
                _queues.Remove(group);
                queue.Dispose();
            }
        }
    }
}
