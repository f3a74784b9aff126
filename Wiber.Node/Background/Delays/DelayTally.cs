using System.Collections.Concurrent;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// Indexes the waiting messages by target topic and id, for <see cref="DelayedWork"/>. The delivery job changes it, and any thread
/// reads it.
/// </summary>
internal sealed class DelayTally
{
    /// <summary>A topic's messages are checked this slowly, which keeps pruning near 1 % of a core for each large topic.</summary>
    private const int ChecksPerMs = 200;

    private const int PruneIntervalMs = 100;

    private readonly ConcurrentDictionary<string, Target> _targets = new();
    private volatile Position _counted = new(null, 0);
    private long _nextPruneMs = long.MinValue;

    public (long Count, long Bytes) Measure(string topic) =>
        _targets.TryGetValue(topic, out Target? target) ? (target.Messages.Count, target.Bytes) : default;

    /// <summary>Returns the first offset, at or after one, that can have a message for a topic. It may not be counted yet.</summary>
    /// <param name="topic">The target topic.</param>
    /// <param name="waitingTopic">The number of the topic of delayed messages.</param>
    /// <param name="offset">The start of the search.</param>
    public long SkipOthers(string topic, int waitingTopic, long offset)
    {
        // Read first, because the messages before it are then in their lists.
        Position counted = _counted;
        return counted.Topic != waitingTopic
            ? offset
            : _targets.GetValueOrDefault(topic)?.FindNext(offset) ?? Math.Max(offset, counted.Offset);
    }

    /// <summary>The first offset that may not be counted yet.</summary>
    public long FindUncounted(int waitingTopic) => _counted is var (topic, offset) && topic == waitingTopic ? offset : 0;

    /// <summary>The offsets of the counted messages for a topic that can have one of some ids.</summary>
    public long[] FindOffsets(string topic, IEnumerable<string> ids) =>
        _targets.GetValueOrDefault(topic)?.FindOffsets([.. ids.Select(HashOf)]) ?? [];

    public void Add(PlannedDelivery planned, StoredMessage message)
    {
        Target target = _targets.GetOrAdd(planned.Topic, static _ => new Target());
        int idHash = HashOf(planned.Id);
        lock (target.Gate)
        {
            target.Messages.Add(new Waiting(message.Offset, message.Bytes, idHash));
            target.IdHashes.Add(idHash);
        }

        target.Bytes += message.Bytes;
    }

    /// <summary>Records that all messages before an offset were added.</summary>
    public void NoteCounted(int waitingTopic, long offset) => _counted = new Position(waitingTopic, offset);

    public void Clear()
    {
        _counted = new Position(null, 0);
        _targets.Clear();
    }

    /// <summary>Drops the messages that were delivered or canceled.</summary>
    public void Prune(MessageBroker broker, long nowMs)
    {
        if (nowMs < _nextPruneMs || broker.FindTopic(PlannedDelivery.WaitingTopic)?.Partitions[0] is not { } partition)
        {
            return;
        }

        _nextPruneMs = nowMs + PruneIntervalMs;
        long removed = partition.EndOffset - partition.MessageCount;
        foreach ((string topic, Target target) in _targets)
        {
            if (target.RemovedAtPrune == removed || nowMs < target.NextPruneMs)
            {
                continue;
            }

            long next = partition.FirstOffset - 1;
            lock (target.Gate)
            {
                target.Messages.RemoveAll(each => each.Offset < partition.FirstOffset
                    || each.Offset != (next = each.Offset > next ? broker.FindWaiting(each.Offset) : next));
                target.IdHashes.Clear();
                target.Messages.ForEach(each => target.IdHashes.Add(each.IdHash));
            }

            target.Bytes = target.Messages.Sum(each => (long)each.Bytes);
            (target.RemovedAtPrune, target.NextPruneMs) = (removed, nowMs + (target.Messages.Count / ChecksPerMs));
            if (target.Messages.Count == 0)
            {
                _targets.TryRemove(topic, out _);
            }
        }
    }

    /// <summary>It is 0 only without an id.</summary>
    private static int HashOf(string? id) => id is null ? 0 : id.GetHashCode(StringComparison.Ordinal) | 1;

    private readonly record struct Waiting(long Offset, int Bytes, int IdHash);

    private sealed record Position(int? Topic, long Offset);

    private sealed class Target
    {
        private static readonly Comparer<Waiting> ByOffset = Comparer<Waiting>.Create(static (x, y) => x.Offset.CompareTo(y.Offset));

        public Lock Gate { get; } = new();

        public List<Waiting> Messages { get; } = [];

        /// <summary>Spares a new id, which is the usual one, the search through all messages.</summary>
        public HashSet<int> IdHashes { get; } = [];

        public long Bytes { get; set; }

        public long RemovedAtPrune { get; set; }

        public long NextPruneMs { get; set; } = long.MinValue;

        public long[] FindOffsets(HashSet<int> idHashes)
        {
            lock (Gate)
            {
                return IdHashes.Overlaps(idHashes)
                    ? [.. Messages.Where(each => idHashes.Contains(each.IdHash)).Select(each => each.Offset)]
                    : [];
            }
        }

        public long? FindNext(long offset)
        {
            lock (Gate)
            {
                int found = Messages.BinarySearch(new Waiting(offset, 0, 0), ByOffset);
                return found >= 0 ? offset : ~found < Messages.Count ? Messages[~found].Offset : null;
            }
        }
    }
}
