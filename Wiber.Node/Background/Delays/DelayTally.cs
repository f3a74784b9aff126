using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Wiber.Client.Api;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Delays;

/// <summary>Counts the waiting messages by target topic, for quotas. The delivery job changes it, and any thread reads it.</summary>
internal sealed class DelayTally
{
    /// <summary>A topic's messages are checked this slowly, which keeps pruning near 1 % of a core for each large topic.</summary>
    private const int ChecksPerMs = 200;

    private const int PruneIntervalMs = 100;

    private readonly ConcurrentDictionary<string, Target> _targets = new();
    private long _nextPruneMs = long.MinValue;

    public (long Count, long Bytes) Measure(string topic) =>
        _targets.TryGetValue(topic, out Target? target) ? (target.Messages.Count, target.Bytes) : default;

    public void Add(string topic, StoredMessage message)
    {
        Target target = _targets.GetOrAdd(topic, static _ => new Target());
        target.Messages.Add(new Waiting(message.Offset, message.Bytes));
        target.Bytes += message.Bytes;
    }

    public void Clear() => _targets.Clear();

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
            target.Messages.RemoveAll(each => each.Offset < partition.FirstOffset
                || each.Offset != (next = each.Offset > next ? broker.FindWaiting(each.Offset) : next));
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

    private sealed class Target
    {
        public List<Waiting> Messages { get; } = [];

        public long Bytes { get; set; }

        public long RemovedAtPrune { get; set; }

        public long NextPruneMs { get; set; } = long.MinValue;
    }
}
