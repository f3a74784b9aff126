using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Jobs.Rows;

/// <summary>
/// The rows of a queue's jobs in one topic: those that wait for a time, a key or a person, and those that ended without success.
/// Rows and indexes are in the <see cref="JobRowTable"/>. Memory holds only their counts, which spare most searches.
/// </summary>
internal sealed partial class JobRows(JobRowTable table, long owner, string group, int topic)
{
    /// <summary>An index entry has a job's partition and offset in one number.</summary>
    private const int OffsetBits = 48;

    /// <summary>The size of each list's scopes, and the <see cref="JobMark"/>s. Zeros are omitted.</summary>
    private readonly Dictionary<(int Index, long Scope), long> _numbers = [];

    private readonly long[] _totals = new long[(int)JobList.ByEnd + 1];
    private long _checksum;

    /// <summary>The delayed jobs that wait for a run. No summary has their number, so it is counted when it is first needed.</summary>
    private long? _heldCount;

    public static JobList[] Unfinished { get; } = [JobList.Waiting, JobList.Retrying, JobList.Postponed, JobList.Delayed];

    /// <summary>The lists whose rows are of one job each.</summary>
    public static JobList[] OfOneJob { get; } = [.. Unfinished, JobList.Dead, JobList.Cancelled, JobList.Finished];

    public static JobList[] All { get; } = [.. OfOneJob, JobList.Outcomes];

    public long Owner => owner;

    public string Group => group;

    public int Topic => topic;

    /// <summary>Covers every entry without reading one.</summary>
    public DigestHash Hash =>
        DigestHash.Of(owner, topic, _checksum)
            .Add(DigestHash.Sum(_numbers, each => DigestHash.Of(each.Key.Index, each.Key.Scope, each.Value)));

    public long this[JobMark mark, long scope]
    {
        get => _numbers.GetValueOrDefault(((int)mark, scope));
        set => Adjust((int)mark, scope, value - this[mark, scope]);
    }

    public static long ScopeOf(TopicPartition partition) => ((long)partition.Topic << 32) | (uint)partition.Partition;

    public static long Pack(JobId id) => ((long)id.Partition.Partition << OffsetBits) | id.Offset;

    public static TopicPartition PartitionOf(long scope) => new((int)(scope >> 32), (int)scope);

    public static JobRows Decode(JobRowTable table, long owner, byte[] summary)
    {
        var reader = new FieldReader(summary);
        var rows = new JobRows(table, owner, reader.ReadText(), reader.ReadInt32()) { _checksum = reader.ReadInt64() };
        while (reader.RemainingBytes > 0)
        {
            rows.Tally(reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt64());
        }

        Invariant.Require(reader.IsWhole);
        return rows;
    }

    public byte[] Encode() => FieldWriter.Encode((ref writer) =>
    {
        writer.Write(group);
        writer.Write(topic);
        writer.Write(_checksum);
        foreach (((int index, long scope), long value) in _numbers.OrderBy(each => each.Key))
        {
            writer.Write(index);
            writer.Write(scope);
            writer.Write(value);
        }
    });

    public long Count(JobList list) => _totals[(int)list];

    public long Count(JobList list, long scope) => _numbers.GetValueOrDefault(((int)list, scope));

    /// <summary>Counts the delayed jobs that wait for a time, and not for a run.</summary>
    public long CountTimed() => Count(JobList.Delayed) - (_heldCount ??= List(JobList.ByDelay, from: JobSpan.HeldUs).LongCount());

    /// <summary>The scopes in which a list has entries, in ascending order.</summary>
    public long[] ListScopes(JobList list) =>
        Count(list) == 0 ? [] : [.. _numbers.Keys.Where(key => key.Index == (int)list).Select(key => key.Scope).Order()];

    /// <summary>The scopes in which a mark is not 0, in ascending order.</summary>
    public IEnumerable<long> ListScopes(JobMark mark) =>
        _numbers.Keys.Where(key => key.Index == (int)mark).Select(key => key.Scope).Order();

    public IEnumerable<TopicPartition> ListPartitions(JobList list) =>
        ListScopes(list).Select(scope => new TopicPartition(topic, (int)scope));

    /// <summary>The row that covers a job, or null.</summary>
    public JobSpan? Find(JobId id)
    {
        int partition = id.Partition.Partition;
        foreach (JobList list in OfOneJob)
        {
            if (Count(list, partition) > 0 && table.Find(KeyOf(list, partition, id.Offset)) is { } value)
            {
                return JobSpan.Decode(id.Partition, value);
            }
        }

        return Seek(JobList.Outcomes, id) is { } outcome && outcome.Id.Offset <= id.Offset ? outcome : null;
    }

    /// <summary>The rows of some lists that end after an offset of a partition, in order.</summary>
    public IEnumerable<JobSpan> List(JobId start, params JobList[] lists)
    {
        JobSpan?[] heads = Array.ConvertAll(lists, list => Seek(list, start));
        while (heads.Index().MinBy(head => head.Item?.End ?? long.MaxValue) is (int i, { } row))
        {
            yield return row;
            heads[i] = Seek(lists[i], start with { Offset = row.End });
        }
    }

    /// <summary>The entries of an index within a range of values, in order. The rows may change during the enumeration.</summary>
    public IEnumerable<(long Order, JobId Id)> List(
        JobList index, long scope = 0, long from = long.MinValue, long through = long.MaxValue) =>
        Count(index) == 0
            ? []
            : table.List(KeyOf(index, scope, from)).TakeWhile(entry => entry.Key.Order <= through)
                .Select(entry => (entry.Key.Order, Unpack(entry.Key.Tie)));

    /// <summary>The lowest offset of a partition in some lists of single jobs, or null.</summary>
    public long? FindFirstOffset(int partition, JobList[] lists)
    {
        long? first = null;
        foreach (JobList list in lists)
        {
            if (Count(list, partition) > 0
                && table.Seek(KeyOf(list, partition, long.MinValue)) is { Key.Order: var offset }
                && !(first < offset))
            {
                first = offset;
            }
        }

        return first;
    }

    /// <summary>The first entry of an index, or null.</summary>
    public (long Order, JobId Id)? FindFirst(JobList index, long scope = 0) =>
        Count(index) > 0 && table.Seek(KeyOf(index, scope, long.MinValue)) is { Key: var key } ? (key.Order, Unpack(key.Tie)) : null;

    /// <summary>Adds a row that overlaps no other.</summary>
    public void Add(JobSpan row) => Change(row, 1);

    public void Remove(JobSpan row) => Change(row, -1);

    /// <summary>Adds or removes the entry in <see cref="JobList.ByRecord"/> of a job that is in memory, and so has no row.</summary>
    public void IndexRecordOfLoaded(JobId job, JobId record, int sign)
    {
        JobRowKey key = KeyOf(JobList.ByRecord, ScopeOf(record.Partition), record.Offset) with { Tie = Pack(job) };

        // A job in memory can outlive the rows of its topic.
        if (sign > 0 || table.Find(key) is not null)
        {
            Change(key, [], sign);
        }
    }

    private static JobList ListOf(in JobState state) => state.Details.End > 0 ? JobList.Outcomes : state.Phase switch
    {
        JobPhase.Waiting or JobPhase.Blocked or JobPhase.Unscanned => JobList.Waiting,
        JobPhase.Retrying => JobList.Retrying,
        JobPhase.Postponed => JobList.Postponed,
        JobPhase.Delayed => JobList.Delayed,
        JobPhase.Dead => JobList.Dead,
        JobPhase.Cancelled => JobList.Cancelled,
        JobPhase.Done or JobPhase.SentBack => JobList.Finished,
        _ => throw new InvariantException($"internal error: a job in phase {state.Phase} cannot have a row of its own"),
    };

    private static IEnumerable<(JobList Index, long Scope, long Order)> IndexesOf(JobState state)
    {
        bool isAvailable = state.Phase is JobPhase.Waiting or JobPhase.Retrying or JobPhase.Postponed;
        if (isAvailable || state.Phase == JobPhase.Delayed)
        {
            yield return (isAvailable ? JobList.ByDueTime : JobList.ByDelay, 0, state.TimeUs);
        }

        if (state.Key != 0 && (isAvailable || state.Phase == JobPhase.Blocked))
        {
            yield return (JobList.ByKey, state.Key, state.Sequence);
        }

        if (!state.IsRecord && FailingJobs.KeepsFailing(state))
        {
            yield return (JobList.ByFailure, 0, -state.Details.FailedUs);
        }

        if (state.Phase == JobPhase.Dead)
        {
            yield return (JobList.ByDeath, 0, -state.TimeUs);
        }

        if (state is { Phase: JobPhase.Dead, Details.Link: { } letter })
        {
            yield return (JobList.ByLetter, ScopeOf(letter.Partition), letter.Offset);
        }

        if (state.Details.Record is { } record)
        {
            yield return (JobList.ByRecord, ScopeOf(record.Partition), record.Offset);
        }

        if (ListOf(state) is JobList.Cancelled or JobList.Finished)
        {
            yield return (JobList.ByEnd, 0, state.TimeUs);
        }
    }

    private JobRowKey KeyOf(JobList list, long scope, long order) => new(owner, (int)list, scope, order, 0);

    private JobId Unpack(long position) =>
        new(new TopicPartition(topic, (int)(position >> OffsetBits)), position & ((1L << OffsetBits) - 1));

    private JobSpan? Seek(JobList list, JobId from) =>
        Count(list, from.Partition.Partition) > 0
        && table.Seek(KeyOf(list, from.Partition.Partition, from.Offset > 0 ? from.Offset : long.MinValue)) is { } found
            ? JobSpan.Decode(from.Partition, found.Value!)
            : null;

    private void Change(JobSpan row, int sign)
    {
        int partition = row.Id.Partition.Partition;
        byte[] value = row.Encode();
        _heldCount += row.State.IsHeld ? sign : 0;
        _checksum = unchecked(_checksum + (sign * DigestHash.Of(partition).AddBytes(value).Value));
        Change(KeyOf(ListOf(row.Stored), partition, row.End - 1), value, sign);
        foreach ((JobList index, long scope, long order) in IndexesOf(row.Stored))
        {
            Change(KeyOf(index, scope, order) with { Tie = Pack(row.Id) }, [], sign);
        }
    }

    private void Change(JobRowKey key, byte[] value, int sign)
    {
        if (sign > 0)
        {
            table.Add(key, value);
        }
        else
        {
            table.Remove(key);
        }

        // A count for each key would make memory follow the number of rows.
        Adjust(key.Index, key.Index == (int)JobList.ByKey ? 0 : key.Scope, sign);
    }

    private void Adjust(int index, long scope, long change)
    {
        if (change != 0)
        {
            Tally(index, scope, change);
            table.NoteChanged(this);
        }
    }

    private void Tally(int index, long scope, long change)
    {
        if ((_numbers[(index, scope)] = _numbers.GetValueOrDefault((index, scope)) + change) == 0)
        {
            _numbers.Remove((index, scope));
        }

        if (index < _totals.Length)
        {
            _totals[index] += change;
        }
    }
}
