using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

/// <summary>
/// Moves jobs between memory, their rows and their end. Memory holds only jobs that can run, so at most one of each key. A job
/// that is done needs no row. A job gets its first state from <see cref="Insert"/>, and every later one from <see cref="Move"/>,
/// which keeps keys, records and counts in step. <see cref="FindWait"/> decides whether it may run.
/// </summary>
internal sealed partial class JobTransitions(GroupStep step, GroupEdit edit) : JobLedger(step, edit)
{
    private int _sequenceCount;
    private (TopicPartition Partition, long Offset)? _doneNeedsRowBefore;

    private JobBounds Bounds => Step.Table.Bounds;

    private bool IsDeclared => Queue.Policy is not null;

    public override void Assign(Job job, JobState state) => Move(new JobSpan(job.Id, job.State), state);

    public override void Acknowledge(Job job)
    {
        Totals = Totals with { Done = Totals.Done + 1, FailureStreak = 0 };
        CountInHour(job.Id, done: 1, dead: 0);
        JobNote note = job.State.Phase == JobPhase.Cancelling ? JobNote.None : job.State.Details;
        JobState? done = note.ChangedUs != 0 || job.Id.Offset < FindDoneNeedsRowBefore(job.Id.Partition)
            ? new JobState { Phase = JobPhase.Done, TimeUs = Step.TimestampUs, Note = note.KeepChange() }
            : null;
        Move(new JobSpan(job.Id, job.State), done);
    }

    public override void End(Job job, JobPhase phase, JobId? letter = null) => End(new JobSpan(job.Id, job.State), phase, letter);

    public override void Return(Job job, JobState state)
    {
        bool isCancelled = job.State.Phase == JobPhase.Cancelling;
        JobPhase? end = isCancelled ? JobPhase.Cancelled : FindRemoval(job.Id);
        state = state with { Holder = null, Lease = default };
        if (end is null)
        {
            Move(new JobSpan(job.Id, job.State), state);
        }
        else
        {
            End(new JobSpan(job.Id, state), end.Value, isByHand: isCancelled);
        }
    }

    public override void LoadDue(GroupMember member, int count)
    {
        foreach (JobRows rows in new QueueMember(Step.Table, Queue, member, Step.Topics, default).FindRows())
        {
            int wanted = Math.Min(count - (Queue.FindAvailable(rows.Topic)?.Retrying.Count ?? 0), Step.Table.FindLoadCapacity(Queue));
            foreach ((_, JobId id) in rows.List(JobList.ByDueTime, through: Step.TimestampUs).Take(wanted))
            {
                JobSpan job = rows.Find(id)!.Value;
                Move(job, job.State, isLoaded: true);
            }
        }
    }

    public override void EndRemoved(int topic, JobId? deleted)
    {
        IEnumerable<JobId> ids = deleted is { } only ? [only] : Queue.ListInBackoff(topic).Take(Bounds.RowsReadPerEntry);

        // A job that is left ends with its lease, after its backoff.
        bool isBounded = deleted is null && Step.Table.Supports(ClusterFeature.JobConditions);
        foreach (JobId id in ids.ToArray().TakeWhile(_ => !isBounded || Step.ExpiriesLeft > 0))
        {
            if (Queue.FindSpan(id) is { State: { Holder: null, IsRecord: false } } job && FindRemoval(id) is { } phase)
            {
                End(job, phase);
                Step.ExpiriesLeft--;
            }
        }
    }

    public override void Expire(TopicPartition partition, long firstOffset)
    {
        // Rows first, because their end can bring the next job of a key into memory. QueueUpkeep finds the jobs that are left.
        bool isBounded = Step.Table.Supports(ClusterFeature.JobConditions);
        int rowsMax = isBounded ? Step.ExpiriesLeft : Bounds.RowsPerEntry;
        JobId[] parked = [.. ListRows(new JobId(partition, 0), firstOffset, JobRows.Unfinished).Take(rowsMax).Select(row => row.Id)];
        foreach (JobId id in parked.Concat(ListInMemory(partition, 0, firstOffset)).TakeWhile(_ => !isBounded || Step.ExpiriesLeft > 0))
        {
            if (Queue.FindSpan(id) is { State: { Holder: null, IsRecord: false } } job)
            {
                End(job, FindRemoval(id) ?? JobPhase.Expired);
                Step.ExpiriesLeft--;
            }
        }

        SkipTo(partition, firstOffset, JobPhase.Expired);
    }

    /// <summary>Ends a dead job of an undeclared queue, because its letter was deleted.</summary>
    public void EndWithLetter(JobId letter)
    {
        foreach (JobRows rows in Queue.Rows.Values)
        {
            foreach ((_, JobId id) in rows.List(JobList.ByLetter, JobRows.ScopeOf(letter.Partition), letter.Offset, letter.Offset))
            {
                End(rows.Find(id)!.Value, JobPhase.Cancelled);
            }
        }
    }

    /// <summary>Adds the row of a job that has had its state elsewhere, so that no key, total or run is affected.</summary>
    public void Adopt(JobId id, JobState state) => AddRow(new JobSpan(id, WithRecord(id, state, isInMemory: false)));

    public void SetHorizon(TopicPartition partition, long offset)
    {
        RowsOf(partition)[JobMark.Horizon, partition.Partition] = offset + 1;
        _doneNeedsRowBefore = null;
    }

    /// <summary>Whether a job is the first unfinished one of its key.</summary>
    private static bool HoldsKey(JobState? state) =>
        state is { Key: not 0, IsRecord: false, IsDeferred: false, Phase: not (JobPhase.Blocked or JobPhase.Unscanned) };

    /// <summary>Ends a job that is unfinished or dead. A dead one keeps its letter, so that the letter can still be sent back.</summary>
    private void End(JobSpan job, JobPhase phase, JobId? letter = null, bool isByHand = false)
    {
        if (phase == JobPhase.Dead)
        {
            CountDeath(job.State.Attempts);
            CountInHour(job.Id, done: 0, dead: 1);
        }
        else
        {
            Count(phase, 1);
        }

        bool hasOwnRow = phase == JobPhase.Dead
            || (phase == JobPhase.Cancelled && (job.State.Phase == JobPhase.Dead || FindRemoval(job.Id) is null));

        // The signature of a cancelled job is that of its cancellation, never of an earlier retry.
        JobNote note = isByHand || phase == JobPhase.Dead ? job.State.Details : job.State.Details with { ChangedBy = "", ChangedUs = 0 };
        Move(job, job.State with
        {
            Phase = phase,
            Holder = null,
            Lease = default,
            IsSuspect = false,
            TimeUs = Step.TimestampUs,
            Note = SignIfSkipped(note, phase) with
            {
                End = hasOwnRow ? 0 : job.End,
                Link = letter ?? note.Link,
                Crashes = 0,
                LetterError = "",
                MustRun = false,
                IsFinal = false,
            },
        });
        if (phase == JobPhase.Skipped)
        {
            RemoveMessageIfFree(job.Id);
        }
    }

    /// <summary>Adds a job, or an outcome, that the queue does not know yet.</summary>
    private void Insert(JobSpan job)
    {
        if (job.State.Phase == JobPhase.Waiting)
        {
            Edit.AddJob(job.Id, job.State);
        }
        else
        {
            AddRow(job);
        }
    }

    /// <summary>Replaces the state of a job that is in memory or has a row. Without a new state, it is done or is scanned again.</summary>
    private void Move(JobSpan job, JobState? next, bool isLoaded = false)
    {
        (JobId id, JobState before) = job;
        if (next is { Holder: not null } || (before.IsHeld && next?.Phase == JobPhase.Delayed))
        {
            // It stays where it is, and no key, record, offset or run is affected.
            Replace(job, next.Value);
            return;
        }

        Touch(id.Partition);
        NoteForRuns(id, job.End);
        Job? loaded = Queue.Find(id);
        JobId? kept = (loaded?.State ?? before).Note?.Record;
        bool staysInMemory = isLoaded || (next?.Phase == JobPhase.Waiting && (loaded is not null || Queue.Count < Bounds.RowsPerEntry));
        if (loaded is null)
        {
            RemoveRow(job);
        }
        else if (!staysInMemory)
        {
            Edit.RemoveJob(loaded);
        }

        next = next is { } state ? WithRecord(id, state, staysInMemory, kept) : null;
        if (kept is not null && staysInMemory != (loaded is not null))
        {
            RowsOf(id.Partition).IndexRecordOfLoaded(id, kept.Value, staysInMemory ? 1 : -1);
        }

        if (staysInMemory && loaded is not null)
        {
            Edit.UpdateJob(loaded, next!.Value);
        }
        else if (staysInMemory)
        {
            Edit.AddJob(id, next!.Value);
        }
        else if (next is { } row)
        {
            AddRow(new JobSpan(id, row));
        }

        if (kept is { } record && record != next?.Details.Record
            && record.Offset < RowsOf(id.Partition)[JobMark.RecordFront, JobRows.ScopeOf(record.Partition)])
        {
            Step.Topics.Remove(record);
        }

        if (HoldsKey(before) && !HoldsKey(next) && Queue.FindRows(id.Partition.Topic) is { } rows
            && rows.FindFirst(JobList.ByKey, before.Key) is { } first && rows.Find(first.Id) is { } blocked)
        {
            long timeUs = _isEndingOverdue ? Math.Max(before.TimeUs, blocked.State.TimeUs) : Step.TimestampUs;
            Move(blocked, blocked.State with { Phase = JobPhase.Waiting, TimeUs = timeUs });
        }
    }

    /// <summary>Stores a new state of a job in the same place.</summary>
    private JobSpan Replace(JobSpan job, JobState state)
    {
        JobSpan changed = job with { State = state };
        if (Queue.Find(job.Id) is { } loaded)
        {
            Edit.UpdateJob(loaded, state);
        }
        else
        {
            RemoveRow(job);
            AddRow(changed);
        }

        return changed;
    }

    /// <summary>
    /// In a declared queue, a job that waits for a retry or a person keeps the record of its last attempt. It still does while it
    /// runs again, because it may only be leased for its dead letter.
    /// </summary>
    private JobState WithRecord(JobId id, JobState state, bool isInMemory, JobId? kept = null)
    {
        JobId? record = !isInMemory && IsDeclared && state.Phase is JobPhase.Retrying or JobPhase.Postponed or JobPhase.Dead
            ? Step.Topics.FindLatest(
                Step.Topics.FindName(id.Partition.Topic) + JobOutput.TopicSuffix,
                JobOutput.KeyOf(Edit.Group.Name, id.Partition.Topic, id.Partition.Partition, id.Offset))
            : state.IsRecord ? null : kept;
        return record == state.Note?.Record ? state : state with { Note = state.Details with { Record = record } };
    }

    /// <summary>Removes a message that retention has left only for this job.</summary>
    private void RemoveMessageIfFree(JobId id)
    {
        if (id.Offset < Step.Topics.FindFront(id.Partition) && !Step.Table.ReadersOf(id.Partition.Topic).Any(group => group.Needs(id)))
        {
            Step.Topics.Remove(id);
        }
    }

    /// <summary>
    /// Before the horizon, a job without a row is unknown. Before the front, only a row keeps its message, and with it its id.
    /// </summary>
    private long FindDoneNeedsRowBefore(TopicPartition partition)
    {
        if (_doneNeedsRowBefore?.Partition != partition)
        {
            Touch(partition);
            _doneNeedsRowBefore = (partition, Math.Max(Step.Topics.FindFront(partition), Queue.FindHorizon(partition) ?? 0));
        }

        return _doneNeedsRowBefore.Value.Offset;
    }

    private void Count(JobPhase phase, long count) => Totals = phase == JobPhase.Expired
        ? Totals with { Expired = Math.Max(0, Totals.Expired + count) }
        : Totals with { Cancelled = Math.Max(0, Totals.Cancelled + count) };

    /// <summary>The rows that overlap the offsets from a job up to, but not including, an offset.</summary>
    private IEnumerable<JobSpan> ListRows(JobId from, long to, JobList[] lists) =>
        Queue.FindRows(from.Partition.Topic)?.List(from, lists).TakeWhile(row => row.Id.Offset < to) ?? [];

    /// <summary>Reads memory when the enumeration starts.</summary>
    private IEnumerable<JobId> ListInMemory(TopicPartition partition, long from, long to)
    {
        foreach (JobSpan job in Queue.List(new JobId(partition, from), []).TakeWhile(job => job.Id.Offset < to).ToArray())
        {
            yield return job.Id;
        }
    }

    /// <summary>Notes the jobs whose outcomes may change, from one up to, but not including, an offset.</summary>
    private void NoteForRuns(JobId from, long to)
    {
        if (Step.Table.Runs.Count > 0)
        {
            Step.Table.Runs.Touch(RowsOf(from.Partition).Owner, from, to);
        }
    }

    private JobRows RowsOf(TopicPartition partition) => Edit.OpenRows(partition.Topic);

    private void AddRow(JobSpan row)
    {
        CountAhead(row, 1);
        Edit.AddRow(row);
    }

    private void RemoveRow(JobSpan row)
    {
        CountAhead(row, -1);
        Edit.RemoveRow(row);
    }

    private void CountAhead(JobSpan row, int sign) =>
        RowsOf(row.Id.Partition)[JobMark.Ahead, row.Id.Partition.Partition] +=
            sign * row.CountBetween(Touch(row.Id.Partition), long.MaxValue);

    private void RaiseHorizon(TopicPartition partition, long offset) =>
        SetHorizon(partition, Math.Max(offset, Queue.FindHorizon(partition) ?? 0));

    /// <summary>Returns the scan offset. The queue knows the outcomes of a partition from where it first changes a job.</summary>
    private long Touch(TopicPartition partition)
    {
        if (!ScanOffsets.TryGetValue(partition, out long next))
        {
            ScanOffsets[partition] = next = Edit.Group.FindOffset(partition)!.Value.NextToScan;
            if (Queue.FindHorizon(partition) is null)
            {
                SetHorizon(partition, next);
            }
        }

        return next;
    }
}
