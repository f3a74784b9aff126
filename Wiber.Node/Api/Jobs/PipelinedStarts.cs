using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Checks the queue of a job that arrives on a publish connection. It accepts a job only if <see cref="QueuesEndpoint"/> would store it
/// unchanged, and leaves every other decision and its wording to that route.
/// </summary>
internal sealed class PipelinedStarts(MessageBroker broker, ReadGate gate, DelayedWork delayed)
{
    /// <summary>Returns the queue's topic, or null if the job is not accepted now.</summary>
    public TopicDescription? TryFindTopic(in Caller caller, string queue, ReadOnlySpan<byte> batch) =>
        gate.IsTermConfirmed ? FindTopic(caller, queue, batch) : null;

    /// <exception cref="ProblemException">The job is not accepted.</exception>
    public async Task<TopicDescription> FindTopicAsync(Caller caller, string queue, ReadOnlyMemory<byte> batch, CancellationToken ended)
    {
        // A new leader may not have applied the declaration or the deletion yet.
        await gate.ConfirmTermAsync(ended);
        return FindTopic(caller, queue, batch.Span) ?? throw new ProblemException(GroupProblems.Invalid(
            $"the job was not stored; \"{queue}\" is not a queue, or the job requires POST /v1/queues/QUEUE/jobs"));
    }

    /// <summary>An invalid batch is rejected later.</summary>
    private static bool HasId(ReadOnlySpan<byte> batch) =>
        MessageBatchValidator.TryValidate(batch, out _) && MessageBatchReader.TryOpen(batch, out MessageBatchReader job, out _)
        && job.MoveNext() && !job.Current.Id.IsEmpty;

    /// <summary>Only the route compares an id with those of the delayed messages for the topic.</summary>
    private TopicDescription? FindTopic(in Caller caller, string queue, ReadOnlySpan<byte> batch) =>
        caller.May(ClientAction.DescribeGroup, queue) && caller.May(ClientAction.DescribeTopic, queue)
        && broker.Jobs.FindPolicy(queue)?.Topic == queue
        && !(broker.DelayedCount > 0 && HasId(batch) && delayed.MayHaveMessages(queue))
            ? broker.FindDestination(queue)
            : null;
}
