using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Jobs.Runs;

// The members whose jobs have changed, and the removal of runs. One entry does a bounded part of each.
internal sealed partial class RunTable
{
    private readonly List<JobStretch> _touched = [];

    /// <summary>Whether the current entry has left anything to update or store.</summary>
    public bool HasChanges => _touched.Count + _changed.Count > 0 || _checksum != _storedChecksum;

    /// <summary>Whether an entry has left members to update, so that any count may be wrong.</summary>
    public bool HasStale => _table.Seek(KeyOf(RunIndex.Stale, 0, long.MinValue)) is not null;

    /// <summary>Notes that the jobs from one up to, but not including, an offset may have changed.</summary>
    public void Touch(long owner, JobId first, long to) =>
        _touched.Add(new JobStretch(owner, JobRows.Pack(first), JobRows.Pack(first with { Offset = to })));

    /// <summary>Leaves the members among the rows of a queue to a later entry, because those rows are dropped.</summary>
    public void Abandon(long owner)
    {
        if (Count > 0 && SeekMember(owner, 0) is not null)
        {
            Postpone(new JobStretch(owner, 0, long.MaxValue));
        }
    }

    /// <summary>Whether an entry of upkeep would change anything at a timestamp.</summary>
    public bool HasUpkeep(long nowUs) =>
        _lastNumber > 0 && (HasStale || _table.Seek(KeyOf(RunIndex.Releasable, 0, long.MinValue)) is not null || ListDue(nowUs).Any());

    /// <summary>Touches the oldest stretches that were postponed, and the runs whose release was.</summary>
    public void Resume(int count)
    {
        foreach ((JobRowKey key, byte[]? value) in _table.List(KeyOf(RunIndex.Stale, 0, long.MinValue)).Take(count))
        {
            var reader = new FieldReader(value);
            _touched.Add(new JobStretch(reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64()));
            Set(key, null);
        }

        foreach ((JobRowKey key, _) in _table.List(KeyOf(RunIndex.Releasable, 0, long.MinValue)).Take(count))
        {
            Put(Find(key.Order, key.Tie)!);
        }
    }

    /// <summary>Takes the touched members. Beyond one for each touch and a budget, it postpones them.</summary>
    public IEnumerable<RunMember> TakeTouched(int budget)
    {
        JobStretch[] stretches = [.. _touched.OrderBy(each => (each.Owner, each.From, each.To))];
        _touched.Clear();
        budget += stretches.Length;
        (long owner, JobRowEntry? next) = (0, null);
        foreach (JobStretch stretch in stretches)
        {
            // Most jobs are not members, so one search covers all stretches before its result.
            if (stretch.Owner != owner || next?.Key.Order < stretch.From)
            {
                (owner, next) = (stretch.Owner, SeekMember(stretch.Owner, stretch.From));
            }

            for (; next is { Key.Order: var position } entry && position < stretch.To; next = SeekMember(owner, position + 1))
            {
                if (budget-- <= 0)
                {
                    Postpone(stretch with { From = position });
                    break;
                }

                if (RunMember.Decode(entry.Value!) is var member && IsLive(member.Root))
                {
                    yield return member;
                }
            }
        }
    }

    /// <summary>The roots whose <see cref="StoredRun.CheckUs"/> has come.</summary>
    public IEnumerable<StoredRun> ListDue(long nowUs) => _table.List(KeyOf(RunIndex.ByCheck, 0, long.MinValue))
        .TakeWhile(entry => entry.Key.Order <= nowUs).Select(entry => Find(entry.Key.Tie, entry.Key.Tie)!);

    /// <summary>Keeps a root until it is twice as old, so that the checks of a run are few.</summary>
    public void Keep(StoredRun root, long nowUs) =>
        Put(root with { CheckUs = nowUs + Math.Max(KeptUsMin, nowUs - root.EndedUs) });

    /// <summary>Removes a root, or as many of its members as the budget allows, and returns what is left of that.</summary>
    public int Remove(StoredRun root, int budget)
    {
        foreach (RunOutcome outcome in (RunOutcome[])[RunOutcome.Done, RunOutcome.Cancelled])
        {
            foreach ((JobRowKey key, _) in _table.List(
                KeyOf(root.Root, RunIndex.ByOutcome + (int)outcome, root.Number, long.MinValue)))
            {
                if (budget-- <= 0)
                {
                    Put(root with { IsRemoved = true });
                    return 0;
                }

                Index(key, -1);
                if (FindAnyMember(key.Order, key.Tie)?.Root == root.Root)
                {
                    Set(KeyOf(RunIndex.Members, key.Order, key.Tie), null);
                }
            }
        }

        foreach ((JobRowKey key, byte[]? value) in _table.List(KeyOf(root.Root, RunIndex.Runs, 0, root.Number + 1)))
        {
            if (budget-- <= 0)
            {
                Put(root with { IsRemoved = true });
                return 0;
            }

            Reindex(StoredRun.Decode(value!), after: null);
            Set(key, null);
        }

        Reindex(root, after: null);
        Set(KeyOf(root.Root, RunIndex.Runs, 0, root.Number), null);
        _table.Drop(-root.Root);
        Count--;
        return budget;
    }

    private JobRowEntry? SeekMember(long owner, long position) => _table.Seek(KeyOf(RunIndex.Members, owner, position));

    private void Postpone(JobStretch stretch) =>
        Set(KeyOf(RunIndex.Stale, 0, ++_lastNumber), Encode(stretch.Owner, stretch.From, stretch.To));
}

/// <summary>The jobs among the rows of an owner, from one packed position up to, but not including, another.</summary>
internal readonly record struct JobStretch(long Owner, long From, long To);
