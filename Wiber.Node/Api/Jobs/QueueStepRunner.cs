using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>Admits and runs each <see cref="QueueStep"/> with the rights of an HTTP request.</summary>
internal sealed class QueueStepRunner(
    MessageBroker broker, Leadership leadership, AdmissionControl admission, LogProposer proposer, TopicResolver topics, Publisher publisher)
{
    /// <exception cref="ProblemException">A step was rejected, or its outcome is unknown.</exception>
    public async Task RunAsync(IEnumerable<QueueStep> steps, HttpRequest request)
    {
        foreach (QueueStep step in steps)
        {
            switch (step)
            {
                case QueueStep.Reject reject:
                    throw new ProblemException(GroupProblems.Invalid(reject.Detail));
                case QueueStep.Fork fork:
                    await Task.WhenAll(fork.Sequences.Select(sequence => RunAsync(sequence, request)));
                    break;
                case QueueStep.Propose propose:
                    propose.Outcome = await proposer.ProposeAsync(propose.Command, request);
                    break;
                case QueueStep.Store store:
                    await StoreAsync(store, request);
                    break;
            }
        }
    }

    /// <summary>Throttling is transient.</summary>
    private static bool IsRejection(Problem problem) =>
        problem.Status is (>= StatusCodes.Status400BadRequest and < StatusCodes.Status500InternalServerError)
            or StatusCodes.Status507InsufficientStorage
        && problem.Code != WiberErrorCodes.Overloaded;

    private async Task StoreAsync(QueueStep.Store step, HttpRequest request)
    {
        try
        {
            switch (step)
            {
                case QueueStep.CheckTopic check:
                    await CheckAsync(check.Name, step.Kind, request);
                    break;
                case QueueStep.OpenTopic open:
                    await CheckAsync(open.Name, step.Kind, request);
                    open.Topic = await topics.FindAsync(open.Name, CallerOf(request, step.Kind, open.Name), partitions: 1);
                    open.Quota = Caller.Of(request).Grant is { } grant ? admission.Quotas.FindStoredBytes(grant, open.Name) : null;
                    break;
                case QueueStep.Publish publish:
                    publish.Outcome = await PublishAsync(publish, request);
                    break;
            }
        }
        catch (ProblemException error) when (step.Kind == WriteKind.Letter && IsRejection(error.Problem))
        {
            step.Rejection = error.Problem.Detail;
        }
    }

    private async ValueTask CheckAsync(string topic, WriteKind kind, HttpRequest request)
    {
        admission.Require(new Operation(Caller.Of(request), ClientAction.Publish, topic));
        try
        {
            await topics.FindConfigAsync(topic, request.HttpContext.RequestAborted);
        }
        catch (ProblemException error) when (kind == WriteKind.Letter && error.Problem.Code == WiberErrorCodes.UnknownTopic)
        {
            // A client would attribute that code to the topic that it consumes, and retry.
            throw new ProblemException(GroupProblems.Invalid($"the dead-letter topic is not available: {error.Problem.Detail}"));
        }
    }

    private async Task<ApplyOutcome> PublishAsync(QueueStep.Publish step, HttpRequest request)
    {
        WriteResult result = await publisher.WriteAsync(CallerOf(request, step.Kind, step.Topic.Name), step.ToWrite(publisher.Context));
        PublishProblems.RequireStored(leadership, result, request);
        return result.Outcomes[0];
    }

    private Caller CallerOf(HttpRequest request, WriteKind kind, string topic) => kind switch
    {
        WriteKind.Letter => Caller.Of(request) with { MayUseReserve = true, StoresDeadLetter = true },

        // If only acknowledgements free the backlog's space, rejecting a record would keep the disk full.
        WriteKind.Record => Caller.Of(request) with
        {
            MayUseReserve = broker.FindConfig(JobOutput.FindJobTopic(topic)!)?.DeletesFinished == true,
            StoresRecords = true,
        },
        _ => Caller.Of(request),
    };
}
