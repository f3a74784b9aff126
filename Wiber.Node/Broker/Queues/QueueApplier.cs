using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Queues.State;
using Wiber.Node.Clock;

namespace Wiber.Node.Broker.Queues;

/// <summary>Applies <see cref="ExchangeJobs"/>: first the results, then the scan, then the lease.</summary>
internal sealed class QueueApplier(GroupStep step, GroupEdit edit, JobQueue queue, ExchangeJobs command)
{
    /// <summary>
    /// The low bits of <see cref="JobState.Sequence"/> number the jobs of one scan; the others are its entry's index.
    /// </summary>
    private const int ScanBits = 12;

    private readonly JobLedger _ledger = new(step, edit);
    private readonly List<JobId> _rejected = [];

    public static GroupOutcome Exchange(GroupStep step, ExchangeJobs command)
    {
        if (!step.TryFindMember(command, command.Member, command.JoinedAt, out GroupEdit? edit, out GroupOutcome? refusal))
        {
            return refusal;
        }

        if (edit.Group.Queue is not { } queue)
        {
            return GroupStep.Refuse(command, GroupStatus.NotQueue);
        }

        QueueOutcome outcome = new QueueApplier(step, edit, queue, command).Apply();
        return GroupStep.Done(edit, GroupStatus.Exchanged) with { Queue = outcome };
    }

    /// <summary>Returns the jobs of a member whose session has ended to the queue.</summary>
    public static void ReleaseAll(GroupStep step, GroupEdit edit, string member, bool hasCrashed)
    {
        // The order within a lease is not stored, and the log hash depends on the order of changes.
        if (edit.Group.Queue?.FindHeld(member)?.OrderBy(job => job.State.Sequence).ToArray() is not { } jobs)
        {
            return;
        }

        var ledger = new JobLedger(step, edit);
        foreach (Job job in jobs)
        {
            JobState state = hasCrashed
                ? CountCrash(ledger, job.State, Attribute(job.State.Details, step, edit, member), wasOnlyJob: jobs.Length == 1)
                : job.State;
            ledger.Return(job, state with { Phase = JobPhase.Waiting, TimeUs = step.TimestampUs });
        }

        ledger.Complete();
    }

    /// <summary>A crash counts as an attempt only if no other job can have caused it, so an innocent job is never dead-lettered.</summary>
    private static JobState CountCrash(JobLedger ledger, JobState state, JobNote note, bool wasOnlyJob)
    {
        bool wasStarted = state.Phase == JobPhase.Started;
        if (!ledger.HasJobControl)
        {
            return state with { IsSuspect = true, Attempts = state.Attempts + (wasStarted ? 1 : 0) };
        }

        note = note with { Crashes = note.Crashes + 1 };
        if (!wasStarted || !wasOnlyJob)
        {
            return state with { IsSuspect = state.IsSuspect || wasStarted, Note = note };
        }

        ledger.CountFailure();
        return state with { Attempts = state.Attempts + 1, Note = note with { Error = JobNote.CrashError, MustRun = false } };
    }

    /// <summary>Records where and when a job failed, because the member is usually gone before a user looks.</summary>
    private static JobNote Attribute(JobNote note, GroupStep step, GroupEdit edit, string member) =>
        step.Table.Supports(ClusterFeature.FailureDetails)
            ? note with { Worker = member, Client = edit.Group.FindMember(member)?.Client ?? "", FailedUs = step.TimestampUs }
            : note with { Worker = member };

    private QueueOutcome Apply()
    {
        foreach (JobResult result in command.Results)
        {
            for (int i = 0; i < result.Count; i++)
            {
                Report(result.First with { Offset = result.First.Offset + i }, result);
            }
        }

        JobState?[] failed = [.. command.Failures.Select(Fail)];
        bool isScanned = command.Scan is { } scan && TryAdd(scan);
        List<Job> leased = command.Max > 0 ? Lease() : [];
        _ledger.Complete();
        return new QueueOutcome(
            [
                .. leased.OrderBy(job => job.State.Sequence)
                    .Select(job => new LeasedJob(job.Id, job.State.Attempts, job.State.Note?.Error) { MustRun = job.State.Details.MustRun }),
            ],
            leased.Count > 0 ? leased[0].State.Lease : command.After)
        {
            IsAlone = leased is [{ State.Phase: JobPhase.Alone or JobPhase.Started }],
            IsPaused = edit.Group.IsPaused,
            IsScanApplied = isScanned,
            Failed = failed,
            Rejected = _rejected,
        };
    }

    private bool IsHeld(Job job) => job.State.Holder == command.Member && job.State.Lease <= command.After;

    private void Report(JobId id, JobResult result)
    {
        Job? job = queue.Find(id);
        if (job is null || !IsHeld(job))
        {
            // A repeated release finds its job elsewhere, and a repeated acknowledgement finds none.
            bool isUnfinished = job is not null || id.Offset >= edit.Group.FindOffset(id.Partition)?.NextToScan;
            if (isUnfinished && result.Kind is JobResultKind.Acknowledged or JobResultKind.Started)
            {
                _rejected.Add(id);
            }

            return;
        }

        switch (result.Kind)
        {
            case JobResultKind.Acknowledged:
                _ledger.Acknowledge(job);
                break;
            case JobResultKind.DeadLettered:
                _ledger.End(job, JobPhase.Dead, result.Letter);
                break;
            case JobResultKind.Removed:
                _ledger.End(job, _ledger.FindRemoval(id) ?? JobPhase.Expired);
                break;
            case JobResultKind.Released:
                Return(job, job.State, JobPhase.Waiting, delayMs: 0);
                break;
            case JobResultKind.Postponed:
                Return(job, WithoutCrashes(job.State), JobPhase.Postponed, result.DelayMs);
                break;
            case JobResultKind.LetterRejected:
                _ledger.CountFailure();
                JobState rejected = job.State with { Note = job.State.Details with { LetterError = Fit(result.Error) } };
                Return(job, WithoutCrashes(rejected), JobPhase.Retrying, result.DelayMs);
                break;
            case JobResultKind.Started when job.State.Phase == JobPhase.Alone:
                edit.UpdateJob(job, job.State with { Phase = JobPhase.Started });
                break;
        }
    }

    private JobState? Fail(FailedAttempt failure)
    {
        Job? job = queue.Find(failure.Job);
        if (job is null || !IsHeld(job) || job.State.Phase == JobPhase.Exhausted)
        {
            return job?.State;
        }

        int attempts = Math.Min(job.State.Attempts, int.MaxValue - 2) + 1;
        JobState counted = job.State with
        {
            Attempts = attempts,
            IsSuspect = false,
            Note = _ledger.HasJobControl ? Attribute(new JobNote { Error = Fit(failure.Error) }, step, edit, command.Member) : null,
        };
        _ledger.CountFailure();
        if (failure.AttemptsMax > 0 && attempts >= failure.AttemptsMax && counted.Phase != JobPhase.Cancelling)
        {
            edit.UpdateJob(job, counted with { Phase = JobPhase.Exhausted });
        }
        else
        {
            Return(job, counted, JobPhase.Retrying, AddJitter(command.Backoff.AfterMs(attempts), job.Id));
        }

        return queue.Find(failure.Job)?.State;
    }

    /// <summary>Adds up to a fifth, so that jobs that failed together do not all retry at the same moment.</summary>
    private int AddJitter(int backoffMs, JobId id) =>
        backoffMs + (step.Table.Supports(ClusterFeature.FailureDetails) ? Draw(id.Offset, (backoffMs / 5) + 1) : 0);

    private static JobState WithoutCrashes(JobState state) =>
        state with { IsSuspect = false, Note = state.Note is { } note ? note with { Crashes = 0 } : null };

    private void Return(Job job, JobState state, JobPhase phase, long delayMs) =>
        _ledger.Return(job, state with { Phase = phase, TimeUs = step.TimestampUs + (delayMs * 1_000) });

    private string Fit(string error) =>
        queue.ErrorChars < QueueLimits.ErrorCharsPerQueue ? error : JobNote.Shorten(error, QueueLimits.ShortErrorChars);

    private bool TryAdd(JobScan scan)
    {
        bool IsNext(ScannedRange range) =>
            edit.Group.FindOffset(new TopicPartition(scan.Topic, range.Partition))?.NextToScan == range.From
            && range.To <= step.Topics.FindBounds(new TopicPartition(scan.Topic, range.Partition))?.EndOffset;

        if (scan.JobCount > step.Table.FindJobCapacity(queue) || !scan.Ranges.All(IsNext))
        {
            return false;
        }

        CancelRepeatedCopies(scan);
        long sequence = (long)step.At.Value << ScanBits;
        foreach (JobRun run in scan.Runs)
        {
            var partition = new TopicPartition(scan.Topic, run.Partition);
            bool hasCancelled = queue.Ended.CountAhead(partition) > 0;
            for (int i = 0; i < run.Count; i++)
            {
                var id = new JobId(partition, run.Offset + i);
                if (!hasCancelled || queue.Ended.Find(id) is null)
                {
                    edit.AddJob(id, new JobState(sequence++, run.Key, run.Kibibytes));
                }
            }
        }

        foreach (ScannedRange gap in scan.Gaps)
        {
            _ledger.EndUnread(new TopicPartition(scan.Topic, gap.Partition), gap.From, gap.To, JobPhase.Cancelled);
        }

        foreach (ScannedRange range in scan.Ranges)
        {
            _ledger.ScanTo(new TopicPartition(scan.Topic, range.Partition), range.To);
        }

        int unrecorded = scan.SentBackCount - scan.SentBack.Count(_ledger.TrySendBack);
        if (unrecorded > 0)
        {
            edit.SetDeadCount(Math.Max(0, queue.DeadCount - unrecorded));
        }

        return true;
    }

    /// <summary>
    /// A letter that is sent back again is not deduplicated once its first copy is deleted. The new copy runs only if the first
    /// was cancelled, has expired or is forgotten.
    /// </summary>
    private void CancelRepeatedCopies(JobScan scan)
    {
        foreach (SentBackJob job in scan.SentBack)
        {
            JobId copy = job.Original with { Offset = job.CopyOffset };
            if (queue.Ended.Find(job.Original) is { Phase: JobPhase.SentBack, Details.Link: { } first }
                && first.Offset < copy.Offset
                && new JobFinder(edit.Group, queue).Find(first).Status is <= JobStatus.Dead and not JobStatus.Cancelling
                && copy.Offset >= edit.Group.FindOffset(copy.Partition)?.NextToScan
                && copy.Offset < step.Topics.FindBounds(copy.Partition)?.EndOffset
                && queue.Ended.Find(copy) is null)
            {
                _ledger.CancelAhead(copy);
            }
        }
    }

    private List<Job> Lease()
    {
        var member = new QueueMember(step.Table, queue, edit.Group.FindMember(command.Member)!, step.Topics, new Timestamp(step.TimestampUs));
        List<Job> jobs = member.FindUnreceived(command.After);
        if (jobs.Count > 0 || edit.Group.IsPaused)
        {
            return jobs;
        }

        List<AvailableJobs> topics = member.FindAvailable();
        LeaseMode mode = member.FindMode(topics, command.IsolatesSuspects);
        if (mode is LeaseMode.Suspect or LeaseMode.Isolated)
        {
            Job suspect = topics.Select(topic => (mode == LeaseMode.Suspect ? topic.Suspects : topic.Isolated).Min)
                .OfType<Job>().MinBy(job => job.State.TimeUs)!;
            Hold(suspect, JobPhase.Alone, jobs);
        }

        // A lease is of one topic. Start at a different one each time, so that a busy topic cannot starve the others.
        for (int i = 0; mode == LeaseMode.Jobs && i < topics.Count && jobs.Count == 0; i++)
        {
            LeaseFrom(member, topics[(Draw(-1, topics.Count) + i) % topics.Count], jobs);
        }

        return jobs;
    }

    private void LeaseFrom(QueueMember member, AvailableJobs topic, List<Job> jobs)
    {
        long kibibytes = 0;
        int max = Math.Min(command.Max, queue.FreeSlots);

        // Retries that are due share the workers equally with other jobs, so that neither kind can starve the other.
        for (int taken = 0;
            jobs.Count < max && kibibytes < QueueLimits.KibibytesPerLease && taken < QueueLimits.ResultsPerCommand
                && member.FindNext(topic, command.IsolatesSuspects, prefersRetry: Draw(taken, 2) == 0) is { } job;
            taken++)
        {
            if (job.Id.Offset < step.Topics.FindBounds(job.Id.Partition)?.FirstOffset)
            {
                // Retention has removed its message. The topic's index is discarded when it becomes empty, even for a moment.
                _ledger.End(job, JobPhase.Expired);
                topic = queue.FindAvailable(job.Id.Partition.Topic) ?? topic;
                continue;
            }

            kibibytes += job.State.Kibibytes;
            Hold(job, JobPhase.Leased, jobs);
        }
    }

    private void Hold(Job job, JobPhase phase, List<Job> jobs)
    {
        edit.UpdateJob(
            job, job.State with { Phase = phase, Holder = command.Member, Lease = step.At, TimeUs = step.TimestampUs });
        jobs.Add(job);
    }

    /// <summary>A pseudorandom number below a limit that is the same on every node.</summary>
    private int Draw(long salt, int limit) => (int)(LogHash.Mix(step.At.Value, unchecked((ulong)salt)) % (ulong)limit);
}
