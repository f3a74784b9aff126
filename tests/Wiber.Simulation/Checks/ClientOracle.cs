using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Jobs;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Clients;

namespace Wiber.Simulation.Checks;

/// <summary>
/// What clients did and were told: nothing acknowledged may be lost, doubled or elsewhere, nothing may appear that was not sent,
/// and every reader sees what there is after some entry, all of it and no more. A message is known by the number at the start of
/// its payload.
/// </summary>
internal sealed class ClientOracle(IReadOnlyList<string> topics, LogModel model)
{
    /// <summary>Of each message, how many topics had had the name of its own when it was sent.</summary>
    private readonly Dictionary<ulong, int> _sent = [];

    private readonly Dictionary<ulong, (ModelTopic Topic, int Partition, long Offset)> _acknowledged = [];
    private readonly HashSet<(int Topic, int Partition, long Offset)> _seen = [];
    private readonly HashSet<ulong> _abandoned = [];
    private readonly HashSet<ulong> _promised = [];
    private readonly HashSet<ulong> _denied = [];

    /// <summary>The names that topics have.</summary>
    public IReadOnlyList<string> Topics => topics;

    /// <summary>
    /// The newest state that somebody was told of: whoever reads linearizably from now on must see this one or a later one.
    /// </summary>
    public LogIndex Known { get; private set; }

    public static ulong NumberOf(int client, int operation, int position) =>
        ((ulong)client << 48) | ((ulong)operation << 8) | (uint)position;

    /// <summary>
    /// A dead letter and its copy repeat the payload of their original, so their number is a hash of their id. A tombstone has no
    /// payload, so its number is in the sender field. The ids of a <see cref="WriteClient"/> come with several payloads, so there the id counts.
    /// </summary>
    public static ulong NumberOf(in MessageView message) =>
        Ascii.Equals(message.Recipient, WriteClient.Recipient) ? WriteClient.NumberOf(message)
        : message.Id.StartsWith("dead:"u8) ? BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(message.Id)) | (0xFFFFUL << 48)
        : message.IsPayloadNull ? ulong.Parse(message.Sender, CultureInfo.InvariantCulture)
        : Ascii.Equals(message.Key, ScheduleModel.Name) ? ScheduleModel.NumberOf(ScheduleModel.ReadDueUs(message))
        : BinaryPrimitives.ReadUInt64LittleEndian(message.Payload);

    /// <summary>A client sends a message for the first time.</summary>
    public void Sent(string topic, ulong number) => _sent.Add(number, model.Topics.RoundsOf(topic));

    /// <summary>A node sends dead letters, copies or records for a client. They may be repeated, and arrive in any order.</summary>
    public void SentOnBehalf(ReadOnlySpan<byte> body)
    {
        MessageBatchReader.TryOpen(body, out MessageBatchReader batch, out _);
        while (batch.MoveNext())
        {
            _sent.TryAdd(NumberOf(batch.Current), 0);
            Abandoned(NumberOf(batch.Current));
        }
    }

    /// <summary>The client gave up on a message: it may still appear, once, at any later place.</summary>
    public void Abandoned(ulong number) => _abandoned.Add(number);

    /// <summary>The client reported that a message is not stored, and does not send it again.</summary>
    public void NotStored(ulong number) => _denied.Add(number);

    /// <summary>Somebody was told what became of an entry.</summary>
    public void Told(string who, ApplyOutcome outcome)
    {
        model.CheckAnswer(who, outcome);
        ReadLinearizably(outcome.Entry.Index);
    }

    public QueueChecker Queue => model.Queue;

    /// <summary>Somebody was shown a state that is the newest.</summary>
    public void ReadLinearizably(LogIndex applied) => Known = LogIndex.Max(Known, applied);

    /// <summary>A client was told that its messages are stored; <see cref="Told"/> has looked where.</summary>
    public void Acknowledge(ApplyOutcome outcome, IReadOnlyList<ulong> numbers)
    {
        ModelTopic topic = model[outcome.Entry.Index].Topic!;
        for (int position = 0; position < outcome.Count; position++)
        {
            (int partition, long offset, _) = outcome[position];
            ulong number = numbers[position];
            bool isNew = _acknowledged.TryAdd(number, (topic, partition, offset));
            Check.That(isNew, $"message {number} was acknowledged twice");
            CheckPlace("a client was told of", topic, partition, offset, number);
        }
    }

    /// <summary>A client was told how the transaction ended that contains a stored batch.</summary>
    public void Decided(ApplyOutcome batch, bool isCommit)
    {
        ModelTopic topic = model[batch.Entry.Index].Topic!;
        ModelPartition partition = topic.Partitions[batch.Partition];
        for (long offset = batch.BaseOffset; offset < batch.BaseOffset + batch.Count; offset++)
        {
            Check.That(
                !partition.IsUndecided(offset) && partition.IsAborted(offset) != isCommit,
                $"torn transaction: offset {offset} of {topic.Name}/{batch.Partition} was not {(isCommit ? "committed" : "aborted")}");
            _acknowledged.Add(partition.Numbers[(int)offset], (topic, batch.Partition, offset));
        }
    }

    /// <summary>A client was told that a message is stored, but not where.</summary>
    public void Promise(ulong number) => _promised.Add(number);

    /// <summary>Somebody read messages.</summary>
    /// <param name="node">From which node.</param>
    /// <param name="log">The entry up to which it may lack removed messages, and the last one that it has applied.</param>
    /// <param name="topicName">The topic.</param>
    /// <param name="partition">The partition, which need not be there.</param>
    /// <param name="from">The first offset wanted.</param>
    /// <param name="result">What the node gave.</param>
    public void Read(
        string node, (LogIndex Previous, LogIndex Applied) log, string topicName, int partition, long from, ReadResult result)
    {
        LogIndex applied = log.Applied;
        ModelTopic? topic = model.Topics.FindAt(topicName, applied);
        bool isThere = topic is not null && partition < topic.PartitionCountAt(applied);
        ReadStatus status = topic is null ? ReadStatus.UnknownTopic : isThere ? ReadStatus.Found : ReadStatus.UnknownPartition;
        Check.That(result.Status == status, $"{node} says {result.Status} of topic {topicName}, where {status} is right");
        if (!isThere)
        {
            return;
        }

        ModelPartition there = topic!.Partitions[partition];

        Check.That(
            result.FirstOffset == there.FirstAt(applied) && result.EndOffset == there.StableAt(applied),
            $"{node} shows topic {topicName} from {result.FirstOffset} to {result.EndOffset} after entry {applied}, "
            + $"where {there.FirstAt(applied)} to {there.StableAt(applied)} is right");

        // The archive omits what was dead when it was written, and the state of a node that is catching up may be older.
        long archivedEnd = there.EndAt(log.Previous);
        long SkipRemoved(long offset, long returned)
        {
            while (there.IsHoleAt(offset, applied)
                || (offset != returned && offset < archivedEnd && IsRemoved(topic, there, offset)))
            {
                offset++;
            }

            return offset;
        }

        long next = Math.Max(from, result.FirstOffset);
        foreach (StoredMessage message in result.Messages)
        {
            next = SkipRemoved(next, message.Offset);
            Check.That(
                message.Offset == next,
                $"{node} gave offset {message.Offset} of topic {topicName} where {next} comes after entry {applied}");
            See(node, topic, partition, message);
            next++;
        }

        Check.That(
            result.NextOffset <= Math.Max(SkipRemoved(next, returned: -1), from) && next <= result.EndOffset,
            $"{node} returned topic {topicName} up to {next} of {result.EndOffset}, but resumes at {result.NextOffset}");
    }

    /// <summary>Reads every message that a node has.</summary>
    public void ReadAll(string node, LogIndex previous, MessageBroker broker)
    {
        model.CheckState(node, broker);
        foreach (TopicMetadata topic in broker.ListTopics())
        {
            StoredMessage[] messages =
                [.. topic.Partitions.SelectMany(each => ReadAll(node, previous, broker, topic.Name, each.Partition))];
            TopicReads.Compare(node, broker, topic.Name, messages);
            for (int partition = 0; previous == LogIndex.Zero && partition < topic.Partitions.Count; partition++)
            {
                ReadKeys(node, broker, topic, partition);
            }
        }
    }

    /// <summary>To be called when every node was read to its end.</summary>
    public void Finish()
    {
        foreach ((ulong number, (ModelTopic topic, int partition, long offset)) in _acknowledged)
        {
            Check.That(
                IsRemoved(topic, topic.Partitions[partition], offset) || _seen.Contains((topic.Number, partition, offset)),
                $"message {number} was acknowledged at {offset} in partition {partition} of topic {topic.Name} and is lost");
        }

        foreach (ulong number in _promised)
        {
            Check.That(model.Messages.WasStored(number), $"message {number} was acknowledged and is lost");
        }

        foreach (ulong number in _denied)
        {
            Check.That(!model.Messages.WasStored(number), $"message {number} was reported as not stored, but it is");
        }

        // A copy that was on its way when its topic was deleted may get into the next one of that name, at any time.
        model.Messages.CheckOrder((number, topic) => _abandoned.Contains(number) || WriteClient.IsOwn(number) || _sent[number] <= topic.Round);
    }

    private List<StoredMessage> ReadAll(string node, LogIndex previous, MessageBroker broker, string topic, int partition)
    {
        var messages = new List<StoredMessage>();
        long next = 0;
        ReadResult result;
        do
        {
            result = broker.Read(topic, partition, next, 1000, 1024 * 1024);
            Read(node, (previous, broker.AppliedIndex), topic, partition, next, result);
            messages.AddRange(result.Messages);
            next = result.NextOffset;
        }
        while (result.Messages.Count > 0);

        Check.That(
            next >= result.EndOffset,
            $"{node} returned topic {topic} up to {next}, but its end is {result.EndOffset}");
        return messages;
    }

    /// <summary>A key's current value is its last message, and an older one never takes the place of a removed one.</summary>
    private void ReadKeys(string node, MessageBroker broker, TopicMetadata topic, int partition)
    {
        LogIndex at = broker.AppliedIndex;
        ModelPartition there = model.Topics.All[topic.Number].Partitions[partition];
        foreach (string key in there.Keys.IsIndexedAt(at) ? there.Keys.All : [])
        {
            long latest = there.Keys.FindLatestAt(key, at);
            long? expected = latest >= there.FirstAt(at) && !there.IsHoleAt(latest, at) ? latest : null;
            var filter = new ReadFilter { Key = Encoding.UTF8.GetBytes(key) };
            var read = new TopicRead
            {
                Topic = topic.Name,
                Partition = partition,
                MessagesMax = 1,
                BytesMax = 1,
                Filter = filter,
            };
            long? found = broker.ReadLast(read, LogPlace.End).Messages is [var message] ? message.Offset : null;
            Check.That(
                found == expected,
                $"{node}: key {key} of {topic.Name}/{partition} is at offset '{found}' after entry {at}, not at '{expected}'");
        }
    }

    private static bool IsRemoved(ModelTopic topic, ModelPartition partition, long offset) =>
        topic.DeletedAt is not null || offset < partition.FirstOffset || partition.IsHole(offset);

    private static void CheckPlace(string who, ModelTopic topic, int partition, long offset, ulong number)
    {
        ModelPartition there = topic.Partitions[partition];
        Check.That(
            there.HasAt(offset, number),
            $"{who} message {number} at offset {offset} of topic {topic.Name}, where {there.NameAt(offset)} is");
    }

    private void See(string node, ModelTopic topic, int partition, StoredMessage message)
    {
        ulong number = NumberOf(message.Open());
        Check.That(_sent.ContainsKey(number) || WriteClient.IsOwn(number), $"{node} gave message {number}, which nobody sent");
        CheckPlace($"{node} gave", topic, partition, message.Offset, number);
        _seen.Add((topic.Number, partition, message.Offset));
    }
}
