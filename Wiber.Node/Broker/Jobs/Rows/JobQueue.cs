using System.Runtime.InteropServices;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs.Rows.Legacy;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Rows;

/// <summary>
/// The jobs of a queue that run or can run, indexed by partition, key, holder and availability. Every index follows from the jobs'
/// states, so only those are stored. The other jobs are in <see cref="Rows"/>, or before cluster version 8 here too. Changed
/// through <see cref="Groups.State.GroupEdit"/>.
/// </summary>
internal sealed partial class JobQueue
{
    private readonly Dictionary<JobId, Job> _jobs = [];
    private readonly Dictionary<TopicPartition, LinkedList<Job>> _byPartition = [];
    private readonly Dictionary<string, LinkedList<Job>> _byHolder = new(StringComparer.Ordinal);
    private readonly Dictionary<(int Topic, long Key), Job> _lastOfKey = [];
    private readonly Dictionary<int, AvailableJobs> _byTopic = [];
    private int _postponedCount;

    public int Count => _jobs.Count;

    /// <summary>In no particular order.</summary>
    public IEnumerable<Job> All => _jobs.Values;

    /// <summary>The member with the fewest jobs among those that hold any, or null.</summary>
    public string? LeastBusyHolder =>
        _byHolder.OrderBy(held => held.Value.Count).ThenBy(held => held.Key, StringComparer.Ordinal).FirstOrDefault().Key;

    public EndedJobs Ended { get; } = new();

    public FailingJobs Failing { get; } = new();

    /// <summary>The entry in which a worker last left, and why. It only selects a grace period for a warning, and is not stored.</summary>
    public (ulong Index, LeaveReason Reason) LastLeave { get; set; }

    /// <summary>
    /// How closely the leases have followed the limits since the leader last read this: the least time by which one of them started
    /// later than the limits allowed. It only decides what the leader proposes, and is not stored.
    /// </summary>
    public long LeaseLagUs { get; set; } = long.MaxValue;

    /// <summary>The last result of a search in the log for the messages that are older than the deadline; not stored.</summary>
    public CutoffOffsets? Cutoff { get; set; }

    /// <summary>Null unless the queue is declared.</summary>
    public StoredPolicy? Policy { get; set; }

    /// <summary>The limit of <see cref="RunningCount"/>, or 0.</summary>
    public int MaxRunning { get; set; }

    /// <summary>The number of further jobs that <see cref="MaxRunning"/> allows.</summary>
    public int FreeSlots => MaxRunning == 0 ? int.MaxValue : Math.Max(0, MaxRunning - RunningCount);

    /// <summary>The total length of the errors in memory.</summary>
    public long ErrorChars { get; private set; }

    public int RunningCount => _byHolder.Values.Sum(held => held.Count);

    /// <summary>When the job that has been held longest was leased, or null if no job is held.</summary>
    public long? OldestLeaseUs => _byHolder.Values.Min(held => (long?)held.First!.Value.State.TimeUs);

    public long RetryingCount => _byTopic.Values.Sum(topic => topic.Retrying.Count) - _postponedCount + CountRows(JobList.Retrying);

    /// <summary>Includes the delayed jobs.</summary>
    public long PostponedCount => _postponedCount + CountRows(JobList.Postponed) + CountRows(JobList.Delayed);

    /// <summary>The dead jobs without a row: before cluster version 8 all, and from then on those that were forgotten earlier.</summary>
    public long DeadCount { get; set; }

    /// <summary>The index of the last entry that changed the queue. It only wakes long polls, and is not stored.</summary>
    public long ChangedAt { get; set; }

    public Job? Find(JobId id) => _jobs.GetValueOrDefault(id);

    /// <summary>The job or record that is stored under an id, or null.</summary>
    public JobState? FindRow(JobId id) => Find(id)?.State ?? (Ended.Records.TryGetValue(id, out JobState ended) ? ended : null);

    /// <summary>The jobs of a partition by offset, or null if there are none.</summary>
    public LinkedList<Job>? FindInPartition(TopicPartition partition) => _byPartition.GetValueOrDefault(partition);

    /// <summary>The jobs of a member, oldest lease first, or null if there are none.</summary>
    public LinkedList<Job>? FindHeld(string member) => _byHolder.GetValueOrDefault(member);

    public AvailableJobs? FindAvailable(int topic) => _byTopic.GetValueOrDefault(topic);

    /// <summary>Adds a job at the end of its key's line.</summary>
    public void Add(JobId id, JobState state) => Index(Link(id, state));

    /// <summary>Adds the stored jobs to an empty queue.</summary>
    public void Restore(IEnumerable<(JobId Id, JobState State)> stored)
    {
        ILookup<bool, (JobId Id, JobState State)> byEnded = stored.ToLookup(row => row.State.IsRecord);
        foreach ((JobId id, JobState state) in byEnded[true])
        {
            Ended.Add(id, state);
        }

        Job[] jobs = [.. byEnded[false].OrderBy(job => job.State.Sequence).Select(job => Link(job.Id, job.State))];
        foreach (Job job in jobs.OrderBy(job => job.State.Lease))
        {
            Index(job);
        }
    }

    public void Update(Job job, JobState state)
    {
        Tally(job.Id, job.State, -1);
        Tally(job.Id, state, 1);
        if (job.State.Holder is { } holder && holder == state.Holder)
        {
            // It keeps its position among the holder's jobs.
            job.State = state;
            return;
        }

        Unindex(job);
        job.State = state;
        Index(job);
    }

    /// <summary>Removes a job, which makes the next job of its key available.</summary>
    public void Remove(Job job)
    {
        Tally(job.Id, job.State, -1);
        Unindex(job);
        _jobs.Remove(job.Id);
        Unlist(_byPartition, job.Id.Partition, job.InPartition);
        (Job? previous, Job? next) = (job.PreviousOfKey, job.NextOfKey);
        previous?.NextOfKey = next;
        if (next is not null)
        {
            next.PreviousOfKey = previous;
            Index(next);
        }
        else if (previous is not null)
        {
            _lastOfKey[KeyOf(job)] = previous;
        }
        else if (job.State.Key != 0)
        {
            _lastOfKey.Remove(KeyOf(job));
        }
    }

    private static (int Topic, long Key) KeyOf(Job job) => (job.Id.Partition.Topic, job.State.Key);

    private static TValue GetOrAdd<TKey, TValue>(Dictionary<TKey, TValue> values, TKey key)
        where TKey : notnull
        where TValue : class, new() => CollectionsMarshal.GetValueRefOrAddDefault(values, key, out _) ??= new TValue();

    private static void Unlist<TKey>(Dictionary<TKey, LinkedList<Job>> lists, TKey key, LinkedListNode<Job> node)
        where TKey : notnull
    {
        LinkedList<Job> list = node.List!;
        list.Remove(node);
        if (list.Count == 0)
        {
            lists.Remove(key);
        }
    }

    private void Tally(JobId id, in JobState state, int sign)
    {
        Failing.Tally(id, state, sign);
        _postponedCount += state.Phase == JobPhase.Postponed ? sign : 0;
        ErrorChars += sign * (state.Note?.ErrorChars ?? 0);
    }

    private Job Link(JobId id, JobState state)
    {
        Tally(id, state, 1);
        var job = new Job(id, state);
        _jobs.Add(id, job);
        if (Seek(id) is { } next)
        {
            next.List!.AddBefore(next, job.InPartition);
        }
        else
        {
            GetOrAdd(_byPartition, id.Partition).AddLast(job.InPartition);
        }

        if (state.Key != 0)
        {
            ref Job? last = ref CollectionsMarshal.GetValueRefOrAddDefault(_lastOfKey, KeyOf(job), out _);
            last?.NextOfKey = job;
            job.PreviousOfKey = last;
            last = job;
        }

        return job;
    }

    private void Index(Job job)
    {
        if (job.State.Holder is { } holder)
        {
            job.InHolder = GetOrAdd(_byHolder, holder).AddLast(job);
        }
        else if (job.PreviousOfKey is null)
        {
            GetOrAdd(_byTopic, job.Id.Partition.Topic).SetOf(job).Add(job);
        }
    }

    private void Unindex(Job job)
    {
        if (job.State.Holder is { } holder)
        {
            Unlist(_byHolder, holder, job.InHolder!);
            job.InHolder = null;
        }
        else if (job.PreviousOfKey is null)
        {
            AvailableJobs available = _byTopic[job.Id.Partition.Topic];
            available.SetOf(job).Remove(job);
            if (available.Ready.Count + available.Suspects.Count + available.Isolated.Count + available.Retrying.Count == 0)
            {
                _byTopic.Remove(job.Id.Partition.Topic);
            }
        }
    }
}

/// <summary>The jobs of a topic that are not leased and do not wait for an earlier job with their key.</summary>
internal sealed class AvailableJobs
{
    private static readonly Comparer<Job> BySequence =
        Comparer<Job>.Create(static (x, y) => x.State.Sequence.CompareTo(y.State.Sequence));

    private static readonly Comparer<Job> ByTime = Comparer<Job>.Create(static (x, y) =>
        x.State.TimeUs != y.State.TimeUs ? x.State.TimeUs.CompareTo(y.State.TimeUs) : BySequence.Compare(x, y));

    public SortedSet<Job> Ready { get; } = new(BySequence);

    /// <summary>Ordered by the time of the crash.</summary>
    public SortedSet<Job> Suspects { get; } = new(ByTime);

    /// <summary>
    /// Jobs that were in <see cref="QueueLimits.CrashesToIsolate"/> crashes, by the time of the last. A member runs one of them at a
    /// time, beside its other jobs.
    /// </summary>
    public SortedSet<Job> Isolated { get; } = new(ByTime);

    /// <summary>Retrying and postponed jobs, ordered by their due time.</summary>
    public SortedSet<Job> Retrying { get; } = new(ByTime);

    public SortedSet<Job> SetOf(Job job) =>
        job.State.Phase is JobPhase.Retrying or JobPhase.Postponed ? Retrying
        : job.State.IsSuspect ? Suspects
        : job.State.Note?.Crashes >= QueueLimits.CrashesToIsolate ? Isolated
        : Ready;
}
