using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

// What a person does to jobs: cancel, retry and reset.
internal sealed partial class JobTransitions
{
    /// <summary>Who resets the queue, or empty.</summary>
    public string SkippedBy { get; init; } = "";

    public override GroupOutcome Steer(SteerJobs command)
    {
        JobNote Sign(JobNote note) => note with { ChangedBy = command.By, ChangedUs = Step.TimestampUs };

        JobId[] cancelled = [.. command.Cancelled.Where(id => TryCancel(id, Sign))];
        JobId[] retried = [.. command.Retried.Where(id => TryRetry(id, Sign))];
        JobId[] copies = [.. command.SentBack.Select(sent => NoteCopy(sent, Sign)).OfType<JobId>()];
        Complete();
        return GroupStep.Done(Edit, GroupStatus.Steered) with
        {
            Steered = [.. cancelled.Concat(retried).Concat(copies).Select(id => new JobSpan(id, Queue.FindSpan(id)!.Value.State))],
        };
    }

    /// <summary>
    /// Moves the scan offset back, so that the jobs from an offset on run again. It moves forward only if the reset skips jobs.
    /// Returns the part of the budget that is left; without any, the reset may be incomplete and must be repeated.
    /// </summary>
    public int Reset(TopicPartition partition, long offset, bool skips, int budget)
    {
        long scanOffset = Touch(partition);
        return offset < scanOffset && !skips ? Rewind(partition, Math.Max(offset, Step.Topics.FindFront(partition)), budget)
            : skips || (!IsDeclared && offset > scanOffset) ? Skip(partition, offset, budget)
            : budget;
    }

    private JobNote SignIfSkipped(JobNote note, JobPhase phase) =>
        phase == JobPhase.Skipped && SkippedBy.Length > 0
            ? note with { ChangedBy = SkippedBy, ChangedUs = Step.TimestampUs }
            : note;

    private bool TryCancel(JobId id, Func<JobNote, JobNote> sign)
    {
        switch (Queue.FindSpan(id))
        {
            case null when IsUnread(id):
                CancelUnread(id, sign(JobNote.None));
                return true;
            case { State: { Holder: { } holder, Phase: not (JobPhase.Cancelling or JobPhase.Exhausted) } state }:
                Move(new JobSpan(id, state), state with { Phase = JobPhase.Cancelling, Note = sign(state.Details) });
                Edit.Concern(holder);
                return true;
            case { State: { Holder: null, IsRecord: false } or { Phase: JobPhase.Dead } } job:
                End(Annotate(job, sign(job.State.Details)), JobPhase.Cancelled, isByHand: true);
                return true;
            default:
                return false;
        }
    }

    private bool TryRetry(JobId id, Func<JobNote, JobNote> sign)
    {
        if (Queue.FindSpan(id) is not { State: { Holder: null } state } job || _sequenceCount >> SequenceBits > 0)
        {
            return false;
        }

        switch (state)
        {
            case { Phase: JobPhase.Dead } when CanRevive(job):
                RemoveLetter(job);
                Move(job, Admit(
                    id, new JobState(0, state.Key, state.Kibibytes) { TimeUs = Step.TimestampUs, Note = sign(JobNote.None) }));
                return true;
            case { Phase: JobPhase.Delayed }:
                Wake(job, sign(state.Details));
                return true;
            case { Phase: JobPhase.Retrying or JobPhase.Postponed } or { Phase: JobPhase.Waiting, Attempts: > 0 }:
                // A job whose letter was rejected has failed for good, so its retry only stores the letter.
                JobNote note = sign(state.Details) with { MustRun = state is { Attempts: > 0, Details.LetterError: "" } };
                Move(job, state with { Phase = JobPhase.Waiting, TimeUs = Step.TimestampUs, Note = note });
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// A dead job from before cluster version 8 has neither key nor size. Outside a declared queue's topic, retention could remove the
    /// old message before the job runs. In both cases only its letter can be sent back.
    /// </summary>
    private bool CanRevive(JobSpan dead) => dead.State.Kibibytes > 0 && Owns(dead.Id) && FindRemoval(dead.Id) is null;

    private bool Owns(JobId id) => Queue.Policy is { } policy && policy.Topic == Step.Topics.FindName(id.Partition.Topic);

    private void RemoveLetter(JobSpan dead)
    {
        if (dead.State.Details.Link is { } letter && Owns(dead.Id))
        {
            Step.Topics.Remove(letter);
        }
    }

    /// <summary>Returns the copy if it is unfinished, and now has the signature of the retry.</summary>
    private JobId? NoteCopy(SentBackJob sent, Func<JobNote, JobNote> sign)
    {
        LinkCopy(sent);
        JobId copy = sent.Original with { Offset = sent.CopyOffset };
        if (IsUnread(copy))
        {
            Insert(new JobSpan(copy, new JobState { Phase = JobPhase.Unscanned, Note = sign(JobNote.None) }));
            return copy;
        }

        return Queue.FindSpan(copy) is { State.IsRecord: false } job ? Annotate(job, sign(job.State.Details)).Id : null;
    }

    private JobSpan Annotate(JobSpan job, JobNote note) => Replace(job, job.State with { Note = note });

    /// <summary>
    /// Ends a delay. A job past the scan offset waits for the scan, or it would overtake earlier jobs of its key. It keeps a row only
    /// for its note, or for the time from which its deadline counts.
    /// </summary>
    private void Wake(JobSpan job, JobNote? note)
    {
        JobState state = job.State with { TimeUs = Step.TimestampUs, Note = note };
        Move(
            job,
            job.Id.Offset < Touch(job.Id.Partition) ? Admit(job.Id, state)
                : note is null && DeadlineMs == 0 ? null
                : state with { Phase = JobPhase.Unscanned });
    }

    /// <summary>Rewinds in windows from the scan offset down, so that the state is consistent after each of them.</summary>
    private int Rewind(TopicPartition partition, long offset, int budget)
    {
        for (long end; budget > 0 && (end = Touch(partition)) > offset;)
        {
            int loaded = Step.Table.Supports(ClusterFeature.BoundedReturns) ? Queue.FindInPartition(partition)?.Count ?? 0 : 0;
            bool needsWindow = loaded > Bounds.RowsPerEntry || ListRows(new JobId(partition, offset), end, JobRows.All).Any();
            var first = new JobId(partition, needsWindow ? Math.Max(offset, end - Bounds.RowsPerEntry) : offset);
            JobId[] rows = [.. ListRows(first, end, JobRows.All).Select(
                row => row.Id with { Offset = Math.Max(row.Id.Offset, first.Offset) })];
            foreach (JobId id in rows.Concat(ListInMemory(partition, first.Offset, end)))
            {
                Forget(Queue.FindSpan(id)!.Value, first.Offset);
            }

            RowsOf(partition)[JobMark.Ahead, partition.Partition] +=
                ListRows(first, end, JobRows.All).Sum(row => row.CountBetween(first.Offset, end));
            ScanOffsets[partition] = first.Offset;
            RestartDeadlines(partition);
            NoteForRuns(first, end);
            SetHorizon(partition, Math.Min(first.Offset, Queue.FindHorizon(partition)!.Value));
            budget -= rows.Length + 1 + Math.Max(0, loaded - (Queue.FindInPartition(partition)?.Count ?? 0));
        }

        return budget;
    }

    /// <summary>
    /// Lets the scan find a job again, unless it is deferred or cancelled, continues as a copy, or has only its letter left.
    /// </summary>
    private void Forget(JobSpan job, long from)
    {
        switch (job.State.Phase)
        {
            case JobPhase.Skipped or JobPhase.Horizon:
                Count(JobPhase.Cancelled, job.State.Phase == JobPhase.Skipped ? -job.CountBetween(from, long.MaxValue) : 0);
                Move(job, job.Id.Offset < from ? job.State with { Note = job.State.Details with { End = from } } : null);
                break;
            case JobPhase.Dead when FindRemoval(job.Id) is null:
                RemoveLetter(job);
                Move(job, null);
                break;
            case JobPhase.Done or JobPhase.Expired when FindRemoval(job.Id) is null:
            case < JobPhase.Dead when !job.State.IsDeferred:
                Move(job, null);
                break;
        }
    }

    private int Skip(TopicPartition partition, long offset, int budget)
    {
        var start = new JobId(partition, 0);
        JobSpan? FindFirst() => Queue.FindInPartition(partition)?.First!.Value is { } job && job.Id.Offset < offset
            ? new JobSpan(job.Id, job.State)
            : ListRows(start, offset, [JobList.Waiting, JobList.Retrying, JobList.Postponed]).Cast<JobSpan?>().FirstOrDefault();

        for (; budget > 0 && FindFirst() is { } job; budget--)
        {
            End(job, JobPhase.Skipped);
        }

        while (budget > 0 && Touch(partition) is var from && from < offset)
        {
            long[] ends = [.. ListRows(start with { Offset = from }, offset, JobRows.All).Take(budget).Select(row => row.End)];
            SkipTo(partition, ends.Length < budget ? offset : Math.Min(offset, ends[^1]), JobPhase.Skipped);
            budget -= ends.Length;
        }

        return budget;
    }
}
