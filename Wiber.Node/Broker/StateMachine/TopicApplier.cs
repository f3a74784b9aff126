using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>Makes, changes and deletes topics, and deletes single messages. For the applying thread.</summary>
internal sealed class TopicApplier(AppliedState state)
{
    public ApplyOutcome Apply(LogEntry entry, CreateTopic command)
    {
        TopicTable topics = state.Topics;
        if (topics.Find(command.Name) is { } known)
        {
            return ApplyOutcome.OfTopic(entry, ApplyStatus.TopicExists, known);
        }

        if (topics.Count == BrokerLimits.TopicsMax || topics.NextNumber == int.MaxValue)
        {
            return ApplyOutcome.OfCommand(entry, ApplyStatus.TooManyTopics, command.Name);
        }

        if (topics.PartitionCount + command.Config.Partitions > BrokerLimits.PartitionsMax)
        {
            return ApplyOutcome.OfCommand(entry, ApplyStatus.TooManyPartitions, command.Name);
        }

        TopicState topic = topics.Create(command.Name, command.Config, entry.Index);
        Note(topic, topic.Partitions, wasCompacted: false);
        return ApplyOutcome.OfTopic(entry, ApplyStatus.TopicCreated, topic, TellGroups(entry, topic));
    }

    public ApplyOutcome Apply(LogEntry entry, AlterTopic command)
    {
        TopicTable topics = state.Topics;
        if (topics.Find(command.Name) is not { } topic)
        {
            return ApplyOutcome.OfCommand(entry, ApplyStatus.UnknownTopic, command.Name);
        }

        int added = command.Config.Partitions - topic.Partitions.Count;
        if (added < 0)
        {
            return ApplyOutcome.OfTopic(entry, ApplyStatus.FewerPartitions, topic);
        }

        if (topics.PartitionCount + added > BrokerLimits.PartitionsMax)
        {
            return ApplyOutcome.OfTopic(entry, ApplyStatus.TooManyPartitions, topic);
        }

        if (!state.Has(ClusterFeature.CompactionChanges) && !topic.Config.AllowsCompactionOf(
            command.Config, topic.Partitions.All(each => each.Bounds.FirstOffset == each.EndOffset)))
        {
            return ApplyOutcome.OfTopic(entry, ApplyStatus.CompactionFixed, topic);
        }

        bool wasCompacted = topic.Config.Compaction is not null;
        Note(topic, topics.Alter(topic, command.Config, entry.Index), wasCompacted);
        state.Owners.AddPartitions(topic.Name, added);
        return ApplyOutcome.OfTopic(entry, ApplyStatus.TopicAltered, topic, TellGroups(entry, topic));
    }

    /// <summary>Applies a declaration with its topics, or nothing. A rejection by a topic has that topic's status.</summary>
    public ApplyOutcome Apply(LogEntry entry, DeclareQueue command)
    {
        (int newTopics, int newPartitions) = (0, 0);
        foreach (TopicConfigCommand change in command.Topics)
        {
            TopicState? known = state.Topics.Find(change.Name);
            int added = change.Config.Partitions - (known?.Partitions.Count ?? 0);
            (newTopics, newPartitions) = (newTopics + (known is null ? 1 : 0), newPartitions + added);
            ApplyStatus? problem = change is CreateTopic && known is not null ? ApplyStatus.TopicExists
                : change is AlterTopic && known is null ? ApplyStatus.UnknownTopic
                : added < 0 ? ApplyStatus.FewerPartitions
                : newTopics > Math.Min(BrokerLimits.TopicsMax - state.Topics.Count, int.MaxValue - state.Topics.NextNumber)
                    ? ApplyStatus.TooManyTopics
                : newPartitions > BrokerLimits.PartitionsMax - state.Topics.PartitionCount ? ApplyStatus.TooManyPartitions
                : null;
            if (problem is { } status)
            {
                return ApplyOutcome.OfCommand(entry, status, change.Name);
            }
        }

        if (state.Groups.FindRefusal(command, entry.Index) is { } refusal)
        {
            return ApplyOutcome.OfGroup(entry, GroupStep.Refuse(command, refusal));
        }

        ulong digest = 0;
        foreach (TopicConfigCommand change in command.Topics)
        {
            ApplyOutcome outcome = change is CreateTopic create ? Apply(entry, create) : Apply(entry, (AlterTopic)change);
            digest = outcome.AddTo(new RollingHash(entry.Index, digest)).Hash;
        }

        GroupOutcome declared = state.Groups.Apply(command, entry.Index, state.Changes.Groups, entry.Header.TimestampUs);
        return ApplyOutcome.OfGroup(entry, declared with { Digest = RollingHash.Mix(digest, declared.Digest) });
    }

    public ApplyOutcome Apply(LogEntry entry, DeleteTopic command)
    {
        if (state.Topics.Find(command.Name) is not { } topic)
        {
            return ApplyOutcome.OfCommand(entry, ApplyStatus.UnknownTopic, command.Name);
        }

        ulong? workerDigest = EndDeclaredQueues(entry, topic.Name);
        state.JobEngine.OnDeletingTopic(topic.Number, entry.Index, state.Changes.Groups);
        new TransactionApplier(state, entry).RemoveTopic(topic);
        state.Owners.Forget(OwnedResource.Topics, topic.Name);
        state.Topics.Delete(topic);
        state.NoteTopicDeletion(topic.Name, entry);
        state.Schedules.Pause(schedule => schedule.Topic == topic.Name, ScheduleState.TopicDeleted, entry.Index);
        state.Changes.Delete(topic);
        ulong groupDigest =
            state.Groups.ApplyTopicDeletion(topic.Number, entry.Index, state.Changes.Groups);
        groupDigest = workerDigest is { } workers ? RollingHash.Mix(workers, groupDigest) : groupDigest;
        long count = topic.Partitions.Sum(partition => partition.Describe().MessageCount);
        return ApplyOutcome.OfCommand(entry, ApplyStatus.TopicDeleted, topic.Name, removedCount: count, groupDigest: groupDigest);
    }

    public ApplyOutcome Apply(LogEntry entry, DeleteMessage command)
    {
        if (state.Topics.Find(command.Topic) is not { } topic)
        {
            return ApplyOutcome.OfCommand(entry, ApplyStatus.UnknownTopic, "", command.Partition);
        }

        return topic.FindPartition(command.Partition) is { } partition
            ? Delete(entry, partition, command.Offset)
            : ApplyOutcome.OfCommand(entry, ApplyStatus.UnknownPartition, topic.Name, command.Partition);
    }

    /// <summary>
    /// Removes the workers of a topic's declared queues. They would otherwise run a recreated topic's jobs without a policy.
    /// </summary>
    /// <returns>A digest of the changes, or null if there are none.</returns>
    private ulong? EndDeclaredQueues(LogEntry entry, string topic)
    {
        string[] queues = [.. state.Jobs.ListDeclared().Where(each => each.Topic == topic).Select(each => each.Queue)];
        if (queues.Length == 0 || !ClusterFeature.JobRows.IsIn(state.ClusterVersion))
        {
            return null;
        }

        ulong? digest = null;
        foreach (SessionMember worker in state.Groups.ListSessions().Where(member => queues.Contains(member.Group)))
        {
            var leave = new LeaveGroup(worker.Group, worker.Member, worker.JoinedAt, LeaveReason.Left) { IsWhole = true };
            digest = RollingHash.Mix(
                digest ?? 0, state.Groups.Apply(leave, entry.Index, state.Changes.Groups, entry.Header.TimestampUs).Digest);
        }

        return digest;
    }

    private ApplyOutcome Delete(LogEntry entry, PartitionState partition, long offset)
    {
        ApplyOutcome Outcome(ApplyStatus status, long removedCount = 0) =>
            ApplyOutcome.OfCommand(entry, status, partition.TopicName, partition.Partition, removedCount);

        PartitionBounds bounds = partition.Bounds;
        if (offset < bounds.FirstOffset || offset >= bounds.EndOffset)
        {
            return Outcome(ApplyStatus.UnknownOffset);
        }

        if (partition.IsHole(offset))
        {
            return Outcome(ApplyStatus.MessageDeleted);
        }

        partition.CompactIfDelayed(state);
        bool leavesHole = offset >= partition.PlainFrom;
        if (leavesHole && state.Topics.HoleCount == BrokerLimits.HolesMax)
        {
            return Outcome(ApplyStatus.TooManyDeleted);
        }

        partition.Delete(offset, state.Changes);
        state.Topics.HoleCount += leavesHole ? 1 : 0;
        state.JobEngine.OnRemoved(partition.Topic, new(new(partition.Topic, partition.Partition), offset), entry, state.Changes.Groups);
        return Outcome(ApplyStatus.MessageDeleted, removedCount: 1);
    }

    private ulong TellGroups(LogEntry entry, TopicState topic) =>
        state.Groups.ApplyTopicChange(topic.Name, entry.Index, state.Changes.Groups);

    private void Note(TopicState topic, IEnumerable<PartitionState> added, bool wasCompacted)
    {
        state.Changes.Note(topic);
        foreach (PartitionState partition in added)
        {
            partition.NoteForgotten(state.Horizon.DeletionId, state.Changes);
        }

        bool isCompacted = topic.Config.Compaction is not null;
        foreach (PartitionState partition in isCompacted == wasCompacted ? added : topic.Partitions)
        {
            if (isCompacted)
            {
                partition.StartCompaction(state.Changes);
            }
            else if (partition.IsCompacted)
            {
                partition.StopIndexing(state.Changes);
            }
        }
    }
}
