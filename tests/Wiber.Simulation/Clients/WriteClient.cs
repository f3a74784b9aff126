using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Runs the node's <see cref="WriteOperation"/> on whichever node leads, and checks two laws. An acknowledged id keeps its payload,
/// whether that is delayed or not. An acknowledged write leaves no older value of its key in any partition.
/// </summary>
internal sealed class WriteClient(World world, int client, IReadOnlyList<SimulatedNode> nodes, LogModel model)
{
    /// <summary>Marks the messages of these clients.</summary>
    public const string Recipient = "writes";

    private const string IdTopic = "ids";
    private const string KeyTopic = "keys";
    private const int Partitions = 3;
    private const int Keys = 4;
    private const int AttemptUs = 1_500_000;
    private const ulong NumberMark = 0xFFFEUL << 48;

    /// <summary>The proposals of one delivery must fit into the smallest <see cref="NodeProfile.ProposalsPendingMax"/>.</summary>
    private const int WaitingMax = 3;

    private readonly Random _random = new(world.Random.Next());
    private readonly List<string> _acknowledgedIds = [];
    private IEnumerator<Action<SimulatedNode>>? _script;
    private int _attempt;
    private long _nextUs;
    private bool _hasSucceeded;

    /// <summary>Whether every delayed message is delivered.</summary>
    public bool IsIdle => model.Topics.Find(PlannedDelivery.WaitingTopic)?.Partitions[0] is not { } waiting
        || Enumerable.Range(0, (int)waiting.EndOffset).All(offset => offset < waiting.FirstOffset || waiting.IsHole(offset));

    public static bool IsOwn(ulong number) => number >> 48 == NumberMark >> 48;

    /// <summary>A message is known by its id, or without one by its sender field, which names the attempt.</summary>
    public static ulong NumberOf(in MessageView message) =>
        NumberMark | (BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(message.Id.IsEmpty ? message.Sender : message.Id)) >> 16);

    public void Step()
    {
        SimulatedNode[] leaders = [.. nodes.Where(node => node.IsUp && node.Core.Role == Role.Leader && node.Broker.IsWritable)];
        if (world.IsHealed || world.Events.NowUs < _nextUs || leaders.Length == 0)
        {
            return;
        }

        // The result of the previous attempt no longer counts.
        _attempt++;
        _script ??= Script().GetEnumerator();
        _script.MoveNext();
        (_hasSucceeded, _nextUs) = (false, world.Events.NowUs + AttemptUs);
        SimulatedNode leader = leaders[_random.Next(leaders.Length)];
        leader.TryServe(() => _script.Current(leader));
    }

    /// <summary>Call this when the cluster is at rest.</summary>
    public void CheckPayloads(SimulatedNode node)
    {
        foreach (string id in _acknowledgedIds)
        {
            bool isKept = node.Broker.FindMessageById(IdTopic, id) is { } stored && stored.Open().Payload.SequenceEqual("first"u8);
            Check.That(isKept, $"the id {id} has lost the payload with which it was acknowledged");
        }
    }

    /// <summary>Yields one attempt after the other. <see cref="_hasSucceeded"/> then has the result of the last one.</summary>
    private IEnumerable<Action<SimulatedNode>> Script()
    {
        var compacted = TopicConfig.Default with { Partitions = Partitions, Compaction = new CompactionConfig(false, 600_000, 0) };
        CreateTopic[] topics = [new(IdTopic, TopicConfig.Default), new(PlannedDelivery.WaitingTopic, TopicConfig.Default), new(KeyTopic, compacted)];
        IEnumerable<Action<SimulatedNode>> setup = topics.SelectMany(topic => Repeat(node => Propose(node, topic, _ => true)));
        return setup.Concat(Enumerable.Range(0, int.MaxValue).SelectMany(round => client switch
        {
            0 => Transact(),
            1 or 2 => [WriteKey],
            _ => ContestId($"{client}-{round}"),
        }));
    }

    private IEnumerable<Action<SimulatedNode>> Repeat(Action<SimulatedNode> attempt)
    {
        do
        {
            yield return attempt;
        }
        while (!_hasSucceeded);
    }

    /// <summary>Stores a payload, and then sends it or another one with the same id.</summary>
    private IEnumerable<Action<SimulatedNode>> ContestId(string id)
    {
        int? delayMs = _random.Next(3) == 0 ? null : _random.Next(2_000);
        foreach (Action<SimulatedNode> attempt in Repeat(node => WriteId(node, id, "first", delayMs, WritePolicy.Default)))
        {
            yield return attempt;
        }

        // A delayed rival is due after its original, because a leader can fail before it has deleted the rival.
        _acknowledgedIds.Add(id);
        (int? rivalDelayMs, WritePolicy policy) = _random.Next(4) switch
        {
            0 => (null, WritePolicy.WholeBatch),
            1 => ((int?)4_000, WritePolicy.Default),
            _ => (null, WritePolicy.Default),
        };
        string payload = _random.Next(4) == 0 ? "first" : "second";
        foreach (Action<SimulatedNode> attempt in Repeat(node => WriteId(node, id, payload, rivalDelayMs, policy)))
        {
            yield return attempt;
        }
    }

    private void WriteId(SimulatedNode node, string id, string payload, int? delayMs, WritePolicy policy)
    {
        WriteContext context = ContextOf(node);
        if (node.Broker.FindDestination(IdTopic) is not { } topic || node.Broker.DelayedCount >= WaitingMax)
        {
            End(_attempt, hasSucceeded: false);
            return;
        }

        RoutedBatch batch = context.Router.Begin(topic);
        MessageContent message = Content(id, key: null, payload);
        bool isAdded = delayMs is { } delay
            ? batch.TryAddDelayed(message, id, context.Delays.Now.Date.AddMilliseconds(delay), out _)
            : batch.TryAdd(message, out _);
        Check.That(isAdded, $"cannot encode message {id}");
        Write(node, new WriteOperation(context, policy, topic, batch), write =>
        {
            bool isRejected = write.Rejection?.Code == WiberErrorCodes.IdConflict;
            if (!isRejected && write.Result?.Outcomes is not [{ IsStored: true }])
            {
                return false;
            }

            bool isConflict = isRejected || write.Result!.Describe(write.Routed!.Places[0]).PayloadDiffers;
            world.Tally.Add($"writes with an id: {(isConflict ? "conflict" : "stored")}{(write.HasDelayedPart ? ", delayed" : "")}");
            Check.That(isConflict == (payload != "first"), $"{node.Name} reports payload \"{payload}\" of id {id} as {(isConflict ? "a conflict" : "stored")}");
            return true;
        });
    }

    /// <summary>Writes a value or a tombstone, or puts a value into any partition as a Kafka producer does.</summary>
    private void WriteKey(SimulatedNode node)
    {
        WriteContext context = ContextOf(node);
        if (node.Broker.FindDestination(KeyTopic) is not { } topic)
        {
            End(_attempt, hasSucceeded: false);
            return;
        }

        bool isVerbatim = _random.Next(2) == 0;
        string key = $"{_random.Next(Keys)}";
        RoutedBatch batch = context.Router.Begin(topic, isVerbatim || _random.Next(4) == 0 ? _random.Next(Partitions) : null);
        Check.That(batch.TryAdd(Content(id: null, key, _random.Next(4) == 0 ? null : "value"), out _), $"cannot encode key {key}");
        Write(node, new WriteOperation(context, isVerbatim ? WritePolicy.Verbatim : WritePolicy.Default, topic, batch), write =>
        {
            if (!isVerbatim && write.Result?.Outcomes is [{ IsStored: true } stored])
            {
                CheckNoOlderValue(key, stored);
            }

            return true;
        });
    }

    private void CheckNoOlderValue(string key, ApplyOutcome stored)
    {
        world.Tally.Add("writes that followed their keys");
        foreach ((int number, ModelPartition partition) in model.Topics.Find(KeyTopic)!.Partitions.Index())
        {
            bool isOlder = number != stored.Partition && partition.Keys.FindValue(key) < partition.EndAt(stored.Entry.Index);
            Check.That(!isOlder, $"entry {stored.Entry.Index} is acknowledged, but key {key} has an older value in partition {number}");
        }
    }

    /// <summary>An open transaction hides values from the other clients' writes. After a failure, its timeout aborts it.</summary>
    private IEnumerable<Action<SimulatedNode>> Transact()
    {
        const string Id = "writes";
        ProducerEpoch producer = ProducerEpoch.None;
        yield return node => Propose(node, new InitTransactions(Id, ProducerEpoch.None, TimeoutMs: 2_000), outcome =>
        {
            producer = outcome.Transaction!.Producer;
            return outcome.Transaction.Status == TransactionStatus.Done;
        });
        if (_hasSucceeded)
        {
            yield return node => WriteInTransaction(node, producer);
            yield return node => Propose(node, new EndTransaction(Id, producer, IsCommit: _random.Next(2) == 0, RaisesEpoch: true), _ => true);
        }
    }

    private void WriteInTransaction(SimulatedNode node, ProducerEpoch producer)
    {
        if (node.Broker.FindDestination(KeyTopic) is not { } topic)
        {
            End(_attempt, hasSucceeded: false);
            return;
        }

        var numbers = new RecordNumbers(producer.ProducerId, producer.Epoch, 0) { TopicMark = RecordNumbers.MarkOf(topic.Number) };
        var batch = new MessageBatchWriter(LogRecordHeader.Bytes);
        batch.Begin(KeyTopic, _random.Next(Partitions), TransactionMark.Add(numbers, mayOpen: true));
        Check.That(batch.TryAdd(Content(id: null, $"{_random.Next(Keys)}", "value"), out _), $"cannot encode a transaction");
        WritePolicy policy = _random.Next(2) == 0 ? WritePolicy.Verbatim : WritePolicy.Transaction;
        Write(node, new WriteOperation(ContextOf(node), policy, new WritePart(topic, EncodedBatch.Seal(batch, 0))), _ => true);
    }

    private MessageContent Content(string? id, string? key, string? payload) => new()
    {
        Id = id,
        Key = key,
        Sender = string.Create(CultureInfo.InvariantCulture, $"{client}/{_attempt}"),
        Recipient = Recipient,
        Payload = payload,
        TakesBytes = payload is null,
    };

    private WriteContext ContextOf(SimulatedNode node) => world.Mutant == Mutant.WriteBeforeTermApplied
        ? new WriteContext(node.Broker, node.Runtime.Delivery.Delays, () => node.GetStatus() with { LatestTerms = [] })
        : node.Runtime.Delivery.Writes;

    private void Write(SimulatedNode node, WriteOperation write, Func<WriteOperation, bool> check)
    {
        int attempt = _attempt;
        new SimulatedSteps(world, node, $"writer {client}").Run(write, () =>
        {
            world.Tally.Add($"writes: {write.Rejection?.Code ?? $"{write.Result?.Append.Status}"}");
            bool hasSucceeded = false;
            node.TryServe(() => hasSucceeded = check(write));
            End(attempt, hasSucceeded);
        });
    }

    private void Propose(SimulatedNode node, BrokerCommand command, Func<ApplyOutcome, bool> check)
    {
        int attempt = _attempt;
        var step = new QueueStep.Propose(command);
        new SimulatedSteps(world, node, $"writer {client}").Run([step], _ => End(attempt, step.Outcome is { } outcome && attempt == _attempt && check(outcome)));
    }

    private void End(int attempt, bool hasSucceeded)
    {
        if (attempt == _attempt)
        {
            (_hasSucceeded, _nextUs) = (hasSucceeded, world.Events.NowUs + (hasSucceeded ? _random.Next(300_000) : 0));
        }
    }
}
