using System.Text;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Jobs.Runs;

/// <summary>
/// The runs and their members, with their counts and indexes in step. All are in the <see cref="JobRowTable"/>; memory holds only
/// the runs that the current entry has changed. Not thread-safe.
/// </summary>
internal sealed partial class RunTable
{
    /// <summary>A wait can read the outcome of a run for at least this long.</summary>
    public const long KeptUsMin = TimeSpan.MicrosecondsPerHour;

    private static readonly JobRowKey TotalsKey = KeyOf(RunIndex.Totals, 0, 0);

    private readonly JobRowTable _table;
    private readonly Dictionary<long, (StoredRun? Before, StoredRun After)> _changed = [];
    private long _lastNumber;
    private long _checksum;
    private long _storedChecksum;

    /// <summary>Positions without a member, so that the jobs outside of runs are leased without a search for each.</summary>
    private JobStretch _withoutMembers;

    public RunTable(JobRowTable table)
    {
        _table = table;
        if (table.Find(TotalsKey) is { } totals)
        {
            var reader = new FieldReader(totals);
            (_lastNumber, Count, _checksum) = (reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64());
            _storedChecksum = _checksum;
        }
    }

    /// <summary>The number of roots.</summary>
    public long Count { get; private set; }

    /// <summary>Covers every change without reading an entry. It is null before the first run.</summary>
    public DigestHash? Hash => _lastNumber == 0 ? null : DigestHash.Of(_lastNumber, Count, _checksum);

    /// <summary>The runs that the current entry has changed.</summary>
    public IEnumerable<StoredRun> Changed => _changed.Values.Select(each => each.After);

    public StoredRun? Find(long root, long number) =>
        _changed.TryGetValue(number, out var changed) ? changed.After
        : _table.Find(KeyOf(root, RunIndex.Runs, 0, number)) is { } value ? StoredRun.Decode(value)
        : null;

    /// <summary>The runs with an id, newest first.</summary>
    public IEnumerable<StoredRun> Find(string id) =>
        (Count == 0 ? [] : _table.List(KeyOf(RunIndex.ById, HashOf(id), long.MinValue)))
            .Select(entry => Find(entry.Key.Tie, -entry.Key.Order)!).Where(run => run.Id == id && IsLive(run.Root));

    public RunMember? FindMember(long owner, JobId job) =>
        Count > 0 && FindAnyMember(owner, JobRows.Pack(job)) is { } member && IsLive(member.Root) ? member : null;

    /// <summary>
    /// Whether a job is a follow-up whose counts are missing or outdated. They are outdated if it, or another job of its run, has
    /// ended and runs again. While members are left to update, that is not known of any run.
    /// </summary>
    public bool MustWait(long owner, JobId job)
    {
        long position = JobRows.Pack(job);
        if (owner == _withoutMembers.Owner && position >= _withoutMembers.From && position < _withoutMembers.To)
        {
            return false;
        }

        JobRowEntry? next = SeekMember(owner, position);
        _withoutMembers = new JobStretch(owner, position, next?.Key.Order ?? long.MaxValue);
        return next?.Key.Order == position
            && RunMember.Decode(next.Value.Value!) is { IsFollowUp: true } member && IsLive(member.Root)
            && (member.IsHeld || member.Outcome != RunOutcome.Unfinished || member.AwaitedGeneration != FindParent(member)!.Generation
                || HasStale);
    }

    /// <summary>Begins a new <see cref="StoredRun.Generation"/> of each run that contains a member.</summary>
    public void NoteRerun(RunMember member)
    {
        foreach (StoredRun run in ListRunsOf(member))
        {
            Put(run with { Generation = run.Generation + 1 });
        }
    }

    /// <summary>The runs that contain a member, innermost first.</summary>
    public IEnumerable<StoredRun> ListRunsOf(RunMember member)
    {
        for (long number = member.Run; number != 0;)
        {
            StoredRun run = Find(member.Root, number)!;
            yield return run;
            number = run.Parent;
        }
    }

    /// <summary>The run in which a member was started, or null for the first job of a root.</summary>
    public StoredRun? FindParent(RunMember member) => ListRunsOf(member).ElementAtOrDefault(member.IsFirst ? 1 : 0);

    /// <summary>
    /// The members of a run with an outcome, from a queue and position on. The table may change during the enumeration.
    /// </summary>
    public IEnumerable<RunMember> ListMembers(StoredRun run, RunOutcome outcome, long owner = 0, long position = 0) =>
        IsLive(run.Root)
            ? ListMembers(
                KeyOf(run.Root, RunIndex.ByOutcome + (int)outcome, run.Number, owner == 0 ? long.MinValue : owner, position))
            : [];

    public IEnumerable<RunMember> ListHeld(StoredRun run) =>
        ListMembers(KeyOf(run.Root, RunIndex.Held, run.Number, long.MinValue));

    /// <summary>The unfinished runs of a schedule, oldest first.</summary>
    public IEnumerable<StoredRun> ListOpen(string schedule, int topic) => ListRoots(RunIndex.Open, HashOf(schedule, topic));

    public IEnumerable<StoredRun> ListPrefixed(StoredRun principal) =>
        principal.Kind == RunKind.Scheduled ? ListRoots(RunIndex.Prefixed, principal.Number) : [];

    /// <summary>Creates a root, or a run inside another. It has no members yet.</summary>
    public StoredRun Create(
        StoredRun? parent, RunKind kind, string id, string queue, JobId first, long startedUs, long principal = 0)
    {
        long number = ++_lastNumber;
        Count += parent is null ? 1 : 0;
        var run = new StoredRun(parent?.Root ?? number, number, kind, id, queue, first)
        {
            Parent = parent?.Number ?? 0,
            StartedUs = startedUs,
            Principal = principal,
        };
        _changed.Add(number, (null, run));
        return run;
    }

    /// <summary>Adds a member, or replaces one.</summary>
    public void Put(RunMember? before, RunMember after)
    {
        _withoutMembers = default;
        if (before is not null)
        {
            Tally(before, -1);
        }

        // A member of a removed run may still be stored at the position.
        Set(KeyOf(RunIndex.Members, after.Owner, JobRows.Pack(after.Job)), after.Encode());
        if (before is not null && before.Job != after.Job)
        {
            Set(KeyOf(RunIndex.Members, before.Owner, JobRows.Pack(before.Job)), null);
        }

        if (after.IsFirst && Find(after.Root, after.Run) is { } own && own.IsHeld != after.IsHeld)
        {
            // Its descendants begin or cease to wait with it.
            StoredRun parent = Find(after.Root, own.Parent)!;
            Put(parent with { HeldCount = parent.HeldCount + (after.IsHeld ? own.Counts.Unfinished : -own.Counts.Unfinished) });
            Put(own with { IsHeld = after.IsHeld });
        }

        Tally(after, 1);
    }

    /// <summary>Stores the changed runs. Call it at the end of each entry.</summary>
    public void Complete(long timestampUs)
    {
        foreach ((StoredRun? before, StoredRun changed) in _changed.Values)
        {
            long endedUs = changed.Counts.Unfinished > 0 ? 0 : changed.EndedUs > 0 ? changed.EndedUs : timestampUs;
            bool isSettled = changed is { Parent: 0, Counts: { Unfinished: 0, Dead: 0 } };
            StoredRun run = changed with
            {
                EndedUs = endedUs,
                CheckUs = !isSettled ? 0 : changed.CheckUs > 0 ? changed.CheckUs : timestampUs + KeptUsMin,
            };
            Set(KeyOf(run.Root, RunIndex.Runs, 0, run.Number), run.Encode());
            Reindex(before, run);
        }

        _changed.Clear();
        if (_checksum != _storedChecksum)
        {
            _storedChecksum = _checksum;
            _table.Replace(TotalsKey, Encode(_lastNumber, Count, _checksum));
        }
    }

    private static JobRowKey KeyOf(RunIndex index, long scope, long order, long tie = 0) => new(0, (int)index, scope, order, tie);

    /// <summary>The owners of queues' rows are positive.</summary>
    private static JobRowKey KeyOf(long root, RunIndex index, long scope, long order, long tie = 0) =>
        new(-root, (int)index, scope, order, tie);

    private static long HashOf(string text, int topic = 0) =>
        unchecked((long)KeyHash.Of(topic, topic, Encoding.UTF8.GetBytes(text)).High);

    private static byte[] Encode(params long[] numbers) => FieldWriter.Encode((ref writer) =>
    {
        foreach (long number in numbers)
        {
            writer.Write(number);
        }
    });

    private static IEnumerable<JobRowKey> IndexesOf(StoredRun run)
    {
        yield return run.Kind == RunKind.Prefixed
            ? KeyOf(RunIndex.Prefixed, run.Principal, run.Number)
            : KeyOf(RunIndex.ById, HashOf(run.Id), -run.Number, run.Root);
        if (run is { Kind: RunKind.Scheduled, Counts.Unfinished: > 0 })
        {
            yield return KeyOf(RunIndex.Open, HashOf(run.Schedule, run.First.Partition.Topic), run.Number);
        }

        if (run.CanRelease)
        {
            yield return KeyOf(RunIndex.Releasable, 0, run.Root, run.Number);
        }

        if (run.CheckUs > 0)
        {
            yield return KeyOf(RunIndex.ByCheck, 0, run.CheckUs, run.Number);
        }
    }

    private bool IsLive(long root) => Find(root, root) is { IsRemoved: false };

    private RunMember? FindAnyMember(long owner, long position) =>
        _table.Find(KeyOf(RunIndex.Members, owner, position)) is { } value ? RunMember.Decode(value) : null;

    private IEnumerable<RunMember> ListMembers(JobRowKey from) =>
        _table.List(from).Select(entry => FindAnyMember(entry.Key.Order, entry.Key.Tie)!);

    private IEnumerable<StoredRun> ListRoots(RunIndex index, long scope) => Count == 0
        ? []
        : _table.List(KeyOf(index, scope, long.MinValue)).Select(entry => Find(entry.Key.Order, entry.Key.Order)!)
            .Where(run => !run.IsRemoved);

    private void Put(StoredRun run) =>
        _changed[run.Number] =
            (_changed.TryGetValue(run.Number, out var changed) ? changed.Before : Find(run.Root, run.Number), run);

    /// <summary>Adds a member to the counts and lists of every run that contains it, or removes it from them.</summary>
    private void Tally(RunMember member, int sign)
    {
        JobRowKey KeyIn(RunIndex index, StoredRun run) =>
            KeyOf(run.Root, index, run.Number, member.Owner, JobRows.Pack(member.Job));

        if (member.IsHeld)
        {
            Index(KeyIn(RunIndex.Held, FindParent(member)!), sign);
        }

        bool isHeld = member is { IsHeld: true, IsFirst: false };
        foreach (StoredRun run in ListRunsOf(member))
        {
            Index(KeyIn(RunIndex.ByOutcome + (int)member.Outcome, run), sign);
            Put(run with
            {
                Counts = run.Counts.Add(member.Outcome, sign),
                HeldCount = run.HeldCount + (isHeld && member.Outcome == RunOutcome.Unfinished ? sign : 0),
                FormerlyDead = run.FormerlyDead + (member is { WasDead: true, Outcome: not RunOutcome.Dead } ? sign : 0),
            });
            isHeld = run.IsHeld;
        }
    }

    private void Reindex(StoredRun? before, StoredRun? after)
    {
        JobRowKey[] old = before is null ? [] : [.. IndexesOf(before)];
        JobRowKey[] next = after is null ? [] : [.. IndexesOf(after)];
        Array.ForEach([.. old.Except(next)], key => Index(key, -1));
        Array.ForEach([.. next.Except(old)], key => Index(key, 1));
    }

    private void Index(JobRowKey key, int sign)
    {
        Note(key, sign > 0 ? [] : null);
        if (sign > 0)
        {
            _table.Add(key, []);
        }
        else
        {
            _table.Remove(key);
        }
    }

    private void Set(JobRowKey key, byte[]? value)
    {
        Note(key, value);
        _table.Replace(key, value);
    }

    private void Note(JobRowKey key, byte[]? value) =>
        _checksum = DigestHash.Of(_checksum, key.Owner, key.Index, key.Scope, key.Order, key.Tie, value is null ? 0 : 1)
            .AddBytes(value).Value;
}
