using Wiber.Client.Api.Groups;
using Wiber.Node.Background;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

/// <summary>
/// Replaces the API's runner for one request to the real <see cref="LeaseExchange"/>. Any other event can happen between two steps,
/// and the request continues after its worker has timed out.
/// </summary>
internal sealed class SimulatedLease(World world, SimulatedNode node, ExchangeJobs request, int? attemptsMax) : ILeaseCaller
{
    private readonly int _life = node.Life;
    private LeaseExchange? _exchange;

    public bool HasEnded { get; private set; }

    /// <summary>The response; null if the request failed.</summary>
    public LeaseResult? Result { get; private set; }

    /// <summary>Whether the request failed because the member's session has ended.</summary>
    public bool IsFenced { get; private set; }

    /// <summary>The last entry that the request has proposed; 0 if there is none.</summary>
    public LogIndex LastEntry { get; private set; }

    public IReadOnlyList<JobOutput> Outputs { get; init; } = [];

    public int? AttemptsMax => attemptsMax;

    public string? FindDeadTopic(string topic) => attemptsMax is null ? null : new QueueTopics(topic).Dead;

    public void RequireReadable(string topic)
    {
    }

    public void Send(long travelUs, int waitMs) => After(travelUs, () =>
    {
        HasEnded = node.Core.Role != Role.Leader || node.AppliedIndex < LogIndex.Max(request.After, request.JoinedAt);
        if (!HasEnded && Foresee() is { } outlook)
        {
            node.Heartbeat(request.Group, request.Member, request.JoinedAt);
            _exchange = new LeaseExchange(
                node.Broker, node.Runtime.Delivery.FailingWorkers, this, request, [.. request.Failures.Select(Describe)], outlook, waitMs)
            {
                Outputs = Outputs,
            };
            Step();
        }
    });

    private JobFailure Describe(FailedAttempt failure) => new()
    {
        Topic = node.Broker.FindTopicName(failure.Job.Partition.Topic) ?? "",
        Partition = failure.Job.Partition.Partition,
        Offset = failure.Job.Offset,
        Reason = "",
    };

    private QueueOutlook? Foresee()
    {
        QueueOutlook? outlook = node.Broker.Jobs.Foresee(request, node.Timestamp, out _);
        HasEnded = IsFenced = outlook is null;
        return outlook;
    }

    private void Step()
    {
        switch (_exchange!.Next(new ElapsedTime(world.Events.NowUs), node.Timestamp))
        {
            case null:
                (HasEnded, Result) = (true, _exchange.Result);
                break;
            case LeaseStep.Dispatch dispatch:
                Dispatch(dispatch);
                break;
            case LeaseStep.Propose propose:
                Propose(propose.Command, outcome => propose.Outcome = outcome);
                break;
            case LeaseStep.Wait wait:
                // An early end stands for a change of the queue.
                world.Tally.Add(wait.IsYielding ? "lease requests that yielded" : "lease requests that waited");
                After(world.Random.Next(500, 1_001) * wait.TimeoutMs, () => StepIf(node.Core.Role == Role.Leader));
                break;
            case LeaseStep.Write write:
                new SimulatedSteps(world, node, $"{request.Member} of {request.Group}")
                    .Run(write.Steps, isDone => After(0, () => StepIf(isDone)));
                break;
        }
    }

    private void StepIf(bool hasSucceeded)
    {
        HasEnded = !hasSucceeded;
        if (hasSucceeded)
        {
            Step();
        }
    }

    private void Dispatch(LeaseStep.Dispatch step)
    {
        step.Outlook = Foresee();
        if (step.Outlook is not null && node.Dispatcher.TryBegin(step, step.Outlook) is { } command)
        {
            Propose(command, outcome => node.Dispatcher.End(command, step.Outcome = outcome));
        }
        else
        {
            StepIf(step.Outlook is not null);
        }
    }

    private void Propose(ExchangeJobs command, Action<QueueOutcome?> onEnd)
    {
        Mutant mutant = world.Mutant == Mutant.ScanSkipsJobAfterBlindVote && node.SinceBlindVoteUs < 5_000_000 ? Mutant.ScanSkipsJob : world.Mutant;
        var batch = ProposalBatch.Of(JobMutants.Change(mutant, command));
        batch.Submit(group => node.Propose(group[0]), () => After(world.Random.Next(world.Plan.ApplyDelayUsMax), () =>
        {
            ApplyOutcome? outcome = batch.Results[0].Outcome;
            if (outcome is not null)
            {
                world.Oracle.Told($"{request.Member} of {request.Group}", outcome);
                (LastEntry, IsFenced) = (outcome.Entry.Index, outcome.Group!.Queue is null);
            }

            onEnd(outcome?.Group!.Queue);
            StepIf(outcome is not null && !IsFenced);
        }));
    }

    private void After(long delayUs, Action action) =>
        world.Events.After(delayUs, () => node.Do(_life, () => HasEnded = !node.TryServe(action) || HasEnded));
}
