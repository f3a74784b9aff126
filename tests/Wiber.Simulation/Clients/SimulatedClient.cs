using Wiber.Client.Transport;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Clients.Transport;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Clients;

/// <summary>
/// A producer and reader on the real client policy, with one call at a time. It resends a batch whose outcome is unknown, and creates
/// a missing topic. It reads at any node, linearizably or locally.
/// </summary>
internal sealed class SimulatedClient
{
    private const int AttemptsMax = 12;
    private const int NearEnd = 30;

    /// <summary>Only these clients use it, because every message needs a key.</summary>
    public const string CompactedTopic = "state";

    private readonly World _world;
    private readonly int _number;
    private readonly IReadOnlyList<SimulatedNode> _nodes;
    private readonly Random _random;
    private readonly ClusterClient _client;
    private readonly Dictionary<(SimulatedNode Node, int Life), LogIndex> _shown = [];
    private readonly ulong _producerId;
    private readonly int _restUsMax;
    private readonly int _publishPercent;
    private ulong _sequence;
    private int _operation;
    private long _nextUs;
    private Batch? _batch;
    private IReadOnlyList<BatchPart>? _parts;
    private string _topic = "";
    private int _attempts;
    private long _startedUs;
    private bool _mayBeStored;
    private SimulatedCall? _call;
    private PendingProposal[] _pending = [];

    public SimulatedClient(World world, int number, IReadOnlyList<SimulatedNode> nodes)
    {
        _world = world;
        _number = number;
        _nodes = nodes;
        _random = new Random(world.Random.Next());
        _client = new ClusterClient(world, _random, nodes) { Preferred = nodes[number % nodes.Count] };
        _producerId = (ulong)number + 1;
        _restUsMax = _random.Next(4) == 0 ? 40_000 : 600_000;
        _publishPercent = _random.Next(20, 90);
    }

    /// <summary>Begins nothing new.</summary>
    public bool IsStopping { get; set; }

    public bool IsIdle => _batch is null && _call is null;

    /// <summary>When the last batch that was acknowledged had been begun.</summary>
    public long LastAcknowledgedBegunUs { get; private set; } = -1;

    private string Name => $"client {_number}";

    public void Step()
    {
        _client.Step();
        if (_call is not null && _batch is not null)
        {
            StepPublish(_call);
        }
        else if (_call is { End: not null })
        {
            End();
        }
        else if (_call is null && _world.Events.NowUs >= _nextUs)
        {
            Begin();
        }
    }

    private void Begin()
    {
        if (_batch is not null)
        {
            _call = _client.Begin(HttpMethod.Post, Publish);
            return;
        }

        if (IsStopping)
        {
            return;
        }

        bool mayCompact = _world.Load.CompactedKeys > 0;
        _topic = mayCompact && _random.Next(2) == 0
            ? CompactedTopic
            : _world.Oracle.Topics[_random.Next(_world.Oracle.Topics.Count)];
        _startedUs = _world.Events.NowUs;
        if (_random.Next(100) < _publishPercent)
        {
            BeginPublish();
        }
        else if (_random.Next(2) == 0)
        {
            // Mostly at a node that takes itself for the leader, of which there may be more than one.
            SimulatedNode[] leaders = [.. _nodes.Where(each => each.IsUp && each.Core.Role == Role.Leader)];
            _client.Preferred = leaders.Length > 0 && _random.Next(3) > 0
                ? leaders[_random.Next(leaders.Length)]
                : _nodes[_random.Next(_nodes.Count)];
            LogIndex known = _world.Oracle.Known;
            _call = _client.Begin(HttpMethod.Get, node => ReadLinearizably(node, known));
        }
        else
        {
            ReadLocally(_nodes[_random.Next(_nodes.Count)]);
            Rest();
        }
    }

    private void BeginPublish()
    {
        _operation++;
        bool hasIds = _random.Next(4) == 0;
        int count = _random.Next(1, 4);
        ulong[] numbers =
            [.. Enumerable.Range(0, count).Select(position => ClientOracle.NumberOf(_number, _operation, position))];
        _batch = new Batch(
            _topic,
            _random.Next(2) == 0 ? _random.Next(PartitionsAt(_client.Preferred) ?? 1) : null,
            hasIds ? 0 : _producerId,
            hasIds ? 0 : ++_sequence,
            numbers,
            HasKeys: _random.Next(2) == 0,
            8 + _random.Next(_random.Next(4) == 0 ? 1_000 : 60))
        {
            SharedKeys = _topic == CompactedTopic ? _world.Load.CompactedKeys : 0,
        };
        Array.ForEach(numbers, number => _world.Oracle.Sent(_topic, number));
        (_attempts, _mayBeStored) = (0, false);
        _call = _client.Begin(HttpMethod.Post, Publish);
    }

    /// <summary>What the node that takes the request knows of the topic decides; if that is nothing, it is made first.</summary>
    private Func<Attempt?> Publish(SimulatedNode node)
    {
        Batch batch = _batch!;
        _attempts++;
        _world.Tally.Add("publish attempts");
        if (_world.Mutant == Mutant.RetryWithNewSequence && _attempts > 1 && !batch.HasIds)
        {
            _batch = batch = batch with { Sequence = ++_sequence };
        }

        _parts = PartitionsAt(node) is { } partitions ? batch.Encode(partitions, _random.Next(partitions), _world.Mutant) : null;
        IEnumerable<Proposal> proposals = _parts is null ? [Create(batch.Topic)] : _parts.Select(part => part.Proposal);
        _pending = [.. proposals.Select(proposal => new PendingProposal(proposal))];
        Func<Attempt?> poll = _client.Propose(node, _pending);
        return _world.Mutant == Mutant.AnswerBeforeCommit && _parts is not null
            ? () => _pending.All(pending => pending.Index > LogIndex.Zero) ? SimulatedTransport.Success : poll()
            : poll;
    }

    private int? PartitionsAt(SimulatedNode node) => node.IsUp ? node.Broker.FindTopic(_topic)?.Partitions.Count : null;

    private void StepPublish(SimulatedCall call)
    {
        if (call.End?.Error is { } error)
        {
            _mayBeStored |= error.MayBeStored;
            GiveUpOrRetry();
        }
        else if (call.End is not null && !_pending.All(pending => pending.Task is { IsCompleted: true, Result.Outcome: not null }))
        {
            // Only a mutant acknowledges a message before its offset is known.
            Array.ForEach([.. _batch!.Numbers], _world.Oracle.Promise);
            LastAcknowledgedBegunUs = _startedUs;
            End();
        }
        else if (call.End?.Result is { } result)
        {
            _mayBeStored |= result.FollowsUnconfirmed || _parts is not null;
            Settle([.. _pending.Select(pending => pending.Task.Result.Outcome!)]);
        }
    }

    private void Settle(ApplyOutcome[] outcomes)
    {
        Array.ForEach(outcomes, outcome => _world.Oracle.Told(Name, outcome));
        if (_parts is null)
        {
            Check.That(
                outcomes[0].Status is ApplyStatus.TopicCreated or ApplyStatus.TopicExists,
                $"{Name}: its topic came to {outcomes[0].Status}");
            Retry(0);
            return;
        }

        ApplyOutcome[] refused = [.. outcomes.Where(outcome => !outcome.IsStored)];
        Array.ForEach(refused, outcome => _world.Tally.Add($"batches refused: {outcome.Status}"));
        if (refused.Length == 0)
        {
            Acknowledge(outcomes, _parts);
        }
        else if (refused.Any(IsRetried))
        {
            Retry(_random.Next(20_000));
        }
        else
        {
            // The topic was made again with fewer partitions; or it got more, and nobody can say where the messages are.
            bool isRefusable = _batch!.Partition is null
                ? refused.All(outcome => outcome.Status == ApplyStatus.SequenceTooOld)
                : refused.All(outcome => outcome.Status == ApplyStatus.UnknownPartition);
            Check.That(isRefusable, $"{Name}: its batch {_operation} came to {refused[0].Status}");
            GiveUp();
        }
    }

    private static bool IsRetried(ApplyOutcome refused) =>
        refused.Status is ApplyStatus.UnknownTopic or ApplyStatus.PartitionsChanged;

    private void Acknowledge(ApplyOutcome[] outcomes, IReadOnlyList<BatchPart> parts)
    {
        for (int part = 0; part < parts.Count; part++)
        {
            ApplyOutcome outcome = outcomes[part];
            _world.Oracle.Acknowledge(outcome, parts[part].Numbers);
            _world.Tally.Add("messages acknowledged", outcome.Count);
            bool isRetry = outcome.Status == ApplyStatus.DuplicateBatch || outcome.StoredCount < outcome.Count;
            _world.Tally.Add("retries known as such", isRetry ? 1 : 0);
        }

        LastAcknowledgedBegunUs = _startedUs;
        End();
    }

    private void GiveUpOrRetry()
    {
        if (!_mayBeStored)
        {
            _world.Tally.Add("batches reported as not stored");
            Array.ForEach([.. _batch!.Numbers], _world.Oracle.NotStored);
            End();
        }
        else if (_attempts >= AttemptsMax && !_world.IsHealed && _random.Next(4) == 0)
        {
            GiveUp();
        }
        else
        {
            Retry(_random.Next(200_000));
        }
    }

    private void GiveUp()
    {
        _world.Tally.Add("batches given up");
        Array.ForEach([.. _batch!.Numbers], _world.Oracle.Abandoned);
        End();
    }

    private void Retry(long delayUs)
    {
        _call = null;
        _nextUs = _world.Events.NowUs + delayUs;
    }

    private void End()
    {
        _batch = null;
        _call = null;
        Rest();
    }

    private void Rest() => _nextUs = _world.Events.NowUs + _random.Next(20, _restUsMax);

    private Func<Attempt?> ReadLinearizably(SimulatedNode node, LogIndex knownBefore)
    {
        var pending = new PendingRead();
        _world.Events.After(_client.TravelUs(), () => node.Offer(new ReplicaEvent.ReadRequested(pending)));
        return () => pending.Task.IsCompleted ? ReadAfter(node, pending.Task.Result, knownBefore) : null;
    }

    private Attempt? ReadAfter(SimulatedNode node, LogIndex? readIndex, LogIndex knownBefore)
    {
        if (readIndex is not { } index)
        {
            _world.Tally.Add("linearizable reads refused");
            return _client.Redirect(node.Leader);
        }

        if (node.AppliedIndex < index && _world.Mutant != Mutant.ReadBeforeApplied)
        {
            return null;
        }

        if (Read(node) is not { } applied)
        {
            return ClusterClient.Unknown;
        }

        Check.That(
            applied >= knownBefore,
            $"{Name}: a linearizable read at {node.Name} saw what there was after entry {applied}, "
            + $"but what came of entry {knownBefore} was told or read before");
        _world.Oracle.ReadLinearizably(applied);
        _world.Tally.Add("linearizable reads");
        return SimulatedTransport.Success;
    }

    /// <summary>A node may show less than it did before a restart, until it has caught up; within one life it may not.</summary>
    private void ReadLocally(SimulatedNode node)
    {
        if (!node.IsUp || Read(node) is not { } applied)
        {
            return;
        }

        LogIndex before = _shown.GetValueOrDefault((node, node.Life));
        Check.That(
            applied >= before,
            $"{Name}: {node.Name} showed what there was after entry {before}, and now what there was after entry {applied}");
        _shown[(node, node.Life)] = applied;
        _world.Tally.Add("local reads");
    }

    /// <summary>Reads, mostly near the end; gives the entry whose state it saw, or nothing if the node went down.</summary>
    private LogIndex? Read(SimulatedNode node)
    {
        LogIndex applied = LogIndex.Zero;
        return node.TryServe(() => applied = ReadSome(node)) ? applied : null;
    }

    private LogIndex ReadSome(SimulatedNode node)
    {
        LogIndex applied = node.Broker.AppliedIndex;
        IReadOnlyList<PartitionMetadata> partitions = node.Broker.FindTopic(_topic)?.Partitions ?? [];
        int partition = _random.Next(Math.Max(partitions.Count, 1));
        long end = partitions.Count == 0 ? 0 : partitions[partition].EndOffset;
        long from = end == 0 ? 0 : _random.NextInt64(_random.Next(4) == 0 ? 0 : Math.Max(0, end - NearEnd), end);
        ReadResult result = node.Broker.Read(_topic, partition, from, _random.Next(1, 40), _random.Next(1, 4_000));
        _world.Oracle.Read(node.Name, (node.IncompleteThrough, applied), _topic, partition, from, result);
        _world.Trace.Mix((ulong)end);
        return applied;
    }

    /// <summary>Some topics keep only their newest messages; who makes one first decides.</summary>
    private Proposal Create(string topic)
    {
        TopicConfig config = TopicConfig.Default with
        {
            Partitions = _random.Next(1, _world.Load.PartitionsMax + 1),
            RetentionMessages = _random.Next(2) == 0 ? 0 : _random.Next(1, 300),
            Compaction = topic == CompactedTopic && _world.Load.PolicyIntervalUs == 0
                ? new CompactionConfig(_random.Next(3) == 0, _random.Next(3_000), 0)
                : null,
        };
        return Proposal.Of(EntryKind.Command, new CreateTopic(topic, config).Encode());
    }
}
