using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Queues.State;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Queues;

/// <summary>
/// Ends the jobs of a queue within one entry: it counts each job once, records the unsuccessful ones in <see cref="EndedJobs"/>,
/// and moves the offsets. Without <see cref="ClusterFeature.JobControl"/>, it counts only dead jobs and records nothing.
/// </summary>
internal sealed class JobLedger(GroupStep step, GroupEdit edit)
{
    /// <summary>Limits a partition's records of unknown outcomes, because they are never evicted.</summary>
    private const int GapsMax = 1_000;

    private readonly JobQueue _queue = edit.Group.Queue!;
    private readonly SortedDictionary<TopicPartition, long> _scanOffsets = [];
    private OutcomeTotals _totals = edit.Group.Totals;

    public bool HasJobControl { get; } = step.Table.Supports(ClusterFeature.JobControl);

    private EndedJobs Ended => _queue.Ended;

    /// <summary>Ends a job that succeeded.</summary>
    public void Acknowledge(Job job)
    {
        Remove(job);
        _totals = _totals with { Done = _totals.Done + 1, FailureStreak = 0 };
    }

    public void CountFailure() => _totals = _totals with { FailureStreak = _totals.FailureStreak + 1 };

    /// <summary>Ends a job as dead, cancelled or expired.</summary>
    public void End(Job job, JobPhase phase, JobId? letter = null)
    {
        Remove(job);
        Count(phase, 1);
        if (phase == JobPhase.Dead)
        {
            _totals = _totals with { FailureStreak = Math.Max(0, _totals.FailureStreak - job.State.Attempts) + 1 };
        }

        if (HasJobControl)
        {
            JobNote note = job.State.Details with { End = job.Id.Offset + 1, Link = letter, Crashes = 0, LetterError = "" };
            if (step.Table.Supports(ClusterFeature.FailureDetails) && Ended.CountErrorChars(phase) > QueueLimits.ErrorCharsPerQueue / 2)
            {
                // Otherwise long errors would evict records long before their number reaches its limit.
                note = note with { Error = JobNote.Shorten(note.Error, QueueLimits.ErrorCharsPerQueue / 2 / QueueLimits.RecordsPerOutcome) };
            }

            Record(job.Id, new JobState { Phase = phase, Attempts = job.State.Attempts, TimeUs = step.TimestampUs, Note = note });
        }
    }

    /// <summary>Takes a job from its holder. It ends instead of waiting if it was cancelled or its message was removed.</summary>
    public void Return(Job job, JobState state)
    {
        JobPhase? end = job.State.Phase == JobPhase.Cancelling ? JobPhase.Cancelled : HasJobControl ? FindRemoval(job.Id) : null;
        edit.UpdateJob(job, state with { Holder = null, Lease = LogIndex.Zero });
        if (end is { } phase)
        {
            End(job, phase);
        }
    }

    /// <summary>How a job ends whose message no longer exists, or null if it exists.</summary>
    public JobPhase? FindRemoval(JobId id) =>
        id.Offset < step.Topics.FindBounds(id.Partition)?.FirstOffset ? JobPhase.Expired
        : step.Topics.CountRetained(id.Partition, id.Offset, id.Offset + 1) == 0 ? JobPhase.Cancelled
        : null;

    /// <summary>Cancels a job past the scan offset. Its record remains at least until the scan has skipped it.</summary>
    public void CancelAhead(JobId id)
    {
        Count(JobPhase.Cancelled, 1);
        Record(id, RangeTo(id.Offset + 1, JobPhase.CancelledAhead));
    }

    /// <summary>Cancels a job if it is dead. Its letter stays, and can still be sent back.</summary>
    public void Discard(JobId id)
    {
        if (Ended.Records.TryGetValue(id, out JobState state) && state.Phase == JobPhase.Dead)
        {
            Count(JobPhase.Dead, -1);
            Count(JobPhase.Cancelled, 1);
            edit.SetRecord(id, null);
            Record(id, state with { Phase = JobPhase.Cancelled, TimeUs = step.TimestampUs });
        }
    }

    /// <summary>Continues a dead job as its copy. Returns false if the job has no record.</summary>
    public bool TrySendBack(SentBackJob job)
    {
        if (!Ended.Records.TryGetValue(job.Original, out JobState state) || state is { Phase: not JobPhase.Dead, Details.Link: null })
        {
            return false;
        }

        if (state.Phase != JobPhase.SentBack)
        {
            var note = new JobNote { End = job.Original.Offset + 1, Link = job.Original with { Offset = job.CopyOffset } };
            Record(job.Original, new JobState { Phase = JobPhase.SentBack, TimeUs = step.TimestampUs, Note = note });
            Count(state.Phase, -1);
        }

        return true;
    }

    /// <summary>Ends the jobs at offsets that are not scanned yet. Aborted messages never were jobs.</summary>
    public void EndUnread(TopicPartition partition, long from, long to, JobPhase phase)
    {
        Touch(partition);
        long first = Math.Min(to, step.Topics.FindBounds(partition)?.FirstOffset ?? to);
        if (from < first)
        {
            // These messages were removed before the queue started, or before it counted.
            RaiseHorizon(partition, first);
            from = first;
        }

        while (from < to)
        {
            var id = new JobId(partition, from);
            if (Ended.Find(id) is { } cancelled)
            {
                from = cancelled.Details.End;
                continue;
            }

            long end = Ended.FindStarts(partition, from, to).Select(start => start.Offset).FirstOrDefault(to);
            long jobs = end - from - step.Topics.CountAborted(partition, from, end);
            long expired = phase == JobPhase.Expired ? step.Topics.CountRetained(partition, from, end) : 0;
            if (jobs > 0)
            {
                Count(JobPhase.Expired, expired);
                Count(JobPhase.Cancelled, jobs - expired);
                Record(id, RangeTo(end, expired > 0 ? JobPhase.Expired : JobPhase.Cancelled));
            }

            from = end;
        }
    }

    /// <summary>Advances the scan offset, after every job before it was added or ended.</summary>
    public void ScanTo(TopicPartition partition, long to)
    {
        Touch(partition);
        long from = _scanOffsets[partition];
        _scanOffsets[partition] = to;
        foreach (JobId start in Ended.CountAhead(partition) > 0 ? Ended.FindStarts(partition, from, to).ToArray() : [])
        {
            if (Ended.Records.TryGetValue(start, out JobState state) && state.Phase == JobPhase.CancelledAhead)
            {
                edit.SetRecord(start, null);
                Record(start, RangeTo(Math.Min(state.Details.End, to), JobPhase.Cancelled) with { TimeUs = state.TimeUs });
                if (state.Details.End > to)
                {
                    edit.SetRecord(start with { Offset = to }, state);
                }
            }
        }
    }

    /// <summary>Ends the jobs that retention is about to remove, and completes the ledger. A running job can still succeed.</summary>
    public void Expire(TopicPartition partition, long firstOffset)
    {
        foreach (Job job in _queue.FindInPartition(partition)?.TakeWhile(job => job.Id.Offset < firstOffset).ToArray() ?? [])
        {
            if (job.State.Holder is null)
            {
                End(job, FindRemoval(job.Id) ?? JobPhase.Expired);
            }
        }

        if (edit.Group.FindOffset(partition)?.NextToScan is { } next && next < firstOffset)
        {
            EndUnread(partition, next, firstOffset, JobPhase.Expired);
            ScanTo(partition, firstOffset);
        }

        Complete();
    }

    /// <summary>Stores the offsets and totals. Call it once, after all changes.</summary>
    public void Complete()
    {
        foreach ((TopicPartition partition, long scanOffset) in _scanOffsets)
        {
            long first = _queue.FindInPartition(partition)?.First!.Value.Id.Offset ?? scanOffset;
            edit.SetOffset(partition, new CommittedOffset(first, "") { ScanOffset = scanOffset });
        }

        if (HasJobControl)
        {
            bool isResolved = _totals.Cancelled > edit.Group.Totals.Cancelled && _queue is { ErrorChars: 0, RetryingCount: 0 };
            edit.SetTotals(isResolved ? _totals with { FailureStreak = 0 } : _totals);
        }
    }

    private JobState RangeTo(long end, JobPhase phase) =>
        new() { Phase = phase, TimeUs = step.TimestampUs, Note = new JobNote { End = end } };

    private void Remove(Job job)
    {
        Touch(job.Id.Partition);
        edit.RemoveJob(job);
    }

    private void Touch(TopicPartition partition)
    {
        if (_scanOffsets.ContainsKey(partition))
        {
            return;
        }

        long next = edit.Group.FindOffset(partition)!.Value.NextToScan;
        _scanOffsets.Add(partition, next);
        if (HasJobControl && Ended.FindHorizon(partition) is null)
        {
            StartRecording(partition, next);
        }
    }

    /// <summary>
    /// Sets the first horizon. After an upgrade it precedes the unfinished jobs, so that their success is known, and the offsets
    /// between them are recorded as unknown.
    /// </summary>
    private void StartRecording(TopicPartition partition, long horizon)
    {
        int gaps = 0;
        for (LinkedListNode<Job>? node = _queue.FindInPartition(partition)?.Last; node is not null && gaps < GapsMax; node = node.Previous)
        {
            long offset = node.Value.Id.Offset;
            if (offset + 1 < horizon)
            {
                edit.SetRecord(new JobId(partition, offset + 1), RangeTo(horizon, JobPhase.Horizon));
                gaps++;
            }

            horizon = Math.Min(horizon, offset);
        }

        RaiseHorizon(partition, horizon);
    }

    private void RaiseHorizon(TopicPartition partition, long offset)
    {
        if (offset > (Ended.FindHorizon(partition) ?? -1))
        {
            edit.SetRecord(new JobId(partition, EndedJobs.HorizonOffset), RangeTo(offset, JobPhase.Horizon));
        }
    }

    private void Count(JobPhase phase, long count)
    {
        if (phase == JobPhase.Dead)
        {
            edit.SetDeadCount(Math.Max(0, _queue.DeadCount + count));
            return;
        }

        _totals = phase == JobPhase.Expired
            ? _totals with { Expired = _totals.Expired + count }
            : _totals with { Cancelled = Math.Max(0, _totals.Cancelled + count) };
    }

    private void Record(JobId start, JobState state)
    {
        bool IsPlain(JobState each) => each.Phase == state.Phase && each is { Attempts: 0, Details: { Worker: "", Link: null } };

        if (IsPlain(state) && Ended.FindStart(start with { Offset = start.Offset - 1 }) is { } previous
            && IsPlain(Ended.Records[previous]))
        {
            start = previous;
        }

        edit.SetRecord(start, state);
        while (state.Phase != JobPhase.CancelledAhead && Ended.FindExcess(state.Phase) is { } oldest)
        {
            RaiseHorizon(oldest.Partition, Ended.Records[oldest].Details.End);
            edit.SetRecord(oldest, null);
        }
    }
}
