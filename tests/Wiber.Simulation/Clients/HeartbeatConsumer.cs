using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>
/// A KIP-848 consumer that loses responses, releases partitions late, changes its subscription, stalls and restarts. It proposes
/// every heartbeat, so that the log has to reject the stale ones.
/// </summary>
internal sealed class HeartbeatConsumer
{
    private const string Group = "kafka848";
    private const int SessionTimeoutMs = 4_000;

    private readonly World _world;
    private readonly Random _random;
    private readonly LeaderCall _call;
    private KafkaProfile _profile;
    private int _epoch;
    private IReadOnlyList<TopicPartition> _owned = [];
    private GroupCommand? _inFlight;
    private long _nextUs;

    public HeartbeatConsumer(World world, int number, IReadOnlyList<SimulatedNode> nodes)
    {
        _world = world;
        _random = new Random(world.Random.Next());
        _call = new LeaderCall(world, _random, nodes, nodes[0]);
        _profile = new KafkaProfile($"id/{number}", number == 0 ? "static" : "")
        {
            Assignor = _random.Next(4) == 0 ? RangeAssignor.Name : "",
        };
    }

    public void Step()
    {
        if (_world.IsHealed || _world.Events.NowUs < _nextUs)
        {
            return;
        }

        if (_inFlight is not null)
        {
            Poll(_inFlight);
        }
        else if (_call.Leader.IsUp && _call.Leader.Broker.IsWritable)
        {
            _inFlight = Choose();
            _call.Begin(Proposal.Of(EntryKind.Command, _inFlight.Encode()));
        }
        else
        {
            _call.LookElsewhere();
            _nextUs = _world.Events.NowUs + _call.RetryUs;
        }
    }

    private GroupCommand Choose()
    {
        int choice = _random.Next(20);
        if (_epoch == KafkaMember.JoinEpoch || choice == 0)
        {
            _profile = _profile with
            {
                TopicNames = [.. _world.Oracle.Topics.Where(_ => _random.Next(4) > 0).Order(StringComparer.Ordinal)],
            };
        }

        var heartbeat = new UpdateKafkaMember(Group, _profile, _epoch, SessionTimeoutMs, _profile.TopicNames, _owned);
        switch (choice)
        {
            case 1 or 2:
                (_profile, _epoch, _owned) = (_profile with { Id = $"id/{_random.Next()}" }, KafkaMember.JoinEpoch, []);
                return _profile.InstanceId.Length > 0
                    ? heartbeat with { Epoch = KafkaMember.AwayEpoch }
                    : new LeaveGroup(Group, heartbeat.Profile.MemberName, LogIndex.Zero, LeaveReason.Left);
            case > 15 when _owned.Count > 0:
                return new CommitClassicOffsets(Group, _profile.Id, _epoch, [new(_owned[0], _random.Next(100))]);
            default:
                return choice > 12 ? heartbeat with { Owned = null } : heartbeat;
        }
    }

    private void Poll(GroupCommand command)
    {
        CallProgress progress = _call.Poll();
        if (progress == CallProgress.Waiting)
        {
            return;
        }

        _inFlight = null;
        _nextUs = _world.Events.NowUs + _random.Next(_random.Next(30) == 0 ? 8_000_000 : 1_000_000);
        if (progress == CallProgress.Answered)
        {
            ApplyOutcome outcome = _call.Pending[0].Task.Result.Outcome!;
            _world.Oracle.Told($"{_profile.Id} of {Group}", outcome);
            _world.Tally.Add($"KIP-848: {outcome.Group!.Status}");
            if (command is UpdateKafkaMember { Epoch: >= KafkaMember.JoinEpoch })
            {
                Receive(outcome.Group.Status);
            }
        }
    }

    private void Receive(GroupStatus status)
    {
        SimulatedNode leader = _call.Leader;
        if (status != GroupStatus.Joined)
        {
            (_epoch, _owned) = (KafkaMember.JoinEpoch, []);
        }
        else if (leader.IsUp && leader.Broker.Groups.FindKafkaAssignment(Group, _profile.Id) is { } assignment)
        {
            leader.Heartbeat(Group, assignment.Member.Name, assignment.Member.JoinedAt);
            _epoch = (int)assignment.Kafka.Epoch;
            _owned = assignment.IsRevoking && _random.Next(2) == 0 ? _owned : assignment.Partitions;
        }
    }
}
