using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>The keys of a compacted partition, and which of its messages compaction must remove.</summary>
internal sealed class ModelKeys(ModelPartition partition)
{
    private readonly List<(string Key, bool IsTombstone)> _messages = [];

    /// <summary>The tombstones before this offset have expired, and the ids of removed messages with them.</summary>
    public long ExpiredBefore { get; private set; }

    /// <summary>Every key that was ever written.</summary>
    public IEnumerable<string> All => _messages.Select(each => each.Key).Distinct();

    public void Append(string key, bool isTombstone) => _messages.Add((key, isTombstone));

    /// <summary>The offset of a key's last committed, stable message as of an entry, even if it was removed; -1 if there is none.</summary>
    public long FindLatestAt(string key, LogIndex index) => FindLatestBefore(partition.StableAt(index)).GetValueOrDefault(key, -1);

    public void Compact(LogIndex index, long compactBefore, long expireBefore)
    {
        Check.That(
            expireBefore == 0 || expireBefore < _messages.Count,
            $"entry {index} expires the last message of a partition, so consumers would never reach its end");
        bool expires = expireBefore > ExpiredBefore;
        ExpiredBefore = Math.Max(ExpiredBefore, expireBefore);
        long stable = partition.StableOffset;
        Dictionary<string, int> latest = FindLatestBefore(stable);
        for (int offset = (int)partition.FirstOffset; offset < stable; offset++)
        {
            (string key, bool isTombstone) = _messages[offset];
            bool isSuperseded = latest.GetValueOrDefault(key, -1) != offset;
            bool isRemoved =
                (isSuperseded && offset < compactBefore) || ((isSuperseded || isTombstone) && expires && offset < expireBefore);
            if (isRemoved && !partition.IsHole(offset))
            {
                partition.Delete(index, offset);
            }
        }
    }

    private Dictionary<string, int> FindLatestBefore(long end)
    {
        var latest = new Dictionary<string, int>();
        foreach (int offset in Enumerable.Range(0, (int)end).Where(offset => !partition.IsAborted(offset)))
        {
            latest[_messages[offset].Key] = offset;
        }

        return latest;
    }
}
