using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

// Messages become jobs: most by a scan, and a delayed job or the copy of a dead job as soon as it is stored.
internal sealed partial class JobTransitions
{
    public override void Add(JobScan scan)
    {
        foreach (SentBackJob copy in scan.SentBack)
        {
            LinkCopy(copy);
        }

        HashSet<int> haveRows =
            [.. scan.Ranges.Where(range => ScanTo(new(scan.Topic, range.Partition), range.To)).Select(range => range.Partition)];
        foreach (ScannedJobs run in scan.Runs)
        {
            bool mayHaveRow = haveRows.Contains(run.Partition) || scan.SentBack.Count > 0;
            for (int i = 0; i < run.Count; i++)
            {
                var id = new JobId(new TopicPartition(scan.Topic, run.Partition), run.Offset + i);
                Add(id, run, mayHaveRow ? Queue.FindSpan(id) : null);
            }
        }

        foreach (ScannedRange gap in scan.Gaps)
        {
            EndUnread(new TopicPartition(scan.Topic, gap.Partition), gap.From, gap.To, JobPhase.Cancelled);
        }

        // A message that is addressed to another group is passed without a transition.
        foreach (ScannedRange range in scan.JobCount < scan.Ranges.Sum(each => each.To - each.From) ? scan.Ranges : [])
        {
            NoteForRuns(new JobId(new TopicPartition(scan.Topic, range.Partition), range.From), range.To);
        }
    }

    public void NoteStored(IReadOnlyList<JobArrival> arrivals)
    {
        foreach ((JobId id, long key, int kibibytes, JobStart start) in arrivals)
        {
            if (start.SentBackTo is null && FindWait(id, new JobState(0, key, kibibytes), start) is { } waiting)
            {
                AddAhead(new JobSpan(id, waiting));
            }
            else if (start.SentBackTo == Edit.Group.Name && start.Original is { } original)
            {
                LinkCopy(new SentBackJob(id with { Offset = original }, id.Offset));
            }
        }
    }

    /// <summary>
    /// Continues a dead job as the copy of its letter. A letter can be sent back twice, or while its job is retried in place, so
    /// the copy is cancelled if the job continues elsewhere. A copy that has an outcome continues no job, even if that one dies again.
    /// </summary>
    private void LinkCopy(SentBackJob sent)
    {
        JobId copy = sent.Original with { Offset = sent.CopyOffset };
        if (Edit.Group.FindOffset(copy.Partition) is null
            || Queue.FindSpan(sent.Original) is not { } original
            || Queue.FindSpan(copy) is { State.IsRecord: true })
        {
            return;
        }

        // A letter can be read, and sent back, before the entry that ends its job.
        bool hasFailed = original.State is { Phase: JobPhase.Dead or JobPhase.Exhausted } or { Details: { IsFinal: true, MustRun: false } };
        if (hasFailed || original.State is { Phase: JobPhase.Cancelled or JobPhase.Expired, Details.Link: not null })
        {
            Count(original.State.Phase, hasFailed ? 0 : -1);
            Move(original, new JobState { Phase = JobPhase.SentBack, TimeUs = Step.TimestampUs, Note = new JobNote { Link = copy } });
        }
        else if (new JobFinder(Edit.Group, Queue).Find(sent.Original) is { Status: <= JobStatus.Dead and not JobStatus.Cancelling } current
            && current.Id.Offset < copy.Offset
            && IsUnread(copy))
        {
            CancelUnread(copy, note: null);
        }
    }

    private void Add(JobId id, ScannedJobs run, JobSpan? row)
    {
        var state = new JobState(0, run.Key, run.Kibibytes);
        if (row is { State.Phase: JobPhase.Unscanned } noted)
        {
            long timeUs = DeadlineMs > 0 ? noted.State.TimeUs : Step.TimestampUs;
            Move(noted, Admit(id, state with { TimeUs = timeUs, Attempts = noted.State.Attempts, Note = noted.State.Note }));
        }
        else if (row is null)
        {
            // A delay is left if the queue did not read the partition when the job was stored, or replays a job that ran early.
            bool isDue = run.DueUs <= Step.Topics.Rewinds.ToCluster(Step.TimestampUs);
            state = DeadlineMs > 0 && run.DueUs > 0 ? state with { TimeUs = Step.TimestampUs } : state;
            var job = new JobSpan(id, Admit(id, state, new JobStart { DueUs = isDue ? 0 : run.DueUs }));
            Insert(job);
            if (job.State.IsHeld)
            {
                NoteForRuns(id, job.End);
            }
        }
    }

    /// <summary>Whether a job is past the scan offset, and has a message but no row.</summary>
    private bool IsUnread(JobId id) =>
        Edit.Group.FindOffset(id.Partition) is not null
        && id.Offset >= Touch(id.Partition)
        && id.Offset < Step.Topics.FindBounds(id.Partition)?.EndOffset
        && FindRemoval(id) is null
        && Queue.FindSpan(id) is null;

    private void CancelUnread(JobId id, JobNote? note)
    {
        Count(JobPhase.Cancelled, 1);
        NoteForRuns(id, id.Offset + 1);
        AddAhead(new JobSpan(id, new JobState { Phase = JobPhase.Cancelled, TimeUs = Step.TimestampUs, Note = note }));
    }

    /// <summary>
    /// Adds the row of an unread job. At the scan offset, the scan passes it now, so that a million such jobs delay no other.
    /// </summary>
    private void AddAhead(JobSpan row)
    {
        if (Touch(row.Id.Partition) == row.Id.Offset)
        {
            ScanOffsets[row.Id.Partition] = row.End;
        }

        Insert(row);
    }

    /// <summary>Advances the scan offset, and returns whether it passed a row. The caller adds or ends the other jobs.</summary>
    private bool ScanTo(TopicPartition partition, long to)
    {
        long from = Touch(partition);
        ScanOffsets[partition] = to;
        long passed = Queue.CountAhead(partition) > 0
            ? ListRows(new JobId(partition, from), to, JobRows.All).Sum(row => row.CountBetween(from, to))
            : 0;
        RowsOf(partition)[JobMark.Ahead, partition.Partition] -= passed;
        return passed > 0;
    }

    /// <summary>Advances the scan offset without running the jobs.</summary>
    private void SkipTo(TopicPartition partition, long to, JobPhase phase)
    {
        if (Touch(partition) is var from && from < to)
        {
            ScanTo(partition, to);
            EndUnread(partition, from, to, phase);
        }
    }

    /// <summary>Ends the jobs at offsets that the scan has passed without adding them.</summary>
    private void EndUnread(TopicPartition partition, long from, long to, JobPhase phase)
    {
        NoteForRuns(new JobId(partition, from), to);
        long front = Math.Min(to, Step.Topics.FindFront(partition));
        if (from < front)
        {
            // Retention removed these messages before the queue started.
            RaiseHorizon(partition, front);
        }

        long next = Math.Max(from, front);
        foreach (JobSpan row in ListRows(new JobId(partition, from), to, JobRows.All))
        {
            EndRange(new JobId(partition, next), row.Id.Offset, phase);
            next = Math.Max(next, row.End);
            if (row.State.Phase == JobPhase.Unscanned)
            {
                End(row, phase);
            }
        }

        EndRange(new JobId(partition, next), to, phase);
    }

    /// <summary>Ends jobs without a row. Aborted messages never were jobs, and deleted ones count as cancelled.</summary>
    private void EndRange(JobId first, long end, JobPhase phase)
    {
        long jobs = first.Offset < end ? end - first.Offset - Step.Topics.CountAborted(first.Partition, first.Offset, end) : 0;
        if (jobs <= 0)
        {
            return;
        }

        long expired = phase == JobPhase.Expired ? Step.Topics.CountRetained(first.Partition, first.Offset, end) : 0;
        Count(JobPhase.Expired, expired);
        Count(JobPhase.Cancelled, jobs - expired);
        phase = phase == JobPhase.Expired && expired == 0 ? JobPhase.Cancelled : phase;

        JobState RangeTo(long offset, long timeUs) =>
            new() { Phase = phase, TimeUs = timeUs, Note = SignIfSkipped(new JobNote { End = offset }, phase) };

        if (first.Offset > 0 && Queue.FindSpan(first with { Offset = first.Offset - 1 }) is { } previous
            && previous.State == RangeTo(first.Offset, previous.State.TimeUs))
        {
            RemoveRow(previous);
            first = previous.Id;
        }

        Insert(new JobSpan(first, RangeTo(end, Step.TimestampUs)));
    }
}
