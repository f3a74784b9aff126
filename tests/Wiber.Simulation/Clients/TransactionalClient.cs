using System.Buffers.Binary;
using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Writes transactions to the topics of the other clients, with either protocol, and commits, aborts or abandons them. Clients
/// that share a transactional id fence each other.
/// </summary>
internal sealed class TransactionalClient
{
    private const string Group = "transactions";

    private readonly World _world;
    private readonly Random _random;
    private readonly LeaderCall _call;
    private readonly int _number;
    private readonly string _id;
    private readonly bool _isSecondProtocol;
    private readonly Dictionary<TopicPartition, int> _sequences = [];
    private readonly List<ApplyOutcome> _stored = [];
    private readonly Queue<Request> _plan = [];
    private ProducerEpoch _producer = ProducerEpoch.None;
    private bool _needsInit = true;
    private bool _isInFlight;
    private long _nextUs;
    private int _operation;

    public TransactionalClient(World world, int number, IReadOnlyList<SimulatedNode> nodes)
    {
        _world = world;
        _random = new Random(world.Random.Next());
        _call = new LeaderCall(world, _random, nodes, nodes[0]);
        _number = number;
        _id = $"id{_random.Next(4)}";
        _isSecondProtocol = _random.Next(2) == 0;
    }

    /// <summary>Stops when everything is healed, so only the timeout can end its last transaction.</summary>
    public void Step()
    {
        if (_world.IsHealed || _world.Events.NowUs < _nextUs)
        {
            return;
        }

        if (_isInFlight)
        {
            Poll();
        }
        else if (_plan.Count > 0 || TryPlan())
        {
            _isInFlight = true;
            _call.Begin(_plan.Peek().Encode());
        }
    }

    private bool TryPlan()
    {
        if (_call.Leader is not { IsUp: true, Broker.HasArchive: true } || _call.Leader.Broker.ListTopics() is not [_, ..] topics)
        {
            _call.LookElsewhere();
            return false;
        }

        _stored.Clear();
        if (_needsInit)
        {
            Plan(new InitTransactions(_id, _producer, TimeoutMs: _random.Next(500, 4_000)));
            return true;
        }

        for (int batches = _random.Next(1, 5); batches > 0; batches--)
        {
            TopicMetadata topic = topics[_random.Next(topics.Count)];
            var partition = new TopicPartition(topic.Number, _random.Next(topic.Partitions.Count));
            if (!_isSecondProtocol)
            {
                Plan(new AddToTransaction(_id, _producer, [partition]));
            }

            PlanBatch(topic, partition);
            if (_random.Next(3) == 0)
            {
                var commit = new CommitClassicOffsets(Group, null, -1, [new PartitionOffset(partition, _operation, _id)]);
                Plan(new StageOffsets(_id, _producer, _isSecondProtocol, commit));
            }
        }

        Plan(new EndTransaction(_id, _producer, IsCommit: _random.Next(3) > 0, _isSecondProtocol));
        return true;
    }

    private void Plan(TransactionCommand command) =>
        _plan.Enqueue(new Request(command, () => Proposal.Of(EntryKind.Command, command.Encode())));

    private void PlanBatch(TopicMetadata topic, TopicPartition partition)
    {
        int count = _random.Next(1, 6);
        int first = _sequences.GetValueOrDefault(partition);
        _sequences[partition] = first + count;
        var numbers = new RecordNumbers(_producer.ProducerId, _producer.Epoch, first) { TopicMark = RecordNumbers.MarkOf(topic.Number) };
        bool isMarked = _world.Mutant != Mutant.BatchNotMarked || _random.Next(4) > 0;
        var writer = new MessageBatchWriter(0);
        writer.Begin(topic.Name, partition.Partition, isMarked ? TransactionMark.Add(numbers, _isSecondProtocol) : numbers);
        _operation++;
        for (int position = 0; position < count; position++)
        {
            ulong number = ClientOracle.NumberOf(_number, _operation, position);
            byte[] payload = new byte[_random.Next(sizeof(ulong), 200)];
            BinaryPrimitives.WriteUInt64LittleEndian(payload, number);
            string key = _random.Next(Math.Max(2, _world.Load.CompactedKeys)).ToString("x", CultureInfo.InvariantCulture);
            Check.That(writer.TryAdd(new MessageContent { Key = key, Payload = payload }, out _), $"message {number} is invalid");
            _world.Oracle.Sent(topic.Name, number);
            _world.Oracle.Abandoned(number);
        }

        byte[] body = writer.Body.ToArray();
        _plan.Enqueue(new Request(null, () => Proposal.Of(EntryKind.Messages, body)));
    }

    private void Poll()
    {
        CallProgress progress = _call.Poll();
        _isInFlight = progress == CallProgress.Waiting;
        if (progress == CallProgress.Answered)
        {
            Follow(_plan.Dequeue().Command, _call.Pending[0].Task.Result.Outcome!);

            // Sometimes the client stalls past its timeout.
            _nextUs = _world.Events.NowUs + (_random.Next(100) == 0 ? _random.Next(5_000_000) : _random.Next(20_000));
        }
        else if (progress == CallProgress.Failed)
        {
            _nextUs = _world.Events.NowUs + _call.RetryUs;

            // In the first protocol, only a new epoch keeps a delayed end from ending the next transaction.
            _needsInit |= _plan.Peek().Command is EndTransaction { RaisesEpoch: false };
        }
    }

    private void Follow(TransactionCommand? command, ApplyOutcome outcome)
    {
        _world.Oracle.Told($"the client of {_id}", outcome);
        _world.Tally.Add($"transactions: {command?.GetType().Name ?? "batch"} {outcome.Transaction?.Status.ToString() ?? $"{outcome.Status}"}");
        if (command is null ? !outcome.IsStored : outcome.Transaction!.Status != TransactionStatus.Done)
        {
            // A client that cannot continue starts as a new instance.
            _producer = command is InitTransactions ? ProducerEpoch.None : _producer;
            _needsInit = true;
            _plan.Clear();
            return;
        }

        if (command is null)
        {
            _stored.Add(outcome);
            return;
        }

        if (command is EndTransaction end)
        {
            _stored.ForEach(batch => _world.Oracle.Decided(batch, end.IsCommit));
        }

        _needsInit &= command is not InitTransactions;
        if (outcome.Transaction!.Producer != _producer)
        {
            _producer = outcome.Transaction.Producer;
            _sequences.Clear();
        }
    }

    /// <param name="Command">Null for a batch.</param>
    /// <param name="Encode">Creates the proposal of one attempt.</param>
    private sealed record Request(TransactionCommand? Command, Func<Proposal> Encode);
}
