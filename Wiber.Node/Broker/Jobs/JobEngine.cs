
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Legacy;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Transitions;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Jobs;

/// <summary>
/// The only writer of jobs, for the applying thread. Groups and topics tell it what an entry has done. The static methods are for
/// an entry that is already changing groups.
/// </summary>
internal sealed class JobEngine(IGroupState groups)
{
    public static GroupOutcome Apply(GroupStep step, GroupCommand command) => command switch
    {
        ExchangeJobs exchange => QueueApplier.Exchange(step, exchange),
        MaintainQueue maintain => new SteeringApplier(step).Change(maintain, jobs => jobs.Maintain(maintain)),
        EnforceDeadline enforce => new SteeringApplier(step).Change(enforce, jobs => jobs.Enforce(enforce)),
        RestoreDeadJobs restore => LegacyJobs.Restore(step, restore),
        SteerJobs steer => new SteeringApplier(step).Steer(steer),
        LimitQueue limit => new SteeringApplier(step).Limit(limit),
        _ => throw new InvariantException($"internal error: no handler applies the group command {command.GetType().Name}"),
    };

    public static GroupOutcome Reset(GroupStep step, GroupEdit edit, ResetOffsets command) =>
        new SteeringApplier(step).Reset(edit, command);

    /// <inheritdoc cref="QueueApplier.Release"/>
    public static bool OnMemberLeft(GroupStep step, GroupEdit edit, string member, bool hasCrashed, bool isWhole) =>
        QueueApplier.Release(LegacyJobs.OpenLedger(step, edit), member, hasCrashed, isWhole);

    /// <summary>Restarts the wait clock if a policy turns the deadline on, because the ticks of an earlier deadline are still stored.</summary>
    public static void OnDeclaring(GroupStep step, GroupEdit edit, StoredPolicy policy)
    {
        if (policy.StartWithinMs > 0 && edit.Group.Queue is { Policy.StartWithinMs: 0 } queue
            && step.Topics.FindTopic(policy.Topic) is { Topic: var topic } && queue.FindRows(topic) is not null)
        {
            new WaitClock(edit.OpenRows(topic), policy.StartWithinMs).Restart();
        }
    }

    /// <inheritdoc cref="JobLedger.Expire"/>
    public static void OnTrimming(GroupStep step, GroupEdit edit, TopicPartition partition, long firstOffset)
    {
        JobLedger ledger = LegacyJobs.OpenLedger(step, edit);
        ledger.Expire(partition, firstOffset);
        ledger.Complete();
    }

    /// <inheritdoc cref="RunApplier.Complete"/>
    public static bool CompleteEntry(GroupStep step) => step.Table.Runs.HasChanges && new RunApplier(step).Complete();

    /// <inheritdoc cref="SteeringApplier.NoteStored"/>
    public void OnStored(int topic, IReadOnlyList<JobArrival> arrivals, LogEntry entry, GroupChanges changes) =>
        Change(entry, changes, step => new SteeringApplier(step).NoteStored(topic, arrivals));

    /// <inheritdoc cref="SteeringApplier.EndRemoved"/>
    public void OnRemoved(int topic, JobId? deleted, LogEntry entry, GroupChanges changes) =>
        Change(entry, changes, step => new SteeringApplier(step).EndRemoved(topic, deleted));

    /// <inheritdoc cref="SteeringApplier.CancelTopic"/>
    public void OnDeletingTopic(int topic, LogIndex at, GroupChanges changes) =>
        groups.Change(at, changes, step => new SteeringApplier(step).CancelTopic(topic), timestampUs: 0);

    /// <inheritdoc cref="LegacyJobs.AdoptRows"/>
    public ulong AdoptRows(LogEntry entry, GroupChanges changes) => Change(entry, changes, LegacyJobs.AdoptRows);

    /// <inheritdoc cref="ChildPlan"/>
    public ChildPlan PlanChildren(RunLink link, JobId first, IReadOnlyList<Child> children, LogIndex at) =>
        Lock(() => new ChildPlan(groups.Table, groups.Topics, link, first, children, at));

    /// <inheritdoc cref="RunApplier.AddChildren"/>
    public void AddChildren(ChildPlan plan, RecentRun? scheduled, LogEntry entry, GroupChanges changes) =>
        Change(entry, changes, step => new RunApplier(step).AddChildren(plan, scheduled));

    /// <inheritdoc cref="RunApplier.AddScheduled"/>
    public void AddScheduled(RecentRun run, LogEntry entry, GroupChanges changes) =>
        Change(entry, changes, step => new RunApplier(step).AddScheduled(run));

    /// <inheritdoc cref="RunApplier.AddPrefixed"/>
    public void AddPrefixed(RecentRun run, JobId[] jobs, LogEntry entry, GroupChanges changes) =>
        Change(entry, changes, step => new RunApplier(step).AddPrefixed(run, jobs));

    /// <inheritdoc cref="RunApplier.EndBackoffs"/>
    public void EndBackoffs(StoredSchedule schedule, LogEntry entry, GroupChanges changes) =>
        Change(entry, changes, step => new RunApplier(step).EndBackoffs(schedule));

    /// <inheritdoc cref="RunApplier.Maintain"/>
    public void MaintainRuns(long nowUs, Func<StoredRun, bool> isRecent, LogEntry entry, GroupChanges changes) =>
        Change(entry, changes, step => new RunApplier(step).Maintain(nowUs, isRecent));

    /// <inheritdoc cref="KeptByJobs.AdvanceRecordFront"/>
    public KeptMessages AdvanceRecordFront(PartitionState records, long from, long to) =>
        Lock(() => new KeptByJobs(groups.Table, groups.Topics).AdvanceRecordFront(records, from, to));

    /// <inheritdoc cref="JobRowTable.Freeze"/>
    public JobRowDelta FreezeRows() => Lock(() => groups.Table.JobRows.Freeze());

    public void RowsWritten()
    {
        lock (groups.Gate)
        {
            groups.Table.JobRows.Written();
        }
    }

    private ulong Change(LogEntry entry, GroupChanges changes, Action<GroupStep> change) =>
        groups.Change(entry.Index, changes, change, entry.Header.TimestampUs);

    private T Lock<T>(Func<T> action)
    {
        lock (groups.Gate)
        {
            return action();
        }
    }
}
