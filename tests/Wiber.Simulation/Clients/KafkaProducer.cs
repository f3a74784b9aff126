using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>
/// A program with a producer of Kafka: it numbers its messages, has up to five batches under way over one connection, and sends
/// again in order what was not answered or was refused, at another node if need be. Sometimes it begins anew with a higher epoch,
/// as librdkafka does after a gap. It does nothing wrong, so it must never hear that a batch is out of order whose predecessors
/// are all stored.
/// </summary>
internal sealed class KafkaProducer
{
    private const int BatchesMax = 5;

    private readonly World _world;
    private readonly int _number;
    private readonly IReadOnlyList<SimulatedNode> _nodes;
    private readonly Random _random;
    private readonly LeaderCall _call;
    private readonly int _timeoutUs;
    private readonly Dictionary<(string Topic, int Partition), int> _nextNumbers = [];
    private readonly List<NumberedBatchInFlight> _underWay = [];
    private (string Topic, int Partition) _target;
    private ProducerConnection? _connection;
    private ulong _id;
    private short _epoch;
    private int _operation;
    private bool _isAsking;
    private bool _isTopicMissing;
    private bool _isLeaderElsewhere;
    private long _answeredUs;
    private long _nextUs;

    /// <param name="world">Where it lives.</param>
    /// <param name="number">No other client has it.</param>
    /// <param name="nodes">Whom it may ask.</param>
    public KafkaProducer(World world, int number, IReadOnlyList<SimulatedNode> nodes)
    {
        _world = world;
        _number = number;
        _nodes = nodes;
        _random = new Random(world.Random.Next());
        _call = new LeaderCall(world, _random, nodes, nodes[0]);
        _timeoutUs = _random.Next(300_000, 3_000_000);
        _target = (world.Oracle.Topics[0], 0);
    }

    /// <summary>Begins nothing new.</summary>
    public bool IsStopping { get; set; }

    public bool IsIdle => _underWay.Count == 0 && !_isAsking;

    /// <summary>When the last batch that was acknowledged had been begun.</summary>
    public long LastAcknowledgedBegunUs { get; private set; } = -1;

    private string Name => $"producer {_number}";

    private int PartitionsKnown => _call.Leader.IsUp ? _call.Leader.Broker.FindTopic(_target.Topic)?.Partitions.Count ?? 0 : 0;

    public void Step()
    {
        if (_isAsking)
        {
            PollCall();
        }
        else if (_world.Events.NowUs >= _nextUs)
        {
            Work();
        }
    }

    private void Work()
    {
        if (_id == 0 || _isTopicMissing)
        {
            Ask();
            return;
        }

        ReadAnswers();
        bool isAnswered = _underWay.TrueForAll(batch => batch.Pending is null);
        if (isAnswered && _connection is { IsPartitionMissing: true })
        {
            GiveUp();
            return;
        }

        if (isAnswered && _connection is { IsTopicMissing: true })
        {
            _isTopicMissing = true;
            _connection = null;
            return;
        }

        bool isSilent = !isAnswered && _world.Events.NowUs - _answeredUs > _timeoutUs;
        if (_connection?.IsOpen != true || isSilent || (isAnswered && _isLeaderElsewhere))
        {
            Reconnect();
            return;
        }

        if (isAnswered)
        {
            SendAgain();
        }

        if (!IsStopping && _underWay.TrueForAll(batch => batch.Pending is not null))
        {
            SendNew();
        }
    }

    /// <summary>Asks for an id first, and for the topic when it is not there.</summary>
    private void Ask()
    {
        // As the port for Kafka clients does, which waits until the history has begun.
        if (!_call.Leader.IsUp || !_call.Leader.Broker.IsWritable)
        {
            _call.LookElsewhere();
            _nextUs = _world.Events.NowUs + _call.RetryUs;
            return;
        }

        var config = TopicConfig.Default with { Partitions = _random.Next(1, _world.Load.PartitionsMax + 1) };
        BrokerCommand command = _id == 0 ? new ReserveProducerIds() : new CreateTopic(_target.Topic, config);
        _isAsking = true;
        _call.Begin(Proposal.Of(EntryKind.Command, command.Encode()));
    }

    private void PollCall()
    {
        CallProgress progress = _call.Poll();
        if (progress == CallProgress.Waiting)
        {
            return;
        }

        _isAsking = false;
        _nextUs = _world.Events.NowUs + _call.RetryUs;
        if (progress == CallProgress.Answered)
        {
            ApplyOutcome outcome = _call.Pending[0].Task.Result.Outcome!;
            _world.Oracle.Told(Name, outcome);
            _isTopicMissing = false;
            if (_id == 0)
            {
                ProducerIdBlock block = ProducerIdBlock.Of(outcome.Entry);
                _id = block.First + (ulong)_random.Next(block.Count);
            }
        }
    }

    /// <summary>Answers come in the order of the requests.</summary>
    private void ReadAnswers()
    {
        if (_connection?.IsOpen != true)
        {
            return;
        }

        for (int position = 0; position < _underWay.Count;)
        {
            NumberedBatchInFlight batch = _underWay[position];
            if (batch.Pending is not { } pending)
            {
                position++;
                continue;
            }

            if (!pending.IsCompleted)
            {
                return;
            }

            batch.Pending = null;
            _answeredUs = _world.Events.NowUs;
            ProposalResult result = pending.Result;
            _world.Tally.Add($"answers to producers: {result.Outcome?.Status.ToString() ?? result.Status.ToString()}");
            if (result.Outcome is null)
            {
                batch.MayBeStored |= result.Status == ProposalStatus.OutcomeUnknown;
                _isLeaderElsewhere |= result.Status is ProposalStatus.NotLeader or ProposalStatus.NoLeader;
                _nextUs = _world.Events.NowUs + _random.Next(20_000);
                position++;
            }
            else if (Settle(batch, position, result.Outcome))
            {
                _underWay.RemoveAt(position);
            }
            else if (_underWay.Count == 0)
            {
                return;
            }
            else
            {
                position++;
            }
        }
    }

    /// <summary>True if the batch is stored.</summary>
    private bool Settle(NumberedBatchInFlight batch, int position, ApplyOutcome outcome)
    {
        _world.Oracle.Told(Name, outcome);
        switch (outcome.Status)
        {
            case ApplyStatus.Stored or ApplyStatus.DuplicateBatch:
                _world.Oracle.Acknowledge(outcome, batch.Numbers);
                LastAcknowledgedBegunUs = batch.BegunUs;
                return true;

            case ApplyStatus.ForgottenDuplicate:
                Array.ForEach(batch.Numbers, _world.Oracle.Promise);
                return true;

            case ApplyStatus.OutOfOrder:
                // A real program ends here.
                Check.That(position > 0, $"{Name} did nothing wrong, and batch {batch.First} is called out of order");
                return false;

            case ApplyStatus.TopicReplaced:
                return false;

            case ApplyStatus.UnknownTopic:
                _isTopicMissing = true;
                return false;

            default:
                // The topic was made again with fewer partitions.
                Check.That(
                    outcome.Status == ApplyStatus.UnknownPartition, $"{Name}: batch {batch.First} came to {outcome.Status}");
                GiveUp();
                return false;
        }
    }

    /// <summary>What is under way may have arrived or not, and its answers never will.</summary>
    private void Reconnect()
    {
        foreach (NumberedBatchInFlight batch in _underWay.Where(batch => batch.Pending is not null))
        {
            (batch.Pending, batch.MayBeStored) = (null, true);
        }

        // Mostly to a node that takes itself for the leader, as metadata say.
        SimulatedNode[] leaders = [.. _nodes.Where(each => each.IsUp && each.Core.Role == Role.Leader)];
        SimulatedNode node = leaders.Length > 0 && _random.Next(4) > 0
            ? leaders[_random.Next(leaders.Length)]
            : _nodes[_random.Next(_nodes.Count)];
        _connection = new ProducerConnection(_world, _random, node);
        _isLeaderElsewhere = false;
        _answeredUs = _world.Events.NowUs;
        _nextUs = _world.Events.NowUs + _random.Next(50_000);
    }

    private void SendAgain()
    {
        if (_underWay.Count > 0 && _random.Next(3) == 0 && !_underWay.Exists(batch => batch.MayBeStored))
        {
            BeginAnew();
        }

        _underWay.ForEach(Send);
    }

    /// <summary>Nothing of what is under way is stored: it gets new numbers, under the next epoch.</summary>
    private void BeginAnew()
    {
        _world.Tally.Add("producers that began anew");
        _epoch++;
        _nextNumbers.Clear();
        foreach (NumberedBatchInFlight batch in _underWay)
        {
            batch.First = TakeNumbers(batch.Numbers.Length);
        }
    }

    private void SendNew()
    {
        if (_underWay.Count == 0 && _random.Next(20) == 0)
        {
            string topic = _world.Oracle.Topics[_random.Next(_world.Oracle.Topics.Count)];
            _target = (topic, 0);
            _target = (topic, _random.Next(Math.Max(1, PartitionsKnown)));
        }

        while (_underWay.Count < BatchesMax && _random.Next(3) > 0)
        {
            _operation++;
            ulong[] numbers =
            [
                .. Enumerable.Range(0, _random.Next(1, 4)).Select(each => ClientOracle.NumberOf(_number, _operation, each)),
            ];
            Array.ForEach(numbers, number => _world.Oracle.Sent(_target.Topic, number));
            var batch = new NumberedBatchInFlight(numbers, _world.Events.NowUs)
            {
                First = TakeNumbers(numbers.Length),
            };
            _underWay.Add(batch);
            Send(batch);
        }

        _nextUs = _world.Events.NowUs + _random.Next(_random.Next(4) == 0 ? 500_000 : 20_000);
    }

    private int TakeNumbers(int count)
    {
        int first = _nextNumbers.GetValueOrDefault(_target);
        _nextNumbers[_target] = first + count;
        return first;
    }

    private void Send(NumberedBatchInFlight batch)
    {
        (string topic, int partition) = _target;
        batch.Pending = new NumberedAttempt(numbers => batch.Encode(topic, partition, numbers));
        _connection!.Send(batch.Pending, _target, new RecordNumbers((long)_id, _epoch, batch.First), batch.Numbers.Length);
    }

    /// <summary>Copies of what is given up may still be on their way; a higher epoch keeps them out from now on.</summary>
    private void GiveUp()
    {
        _world.Tally.Add("batches given up", _underWay.Count);
        _underWay.ForEach(batch => Array.ForEach(batch.Numbers, _world.Oracle.Abandoned));
        _underWay.Clear();
        _epoch++;
        _nextNumbers.Clear();
        _target = (_target.Topic, 0);
        _connection = null;
    }
}
