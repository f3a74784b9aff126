using Wiber.Node.Broker.Jobs.Runs;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Jobs.Rows;

/// <summary>
/// The ordered table of all queues' <see cref="JobRows"/>, and of the <see cref="RunTable"/>. It is in the state store, and only
/// the changes since the last written checkpoint are in memory. An entry that is added and removed between two checkpoints never
/// reaches the store. Not thread-safe.
/// </summary>
/// <param name="seekStored">See <see cref="IBrokerStore.SeekJobRow"/>.</param>
internal sealed class JobRowTable(Func<JobRowKey, JobRowEntry?> seekStored)
{
    /// <summary>Its value is the last owner number. Each owner's summary follows it in the same scope.</summary>
    private static readonly JobRowKey LastOwnerKey = default;

    private static readonly Comparer<Change> ByKey = Comparer<Change>.Create(static (x, y) => JobRowKey.Compare(x.Key, y.Key));

    /// <summary>By scope, a key before which all entries are removed. Jobs leave at the front, so a search would visit them all.</summary>
    private readonly Dictionary<JobRowKey, JobRowKey> _floors = [];

    private readonly HashSet<JobRows> _changedOwners = [];
    private SortedSet<Change> _current = new(ByKey);
    private SortedSet<Change>? _writing;
    private List<long> _dropped = [];

    /// <summary>The entries that the next checkpoint writes.</summary>
    public int ChangeCount => _current.Count;

    /// <summary>Reads the summary of each owner.</summary>
    public JobRows[] Load() => [.. List(LastOwnerKey.Next).Select(entry => JobRows.Decode(this, entry.Key.Order, entry.Value!))];

    public JobRows Create(string group, int topic)
    {
        long owner = (Find(LastOwnerKey) is { } last ? new FieldReader(last).ReadInt64() : 0) + 1;
        Put(LastOwnerKey, FieldWriter.Encode((ref writer) => writer.Write(owner)), isNew: false);
        var rows = new JobRows(this, owner, group, topic);
        NoteChanged(rows);
        return rows;
    }

    /// <summary>Removes all entries of an owner in constant time.</summary>
    public void Drop(JobRows rows)
    {
        _changedOwners.Remove(rows);
        Drop(rows.Owner);
        Remove(SummaryKeyOf(rows));
    }

    /// <summary>The owner's entries must not be read or changed again.</summary>
    public void Drop(long owner) => _dropped.Add(owner);

    public void NoteChanged(JobRows rows) => _changedOwners.Add(rows);

    public byte[]? Find(JobRowKey key) =>
        _current.TryGetValue(new Change(key), out Change change) || _writing?.TryGetValue(new Change(key), out change) == true
            ? change.Value
            : seekStored(key) is { } stored && stored.Key == key ? stored.Value : null;

    /// <summary>The first entry at or after a key in its scope, or null.</summary>
    public JobRowEntry? Seek(JobRowKey from)
    {
        JobRowKey floor = _floors.GetValueOrDefault(from.First, from.First);
        bool isAtFront = JobRowKey.Compare(from, floor) <= 0;
        JobRowEntry? found = SeekAny(isAtFront ? floor : from);
        while (found is { Value: null, Key.Next: var next })
        {
            if (isAtFront)
            {
                _floors[from.First] = next;
            }

            found = SeekAny(next);
        }

        return found;
    }

    /// <summary>The entries from a key to the end of its scope. The table may change during the enumeration.</summary>
    public IEnumerable<JobRowEntry> List(JobRowKey from)
    {
        for (JobRowEntry? found = Seek(from); found is { } entry; found = Seek(entry.Key.Next))
        {
            yield return entry;
        }
    }

    /// <summary>Adds an entry that does not exist.</summary>
    public void Add(JobRowKey key, byte[] value) => Put(key, value, isNew: true);

    public void Remove(JobRowKey key) => Replace(key, value: null);

    /// <summary>Sets or removes an entry that may exist.</summary>
    public void Replace(JobRowKey key, byte[]? value) => Put(key, value, isNew: false);

    /// <summary>Takes the changes for a checkpoint. They stay readable until <see cref="Written"/>.</summary>
    public JobRowDelta Freeze()
    {
        foreach (JobRows rows in _changedOwners)
        {
            Put(SummaryKeyOf(rows), rows.Encode(), isNew: false);
        }

        _changedOwners.Clear();
        var delta = new JobRowDelta([.. _current.Select(change => new JobRowEntry(change.Key, change.Value))], _dropped);
        (_writing, _current, _dropped) = (_current, new SortedSet<Change>(ByKey), []);
        return delta;
    }

    public void Written()
    {
        _writing = null;
        _floors.Clear();
    }

    private static JobRowKey SummaryKeyOf(JobRows rows) => LastOwnerKey with { Order = rows.Owner };

    /// <summary>Of two entries with the same key, the change is newer.</summary>
    private static JobRowEntry? Min(JobRowEntry? older, SortedSet<Change>? changes, JobRowKey from) =>
        changes is { Count: > 0 }
            && changes.GetViewBetween(new Change(from), new Change(older?.Key ?? from.Last)).Min is { IsSet: true } first
            ? new JobRowEntry(first.Key, first.Value)
            : older;

    /// <summary>Includes removed entries.</summary>
    private JobRowEntry? SeekAny(JobRowKey from) => Min(Min(seekStored(from), _writing, from), _current, from);

    private void Put(JobRowKey key, byte[]? value, bool isNew)
    {
        if (_current.TryGetValue(new Change(key), out Change before))
        {
            _current.Remove(before);
            isNew = before.IsNew;
        }

        if (value is not null || !isNew)
        {
            _current.Add(new Change(key, value, isNew, IsSet: true));
        }

        if (value is not null && _floors.TryGetValue(key.First, out JobRowKey floor) && JobRowKey.Compare(key, floor) < 0)
        {
            _floors[key.First] = key;
        }
    }

    /// <param name="Key">The entry's key.</param>
    /// <param name="Value">Null if the entry is removed.</param>
    /// <param name="IsNew">Whether no checkpoint has the entry.</param>
    /// <param name="IsSet">False for the minimum of an empty view.</param>
    private readonly record struct Change(JobRowKey Key, byte[]? Value = null, bool IsNew = false, bool IsSet = false);
}
