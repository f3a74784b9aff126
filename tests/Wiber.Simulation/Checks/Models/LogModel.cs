using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.Simulation.Checks.Models;

/// <summary>
/// Follows the log on its own and says what every entry must come to, and what every node must have after each: it knows nothing
/// of files, checkpoints and snapshots.
/// </summary>
internal sealed class LogModel
{
    private readonly List<Expectation> _expected = [];
    private readonly TopicModel _topics;
    private readonly GroupModel _groups;
    private readonly TransactionModel _transactions;
    private readonly OwnerModel _owners;
    private ulong _nextProducerId;
    private bool _isRaised;

    public LogModel()
    {
        _topics = new TopicModel(Topics);
        Offsets = new OffsetModel(Topics);
        _groups = new GroupModel(Topics);
        _transactions = new TransactionModel(Topics, _groups);
        _owners = new OwnerModel(Topics, _transactions);
        Schedule = new ScheduleModel(Topics);
        Queue = new QueueChecker(Topics);
        Messages = new MessageModel(Topics, _transactions, Schedule, Queue);
        Finished = new FinishedModel(Topics, Queue);
    }

    public ModelTopics Topics { get; } = new();

    public MessageModel Messages { get; }

    public OffsetModel Offsets { get; }

    public ScheduleModel Schedule { get; }

    public QueueChecker Queue { get; }

    public FinishedModel Finished { get; }

    /// <summary>What an entry, which is applied somewhere, comes to.</summary>
    public Expectation this[LogIndex index] => _expected[(int)index.Value - 1];

    /// <summary>An entry was applied; for the first time anywhere, or again by another node.</summary>
    public void Applied(NodeId node, LogEntry entry, MessageBroker broker)
    {
        bool isFirst = entry.Index.Value > (ulong)_expected.Count;
        if (isFirst)
        {
            (Finished.Broker, Queue.Groups, Messages.FindTakenId) = (broker, broker.Groups, broker.FindTakenId);
            _expected.Add(Expect(entry));
            Check.That(
                _isRaised || entry.Kind is EntryKind.NoOp or EntryKind.Membership,
                $"entry {entry.Index} was written before the cluster version was raised");
            Queue.NoteEntry(entry, _expected[^1]);
            Finished.Follow(entry.Index);
            _owners.Follow(entry.Index, broker);
        }

        // That nodes are equal is seen by their hashes; what a trim did to each partition is not in those.
        Expectation expected = this[entry.Index];
        if (expected.Status == ApplyStatus.Trimmed && !isFirst)
        {
            CheckTopics(node.Value, broker);
        }
        else if (isFirst)
        {
            CheckFirst(node.Value, entry, expected, broker);
        }
    }

    /// <summary>All that a node has is compared with what it must have after the entry that it is at.</summary>
    public void CheckState(string node, MessageBroker broker)
    {
        CheckTopics(node, broker);
        LogIndex reclaim = Offsets.ReclaimAt(broker.AppliedIndex);
        Check.That(broker.ReclaimRequestedAt == reclaim, $"{node} does not know the reclaim at entry {reclaim}");
        _groups.CheckState(node, broker.AppliedIndex, broker.Groups);
        Schedule.CheckState(node, broker);
        _owners.CheckState(node, broker);
    }

    /// <summary>Somebody was told what became of an entry.</summary>
    public void CheckAnswer(string who, ApplyOutcome outcome)
    {
        Expectation expected = this[outcome.Entry.Index];
        Check.That(
            outcome.Status == expected.Status,
            $"{who}: entry {outcome.Entry.Index} came to {outcome.Status} and not to {expected.Status}");
        Check.That(
            outcome.Group?.Status == expected.Group || (outcome.Group?.Status, expected.Group) is (GroupStatus.Incomplete, GroupStatus.Reset),
            $"{who}: entry {outcome.Entry.Index} came to {outcome.Group?.Status} and not to {expected.Group}");
        Check.That(
            outcome.Transaction?.Status == expected.Transaction,
            $"{who}: entry {outcome.Entry.Index} came to {outcome.Transaction?.Status} and not to {expected.Transaction}");
        for (int position = 0; position < (expected.Places?.Count ?? 0); position++)
        {
            (int Partition, long Offset) place = (outcome[position].Partition, outcome[position].Offset);
            Check.That(
                place == expected.Places![position],
                $"{who}: message {position} of entry {outcome.Entry.Index} is at {place} and not at {expected.Places[position]}");
        }
    }

    /// <summary>The first node to apply an entry shows what it made of it.</summary>
    private void CheckFirst(string node, LogEntry entry, Expectation expected, MessageBroker broker)
    {
        LogIndex index = entry.Index;
        if (expected.Status is ApplyStatus.TopicCreated or ApplyStatus.TopicAltered or ApplyStatus.TopicDeleted
            or ApplyStatus.OfTransaction or ApplyStatus.Trimmed)
        {
            CheckTopics(node, broker);
        }
        else if (expected.Topic is { } topic)
        {
            TopicMetadata? there = broker.FindTopic(topic.Name);
            Check.That(there is not null, $"{node}: entry {index} is for topic {topic.Name}, which it does not have");
            CheckTopic(node, topic, there, index);
        }

        // A command can change a group without naming it: deleting or compacting a message ends its job.
        if (entry.Kind == EntryKind.Command || expected.Group is not null)
        {
            _groups.Follow(index, broker.Groups);
            Queue.Follow(index);
        }
    }

    private void CheckTopics(string node, MessageBroker broker)
    {
        LogIndex at = broker.AppliedIndex;
        IReadOnlyList<TopicMetadata> topics = broker.ListTopics();
        ModelTopic[] expected = [.. Topics.All.Where(topic => topic.IsThereAt(at))];
        Check.That(
            topics.Count == expected.Length, $"{node} has {topics.Count} topics after entry {at}, and not {expected.Length}");
        for (int position = 0; position < expected.Length; position++)
        {
            CheckTopic(node, expected[position], topics[position], at);
        }
    }

    private static void CheckTopic(string node, ModelTopic expected, TopicMetadata topic, LogIndex at)
    {
        Check.That(
            topic.Name == expected.Name && topic.Number == expected.Number,
            $"{node} has topic {topic.Number} {topic.Name} after entry {at}, and not {expected.Number} {expected.Name}");
        Check.That(
            topic.Partitions.Count == expected.PartitionCountAt(at),
            $"{node}: topic {topic.Name} has {topic.Partitions.Count} partitions after entry {at}, "
            + $"and not {expected.PartitionCountAt(at)}");
        for (int partition = 0; partition < topic.Partitions.Count; partition++)
        {
            PartitionMetadata there = topic.Partitions[partition];
            ModelPartition model = expected.Partitions[partition];
            var must = new PartitionMetadata(partition, model.FirstAt(at), model.StableAt(at), model.MessageCountAt(at))
            {
                UnstableCount = model.EndAt(at) - model.StableAt(at),
            };
            Check.That(there == must, $"{node}: in topic {topic.Name} there is after entry {at} {there}, and not {must}");
        }
    }

    private Expectation Expect(LogEntry entry) => entry.Kind switch
    {
        EntryKind.Messages => Queue.Acknowledge(entry, Messages.Apply(entry)),
        EntryKind.Command => Expect(entry, entry.Index, Decode(entry)),
        _ => new Expectation(ApplyStatus.Advanced),
    };

    private static BrokerCommand Decode(LogEntry entry) =>
        BrokerCommand.TryDecode(entry.Body.Span, out BrokerCommand? command)
            ? command
            : throw new SimulationException($"the command in entry {entry.Index} cannot be read");

    private Expectation Expect(LogEntry entry, LogIndex index, BrokerCommand command) => command switch
    {
        TrimPartitions { KeepsUnfinished: true } trim => Offsets.Apply(index, Finished.Limit(trim)),
        TrimPartitions { IsForLimits: true } trim => Offsets.Apply(index, Finished.Exempt(trim)),
        TrimPartitions trim => Offsets.Apply(index, trim),
        CreateTopic create => ChangeTopics(_topics.Apply(index, create)),
        AlterTopic alter => ChangeTopics(_topics.Apply(index, alter)),
        DeleteTopic delete => NoteDeletion(entry, delete.Name, ChangeTopics(_topics.Apply(index, delete))),
        DeleteMessage delete => _topics.Apply(index, delete),
        DeclareQueue { Topics.Count: > 0 } declare => Declare(entry, declare),
        GroupCommand { Group: QueueChecker.Name } queue => Queue.Apply(entry, queue),
        GroupCommand group => _groups.Apply(index, group),
        TransactionCommand transaction => ApplyTransaction(entry, transaction),
        RaiseVersion raise => Raise(raise),
        ScheduleCommand schedule => Schedule.Apply(index, schedule),
        OwnerCommand owner => _owners.Apply(index, owner),
        CompactPartitions compaction => Offsets.Apply(index, compaction),
        IndexKeys chunk => Offsets.Apply(index, chunk),
        ReportSilence or MaintainRuns or RewindTime => new Expectation(ApplyStatus.Advanced),
        Reclaim => Offsets.Reclaim(index),
        ReserveProducerIds => ReserveIds(entry),
        _ => throw new SimulationException($"nobody expects a {command.GetType().Name} in entry {index}"),
    };

    /// <summary>A declaration that no longer fits one of its topics changes none of them.</summary>
    private Expectation Declare(LogEntry entry, DeclareQueue declare)
    {
        ApplyStatus? problem = declare.Topics.Select<TopicConfigCommand, ApplyStatus?>(change => (change, Topics.Find(change.Name)) switch
        {
            (CreateTopic, not null) => ApplyStatus.TopicExists,
            (AlterTopic, null) => ApplyStatus.UnknownTopic,
            (_, { } known) when change.Config.Partitions < known.Partitions.Count => ApplyStatus.FewerPartitions,
            _ => null,
        }).FirstOrDefault(status => status is not null);
        if (problem is { } rejection)
        {
            return new Expectation(rejection);
        }

        bool hasTopic = Topics.Find(declare.Policy.Topic) is not null || declare.Topics.Any(change => change.Name == declare.Policy.Topic);
        foreach (TopicConfigCommand change in hasTopic ? declare.Topics : [])
        {
            Expect(entry, entry.Index, change);
        }

        return Expect(entry, entry.Index, declare with { Topics = [] });
    }

    private Expectation ApplyTransaction(LogEntry entry, TransactionCommand command)
    {
        Expectation expected = _transactions.Apply(entry, command);
        foreach (string group in expected.CommittedGroups)
        {
            _owners.NoteCommit(entry.Index, command.Id, group);
        }

        return expected;
    }

    private Expectation Raise(RaiseVersion raise)
    {
        Check.That(raise.Version >= ClusterVersion.Baseline, $"a leader has proposed the cluster version {raise.Version}");
        _isRaised = true;
        Queue.HasBoundedReturns |= ClusterFeature.BoundedReturns.IsIn(raise.Version);
        return new Expectation(ApplyStatus.VersionRaised);
    }

    private Expectation ReserveIds(LogEntry entry)
    {
        ProducerIdBlock block = ProducerIdBlock.Of(entry);
        Check.That(block.First >= _nextProducerId, $"entry {entry.Index} gives producer ids that others may have");
        _nextProducerId = block.First + (ulong)block.Count;
        return new Expectation(ApplyStatus.ProducerIdsReserved);
    }

    private Expectation NoteDeletion(LogEntry entry, string topic, Expectation expected)
    {
        if (expected.Status == ApplyStatus.TopicDeleted)
        {
            Topics.OldProducers.Set(entry.Index, ProducerIdBlock.Of(entry).First);
            Schedule.NoteTopicDeletion(entry.Index, topic);
        }

        return expected;
    }

    private Expectation ChangeTopics(Expectation expected)
    {
        if (expected.Status is ApplyStatus.TopicCreated or ApplyStatus.TopicAltered or ApplyStatus.TopicDeleted)
        {
            _groups.ApplyTopicChange();
        }

        return expected;
    }
}
