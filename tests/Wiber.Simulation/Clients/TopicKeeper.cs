using Wiber.Client.Api.Groups;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Api;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Gives topics more partitions, deletes topics, which clients then make again, deletes single messages and reclaims space, while
/// batches are in flight. It retries until it gets a response, so it may delete a topic that was recreated meanwhile.
/// </summary>
internal sealed class TopicKeeper
{
    private readonly World _world;
    private readonly Random _random;
    private readonly LeaderCall _call;
    private readonly (int IntervalUs, Func<BrokerCommand?> Make)[] _duties;
    private readonly long[] _dueUs;
    private BrokerCommand? _command;
    private bool _isUnderWay;
    private long _nextUs;

    public TopicKeeper(World world, IReadOnlyList<SimulatedNode> nodes)
    {
        _world = world;
        _random = new Random(world.Random.Next());
        _call = new LeaderCall(world, _random, nodes, nodes[0]);
        (int IntervalUs, Func<BrokerCommand?> Make)[] duties =
        [
            (world.Load.RaiseIntervalUs, Raise),
            (world.Load.TopicDeletionIntervalUs, DeleteTopic),
            (world.Load.MessageDeletionIntervalUs, DeleteMessage),
            (world.Load.ReclaimIntervalUs, () => new Reclaim()),
            (world.Load.PolicyIntervalUs, ChangePolicy),
        ];
        _duties = [.. duties.Where(duty => duty.IntervalUs > 0)];
        _dueUs = [.. _duties.Select(duty => (long)_random.Next(duty.IntervalUs * 2))];
    }

    /// <summary>Does nothing any more once everything is healed, so that the topics stay.</summary>
    public void Step()
    {
        if (_world.IsHealed || _world.Events.NowUs < _nextUs)
        {
            return;
        }

        if (_isUnderWay)
        {
            Poll();
        }
        else if (_command is not null)
        {
            Ask();
        }
        else
        {
            Begin();
        }
    }

    private void Begin()
    {
        int duty = Array.FindIndex(_dueUs, dueUs => _world.Events.NowUs >= dueUs);
        if (duty < 0)
        {
            return;
        }

        _dueUs[duty] = _world.Events.NowUs + _random.Next(_duties[duty].IntervalUs * 2);
        _command = _call.Leader.IsUp ? _duties[duty].Make() : null;
        if (_command is not null)
        {
            Ask();
        }
    }

    private void Ask()
    {
        _isUnderWay = true;
        _call.Begin(Proposal.Of(EntryKind.Command, _command!.Encode()));
    }

    private void Poll()
    {
        switch (_call.Poll())
        {
            case CallProgress.Answered:
                ApplyOutcome outcome = _call.Pending[0].Task.Result.Outcome!;
                _world.Oracle.Told("the keeper of topics", outcome);
                _world.Tally.Add($"topics kept: {outcome.Status}");
                (_isUnderWay, _command) = (false, null);
                break;
            case CallProgress.Failed:
                // Admission can reject a change permanently, and retrying it would block the other duties.
                _command = _call.Pending[0].Task is { IsCompleted: true, Result.Status: ProposalStatus.Overloaded } ? null : _command;
                _isUnderWay = false;
                _nextUs = _world.Events.NowUs + _call.RetryUs;
                break;
        }
    }

    private AlterTopic? Raise() =>
        Pick() is { } topic && topic.Partitions.Count < _world.Load.PartitionsMax
            ? new AlterTopic(topic.Name, topic.Config with { Partitions = topic.Partitions.Count + 1 })
            : null;

    /// <summary>Only one topic has a key in every message.</summary>
    private AlterTopic? ChangePolicy() =>
        Pick() is { Config: var config } topic && !topic.Name.EndsWith(JobOutput.TopicSuffix, StringComparison.Ordinal)
            ? new AlterTopic(topic.Name, topic.Name == SimulatedClient.CompactedTopic
                ? config with { Compaction = _random.Next(3) == 0 ? null : new CompactionConfig(false, _random.Next(3_000), 0) }
                : config with { DeletesFinished = !config.DeletesFinished })
            : null;

    private DeleteTopic? DeleteTopic() => Pick() is { } topic ? new DeleteTopic(topic.Name) : null;

    /// <summary>Mostly one that is there; as far as the node knows.</summary>
    private DeleteMessage? DeleteMessage()
    {
        if (Pick() is not { } topic)
        {
            return null;
        }

        PartitionMetadata partition = topic.Partitions[_random.Next(topic.Partitions.Count)];
        long offset = _random.NextInt64(partition.FirstOffset, partition.EndOffset + 1);
        return new DeleteMessage(topic.Number, partition.Partition, offset);
    }

    private TopicMetadata? Pick()
    {
        List<TopicMetadata> topics = [.. _call.Leader.Broker.ListTopics().Where(topic => topic.Name != PlannedDelivery.WaitingTopic)];
        return topics.Count == 0 ? null : topics[_random.Next(topics.Count)];
    }
}
