using Wiber.Node.Background;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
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

    /// <summary>Runs the steps of a write, and calls <paramref name="onEnd"/> when it has its result or its rejection.</summary>
    public void Run(WriteOperation write, Action onEnd)
    {
        // Each part passes admission by itself here.
        IEnumerator<ProposalBatch> steps = write.Run(isAtomic: false).GetEnumerator();
        void Continue()
        {
            bool hasNext = false;
            if (node.TryServe(() => hasNext = steps.MoveNext()) && hasNext)
            {
                Submit(steps.Current, Continue, isOfWrite: true);
            }
            else
            {
                onEnd();
            }
        }

        Continue();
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
        WriteOperation write = step.ToWrite(node.Runtime.Delivery.Writes);
        world.Oracle.SentOnBehalf(write.Parts[0].Batch.Body);
        Run(write, () =>
        {
            ApplyOutcome? outcome = write.Result?.Outcomes.ElementAtOrDefault(0);
            if (outcome is { IsStored: true })
            {
                world.Tally.Add($"queue writes: {step.Kind}");
                world.Tally.Add("jobs acknowledged with their records", outcome.Group?.Queue is null ? 0 : outcome.Count);
                step.Outcome = outcome;
            }

            onEnd(outcome is { IsStored: true });
        });
    }

    private void Propose(BrokerCommand command, Action<ApplyOutcome?> onEnd)
    {
        var batch = ProposalBatch.Of(command);
        Submit(batch, () => onEnd(batch.Results[0].Outcome));
    }

    private void Submit(ProposalBatch batch, Action onEnd, bool isOfWrite = false)
    {
        if (world.Mutant == Mutant.WriteCleanUpSkipped && isOfWrite && batch.Proposals is [{ Kind: EntryKind.Command }, ..])
        {
            batch.Submit(Skip, onEnd);
            return;
        }

        batch.Submit(group => node.Propose(group[0]), () => world.Events.After(
            world.Random.Next(world.Plan.ApplyDelayUsMax), () => node.Do(_life, () =>
        {
            foreach (ApplyOutcome outcome in batch.Results.Select(result => result.Outcome).OfType<ApplyOutcome>())
            {
                world.Oracle.Told(client, outcome);
            }

            onEnd();
        })));

        static bool Skip(IReadOnlyList<PendingProposal> group)
        {
            group[0].End(new ProposalResult(ProposalStatus.Applied));
            return true;
        }
    }
}
