using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>Applies commands. For the applying thread.</summary>
internal sealed class CommandApplier(AppliedState state)
{
    private readonly TopicApplier _topics = new(state);
    private readonly TrimApplier _trims = new(state);
    private readonly CompactionApplier _compaction = new(state);

    /// <summary>Applies an entry of <see cref="EntryKind.Command"/>.</summary>
    /// <exception cref="InvariantException">This build cannot read it; it must not go on without.</exception>
    public ApplyOutcome Apply(LogEntry entry)
    {
        if (!BrokerCommand.TryDecode(entry.Body.Span, out BrokerCommand? command))
        {
            Invariant.Fail($"log entry {entry.Index} contains a command that this version of Wiber cannot decode; upgrade this node");
        }

        return command switch
        {
            TrimLog trim => _trims.Apply(entry, trim),
            TrimPartitions trim => _trims.Apply(entry, trim),
            IndexKeys keys => _compaction.Apply(entry, keys),
            CompactPartitions compact => _compaction.Apply(entry, compact),
            ExpireProducers expire => ProducerExpiry.Apply(entry, expire, state),
            TokenCommand token => Apply(entry, token),
            OwnerCommand owner => Apply(entry, owner),
            ScheduleCommand schedule => Apply(entry, schedule),
            CreateTopic create => _topics.Apply(entry, create),
            AlterTopic alter => _topics.Apply(entry, alter),
            DeleteTopic delete => _topics.Apply(entry, delete),
            DeleteMessage delete => _topics.Apply(entry, delete),
            DeclareQueue { Topics.Count: > 0 } declare => _topics.Apply(entry, declare),
            MaintainRuns maintain => Apply(entry, maintain),
            ReportSilence report => Apply(entry, report),
            GroupCommand group => ApplyOutcome.OfGroup(
                entry,
                state.Groups.Apply(group, entry.Index, state.Changes.Groups, entry.Header.TimestampUs)),
            TransactionCommand transaction => new TransactionApplier(state, entry).Apply(transaction),
            RaiseVersion raise => Apply(entry, raise),
            ReserveProducerIds => ApplyOutcome.OfCommand(entry, ApplyStatus.ProducerIdsReserved, ""),
            Reclaim => ApplyReclaim(entry),
            RewindTime rewind => Apply(entry, rewind),
            _ => throw new InvariantException($"internal error: no handler applies the command {command.GetType().Name}"),
        };
    }

    private ApplyOutcome Apply(LogEntry entry, TokenCommand command)
    {
        (ApplyStatus status, state.Tokens) = command.Change(state.Tokens, entry.Index);
        if (command is RevokeToken revoked && status == ApplyStatus.TokenChanged)
        {
            state.Schedules.Pause(schedule => schedule.Owner == revoked.Name, ScheduleState.OwnerRevoked, entry.Index);
            new TransactionApplier(state, entry).RemoveOwned(revoked.Name);
        }

        return ApplyOutcome.OfCommand(entry, status, "");
    }

    private ApplyOutcome Apply(LogEntry entry, OwnerCommand command)
    {
        switch (command)
        {
            case ClaimResource claim when state.Contains(claim.Resource, claim.Name):
                state.Owners.Claim(claim);
                break;
            case SetQuotas set:
                foreach ((OwnedResource resource, long? max) in set.Quotas)
                {
                    state.Owners.SetQuota(set.Owner, resource, max);
                }

                break;
            case ReleaseTransactions:
                new TransactionApplier(state, entry).RemoveOwned(command.Owner);
                break;
        }

        return ApplyOutcome.Advanced(entry);
    }

    private ApplyOutcome Apply(LogEntry entry, ScheduleCommand command)
    {
        StoredSchedule? old = state.Schedules.Find(command.Name);
        StoredSchedule? changed = command.Change(old, entry.Index);
        if (command is PlanSchedule && changed is not null && state.Has(ClusterFeature.RunHistories))
        {
            // Resuming a schedule, or changing its times, starts it from the present.
            bool isRestart = command is PutSchedule put
                && !(old is { IsActive: true } && old.Definition.HasTimesOf(put.Definition));
            changed = changed with { History = RunHistory.After(old, changed.NextUs, isRestart) };
        }

        ApplyStatus status = (old?.Version ?? LogIndex.Zero) != command.ExpectedVersion || (old ?? changed) is null
                ? ApplyStatus.ScheduleConflict
            : old is null && state.Schedules.Count >= ScheduleTable.SchedulesMax ? ApplyStatus.TooManySchedules
            : changed is { IsActive: true } && state.Topics.Find(changed.Definition.Topic) is null ? ApplyStatus.UnknownTopic
            : ApplyStatus.ScheduleChanged;
        if (status == ApplyStatus.ScheduleChanged)
        {
            state.Schedules.Set(command.Name, changed);
            if (command is SkipOccurrence && changed != old && state.Has(ClusterFeature.JobRows))
            {
                state.JobEngine.EndBackoffs(changed!, entry, state.Changes.Groups);
            }
        }

        return ApplyOutcome.OfCommand(entry, status, changed?.Definition.Topic ?? "");
    }

    private ApplyOutcome Apply(LogEntry entry, MaintainRuns command)
    {
        state.JobEngine.MaintainRuns(
            command.NowUs, run => state.Schedules.FindRecent(run.Id)?.Job == run.First, entry, state.Changes.Groups);
        return ApplyOutcome.Advanced(entry);
    }

    private ApplyOutcome Apply(LogEntry entry, ReportSilence command)
    {
        state.Groups.Silence = command.Members;
        return ApplyOutcome.Advanced(entry);
    }

    private ApplyOutcome Apply(LogEntry entry, RewindTime command)
    {
        state.Rewinds = state.Rewinds.Add(entry.Header.TimestampUs, command.ToUs);
        return ApplyOutcome.Advanced(entry);
    }

    private ApplyOutcome ApplyReclaim(LogEntry entry)
    {
        _compaction.CompactAll(entry);
        state.ReclaimRequestedAt = entry.Index;
        return ApplyOutcome.Advanced(entry);
    }

    private ApplyOutcome Apply(LogEntry entry, RaiseVersion raise)
    {
        bool hadRows = state.Has(ClusterFeature.JobRows);
        state.Raise(raise, entry);
        ulong digest = !hadRows && state.Has(ClusterFeature.JobRows) ? state.JobEngine.AdoptRows(entry, state.Changes.Groups) : 0;
        ClusterHistory history = state.Horizon.History;
        bool isRestore = state.Horizon.RaisedAt == entry.Index && history.RestoredTo > LogIndex.Zero;
        if (isRestore)
        {
            new TransactionApplier(state, entry).RemoveRestored();
        }

        return ApplyOutcome.OfCommand(
            entry, ApplyStatus.VersionRaised, "", groupDigest: digest ^ (isRestore ? RemoveRestoredMembers(history.RestoredTo, entry) : 0));
    }

    /// <summary>
    /// Removes the group members that came with the backup. They may still be running, at offsets that the backup does not have.
    /// They rejoin, and resume from the offsets in the backup.
    /// </summary>
    /// <returns>A digest of the changes.</returns>
    private ulong RemoveRestoredMembers(LogIndex restoredTo, LogEntry entry)
    {
        IEnumerable<GroupCommand> members = state.Groups.ListSessions()
            .Where(member => member.JoinedAt <= restoredTo)
            .Select(member => new LeaveGroup(member.Group, member.Member, member.JoinedAt, LeaveReason.Left) { IsWhole = true });
        IEnumerable<GroupCommand> kafkaMembers = state.Groups.ListClassic()
            .Order(StringComparer.Ordinal)
            .Select(group => new RemoveClassicMembers(
                group, [.. state.Groups.FindClassic(group)!.State.Members.Select(each => each.Id)]));
        ulong digest = 0;
        foreach (GroupCommand command in members.Concat(kafkaMembers))
        {
            GroupOutcome outcome = state.Groups.Apply(command, entry.Index, state.Changes.Groups, entry.Header.TimestampUs);
            digest = RollingHash.Mix(digest, outcome.Digest);
        }

        return digest;
    }
}
