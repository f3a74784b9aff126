using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>The keys of a compacted partition, and which of its messages compaction must remove.</summary>
internal sealed class ModelKeys(ModelPartition partition)
{
    private readonly List<(string Key, bool IsTombstone)> _messages = [];
    private readonly Dictionary<string, int> _latest = [];

    /// <summary>The tombstones before this offset have expired, and the ids of removed messages with them.</summary>
    public long ExpiredBefore { get; private set; }

    /// <summary>Every key that was ever written.</summary>
    public IEnumerable<string> All => _latest.Keys;

    public void Append(string key, bool isTombstone)
    {
        _latest[key] = _messages.Count;
        _messages.Add((key, isTombstone));
    }

    /// <summary>The offset of a key's last message as of an entry, even if it was removed; -1 if there is none.</summary>
    public long FindLatestAt(string key, LogIndex index) =>
        partition.EndAt(index) is > 0 and long end ? _messages.FindLastIndex((int)end - 1, each => each.Key == key) : -1;

    public void Compact(LogIndex index, long compactBefore, long expireBefore)
    {
        Check.That(
            expireBefore == 0 || expireBefore < _messages.Count,
            $"entry {index} expires the last message of a partition, so consumers would never reach its end");
        bool expires = expireBefore > ExpiredBefore;
        ExpiredBefore = Math.Max(ExpiredBefore, expireBefore);
        for (int offset = (int)partition.FirstOffset; offset < _messages.Count; offset++)
        {
            (string key, bool isTombstone) = _messages[offset];
            bool isSuperseded = _latest[key] != offset;
            bool isRemoved =
                (isSuperseded && offset < compactBefore) || ((isSuperseded || isTombstone) && expires && offset < expireBefore);
            if (isRemoved && !partition.IsHole(offset))
            {
                partition.Delete(index, offset);
            }
        }
    }
}
