using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Rows.Legacy;

/// <summary>
/// Before <see cref="ClusterFeature.JobRows"/>, the records of a queue's jobs that ended without success.
/// A record covers consecutive offsets, and overlaps neither another
/// record nor an unfinished job. Successful jobs need none: they are the other offsets from a partition's horizon to its scan
/// offset. Changed through <see cref="Groups.State.GroupEdit"/>.
/// </summary>
internal sealed class EndedJobs
{
    /// <summary>The offset under which the <see cref="JobPhase.Horizon"/> of a partition is stored.</summary>
    public const long HorizonOffset = -1;

    private readonly Dictionary<JobId, JobState> _records = [];
    private readonly SortedSet<JobId> _starts = new(JobId.Order);
    private readonly Dictionary<JobPhase, PhaseIndex> _byPhase = [];
    private readonly Dictionary<TopicPartition, long> _aheadCounts = [];

    /// <summary>By first offset, in no particular order.</summary>
    public IReadOnlyDictionary<JobId, JobState> Records => _records;

    public int CountRecords(JobPhase phase) => _byPhase.GetValueOrDefault(phase)?.ByAge.Count ?? 0;

    public long CountErrorChars(JobPhase phase) => _byPhase.GetValueOrDefault(phase)?.ErrorChars ?? 0;

    /// <summary>The newest record of a phase, or null.</summary>
    public JobId? FindLatest(JobPhase phase) => CountRecords(phase) > 0 ? _byPhase[phase].ByAge.Max.Id : null;

    /// <summary>The number of cancelled jobs past the scan offset.</summary>
    public long CountAhead(TopicPartition partition) => _aheadCounts.GetValueOrDefault(partition);

    /// <summary>The offset from which all outcomes are known, or null if none is.</summary>
    public long? FindHorizon(TopicPartition partition) =>
        _records.TryGetValue(new JobId(partition, HorizonOffset), out JobState horizon) ? horizon.Details.End : null;

    /// <summary>The start of the record that covers a job, or null.</summary>
    public JobId? FindStart(JobId id) =>
        id.Offset >= 0
        && _starts.GetViewBetween(id with { Offset = 0 }, id).Max is var start
        && start.Partition == id.Partition && _records.TryGetValue(start, out JobState state) && id.Offset < state.Details.End
            ? start
            : null;

    /// <summary>The record that covers a job, or null.</summary>
    public JobState? Find(JobId id) => FindStart(id) is { } start ? _records[start] : null;

    /// <summary>The records that start from one offset up to, but not including, another, in order.</summary>
    public IEnumerable<JobId> FindStarts(TopicPartition partition, long from, long to)
    {
        // Enumerated here, because LINQ would count the whole view.
        foreach (JobId start in from < to ? _starts.GetViewBetween(new(partition, from), new(partition, to - 1)) : [])
        {
            yield return start;
        }
    }

    /// <summary>The oldest record of a phase whose records exceed a limit, or null.</summary>
    public JobId? FindExcess(JobPhase phase) =>
        _byPhase.TryGetValue(phase, out PhaseIndex? index)
        && (index.ByAge.Count > QueueLimits.RecordsPerOutcome || index.ErrorChars > QueueLimits.ErrorCharsPerQueue)
            ? index.ByAge.Min.Id
            : null;

    public void Add(JobId start, JobState state)
    {
        _records.Add(start, state);
        _starts.Add(start);
        if (!_byPhase.TryGetValue(state.Phase, out PhaseIndex? index))
        {
            _byPhase[state.Phase] = index = new PhaseIndex();
        }

        index.ByAge.Add((state.TimeUs, start));
        Count(start, state, 1);
    }

    public bool Remove(JobId start)
    {
        if (!_records.Remove(start, out JobState state))
        {
            return false;
        }

        _starts.Remove(start);
        _byPhase[state.Phase].ByAge.Remove((state.TimeUs, start));
        Count(start, state, -1);
        return true;
    }

    private void Count(JobId start, JobState state, int sign)
    {
        _byPhase[state.Phase].ErrorChars += sign * state.Details.ErrorChars;
        if (state.Phase == JobPhase.CancelledAhead)
        {
            _aheadCounts.Remove(start.Partition, out long count);
            count += sign * (state.Details.End - start.Offset);
            if (count > 0)
            {
                _aheadCounts.Add(start.Partition, count);
            }
        }
    }

    private sealed class PhaseIndex
    {
        public SortedSet<(long TimeUs, JobId Id)> ByAge { get; } = new(JobId.ByTime);

        public long ErrorChars { get; set; }
    }
}
