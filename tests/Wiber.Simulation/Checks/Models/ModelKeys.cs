using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>The keys of a partition, and which of its messages compaction must remove.</summary>
internal sealed class ModelKeys(ModelPartition partition)
{
    private readonly List<(string Key, bool IsTombstone)> _messages = [];
    private readonly HashSet<long> _deletedUnindexed = [];
    private readonly Timeline<bool> _isIndexed = new(false);
    private UnindexedTail? _tail = new(0);
    private bool _isEnabled;

    public bool IsIndexed => _isIndexed.Current;

    /// <summary>The tombstones before this offset have expired, and the ids of removed messages with them.</summary>
    public long ExpiredBefore { get; private set; }

    /// <summary>Every key that was ever written.</summary>
    public IEnumerable<string> All => _messages.Select(each => each.Key).Distinct();

    public bool IsIndexedAt(LogIndex index) => _isIndexed.At(index);

    public void SetEnabled(LogIndex index, bool isEnabled)
    {
        if (isEnabled != _isEnabled)
        {
            long from = Math.Max(_tail?.From ?? partition.EndOffset, partition.FirstOffset);
            _isEnabled = isEnabled;
            _tail = isEnabled && from == partition.EndOffset ? null : new UnindexedTail(from);
            _isIndexed.Set(index, _tail is null);
        }
    }

    /// <summary>Runs are too short to reach the limits of <see cref="UnindexedTail"/>.</summary>
    public void Apply(LogIndex index, IndexKeys chunk)
    {
        if (_isEnabled && _tail is { } tail && tail.From == chunk.From && chunk.To <= tail.HeldFrom)
        {
            long heldFrom = Math.Min(tail.HeldFrom, partition.EndOffset);
            _tail = chunk.To == heldFrom ? null : new UnindexedTail(chunk.To, heldFrom);
            _isIndexed.Set(index, _tail is null);
        }
    }

    /// <summary>A message that is deleted before it is indexed supersedes nothing.</summary>
    public void NoteDeleted(long offset)
    {
        if (offset >= _tail?.From)
        {
            _deletedUnindexed.Add(offset);
        }
    }

    public void Append(string key, bool isTombstone) => _messages.Add((key, isTombstone));

    /// <summary>The offset of a key's last committed, stable message as of an entry, even if it was removed; -1 if there is none.</summary>
    public long FindLatestAt(string key, LogIndex index) => FindLatestBefore(partition.StableAt(index)).GetValueOrDefault(key, -1);

    /// <summary>The offset of a key's value, even if it is not stable yet; null if its last message is a tombstone or is removed.</summary>
    public long? FindValue(string key)
    {
        int last = _messages.Count - 1;
        while (last >= 0 && (_messages[last].Key != key || partition.IsAborted(last)))
        {
            last--;
        }

        return last < partition.FirstOffset || partition.IsHole(last) || _messages[last].IsTombstone ? null : last;
    }

    /// <summary>Whether the message at an offset replaced the expected one, or a key without a value.</summary>
    public bool Follows(long offset, long expectedOffset)
    {
        int previous = FindLatestBefore(offset).GetValueOrDefault(_messages[(int)offset].Key, -1);
        return previous == expectedOffset
            || (expectedOffset < 0 && (previous < partition.FirstOffset || partition.IsHole(previous) || _messages[previous].IsTombstone));
    }

    /// <summary>Whether the next message of a key may expect this offset.</summary>
    public bool Matches(string key, long expectedOffset)
    {
        int last = FindLatestBefore(partition.EndOffset).GetValueOrDefault(key, -1);
        bool isRetained = last >= partition.FirstOffset && !partition.IsHole(last);
        return !partition.IsUndecided(last)
            && (expectedOffset < 0 ? !isRetained || _messages[last].IsTombstone : isRetained && last == expectedOffset);
    }

    public void Compact(LogIndex index, long compactBefore, long expireBefore)
    {
        if (!IsIndexed)
        {
            return;
        }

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
        foreach (int offset in Enumerable.Range(0, (int)end).Where(each => !partition.IsAborted(each) && !_deletedUnindexed.Contains(each)))
        {
            latest[_messages[offset].Key] = offset;
        }

        return latest;
    }
}
