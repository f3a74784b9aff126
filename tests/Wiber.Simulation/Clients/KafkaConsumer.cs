using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>
/// A Kafka client in a group: joins, computes who gets what if it is to, heartbeats, commits where it is and leaves; and what goes wrong with
/// clients: answers get lost, it falls silent, forgets who it was, comes back as a static member, and goes on by an assignment that is over.
/// </summary>
internal sealed class KafkaConsumer
{
    private const short Version = 9;

    private readonly World _world;
    private readonly string _group;
    private readonly Random _random;
    private readonly IReadOnlyList<SimulatedNode> _nodes;
    private readonly LeaderCall _commit;
    private readonly KafkaClient _client;
    private readonly string? _instanceId;
    private readonly int _sessionTimeoutMs;
    private SimulatedNode _coordinator;
    private int _life;
    private string _id = "";
    private JoinGroupResponse? _joined;
    private IReadOnlyList<(string Topic, int Partition)> _partitions = [];
    private Task<JoinGroupResponse>? _joining;
    private Task<SyncGroupResponse>? _syncing;
    private bool _isCommitting;
    private long _nextUs;

    public KafkaConsumer(World world, string group, int number, IReadOnlyList<SimulatedNode> nodes)
    {
        _world = world;
        _group = group;
        _nodes = nodes;
        _random = new Random(world.Random.Next());
        _coordinator = nodes[0];
        _commit = new LeaderCall(world, _random, nodes, nodes[0]);
        _client = new KafkaClient($"client{number}", "");
        _instanceId = _random.Next(4) == 0 ? $"static{_random.Next(2)}" : null;
        _sessionTimeoutMs = _random.Next(1_000, 4_000);
    }

    private long NowMs => _world.Events.NowUs / 1000;

    /// <summary>Falls silent when everything is healed, for the leader to find out.</summary>
    public void Step()
    {
        if (_world.IsHealed || _world.Events.NowUs < _nextUs)
        {
            return;
        }

        _nextUs = _world.Events.NowUs + _random.Next(5_000, 300_000);
        if (_isCommitting)
        {
            Settle();
        }
        else if (_random.Next(200) == 0)
        {
            Fail();
        }
        else if (!_coordinator.IsUp || _coordinator.Life != _life || _coordinator.Coordinate(_group) is not { } group)
        {
            LookElsewhere();
        }
        else if (_joining is not null)
        {
            HearJoined(group);
        }
        else if (_syncing is not null)
        {
            HearSynced();
        }
        else if (_joined is null)
        {
            Join(group);
        }
        else
        {
            Live(group, _joined);
        }
    }

    /// <summary>What waited at the last coordinator is lost with it; what the client knows of itself is not.</summary>
    private void LookElsewhere()
    {
        _joined = _syncing is null ? _joined : null;
        _coordinator = _nodes[_random.Next(_nodes.Count)];
        _life = _coordinator.Life;
        (_joining, _syncing) = (null, null);
    }

    private void Fail()
    {
        _world.Tally.Add("Kafka clients that failed");
        (_joining, _syncing, _joined) = (null, null, null);
        _id = _random.Next(2) == 0 ? _id : "";
        _nextUs += _random.Next(2_000 * _sessionTimeoutMs);
    }

    private void Join(CoordinatedGroup group)
    {
        IReadOnlyList<string> topics = _world.Oracle.Topics;
        _joining = group.Join(
            new JoinGroupRequest
            {
                GroupId = _group,
                MemberId = _id,
                GroupInstanceId = _instanceId,
                SessionTimeoutMs = _sessionTimeoutMs,
                RebalanceTimeoutMs = 2 * _sessionTimeoutMs,
                ProtocolType = ConsumerProtocol.Type,
                Protocols =
                [
                    new()
                    {
                        Name = "any",
                        Metadata = ConsumerProtocol.WriteTopics(_random.Next(3) > 0 ? topics : [topics[_random.Next(topics.Count)]]),
                    },
                ],
            },
            Version,
            _client,
            NowMs);
    }

    private void HearJoined(CoordinatedGroup group)
    {
        if (_random.Next(100) == 0)
        {
            // The connection broke.
            group.AbandonJoin(_joining!, NowMs);
            _joining = null;
        }
        else if (_joining!.IsCompleted)
        {
            JoinGroupResponse answer = _joining.Result;
            _joining = null;
            if (IsGood((KafkaError)answer.ErrorCode))
            {
                (_id, _joined) = (answer.MemberId, answer);
                Sync(group, answer);
            }
            else if ((KafkaError)answer.ErrorCode == KafkaError.MemberIdRequired)
            {
                _id = answer.MemberId;
            }
        }
    }

    private void Sync(CoordinatedGroup group, JoinGroupResponse joined) => _syncing = group.Sync(
        new SyncGroupRequest
        {
            GroupId = _group,
            MemberId = _id,
            GroupInstanceId = _instanceId,
            GenerationId = joined.GenerationId,
            Assignments = joined.SkipAssignment ? [] : Share(joined),
        },
        NowMs);

    /// <summary>Gives each partition that somebody wants to one of those who do, by chance.</summary>
    private SyncGroupRequest.SyncGroupRequestAssignment[] Share(JoinGroupResponse joined)
    {
        var partitions = joined.Members.ToDictionary(member => member.MemberId, _ => new List<(string Topic, int Partition)>());
        foreach (string topic in _world.Oracle.Topics)
        {
            string[] subscribers =
            [
                .. joined.Members
                    .Where(member => ConsumerProtocol.ReadTopics(member.Metadata.Span)!.Contains(topic))
                    .Select(member => member.MemberId),
            ];
            for (int partition = 0; subscribers.Length > 0 && partition < _world.Load.PartitionsMax; partition++)
            {
                partitions[subscribers[_random.Next(subscribers.Length)]].Add((topic, partition));
            }
        }

        return
        [
            .. partitions.Select(pair => new SyncGroupRequest.SyncGroupRequestAssignment
            {
                MemberId = pair.Key,
                Assignment = ConsumerProtocol.WritePartitions(pair.Value),
            }),
        ];
    }

    private void HearSynced()
    {
        if (!_syncing!.IsCompleted)
        {
            return;
        }

        SyncGroupResponse answer = _syncing.Result;
        _syncing = null;
        if (IsGood((KafkaError)answer.ErrorCode))
        {
            _partitions = ConsumerProtocol.ReadPartitions(answer.Assignment.Span) ?? [];
            _world.Tally.Add("Kafka clients that got partitions");
        }
        else
        {
            _joined = null;
        }
    }

    private void Live(CoordinatedGroup group, JoinGroupResponse joined)
    {
        var beat = new HeartbeatRequest { MemberId = _id, GroupInstanceId = _instanceId, GenerationId = joined.GenerationId };
        if (_random.Next(60) == 0)
        {
            group.Leave(_id, _instanceId, NowMs);
            (_id, _joined) = ("", null);
        }
        else if (!IsGood(group.Beat(beat, NowMs)) && _random.Next(4) > 0)
        {
            _joined = null;
        }
        else if (_partitions.Count > 0)
        {
            Commit(group, joined);
        }
    }

    private void Commit(CoordinatedGroup group, JoinGroupResponse joined)
    {
        (string topic, int partition) = _partitions[_random.Next(_partitions.Count)];
        var request = new OffsetCommitRequest
        {
            MemberId = _id, GroupInstanceId = _instanceId, GenerationIdOrMemberEpoch = joined.GenerationId,
        };

        // One that checks nothing is caught by the log.
        if (_coordinator.Broker.FindTopic(topic) is { } found
            && (IsGood(group.CheckCommit(request, isTransactional: false, NowMs).Error) || _random.Next(5) == 0))
        {
            var offset = new PartitionOffset(new TopicPartition(found.Number, partition), _random.Next(100), joined.MemberId);
            _isCommitting = true;
            _commit.Begin(Proposal.Of(
                EntryKind.Command, new CommitClassicOffsets(_group, joined.MemberId, joined.GenerationId, [offset]).Encode()));
        }
    }

    private void Settle()
    {
        CallProgress progress = _commit.Poll();
        _isCommitting = progress == CallProgress.Waiting;
        if (progress == CallProgress.Answered)
        {
            ApplyOutcome outcome = _commit.Pending[0].Task.Result.Outcome!;
            _world.Oracle.Told($"{_id} of {_group}", outcome);
            _world.Tally.Add($"Kafka commits: {outcome.Group!.Status}");
        }
    }

    private bool IsGood(KafkaError error)
    {
        _id = error is KafkaError.UnknownMemberId or KafkaError.FencedInstanceId ? "" : _id;
        return error == KafkaError.None;
    }
}
