using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Topics;

/// <summary>The topics by name and by number. One thread changes, any thread looks up.</summary>
/// <param name="nextNumber">The number of the topic that is made next.</param>
internal sealed class TopicTable(int nextNumber)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, TopicState> _byName = new(StringComparer.Ordinal);
    private readonly Dictionary<int, TopicState> _byNumber = [];
    private readonly SortedList<int, TopicState> _inOrder = [];

    /// <summary>Numbers are never used again, so that nothing of a deleted topic is taken for that of another.</summary>
    public int NextNumber { get; private set; } = nextNumber;

    /// <summary>Partitions of all topics. For the applying thread.</summary>
    public int PartitionCount { get; private set; }

    /// <summary>Single messages that were deleted and still leave a hole, of all topics. For the applying thread.</summary>
    public int HoleCount { get; set; }

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _byNumber.Count;
            }
        }
    }

    public TopicState? Find(string name)
    {
        lock (_gate)
        {
            return _byName.GetValueOrDefault(name);
        }
    }

    /// <summary>Looks up a name as it stands in a batch, without making a string of it.</summary>
    public TopicState? Find(ReadOnlySpan<byte> name)
    {
        Span<char> text = stackalloc char[MessageBatchLimits.TopicCharsMax];
        int chars = Encoding.ASCII.GetChars(name, text);
        lock (_gate)
        {
            _byName.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text[..chars], out TopicState? topic);
            return topic;
        }
    }

    /// <summary>The topic of a number, or nothing if it was deleted.</summary>
    public TopicState? Find(int number)
    {
        lock (_gate)
        {
            return _byNumber.GetValueOrDefault(number);
        }
    }

    /// <summary>Makes a topic. There must be none of that name.</summary>
    public TopicState Create(string name, TopicConfig config, LogIndex createdAt)
    {
        var topic = new TopicState(NextNumber, name, config, createdAt);
        NextNumber = checked(NextNumber + 1);
        Add(topic);
        return topic;
    }

    /// <summary>Changes what was decided about a topic; gives the partitions that were added.</summary>
    public IReadOnlyList<PartitionState> Alter(TopicState topic, TopicConfig config, LogIndex entry)
    {
        IReadOnlyList<PartitionState> added = topic.Alter(config, entry);
        PartitionCount += added.Count;
        return added;
    }

    public void Delete(TopicState topic)
    {
        PartitionCount -= topic.Partitions.Count;
        HoleCount -= topic.Partitions.Sum(partition => partition.HoleCount);
        lock (_gate)
        {
            _byName.Remove(topic.Name);
            _byNumber.Remove(topic.Number);
            _inOrder.Remove(topic.Number);
        }
    }

    /// <summary>The topics in the order in which they were made.</summary>
    public TopicState[] ToArray()
    {
        lock (_gate)
        {
            return [.. _inOrder.Values];
        }
    }

    /// <summary>Puts a stored topic back in place.</summary>
    internal void Add(TopicState topic)
    {
        Invariant.Require(topic.Number < NextNumber);
        PartitionCount += topic.Partitions.Count;
        lock (_gate)
        {
            _byName.Add(topic.Name, topic);
            _byNumber.Add(topic.Number, topic);
            _inOrder.Add(topic.Number, topic);
        }
    }
}

/// <summary>A topic and its partitions. The applying thread changes it, any thread asks.</summary>
internal sealed class TopicState
{
    // Replaced as a whole, so that readers need no lock.
    private volatile PartitionState[] _partitions;
    private volatile TopicConfig _config;

    /// <summary>Makes a new topic.</summary>
    /// <param name="number">Its number.</param>
    /// <param name="name">Its name.</param>
    /// <param name="config">What was decided about it.</param>
    /// <param name="createdAt">The entry that makes it.</param>
    public TopicState(int number, string name, TopicConfig config, LogIndex createdAt)
        : this(new TopicRow(number, name, config, LogIndex.Zero)) => _partitions = Extend([], config.Partitions, createdAt);

    private TopicState(TopicRow row)
    {
        Number = row.Topic;
        Name = row.Name;
        PartitionsAddedAt = row.PartitionsAddedAt;
        _config = row.Config;
        _partitions = [];
    }

    /// <summary>Topics are numbered from 0 in the order in which they were made; no number is used twice.</summary>
    public int Number { get; }

    public string Name { get; }

    public TopicConfig Config => _config;

    /// <summary>The last entry that added partitions to those it was made with; 0 if none did. For the applying thread.</summary>
    public LogIndex PartitionsAddedAt { get; private set; }

    /// <summary>The changes that this topic was noted in. For the applying thread.</summary>
    public ChangesId? NotedIn { get; set; }

    public IReadOnlyList<PartitionState> Partitions => _partitions;

    public PartitionState? FindPartition(int partition)
    {
        PartitionState[] partitions = _partitions;
        return (uint)partition < (uint)partitions.Length ? partitions[partition] : null;
    }

    /// <summary>Changes what was decided about the topic; makes the partitions that come with it.</summary>
    /// <param name="config">With at least as many partitions as there are.</param>
    /// <param name="entry">The entry that says so.</param>
    /// <returns>The new partitions.</returns>
    public IReadOnlyList<PartitionState> Alter(TopicConfig config, LogIndex entry)
    {
        int before = _partitions.Length;
        Invariant.Require(config.Partitions >= before);

        // Another hash moves keys as more partitions do, so a retry may have been stored in another partition.
        PartitionsAddedAt = config.Partitions > before || config.KeyHash != _config.KeyHash ? entry : PartitionsAddedAt;
        _config = config;
        if (config.Partitions > before)
        {
            _partitions = Extend(_partitions, config.Partitions, entry);
        }

        return _partitions[before..];
    }

    /// <summary>The topic as it is to be stored; its partitions have rows of their own.</summary>
    public TopicRow ToRow() => new(Number, Name, Config, PartitionsAddedAt);

    public TopicMetadata Describe() =>
        new(Number, Name, Config, Array.ConvertAll(_partitions, static partition => partition.Describe()));

    /// <summary>Puts a stored topic back in place.</summary>
    /// <param name="row">The topic.</param>
    /// <param name="partitions">All of its partitions.</param>
    internal static TopicState Restore(TopicRow row, IEnumerable<PartitionRow> partitions)
    {
        var topic = new TopicState(row);
        topic._partitions =
        [
            .. partitions.OrderBy(partition => partition.Partition).Select(partition => new PartitionState(row.Name, partition)),
        ];
        Invariant.Require(topic._partitions.Length == row.Config.Partitions);
        return topic;
    }

    private PartitionState[] Extend(PartitionState[] partitions, int count, LogIndex createdAt)
    {
        var extended = new PartitionState[count];
        partitions.CopyTo(extended, 0);
        for (int partition = partitions.Length; partition < count; partition++)
        {
            extended[partition] = new PartitionState(Name, PartitionRow.Empty(Number, partition, createdAt));
        }

        return extended;
    }
}
