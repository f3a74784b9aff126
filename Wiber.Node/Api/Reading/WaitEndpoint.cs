using System.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// <c>POST /v1/wait?waitMs=</c>: one long poll for many reads. Like poll(2), it reports which reads are ready, and returns no messages.
/// </summary>
internal sealed class WaitEndpoint(
    MessageBroker broker, AdmissionControl admission, NodeLimits limits, ReplicaStallWatch stall, ReadGate gate,
    CancellationToken stopping)
{
    /// <summary>Missing topics are polled, so that invented names cannot use up the node's limit of waiting readers.</summary>
    private const int MissingTopicPollMs = 100;

    private static readonly byte[] CorrelationHeader = Encoding.UTF8.GetBytes(ReplyHeaders.CorrelationId);

    private readonly ReplaceablePolls _polls = new();

    public async Task HandleAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "waitMs");
        int waitMs = (int)(Query.Milliseconds(context.Request, "waitMs", ApiLimits.WaitMsMax) ?? 0);
        WaitRequest request = await SmallBody.ReadAsync(
            context.Request, WaitJsonContext.Default.WaitRequest, Problem.InvalidArgument, SmallBody.LargeBytesMax);
        Caller caller = Caller.Of(context.Request);
        var reads = new WaitedReads(broker, Admit(request, caller), caller);
        gate.RequireState();
        limits.RequireAnswerRoom(caller);
        using MemoryUse held = limits.AnswerBytes.Hold(caller.Grant?.Name, reads.Bytes);

        using ReplaceablePolls.Poll ended = _polls.Begin(caller.Grant?.Name, request.Id ?? Guid.NewGuid().ToString());
        var response = new WaitResponse(await WaitAsync(context, reads, waitMs, ended), reads.RepliesCursor)
        {
            Cursors = reads.Cursors,
        };
        await JsonAnswer.WriteAsync(context.Response, response, WaitJsonContext.Default.WaitResponse);
    }

    /// <summary>Each read needs the same right as its fetch.</summary>
    private WaitedRead[] Admit(WaitRequest request, Caller caller)
    {
        WaitedRead[] reads = request.Reads ?? [];
        string? fault = reads.Length is 0 or > WaitRequest.ReadsMax
            ? $"\"reads\" must have 1 to {WaitRequest.ReadsMax} items, but has {reads.Length}"
            : request.Id?.Length > ReplaceablePolls.IdCharsMax
            ? $"\"id\" has {request.Id.Length} characters, which exceeds the limit of {ReplaceablePolls.IdCharsMax}"
            : Array.FindIndex(reads, each => each?.Topic is null) is >= 0 and var unnamed
            ? $"the field \"reads[{unnamed}].topic\" is missing"
            : Array.FindIndex(reads, each => each.Partition < 0) is >= 0 and var negative
            ? $"the field \"reads[{negative}].partition\" must not be negative"
            : reads.Any(each => each is { CorrelationId: not null } and not { Topic: ReplyAddress.RepliesTopic, Partition: not null })
            ? $"a read with a \"correlationId\" must specify a partition of the topic \"{ReplyAddress.RepliesTopic}\""
            : null;
        if (fault is not null)
        {
            throw new ProblemException(Problem.InvalidArgument(fault));
        }

        // The right to a reply depends only on the length of its correlation id.
        foreach (IGrouping<string, string?> topic in reads.GroupBy(each => each.Topic, each => each.CorrelationId))
        {
            admission.Require(new Operation(caller, ClientAction.ReadFiltered, topic.Key));
            string shortest = topic.MinBy(id => Encoding.UTF8.GetByteCount(id ?? "")) ?? "";
            Authorization.Narrow(caller, topic.Key, [new HeaderCondition(CorrelationHeader, Encoding.UTF8.GetBytes(shortest))]);
        }

        return reads;
    }

    private async Task<int[]> WaitAsync(HttpContext context, WaitedReads reads, int waitMs, TaskCompletionSource ended)
    {
        int[] ready = reads.FindReady(reads.Topics);
        if (ready.Length > 0 || waitMs == 0)
        {
            return ready;
        }

        CancellationToken stalled = stall.Token;
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping, stalled);
        using CancellationTokenRegistration registration = waiting.Token.Register(() => ended.TrySetResult());
        waiting.CancelAfter(waitMs);
        Dictionary<string, Task> changes = [];
        try
        {
            while (!ended.Task.IsCompleted)
            {
                // The watch begins before the check, so that no message can arrive between them.
                string[] changed = [.. reads.Topics.Where(topic => changes.GetValueOrDefault(topic) is not { IsCompleted: false })];
                Watch(changed, changes, waiting.Token);
                if (reads.FindReady(changed) is [_, ..] found)
                {
                    // Even if the request has been replaced: the cursors are already past these messages.
                    return found;
                }

                Task first = await Task.WhenAny(changes.Values.Distinct().Append(ended.Task)).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                await LongPoll.IsCompletedAsync(first, context.RequestAborted);
            }
        }
        finally
        {
            await waiting.CancelAsync();
        }

        return stalled.IsCancellationRequested ? throw new ProblemException(StalledReads.Problem) : [];
    }

    private void Watch(string[] topics, Dictionary<string, Task> changes, CancellationToken ended)
    {
        LogIndex seen = broker.AppliedIndex;
        Task? poll = null;
        foreach (string topic in topics)
        {
            changes[topic] = broker.FindBounds(topic, 0) is null
                ? poll ??= Task.Delay(MissingTopicPollMs, ended)
                : broker.WaitForTopicAsync(topic, seen, ended);
        }
    }
}
