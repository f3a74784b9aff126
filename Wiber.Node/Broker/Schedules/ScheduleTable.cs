using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Schedules;

/// <summary>The schedules, by name and by next occurrence. The applying thread changes them, and any thread can read them.</summary>
internal sealed class ScheduleTable
{
    public const int SchedulesMax = 10_000;

    private static readonly Comparer<StoredSchedule> ByNextRun = Comparer<StoredSchedule>.Create((left, right) =>
        left.NextUs == right.NextUs ? string.CompareOrdinal(left.Name, right.Name) : left.NextUs.CompareTo(right.NextUs));

    private readonly Lock _gate = new();
    private readonly Dictionary<string, StoredSchedule> _byName;
    private readonly SortedSet<StoredSchedule> _active;
    private readonly HashSet<string> _changed = [];
    private Dictionary<string, int>? _countsByOwner;

    public ScheduleTable(IReadOnlyList<StoredSchedule> stored)
    {
        _byName = stored.ToDictionary(schedule => schedule.Name);
        _active = new SortedSet<StoredSchedule>(stored.Where(schedule => schedule.IsActive), ByNextRun);
    }

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _byName.Count;
            }
        }
    }

    /// <summary>The earliest next occurrence; null if no schedule is active.</summary>
    public long? NextDueUs
    {
        get
        {
            lock (_gate)
            {
                return _active.Min?.NextUs;
            }
        }
    }

    public StoredSchedule? Find(string name)
    {
        lock (_gate)
        {
            return _byName.GetValueOrDefault(name);
        }
    }

    /// <summary>Finds one of the last runs of a schedule by its message id.</summary>
    public RecentRun? FindRecent(string id) =>
        Find(id.Split('@')[0])?.RecentRuns.Where(run => run.Id == id).Cast<RecentRun?>().FirstOrDefault();

    public IReadOnlyDictionary<string, int> CountByOwner()
    {
        lock (_gate)
        {
            return _countsByOwner ??= _byName.Values.CountBy(schedule => schedule.Definition.Owner).ToDictionary();
        }
    }

    public StoredSchedule[] ToArray()
    {
        lock (_gate)
        {
            return [.. _byName.Values];
        }
    }

    /// <summary>Returns the schedules that are due, the most overdue first.</summary>
    public StoredSchedule[] FindDue(CalendarTime now)
    {
        lock (_gate)
        {
            return [.. _active.TakeWhile(schedule => schedule.Next <= now)];
        }
    }

    /// <summary>Returns the schedules that are late, ahead or skipping, or that the cluster has paused.</summary>
    public StoredSchedule[] FindBlocked(CalendarTime now, IReadOnlySet<StoredSchedule> ahead, IReadOnlyDictionary<string, long> skipping)
    {
        lock (_gate)
        {
            return
            [
                .. _byName.Values.Where(each => each.IsActive
                    ? each.IsLate(now) || ahead.Contains(each) || skipping.ContainsKey(each.Name)
                    : each.State != ScheduleState.Paused),
            ];
        }
    }

    /// <summary>Stores a schedule, or removes it if it is null.</summary>
    public void Set(string name, StoredSchedule? schedule)
    {
        lock (_gate)
        {
            _countsByOwner = Find(name)?.Definition.Owner == schedule?.Definition.Owner ? _countsByOwner : null;
            if (_byName.Remove(name, out StoredSchedule? old))
            {
                _active.Remove(old);
            }

            if (schedule is not null)
            {
                _byName.Add(name, schedule);
            }

            if (schedule is { IsActive: true })
            {
                _active.Add(schedule);
            }
        }

        _changed.Add(name);
    }

    /// <summary>Pauses the selected schedules. The new version also rejects their runs and resumptions that are in flight.</summary>
    public void Pause(Func<ScheduleDefinition, bool> isSelected, ScheduleState reason, LogIndex index)
    {
        foreach (StoredSchedule schedule in ToArray().Where(each => isSelected(each.Definition)))
        {
            Set(schedule.Name, schedule with { Version = index, State = schedule.IsActive ? reason : schedule.State });
        }
    }

    /// <summary>Takes the changes since the last checkpoint.</summary>
    public ScheduleRow[] Freeze()
    {
        ScheduleRow[] rows = [.. _changed.Select(name => new ScheduleRow(name, Find(name)))];
        _changed.Clear();
        return rows;
    }

    public long CountDigestRows() => ToArray().Sum(schedule => 1L + (schedule.Definition.Batch.Length / DigestSlice.BytesPerRow));

    public DigestHash Hash(DigestSlice slice) => DigestHash.Sum(
        ToArray().Where(schedule => slice.Contains(DigestHash.Of().Add(schedule.Name).Value)),
        schedule => DigestHash.Of().AddBytes(schedule.Encode()));
}
