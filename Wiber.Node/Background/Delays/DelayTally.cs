using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Wiber.Client.Api;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// Counts the waiting messages by target topic, for quotas and job lists. The delivery job changes it, and any thread reads it.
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

    public void Add(string topic, StoredMessage message)
    {
        Target target = _targets.GetOrAdd(topic, static _ => new Target());
        lock (target.Gate)
        {
            target.Messages.Add(new Waiting(message.Offset, message.Bytes));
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
            }

            target.Bytes = target.Messages.Sum(each => (long)each.Bytes);
            (target.RemovedAtPrune, target.NextPruneMs) = (removed, nowMs + (target.Messages.Count / ChecksPerMs));
            if (target.Messages.Count == 0)
            {
                _targets.TryRemove(topic, out _);
            }
        }
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Waiting(long Offset, int Bytes);

    private sealed record Position(int? Topic, long Offset);

    private sealed class Target
    {
        private static readonly Comparer<Waiting> ByOffset = Comparer<Waiting>.Create(static (x, y) => x.Offset.CompareTo(y.Offset));

        public Lock Gate { get; } = new();

        public List<Waiting> Messages { get; } = [];

        public long Bytes { get; set; }

        public long RemovedAtPrune { get; set; }

        public long NextPruneMs { get; set; } = long.MinValue;

        public long? FindNext(long offset)
        {
            lock (Gate)
            {
                int found = Messages.BinarySearch(new Waiting(offset, 0), ByOffset);
                return found >= 0 ? offset : ~found < Messages.Count ? Messages[~found].Offset : null;
            }
        }
    }
}
