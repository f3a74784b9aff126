using Wiber.Node.Api.Kafka;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>
/// A connection to a node's port for Kafka clients: what is sent arrives in order, up to where the connection breaks. The node
/// proposes each batch without waiting for those before, except for the first of a run.
/// </summary>
internal sealed class ProducerConnection(World world, Random random, SimulatedNode node)
{
    private const int TravelUsMax = 5_000;

    private readonly int _life = node.Life;
    private readonly ProducerRuns _runs = new();

    // A node that was halted takes first what came first.
    private readonly Queue<((string Topic, int Partition) Target, Action Arrive)> _arriving = new();
    private long _arrivesUs;
    private bool _isCut;

    /// <summary>Whether answers can come.</summary>
    public bool IsOpen => !_isCut && node.IsUp && node.Life == _life;

    /// <summary>A batch was refused because there is no such topic.</summary>
    public bool IsTopicMissing { get; private set; }

    /// <summary>A batch was refused because the topic was made again with fewer partitions.</summary>
    public bool IsPartitionMissing { get; private set; }

    /// <param name="attempt">A batch.</param>
    /// <param name="target">Where it goes.</param>
    /// <param name="numbers">The producer's numbers.</param>
    /// <param name="count">Its messages.</param>
    public void Send(NumberedAttempt attempt, (string Topic, int Partition) target, RecordNumbers numbers, int count)
    {
        _isCut |= world.Chance(5);
        if (_isCut)
        {
            return;
        }

        _arrivesUs = Math.Max(_arrivesUs, world.Events.NowUs + random.Next(TravelUsMax)) + 1;
        _arriving.Enqueue((target, () => Arrive(attempt, target, numbers, count)));
        world.Events.After(_arrivesUs - world.Events.NowUs, () => node.Do(_life, ReadNext));
    }

    private void ReadNext()
    {
        (string topic, int partition) = _arriving.Peek().Target;
        if (_runs.FindOpening(topic, partition) is { Proposal.Task.IsCompleted: false })
        {
            world.Events.After(TravelUsMax, () => node.Do(_life, ReadNext));
            return;
        }

        _arriving.Dequeue().Arrive();
    }

    private void Arrive(NumberedAttempt attempt, (string Topic, int Partition) target, RecordNumbers numbers, int count)
    {
        TopicMetadata? topic = node.Broker.FindTopic(target.Topic);
        bool isThere = topic?.Partitions.Count > target.Partition;
        RecordNumbers? inTurn = _runs.Follow(
            target.Topic, target.Partition, isThere ? topic!.Number : ProducerRuns.NoTopic, node.Core.CurrentTerm, numbers, count);
        if (node.Core.Role != Role.Leader || !node.Broker.IsWritable)
        {
            Refuse(ProposalStatus.NoLeader);
        }
        else if (!isThere)
        {
            IsTopicMissing |= topic is null;
            IsPartitionMissing |= topic is not null;
            Refuse(ProposalStatus.Overloaded);
        }
        else if (inTurn is null)
        {
            world.Tally.Add("batches that had to wait for one before them");
            Refuse(ProposalStatus.NotLeader);
        }
        else
        {
            PendingProposal proposal = attempt.Propose(inTurn.Value);
            if (node.Propose(proposal))
            {
                _runs.NoteProposed(target.Topic, target.Partition, proposal, Task.CompletedTask);
            }
            else
            {
                Refuse(ProposalStatus.Overloaded);
            }
        }

        void Refuse(ProposalStatus status)
        {
            _runs.NoteRefused(target.Topic, target.Partition);
            attempt.Refuse(status);
        }
    }
}
