using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows.Legacy;
using Wiber.Node.Broker.Jobs.Transitions;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Jobs.Legacy;

/// <summary>
/// Applies the entries before <see cref="ClusterFeature.JobRows"/>, which keep all unfinished jobs and the newest
/// <see cref="EndedJobs"/> in memory. Without <see cref="ClusterFeature.JobControl"/>, it counts only dead jobs and records nothing.
/// </summary>
internal sealed partial class InMemoryLedger(GroupStep step, GroupEdit edit) : JobLedger(step, edit)
{
    /// <summary>Limits a partition's records of unknown outcomes, because they are never evicted.</summary>
    private const int GapsMax = 1_000;

    private EndedJobs Ended => Queue.Ended;

    private bool HasJobControl => Step.Table.Supports(ClusterFeature.JobControl);

    public override JobState CountCrash(JobState state, JobNote note, bool wasOnlyJob) => HasJobControl
        ? base.CountCrash(state, note, wasOnlyJob)
        : state with { IsSuspect = true, Attempts = state.Attempts + (state.Phase == JobPhase.Started ? 1 : 0) };

    public override JobNote? ToStored(JobNote note) => HasJobControl ? note with { IsFinal = false } : null;

    public override void Assign(Job job, JobState state) => Edit.UpdateJob(job, state);

    public override void Acknowledge(Job job)
    {
        Remove(job);
        Totals = Totals with { Done = Totals.Done + 1, FailureStreak = 0 };
    }

    public override void End(Job job, JobPhase phase, JobId? letter = null)
    {
        Remove(job);
        Count(phase, 1);
        if (phase == JobPhase.Dead)
        {
            CountDeath(job.State.Attempts);
        }

        if (HasJobControl)
        {
            JobNote note = job.State.Details with { End = job.Id.Offset + 1, Link = letter, Crashes = 0, LetterError = "" };
            if (Step.Table.Supports(ClusterFeature.FailureDetails) && Ended.CountErrorChars(phase) > QueueLimits.ErrorCharsPerQueue / 2)
            {
                // Otherwise long errors would evict records long before their number reaches its limit.
                note = note with
                {
                    Error = JobNote.Shorten(note.Error, QueueLimits.ErrorCharsPerQueue / 2 / QueueLimits.RecordsPerOutcome)
                };
            }

            Record(job.Id, new JobState { Phase = phase, Attempts = job.State.Attempts, TimeUs = Step.TimestampUs, Note = note });
        }
    }

    public override void Return(Job job, JobState state)
    {
        JobPhase? end = job.State.Phase == JobPhase.Cancelling ? JobPhase.Cancelled : HasJobControl ? FindRemoval(job.Id) : null;
        Edit.UpdateJob(job, state with { Holder = null, Lease = LogIndex.Zero });
        if (end is { } phase)
        {
            End(job, phase);
        }
    }

    public override void Expire(TopicPartition partition, long firstOffset)
    {
        foreach (Job job in Queue.FindInPartition(partition)?.TakeWhile(job => job.Id.Offset < firstOffset).ToArray() ?? [])
        {
            if (job.State.Holder is null)
            {
                End(job, FindRemoval(job.Id) ?? JobPhase.Expired);
            }
        }

        if (Edit.Group.FindOffset(partition)?.NextToScan is { } next && next < firstOffset)
        {
            EndUnread(partition, next, firstOffset, JobPhase.Expired);
            ScanTo(partition, firstOffset);
        }
    }

    /// <summary>The due jobs are in memory already.</summary>
    public override void LoadDue(GroupMember member, int count)
    {
    }

    protected override void StoreTotals()
    {
        if (HasJobControl)
        {
            base.StoreTotals();
        }
    }

    /// <summary>Cancels a job past the scan offset. Its record remains at least until the scan has skipped it.</summary>
    private void CancelAhead(JobId id)
    {
        Count(JobPhase.Cancelled, 1);
        Record(id, RangeTo(id.Offset + 1, JobPhase.CancelledAhead));
    }

    /// <summary>Cancels a job if it is dead. Its letter stays, and can still be sent back.</summary>
    private void Discard(JobId id)
    {
        if (Ended.Records.TryGetValue(id, out JobState state) && state.Phase == JobPhase.Dead)
        {
            Count(JobPhase.Dead, -1);
            Count(JobPhase.Cancelled, 1);
            Edit.SetRecord(id, null);
            Record(id, state with { Phase = JobPhase.Cancelled, TimeUs = Step.TimestampUs });
        }
    }

    /// <summary>Continues a dead job as its copy. Returns false if the job has no record.</summary>
    private bool TrySendBack(SentBackJob job)
    {
        if (!Ended.Records.TryGetValue(job.Original, out JobState state) || state is { Phase: not JobPhase.Dead, Details.Link: null })
        {
            return false;
        }

        if (state.Phase != JobPhase.SentBack)
        {
            var note = new JobNote { End = job.Original.Offset + 1, Link = job.Original with { Offset = job.CopyOffset } };
            Record(job.Original, new JobState { Phase = JobPhase.SentBack, TimeUs = Step.TimestampUs, Note = note });
            Count(state.Phase, -1);
        }

        return true;
    }

    /// <summary>Ends the jobs at offsets that are not scanned yet. Aborted messages never were jobs.</summary>
    private void EndUnread(TopicPartition partition, long from, long to, JobPhase phase)
    {
        Touch(partition);
        long first = Math.Min(to, Step.Topics.FindBounds(partition)?.FirstOffset ?? to);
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
            long jobs = end - from - Step.Topics.CountAborted(partition, from, end);
            long expired = phase == JobPhase.Expired ? Step.Topics.CountRetained(partition, from, end) : 0;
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
    private void ScanTo(TopicPartition partition, long to)
    {
        Touch(partition);
        long from = ScanOffsets[partition];
        ScanOffsets[partition] = to;
        foreach (JobId start in Ended.CountAhead(partition) > 0 ? Ended.FindStarts(partition, from, to).ToArray() : [])
        {
            if (Ended.Records.TryGetValue(start, out JobState state) && state.Phase == JobPhase.CancelledAhead)
            {
                Edit.SetRecord(start, null);
                Record(start, RangeTo(Math.Min(state.Details.End, to), JobPhase.Cancelled) with { TimeUs = state.TimeUs });
                if (state.Details.End > to)
                {
                    Edit.SetRecord(start with { Offset = to }, state);
                }
            }
        }
    }

    private JobState RangeTo(long end, JobPhase phase) =>
        new() { Phase = phase, TimeUs = Step.TimestampUs, Note = new JobNote { End = end } };

    private void Remove(Job job)
    {
        Touch(job.Id.Partition);
        Edit.RemoveJob(job);
    }

    private void Touch(TopicPartition partition)
    {
        if (ScanOffsets.ContainsKey(partition))
        {
            return;
        }

        long next = Edit.Group.FindOffset(partition)!.Value.NextToScan;
        ScanOffsets.Add(partition, next);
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
        for (LinkedListNode<Job>? node = Queue.FindInPartition(partition)?.Last; node is not null && gaps < GapsMax; node = node.Previous)
        {
            long offset = node.Value.Id.Offset;
            if (offset + 1 < horizon)
            {
                Edit.SetRecord(new JobId(partition, offset + 1), RangeTo(horizon, JobPhase.Horizon));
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
            Edit.SetRecord(new JobId(partition, EndedJobs.HorizonOffset), RangeTo(offset, JobPhase.Horizon));
        }
    }

    private void Count(JobPhase phase, long count)
    {
        if (phase == JobPhase.Dead)
        {
            Edit.SetDeadCount(Math.Max(0, Queue.DeadCount + count));
            return;
        }

        Totals = phase == JobPhase.Expired
            ? Totals with { Expired = Totals.Expired + count }
            : Totals with { Cancelled = Math.Max(0, Totals.Cancelled + count) };
    }

    private void Record(JobId start, JobState state)
    {
        bool IsPlain(JobState each) => each.Phase == state.Phase && each is { Attempts: 0, Details: { Worker: "", Link: null } };

        if (IsPlain(state) && Ended.FindStart(start with { Offset = start.Offset - 1 }) is { } previous
            && IsPlain(Ended.Records[previous]))
        {
            start = previous;
        }

        Edit.SetRecord(start, state);
        while (state.Phase != JobPhase.CancelledAhead && Ended.FindExcess(state.Phase) is { } oldest)
        {
            RaiseHorizon(oldest.Partition, Ended.Records[oldest].Details.End);
            Edit.SetRecord(oldest, null);
        }
    }
}
