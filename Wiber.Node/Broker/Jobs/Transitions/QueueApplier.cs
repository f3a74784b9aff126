using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Legacy;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Jobs.Transitions;

/// <summary>Applies <see cref="ExchangeJobs"/>: first the results, then the scan, then the lease.</summary>
internal sealed class QueueApplier(GroupStep step, GroupEdit edit, JobLedger ledger, ExchangeJobs command)
{
    private readonly JobQueue _queue = ledger.Queue;
    private readonly List<JobId> _rejected = [];
    private readonly Timestamp _now = new(step.TimestampUs);

    /// <summary>The policy as of this entry, unless the worker has settings of its own.</summary>
    private StoredPolicy? Policy => command.UsesPolicy ? _queue.Policy : null;

    public static GroupOutcome Exchange(GroupStep step, ExchangeJobs command)
    {
        if (!step.TryFindMember(command, command.Member, command.JoinedAt, out GroupEdit? edit, out GroupOutcome? refusal))
        {
            return refusal;
        }

        if (edit.Group.Queue is null)
        {
            return GroupStep.Refuse(command, GroupStatus.NotQueue);
        }

        QueueOutcome outcome = new QueueApplier(step, edit, LegacyJobs.OpenLedger(step, edit), command).Apply();
        return GroupStep.Done(edit, GroupStatus.Exchanged) with { Queue = outcome };
    }

    /// <summary>Returns the jobs of a member whose session has ended to the queue, oldest lease first.</summary>
    /// <returns>False if jobs are left for another entry.</returns>
    public static bool Release(JobLedger ledger, string member, bool hasCrashed, bool isWhole)
    {
        (GroupStep step, GroupEdit edit) = (ledger.Step, ledger.Edit);
        if (edit.Group.Queue?.FindHeld(member) is not { } held)
        {
            return true;
        }

        // The order within a lease is not stored, and the log hash depends on the order of changes. So a lease is returned whole.
        int max = isWhole || !step.Table.Supports(ClusterFeature.BoundedReturns) ? held.Count : step.Table.Bounds.RowsPerEntry;
        LogIndex last = held.Take(max).Max(job => job.State.Lease);
        bool wasOnlyJob = held.Count == 1 && edit.Group.FindMember(member)?.IsLeaving != true;
        foreach (Job job in held.TakeWhile(job => job.State.Lease <= last).OrderBy(job => job.State.Sequence).ToArray())
        {
            JobState state = hasCrashed
                ? ledger.CountCrash(job.State, Attribute(job.State.Details, step, edit, member), wasOnlyJob)
                : job.State;
            ledger.Return(job, state with { Phase = JobPhase.Waiting, TimeUs = step.TimestampUs });
        }

        ledger.Complete();
        return held.Count == 0;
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
        bool isScanned = command.Scan is { } scan && ledger.TryAdd(scan);
        List<Job> leased = command.Max > 0 ? Lease() : [];
        ledger.Complete();
        return new QueueOutcome(
            [
                .. leased.OrderBy(job => job.State.Sequence)
                    .Select(job => new LeaseItem(job.Id, job.State.Attempts, job.State.Note?.Error)
                    {
                        MustRun = job.State.Details.MustRun,
                        IsFinal = job.State.Details.IsFinal,
                    }),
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
        Job? job = _queue.Find(id);
        if (job is null || !IsHeld(job))
        {
            // A repeated release finds its job elsewhere, and a repeated acknowledgement finds none.
            if (result.Kind is JobResultKind.Acknowledged or JobResultKind.Started
                && (FindUnfinished(id) is not null || id.Offset >= edit.Group.FindOffset(id.Partition)?.NextToScan))
            {
                _rejected.Add(id);
            }

            return;
        }

        switch (result.Kind)
        {
            case JobResultKind.Acknowledged:
                ledger.Acknowledge(job);
                break;
            case JobResultKind.DeadLettered:
                ledger.End(job, JobPhase.Dead, result.Letter);
                break;
            case JobResultKind.Removed:
                ledger.End(job, ledger.FindRemoval(id) ?? JobPhase.Expired);
                break;
            case JobResultKind.Released:
                Return(job, job.State, JobPhase.Waiting, delayMs: 0);
                break;
            case JobResultKind.Postponed:
                Return(job, WithoutCrashes(job.State), JobPhase.Postponed, result.DelayMs);
                break;
            case JobResultKind.LetterRejected:
                ledger.CountFailure();
                JobState rejected = job.State with { Note = job.State.Details with { LetterError = Fit(result.Error) } };
                Return(job, WithoutCrashes(rejected), JobPhase.Retrying, result.DelayMs);
                break;
            case JobResultKind.Started when job.State.Phase == JobPhase.Alone:
                ledger.Assign(job, job.State with { Phase = JobPhase.Started });
                break;
        }
    }

    private JobState? Fail(FailedAttempt failure)
    {
        Job? job = _queue.Find(failure.Job);
        if (job is null || !IsHeld(job) || job.State.Phase == JobPhase.Exhausted)
        {
            return FindUnfinished(failure.Job);
        }

        int attempts = Math.Min(job.State.Attempts, int.MaxValue - 2) + 1;
        JobNote failed = job.State.Details.KeepChange() with { Error = Fit(failure.Error), Record = job.State.Details.Record };
        JobState counted = job.State with
        {
            Attempts = attempts,
            IsSuspect = false,
            Note = ledger.ToStored(Attribute(failed, step, edit, command.Member)),
        };
        ledger.CountFailure();
        int attemptsMax = Policy?.Attempts ?? failure.AttemptsMax;
        if (attemptsMax > 0 && attempts >= attemptsMax && counted.Phase != JobPhase.Cancelling)
        {
            JobNote? note = ledger.ToStored(counted.Details with { IsFinal = true });
            ledger.Assign(job, counted with { Phase = JobPhase.Exhausted, Note = note });
        }
        else
        {
            Return(job, counted, JobPhase.Retrying, AddJitter((Policy?.Backoff ?? command.Backoff).AfterMs(attempts), job.Id));
        }

        return FindUnfinished(failure.Job);
    }

    private JobState? FindUnfinished(JobId id) => _queue.FindSpan(id) is { State: { IsRecord: false } state } ? state : null;

    /// <summary>Adds up to a fifth, so that jobs that failed together do not all retry at the same moment.</summary>
    private int AddJitter(int backoffMs, JobId id) =>
        backoffMs + (step.Table.Supports(ClusterFeature.FailureDetails) ? Draw(id.Offset, (backoffMs / 5) + 1) : 0);

    private static JobState WithoutCrashes(JobState state) =>
        state with { IsSuspect = false, Note = state.Note is { } note ? note with { Crashes = 0 } : null };

    private void Return(Job job, JobState state, JobPhase phase, long delayMs) =>
        ledger.Return(job, state with { Phase = phase, TimeUs = step.TimestampUs + (delayMs * 1_000) });

    private string Fit(string error) =>
        _queue.ErrorChars < QueueLimits.ErrorCharsPerQueue ? error : JobNote.Shorten(error, QueueLimits.ShortErrorChars);

    private List<Job> Lease()
    {
        GroupMember found = edit.Group.FindMember(command.Member)!;
        var member = new QueueMember(step.Table, _queue, found, step.Topics, _now);
        var pace = StartPace.Of(_queue);
        List<Job> jobs = member.FindUnreceived(command.After);
        int free = pace.CountFree(_now);
        if (free == 0)
        {
            return [];
        }

        if (jobs.Count > 0 || edit.Group.IsPaused)
        {
            // Jobs whose lease was lost start only now. The lease stays whole, because the member may have received it after all.
            NoteStarts(pace, jobs);
            return jobs;
        }

        int max = Math.Min(Math.Min(command.Max, _queue.FreeSlots), free);
        ledger.LoadDue(found, max);
        List<AvailableJobs> topics = member.FindAvailable();
        LeaseMode mode = member.FindMode(topics, command.IsolatesSuspects);
        if (mode is LeaseMode.Suspect or LeaseMode.Isolated)
        {
            Job suspect = topics.Select(topic => (mode == LeaseMode.Suspect ? topic.Suspects : topic.Isolated).Min)
                .OfType<Job>().MinBy(job => job.State.TimeUs)!;
            if (!ledger.TryDefer(suspect))
            {
                Assign(suspect, JobPhase.Alone, jobs);
            }
        }

        // A lease is of one topic. Start at a different one each time, so that a busy topic cannot starve the others.
        for (int i = 0; mode == LeaseMode.Jobs && i < topics.Count && jobs.Count == 0; i++)
        {
            LeaseFrom(member, topics[(Draw(-1, topics.Count) + i) % topics.Count], max, jobs);
        }

        if (jobs.Count > 0)
        {
            bool isCutShort = jobs.Count == free && free < command.Max;
            long lagUs = isCutShort || _queue.FreeSlots == 0 ? 0 : pace.FindLagUs(_now);
            _queue.LeaseLagUs = Math.Min(_queue.LeaseLagUs, lagUs);
        }

        NoteStarts(pace, jobs);
        return jobs;
    }

    private void NoteStarts(StartPace pace, List<Job> jobs)
    {
        if (pace.Rate.IsLimit && jobs is [var first, ..])
        {
            // A repeated lease can be older than the limit. Its slots in the future would stall the queue, even under a higher limit.
            edit.OpenRows(first.Id.Partition.Topic)[JobMark.LastStart, 0] = Math.Min(_now.Us, pace.FindLastSlot(jobs.Count, _now));
        }
    }

    private void LeaseFrom(QueueMember member, AvailableJobs topic, int max, List<Job> jobs)
    {
        long kibibytes = 0;

        // Retries that are due share the workers equally with other jobs, so that neither kind can starve the other.
        for (int taken = 0;
            jobs.Count < max && kibibytes < QueueLimits.KibibytesPerLease && taken < QueueLimits.ResultsPerCommand
                && member.FindNext(topic, command.IsolatesSuspects, prefersRetry: Draw(taken, 2) == 0) is { } job;
            taken++)
        {
            if (job.Id.Offset < step.Topics.FindBounds(job.Id.Partition)?.FirstOffset)
            {
                // Retention has removed its message.
                ledger.End(job, JobPhase.Expired);
            }
            else if (!ledger.TryDefer(job))
            {
                kibibytes += job.State.Kibibytes;
                Assign(job, JobPhase.Leased, jobs);
                continue;
            }

            // The topic's index is discarded when it becomes empty, even for a moment.
            topic = _queue.FindAvailable(job.Id.Partition.Topic) ?? topic;
        }
    }

    private void Assign(Job job, JobPhase phase, List<Job> jobs)
    {
        ledger.Assign(job, job.State with { Phase = phase, Holder = command.Member, Lease = step.At, TimeUs = step.TimestampUs });
        jobs.Add(job);
    }

    /// <summary>A pseudorandom number below a limit that is the same on every node.</summary>
    private int Draw(long salt, int limit) => (int)(RollingHash.Mix(step.At.Value, unchecked((ulong)salt)) % (ulong)limit);
}
