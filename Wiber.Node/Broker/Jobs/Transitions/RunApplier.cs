using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Runs;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

/// <summary>
/// Applies what an entry does to runs. A member's outcome is read from its queue after each change of its job, so no transition
/// needs to know of runs, and the two cannot disagree.
/// </summary>
internal sealed class RunApplier(GroupStep step)
{
    private readonly RunFinder _finder = new(step.Table);

    private RunTable Runs => step.Table.Runs;

    private int Budget => step.Table.Bounds.RowsPerEntry;

    private bool HasConditions => step.Table.Supports(ClusterFeature.JobConditions);

    /// <param name="plan">The children.</param>
    /// <param name="scheduled">The message of a schedule that has the parent's id, or null.</param>
    public void AddChildren(ChildPlan plan, RecentRun? scheduled)
    {
        StoredRun run = OpenRun(plan, scheduled);
        foreach ((long lane, SiblingCount count) in plan.Siblings)
        {
            Runs.AddSiblings(run, lane, count);
        }

        foreach ((KeyHash name, long number) in plan.TypeNumbers)
        {
            Runs.AddTypeNumber(run, name, number);
        }

        foreach ((KeyHash identity, (JobId id, Child child)) in plan.Added)
        {
            Runs.AddChild(run, identity, id, child.Checksum);
        }

        foreach (ConsumerGroup queue in plan.Queues)
        {
            Add(run, queue, plan.Added.Values.Select(each => each.Id), isHeld: plan.Link.Waits);
            if (plan.Link.Waits)
            {
                Change(queue, jobs =>
                    jobs.NoteStored([.. plan.Added.Values.Select(each => each.Child.Arrival with { Id = each.Id })]));
            }
        }
    }

    /// <summary>
    /// Starts the run of a schedule's message. Any reader can create a queue, so it counts only if none is declared.
    /// </summary>
    public void AddScheduled(RecentRun recent)
    {
        ConsumerGroup[] all = step.Table.ListQueuesOf(recent.Job.Partition);
        if (all.Length == 0)
        {
            return;
        }

        string? topic = step.Topics.FindName(recent.Job.Partition.Topic);
        ConsumerGroup[] queues = Array.FindAll(all, each => each.Queue!.Policy?.Topic == topic) is [_, ..] declared ? declared : all;
        StoredRun run = Runs.Create(parent: null, RunKind.Scheduled, recent.Id, queues[0].Name, recent.Job, step.TimestampUs);
        Array.ForEach(queues, queue => Add(run, queue, [recent.Job], isFirst: true));
    }

    /// <summary>Counts jobs whose ids start with that of a schedule's run.</summary>
    public void AddPrefixed(RecentRun recent, JobId[] jobs)
    {
        if (_finder.FindScheduled(recent) is not { } principal)
        {
            return;
        }

        foreach (ConsumerGroup queue in step.Table.ListQueuesOf(jobs[0].Partition))
        {
            StoredRun run = Runs.ListPrefixed(principal).FirstOrDefault(each => each.Queue == queue.Name)
                ?? Runs.Create(
                    parent: null, RunKind.Prefixed, recent.Id, queue.Name, jobs[0], step.TimestampUs, principal.Number);
            Add(run, queue, jobs);
        }
    }

    /// <summary>Makes the retries of a schedule's unfinished runs due, if those wait for nothing else.</summary>
    public void EndBackoffs(StoredSchedule schedule)
    {
        IEnumerable<(ConsumerGroup Queue, FoundJob Job)> members =
            from run in _finder.ListOpen(schedule, step.Topics)
            from member in Runs.ListMembers(run, RunOutcome.Unfinished)
            let queue = _finder.FindQueue(member)
            where queue is not null
            select (queue, _finder.FindJob(member)!.Value);
        IEnumerable<(ConsumerGroup Queue, FoundJob Job)> recent =
            from run in schedule.RecentRuns
            from queue in step.Table.ListQueuesOf(run.Job.Partition)
            select (queue, new JobFinder(queue, queue.Queue!).Find(run.Job));
        (ConsumerGroup Queue, FoundJob Job)[] jobs =
        [
            .. members.Concat(recent).Where(each => each.Job is { Status: < JobStatus.Done, State: not { IsHeld: true } })
                .Distinct().Take(Budget),
        ];
        if (Array.TrueForAll(jobs, each => each.Job.State?.Phase is JobPhase.Retrying or JobPhase.Blocked))
        {
            foreach (var queue in jobs.Where(each => each.Job.Status == JobStatus.Retrying)
                .GroupBy(each => each.Queue, each => each.Job.Id))
            {
                Change(queue.Key, transitions => transitions.MakeDue(queue));
            }
        }
    }

    /// <param name="nowUs">See <see cref="Commands.MaintainRuns.NowUs"/>.</param>
    /// <param name="isRecent">Whether a schedule still lists a run.</param>
    public void Maintain(long nowUs, Func<StoredRun, bool> isRecent)
    {
        int budget = Budget;
        foreach (StoredRun root in Runs.ListDue(nowUs).TakeWhile(_ => budget-- > 0))
        {
            bool isNeeded = root.Kind == RunKind.Prefixed
                ? Runs.Find(root.Principal, root.Principal) is { IsRemoved: false }
                : isRecent(root) || (root.Counts.Total > 1 && Exists(root.First));
            if (isNeeded && !root.IsRemoved)
            {
                Runs.Keep(root, nowUs);
            }
            else
            {
                budget = Runs.Remove(root, budget + 1);
            }
        }

        Runs.Resume(Budget);
    }

    /// <summary>
    /// Updates the members whose jobs have changed, and returns whether that ended a wait. Call it last in each entry.
    /// </summary>
    public bool Complete()
    {
        foreach (RunMember member in Runs.TakeTouched(Budget))
        {
            Update(member);
        }

        // A wait must not end on counts that lag. A later entry releases the runs that are left.
        StoredRun[] awaited = [.. Runs.Changed.Where(run => run.CanRelease)];
        awaited = awaited.Length > 0 && HasConditions && Runs.HasStale ? [] : awaited;
        int budget = HasConditions ? Budget : int.MaxValue;
        foreach (StoredRun run in awaited.TakeWhile(_ => budget > 0))
        {
            budget -= Release(run);
        }

        Runs.Complete(step.TimestampUs);
        return awaited.Length > 0;
    }

    private bool Exists(JobId job) => step.Topics.CountRetained(job.Partition, job.Offset, job.Offset + 1) > 0;

    /// <summary>
    /// Returns the run that begins with the parent, and creates it for the first child. A schedule's message has no run yet if it
    /// was published before its queue existed, or before cluster version 8.
    /// </summary>
    private StoredRun OpenRun(ChildPlan plan, RecentRun? scheduled)
    {
        (RunMember? member, FoundJob parent) = (plan.Member, plan.Parent);
        StoredRun? outer = member is null ? null : Runs.Find(member.Root, member.Run);
        if (member is { IsFirst: true })
        {
            return outer!;
        }

        long startedUs = parent.State is { Holder: not null } leased ? leased.TimeUs : step.TimestampUs;
        StoredRun run = member is null && scheduled is { } recent && recent.Job == parent.Id
            && _finder.FindScheduled(recent) is null
            ? Runs.Create(parent: null, RunKind.Scheduled, recent.Id, plan.Link.Queue, recent.Job, recent.TimestampUs)
            : Runs.Create(outer, RunKind.Job, plan.Link.Parent, plan.Link.Queue, parent.Id, startedUs);
        Runs.Put(member, (member ?? CreateMember(run, step.Table.Find(plan.Link.Queue)!, parent.Id)) with
        {
            Run = run.Number,
            IsFirst = true,
            Outcome = member?.Outcome ?? RunFinder.OutcomeOf(parent.Status, RunOutcome.Unfinished),
        });
        return run;
    }

    private void Add(StoredRun run, ConsumerGroup queue, IEnumerable<JobId> jobs, bool isFirst = false, bool isHeld = false)
    {
        // The copy of a dead member has its place in another run, whatever its id is.
        foreach (RunMember member in jobs.Select(job => CreateMember(run, queue, job))
            .Where(member => Runs.FindMember(member.Owner, member.Job) is null))
        {
            Runs.Put(before: null, member with { IsFirst = isFirst, IsHeld = isHeld });
        }
    }

    private RunMember CreateMember(StoredRun run, ConsumerGroup queue, JobId job)
    {
        JobRows rows = queue.Queue!.FindRows(job.Partition.Topic) ?? step.Edit(queue).OpenRows(job.Partition.Topic);
        return new RunMember(run.Root, run.Number, queue.Name, rows.Owner, job);
    }

    private void Update(RunMember member)
    {
        // A job that was sent back continues as its copy, unless that has become a member by itself.
        FoundJob? job = _finder.FindJob(member);
        job = job is { Id: var copy } && copy != member.Job && Runs.FindMember(member.Owner, copy) is not null ? null : job;
        RunOutcome outcome = RunFinder.OutcomeOf(job?.Status, member.Outcome);
        RunMember next = member with
        {
            Job = job?.Id ?? member.Job,
            Outcome = outcome,
            IsHeld = outcome == RunOutcome.Unfinished && (member.IsHeld || job?.State is { IsHeld: true }),
            WasDead = member.WasDead || (HasConditions && member.Outcome == RunOutcome.Dead && outcome != RunOutcome.Dead),
        };

        // If the update was postponed, the job may have run again and ended since.
        if (HasConditions && member.Outcome != RunOutcome.Unfinished && outcome != member.Outcome && outcome != RunOutcome.Cancelled)
        {
            Runs.NoteRerun(member);
        }

        if (next != member)
        {
            Runs.Put(member, next);
        }
    }

    /// <summary>Returns the number of jobs. If more are held than one entry may release, the others wait for those too.</summary>
    private int Release(StoredRun run)
    {
        RunMember[] held = [.. Runs.ListHeld(run).Take(Budget)];
        RunCounts counts = run.Counts with { Unfinished = 0 };
        Array.ForEach(
            held, member => Runs.Put(member, member with { IsHeld = false, Awaited = counts, AwaitedGeneration = run.Generation }));
        foreach (var queue in held.GroupBy(_finder.FindQueue, member => member.Job).Where(each => each.Key is not null))
        {
            Change(queue.Key!, jobs => jobs.MakeDue(queue));
        }

        return held.Length;
    }

    private void Change(ConsumerGroup queue, Action<JobTransitions> change) => new SteeringApplier(step).Change(queue, change);
}
