using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>
/// The byte position and <see cref="EntryTag"/> of every entry in a segment. It needs no lock: one thread adds entries before it
/// publishes the <see cref="LogView"/> that contains them, and the entries of a segment are never replaced.
/// </summary>
/// <param name="first">The first entry of the segment.</param>
internal sealed class PositionTable(LogIndex first)
{
    private const int InitialCapacity = 64;

    private volatile int[] _positions = [];
    private volatile uint[] _tags = [];

    /// <summary>Records an entry. Entries are added in order.</summary>
    public void Add(LogIndex index, long position, uint tag)
    {
        int slot = SlotOf(index);
        if (slot == _positions.Length)
        {
            _positions = Grow(_positions);
            _tags = Grow(_tags);
        }

        _positions[slot] = checked((int)position);
        _tags[slot] = tag;
    }

    public long PositionOf(LogIndex index) => _positions[SlotOf(index)];

    public uint TagOf(LogIndex index) => _tags[SlotOf(index)];

    /// <summary>The first selected entry between two entries, both included; null if there is none.</summary>
    public LogIndex? Find(LogIndex from, LogIndex to, TagRange tags)
    {
        ReadOnlySpan<uint> candidates = _tags.AsSpan(SlotOf(from)..(SlotOf(to) + 1));
        int found = tags.Contains(candidates[0]) ? 0 : candidates.IndexOfAnyInRange(tags.Low, tags.High);
        return found < 0 ? null : from + (ulong)found;
    }

    private static T[] Grow<T>(T[] items)
    {
        var grown = new T[Math.Max(InitialCapacity, 2 * items.Length)];
        items.CopyTo(grown, 0);
        return grown;
    }

    private int SlotOf(LogIndex index) => checked((int)(index - first));
}
