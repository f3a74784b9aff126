using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.Queues;

/// <summary>Applies <see cref="ExchangeJobs"/>: first the results, then the scan, then the lease.</summary>
internal sealed class QueueApplier(GroupStep step, GroupEdit edit, JobQueue queue, ExchangeJobs command)
{
    /// <summary>
    /// The low bits of <see cref="JobState.Sequence"/> number the jobs of one scan; the others are its entry's index.
    /// </summary>
    private const int ScanBits = 12;

    private readonly SortedDictionary<TopicPartition, long> _scanOffsets = [];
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
    public static void ReleaseAll(GroupEdit edit, string member, bool hasCrashed, long nowUs)
    {
        // The order within a lease is not stored, and the log hash depends on the order of changes.
        foreach (Job job in edit.Group.Queue?.FindHeld(member)?.OrderBy(job => job.State.Sequence).ToArray() ?? [])
        {
            JobState state = job.State;
            edit.UpdateJob(job, Released(state, nowUs) with
            {
                IsSuspect = state.IsSuspect || hasCrashed,
                Attempts = state.Attempts + (hasCrashed && state.Phase == JobPhase.Started ? 1 : 0),
            });
        }
    }

    private static JobState Released(JobState state, long timeUs) =>
        state with { Phase = JobPhase.Waiting, Holder = null, Lease = LogIndex.Zero, TimeUs = timeUs };

    private QueueOutcome Apply()
    {
        foreach (JobResult result in command.Results)
        {
            for (int i = 0; i < result.Count; i++)
            {
                Report(result.First with { Offset = result.First.Offset + i }, result.Kind);
            }
        }

        JobState?[] failed = [.. command.Failures.Select(Fail)];
        bool isScanned = command.Scan is { } scan && TryAdd(scan);
        List<Job> leased = command.Max > 0 ? Lease() : [];
        foreach ((TopicPartition partition, long scanOffset) in _scanOffsets)
        {
            long first = queue.FindInPartition(partition)?.First!.Value.Id.Offset ?? scanOffset;
            edit.SetOffset(partition, new CommittedOffset(first, "") { ScanOffset = scanOffset });
        }

        return new QueueOutcome(
            [.. leased.OrderBy(job => job.State.Sequence).Select(job => new LeasedJob(job.Id, job.State.Attempts))],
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

    private void Report(JobId id, JobResultKind kind)
    {
        Job? job = queue.Find(id);
        if (job is null || !IsHeld(job))
        {
            // A repeated release finds its job elsewhere, and a repeated acknowledgement finds none.
            bool isUnfinished = job is not null || id.Offset >= edit.Group.FindOffset(id.Partition)?.NextToScan;
            if (isUnfinished && kind is JobResultKind.Acknowledged or JobResultKind.Started)
            {
                _rejected.Add(id);
            }

            return;
        }

        switch (kind)
        {
            case JobResultKind.Acknowledged:
                Finish(job);
                break;
            case JobResultKind.DeadLettered:
                Finish(job);
                edit.SetDeadCount(queue.DeadCount + 1);
                break;
            case JobResultKind.Released:
                edit.UpdateJob(job, Released(job.State, step.TimestampUs));
                break;
            case JobResultKind.Started when job.State.Phase == JobPhase.Alone:
                edit.UpdateJob(job, job.State with { Phase = JobPhase.Started });
                break;
        }
    }

    private JobState? Fail(FailedAttempt failure)
    {
        Job? job = queue.Find(failure.Job);
        if (job is not null && IsHeld(job) && job.State.Phase != JobPhase.Exhausted)
        {
            int attempts = Math.Min(job.State.Attempts, int.MaxValue - 2) + 1;
            JobState counted = job.State with { Attempts = attempts, IsSuspect = false };
            edit.UpdateJob(
                job,
                failure.AttemptsMax > 0 && attempts >= failure.AttemptsMax
                    ? counted with { Phase = JobPhase.Exhausted }
                    : Released(counted, step.TimestampUs + (command.Backoff.AfterMs(attempts) * 1_000L))
                        with { Phase = JobPhase.Retrying });
        }

        return job?.State;
    }

    private void Finish(Job job)
    {
        edit.RemoveJob(job);
        _scanOffsets.TryAdd(job.Id.Partition, edit.Group.FindOffset(job.Id.Partition)!.Value.NextToScan);
    }

    private bool TryAdd(JobScan scan)
    {
        bool IsNext(ScannedRange range) =>
            edit.Group.FindOffset(new TopicPartition(scan.Topic, range.Partition))?.NextToScan == range.From
            && range.To <= step.Topics.FindBounds(new TopicPartition(scan.Topic, range.Partition))?.EndOffset;

        if (scan.JobCount > step.Table.FindJobCapacity(queue) || !scan.Ranges.All(IsNext))
        {
            return false;
        }

        long sequence = (long)step.At.Value << ScanBits;
        foreach (JobRun run in scan.Runs)
        {
            var partition = new TopicPartition(scan.Topic, run.Partition);
            for (int i = 0; i < run.Count; i++)
            {
                edit.AddJob(new JobId(partition, run.Offset + i), new JobState(sequence++, run.Key, run.Kibibytes));
            }
        }

        foreach (ScannedRange range in scan.Ranges)
        {
            _scanOffsets[new TopicPartition(scan.Topic, range.Partition)] = range.To;
        }

        if (scan.SentBackCount > 0)
        {
            edit.SetDeadCount(Math.Max(0, queue.DeadCount - scan.SentBackCount));
        }

        return true;
    }

    private List<Job> Lease()
    {
        var member = new QueueMember(queue, edit.Group.FindMember(command.Member)!, step.Topics, step.TimestampUs);
        List<Job> jobs = member.FindUnreceived(command.After);
        if (jobs.Count > 0 || edit.Group.IsPaused)
        {
            return jobs;
        }

        List<AvailableJobs> topics = member.FindAvailable();
        LeaseMode mode = member.FindMode(topics, command.IsolatesSuspects);
        if (mode == LeaseMode.Suspect)
        {
            Job suspect = topics.Select(topic => topic.Suspects.Min).OfType<Job>().MinBy(job => job.State.TimeUs)!;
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

        // Retries that are due share the workers equally with other jobs, so that neither kind can starve the other.
        for (int taken = 0;
            jobs.Count < command.Max && kibibytes < QueueLimits.KibibytesPerLease && taken < QueueLimits.ResultsPerCommand
                && member.FindNext(topic, command.IsolatesSuspects, prefersRetry: Draw(taken, 2) == 0) is { } job;
            taken++)
        {
            if (job.Id.Offset < step.Topics.FindBounds(job.Id.Partition)?.FirstOffset)
            {
                // Retention has removed its message. The topic's index is discarded when it becomes empty, even for a moment.
                Finish(job);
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
    private int Draw(int salt, int limit) => (int)(LogHash.Mix(step.At.Value, unchecked((ulong)salt)) % (ulong)limit);
}

/// <summary>The outcome of <see cref="ExchangeJobs"/>.</summary>
/// <param name="Jobs">The leased jobs, all of one topic, in log order.</param>
/// <param name="Lease">The entry that leased them, or the command's <see cref="ExchangeJobs.After"/> if there are none.</param>
internal sealed record QueueOutcome(IReadOnlyList<LeasedJob> Jobs, LogIndex Lease)
{
    /// <summary>Whether the only job is a suspect.</summary>
    public bool IsAlone { get; init; }

    public bool IsPaused { get; init; }

    public bool IsScanApplied { get; init; }

    /// <summary>For each reported failure, the state of its job afterward, or null if the job is finished.</summary>
    public IReadOnlyList<JobState?> Failed { get; init; } = [];

    /// <summary>Acknowledged or started jobs that are unfinished and that the member does not hold.</summary>
    public IReadOnlyList<JobId> Rejected { get; init; } = [];
}

/// <summary>A job in a lease.</summary>
/// <param name="Id">The job.</param>
/// <param name="Attempts">The number of attempts that have failed.</param>
internal readonly record struct LeasedJob(JobId Id, int Attempts);
