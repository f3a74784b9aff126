using Wiber.Node.Api.Admission;
using Wiber.Node.Background;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

/// <summary>
/// Replaces the API's runner of a <see cref="QueueStep"/> for one request. Any other event can happen between two steps. If the node
/// goes down, the request never ends.
/// </summary>
internal sealed class SimulatedSteps(World world, SimulatedNode node, string client)
{
    private readonly int _life = node.Life;

    /// <summary>Runs the steps, and reports whether all of them succeeded.</summary>
    public void Run(IEnumerable<QueueStep> steps, Action<bool> onEnd)
    {
        IEnumerator<QueueStep> rest = steps.GetEnumerator();
        void Continue(bool hasSucceeded)
        {
            bool hasNext = false;
            if (!hasSucceeded || !node.TryServe(() => hasNext = rest.MoveNext()))
            {
                onEnd(false);
            }
            else if (hasNext)
            {
                Run(rest.Current, Continue);
            }
            else
            {
                onEnd(true);
            }
        }

        Continue(true);
    }

    private void Run(QueueStep step, Action<bool> onEnd)
    {
        switch (step)
        {
            case QueueStep.Reject:
                world.Tally.Add("rejected queue steps");
                onEnd(false);
                break;
            case QueueStep.Fork fork:
                Fork([.. fork.Sequences], onEnd);
                break;
            case QueueStep.Propose propose:
                Propose(propose.Command, outcome => onEnd((propose.Outcome = outcome) is not null));
                break;
            case QueueStep.Store { Kind: WriteKind.Letter } store when world.Chance(100):
                // This stands for a missing right or a full quota.
                store.Rejection = "rejected";
                onEnd(true);
                break;
            case QueueStep.OpenTopic open when (open.Topic = node.Broker.FindTopic(open.Name)) is null:
                Propose(
                    new CreateTopic(open.Name, TopicDefaults.Of(open.Name, partitions: 1)),
                    outcome => onEnd((open.Topic = outcome?.TopicDescription) is not null));
                break;
            case QueueStep.Publish { Kind: WriteKind.Letter } when world.Chance(100):
                onEnd(world.Mutant == Mutant.FailedLetterIgnored);
                break;
            case QueueStep.Publish publish:
                Publish(publish, onEnd);
                break;
            default:
                onEnd(true);
                break;
        }
    }

    private void Fork(IEnumerable<QueueStep>[] sequences, Action<bool> onEnd)
    {
        (int pending, bool hasFailed) = (sequences.Length + 1, false);
        void Join(bool hasSucceeded)
        {
            hasFailed |= !hasSucceeded;
            if (--pending == 0)
            {
                onEnd(!hasFailed);
            }
        }

        Array.ForEach(sequences, sequence => Run(sequence, Join));
        Join(true);
    }

    private void Publish(QueueStep.Publish step, Action<bool> onEnd)
    {
        EncodedBatch batch = EncodedBatch.Seal(step);
        world.Oracle.SentOnBehalf(batch.Body);
        Propose(batch.Proposal, outcome =>
        {
            if (outcome is { IsStored: true })
            {
                world.Tally.Add($"queue writes: {step.Kind}");
                world.Tally.Add("jobs acknowledged with their records", outcome.Group?.Queue is null ? 0 : outcome.Count);
                step.Outcome = outcome;
            }

            onEnd(outcome is { IsStored: true });
        });
    }

    private void Propose(BrokerCommand command, Action<ApplyOutcome?> onEnd) =>
        Propose(Proposal.Of(EntryKind.Command, command.Encode()), onEnd);

    private void Propose(Proposal proposal, Action<ApplyOutcome?> onEnd)
    {
        var batch = new ProposalBatch(proposal);
        batch.Submit(group => node.Propose(group[0]), () => world.Events.After(
            world.Random.Next(world.Plan.ApplyDelayUsMax), () => node.Do(_life, () =>
        {
            ApplyOutcome? outcome = batch.Results[0].Outcome;
            if (outcome is not null)
            {
                world.Oracle.Told(client, outcome);
            }

            onEnd(outcome);
        })));
    }
}
