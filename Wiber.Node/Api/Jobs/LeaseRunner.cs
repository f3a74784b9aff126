using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Jobs;

/// <summary>Admits one lease request, and runs the steps of its <see cref="LeaseExchange"/> with the caller's permissions.</summary>
internal sealed class LeaseRunner(
    MessageBroker broker, Leadership leadership, LogProposer proposer, GroupSessions sessions, ClockSynchronizer clocks,
    FailingWorkers failingWorkers, ProgressTable progressTable, FollowTable follows, ReadGate gate, QueueStepRunner steps,
    DeliveryInterceptor faults, QueueRequests queue, JobRequest request, HttpContext context, CancellationToken stopping) : ILeaseCaller
{
    private readonly ExchangeJobs _poll = request.Poll;
    private bool _isWatcher;

    public int? AttemptsMax => request.Retry.Attempts;

    public string? FindDeadTopic(string topic) => request.Retry.FindDeadTopic(topic);

    public void RequireReadable(string topic) => GroupPath.RequireTopics(context.Request, [topic]);

    public async Task<LeaseResult> RunAsync(int waitMs)
    {
        QueueOutlook outlook = await RequireMemberAsync();
        ExchangeJobs command = request.ToCommand(broker, Caller.Of(context.Request), out List<JobFailure> failures);
        foreach (JobOutput output in request.Outputs)
        {
            Caller.Of(context.Request).Require(ClientAction.ReadTopic, output.Job.Topic);
        }

        if (request.ResolveProgress(broker, Caller.Of(context.Request)) is { } progress)
        {
            progressTable.Set(_poll, progress);
        }

        if (request.ResolvePrinted(broker, Caller.Of(context.Request), outlook.Member.Topics) is var (job, printed))
        {
            follows.Add(new FollowKey(_poll.Group, printed.Job.Topic, job), Caller.Of(context.Request).Grant?.Name, printed);
        }

        var exchange = new LeaseExchange(broker, failingWorkers, this, command, failures, outlook, waitMs) { Outputs = request.Outputs };
        try
        {
            while (exchange.Next(clocks.Elapsed, clocks.Timestamp) is { } step)
            {
                switch (step)
                {
                    case LeaseStep.Dispatch dispatch:
                        await DispatchAsync(dispatch);
                        break;
                    case LeaseStep.Propose propose:
                        propose.Outcome = await ProposeAsync(propose.Command);
                        break;
                    case LeaseStep.Wait when stopping.IsCancellationRequested:
                        return exchange.Result;
                    case LeaseStep.Wait wait:
                        await WaitAsync(wait);
                        break;
                    case LeaseStep.Write write:
                        await steps.RunAsync(write.Steps, context.Request);
                        break;
                }
            }

            return exchange.Result;
        }
        finally
        {
            if (_isWatcher)
            {
                queue.Watchers.Release();
            }
        }
    }

    private async Task<QueueOutlook> RequireMemberAsync()
    {
        // A new leader may not have applied the join or the lease yet, nor the creation of the lease's topic.
        if (broker.AppliedIndex < _poll.After || broker.AppliedIndex < _poll.JoinedAt)
        {
            await gate.ConfirmAsync(context.RequestAborted);
        }

        QueueOutlook outlook = Foresee();
        request.RequireIssuedLease(broker);

        // Invalid settings must not surface only when a job that they apply to is already leased.
        foreach (string topic in outlook.Member.Topics)
        {
            request.Retry.FindDeadTopic(topic);
        }

        sessions.NoteHeard(_poll.Group, _poll.Member);
        return outlook;
    }

    private QueueOutlook Foresee()
    {
        QueueOutlook outlook = broker.Jobs.Foresee(_poll, clocks.Timestamp, out GroupStatus problem) ?? throw Reject(problem);
        GroupPath.RequireTopics(context.Request, outlook.Member.Topics);
        return outlook;
    }

    private ProblemException Reject(GroupStatus status) => new(GroupProblems.Of(
        status == GroupStatus.UnknownGroup ? GroupStatus.UnknownMember : status, _poll.Group, _poll.Member));

    private async Task DispatchAsync(LeaseStep.Dispatch step)
    {
        Task<QueueOutcome> applying;
        await queue.Proposing.WaitAsync(context.RequestAborted);
        try
        {
            step.Outlook = Foresee();
            ExchangeJobs wanted = faults.IsArmed && faults.AwaitsDelivery(_poll.Group) ? step.Command with { Max = 1 } : step.Command;
            ExchangeJobs? command = queue.Dispatcher.TryBegin(wanted, step.Outlook, step.IsRepeated, RandomNumber.Next());
            if (command is null)
            {
                return;
            }

            // The entry is queued before the first await, so scans reach the log in the order in which they were read.
            applying = ProposeDispatchedAsync(command);
        }
        finally
        {
            queue.Proposing.Release();
        }

        step.Outcome = await applying;
    }

    private async Task<QueueOutcome> ProposeDispatchedAsync(ExchangeJobs command)
    {
        QueueOutcome? outcome = null;
        try
        {
            outcome = await ProposeAsync(command);
            return outcome;
        }
        finally
        {
            queue.Dispatcher.End(command, outcome);
        }
    }

    private async Task<QueueOutcome> ProposeAsync(ExchangeJobs command)
    {
        GroupOutcome outcome = (await proposer.ProposeAsync(command, context.Request)).Group!;
        return outcome.Queue ?? throw Reject(outcome.Status);
    }

    private async Task WaitAsync(LeaseStep.Wait step)
    {
        if (_isWatcher || step.IsYielding)
        {
            await WatchAsync(step.Topics, step.Seen, step.TimeoutMs);
        }
        else
        {
            _isWatcher = await queue.Watchers.WaitAsync(step.TimeoutMs, context.RequestAborted);
        }

        leadership.Require(context.Request);
    }

    private async Task WatchAsync(IReadOnlyList<string> topics, LogIndex seen, int waitMs)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping);
        waiting.CancelAfter(waitMs);
        Task first = await Task.WhenAny(
        [
            broker.Groups.WaitForQueueAsync(_poll.Group, seen, waiting.Token),
            .. topics.Select(topic => broker.WaitForTopicAsync(topic, seen, waiting.Token)),
        ]);
        await waiting.CancelAsync();
        await LongPoll.IsCompletedAsync(first, context.RequestAborted);
    }
}
