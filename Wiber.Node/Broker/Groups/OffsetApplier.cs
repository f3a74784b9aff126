using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups;

/// <summary>Where groups go on.</summary>
internal sealed class OffsetApplier(GroupStep step)
{
    public GroupOutcome Commit(CommitOffsets command)
    {
        GroupEdit? edit;
        if (command.Member is not null)
        {
            if (!step.TryFindMember(command, command.Member, command.JoinedAt, out edit, out GroupOutcome? refusal))
            {
                return refusal;
            }
        }
        else if (!step.TryFindIdle(command, isNewAllowed: true, out edit, out GroupOutcome? refusal))
        {
            return refusal;
        }
        else if (edit.Group.MustStayQueue)
        {
            return GroupStep.Refuse(command, GroupStatus.QueueInUse);
        }

        return Commit(
            edit,
            command.Offsets,
            isOwner: partition => command.Member is null || edit.Group.FindOwnership(partition)?.Owner == command.Member,
            isKafka: false);
    }

    /// <summary>Sets each offset that is right and for which there is room.</summary>
    /// <param name="edit">The group.</param>
    /// <param name="offsets">Where it is to go on.</param>
    /// <param name="isOwner">Whether a partition is whose who commits.</param>
    /// <param name="isKafka">Whether it is done as in Kafka, where a commit may go back, and beyond the end.</param>
    public GroupOutcome Commit(
        GroupEdit edit, IReadOnlyList<PartitionOffset> offsets, Func<TopicPartition, bool> isOwner, bool isKafka)
    {
        var refused = new List<RefusedPartition>();
        var behind = new List<PartitionOffset>();
        int room = GroupLimits.OffsetsMax - step.Table.OffsetCount;
        long metadataRoom = GroupLimits.MetadataBytesOfAllMax - step.Table.MetadataBytes;
        foreach (PartitionOffset offset in offsets)
        {
            CommittedOffset? before = edit.Group.FindOffset(offset.Partition);
            var after = new CommittedOffset(offset.Offset, offset.Metadata) { StartOffset = offset.StartOffset };
            int moreMetadata = after.MetadataBytes - (before?.MetadataBytes ?? 0);
            GroupStatus? problem = !isOwner(offset.Partition) ? GroupStatus.NotOwner
                : before is null && room <= 0 ? GroupStatus.TooManyOffsets
                : moreMetadata > 0 && moreMetadata > metadataRoom ? GroupStatus.TooMuchMetadata
                : FindProblem(offset, isKafka ? long.MaxValue : null);
            if (problem is not null)
            {
                refused.Add(new RefusedPartition(offset.Partition, problem.Value));
            }
            else if (isKafka || before is null || before.Value.Offset <= offset.Offset)
            {
                room -= before is null ? 1 : 0;
                metadataRoom -= moreMetadata;
                edit.SetOffset(offset.Partition, after);
            }
            else
            {
                behind.Add(new PartitionOffset(offset.Partition, before.Value.Offset, before.Value.Metadata));
            }
        }

        if (refused.Count < offsets.Count)
        {
            step.AddIfNew(edit.Group);
        }

        GroupStatus status = refused.Count == 0 ? GroupStatus.Committed : refused[0].Status;
        return GroupStep.Done(edit, status) with { Refused = refused, Behind = behind };
    }

    public GroupOutcome Reset(ResetOffsets command)
    {
        if (!step.TryFindIdle(command, isNewAllowed: true, out GroupEdit? edit, out GroupOutcome? refusal))
        {
            return refusal;
        }

        RefusedPartition[] refused =
        [
            .. from offset in command.Offsets
               let problem = FindProblem(offset)
               where problem is not null
               select new RefusedPartition(offset.Partition, problem.Value),
        ];
        int added = command.Offsets.Select(offset => offset.Partition).Distinct()
            .Count(partition => edit.Group.FindOffset(partition) is null);
        GroupStatus? problemOfAll = refused.Length > 0 ? refused[0].Status
            : added > GroupLimits.OffsetsMax - step.Table.OffsetCount ? GroupStatus.TooManyOffsets
            : CountMetadata(command) > GroupLimits.MetadataBytesOfAllMax - step.Table.MetadataBytes ? GroupStatus.TooMuchMetadata
            : null;
        if (problemOfAll is { } status)
        {
            return GroupStep.Refuse(command, status) with { Generation = edit.Group.Generation, Refused = refused };
        }

        step.AddIfNew(edit.Group);
        if (edit.Group.Queue is not null && step.Table.Supports(ClusterFeature.JobRows))
        {
            // An older cluster version may have added them.
            StartAddedPartitions(edit);
            return JobEngine.Reset(step, edit, command);
        }

        foreach (PartitionOffset offset in command.Offsets)
        {
            edit.SetOffset(offset.Partition, new CommittedOffset(offset.Offset, offset.Metadata), isReset: true);
        }

        if (edit.Group.Queue is not null)
        {
            edit.SetDeadCount(0);
        }

        edit.SetTotals(default);
        return GroupStep.Done(edit, GroupStatus.Reset);
    }

    /// <summary>Gives a queue an offset in every partition of these topics, where a consumer of a group would start.</summary>
    public void StartQueue(GroupEdit edit, IReadOnlyList<string> topics, bool atLatest, bool finishesEarlier = false)
    {
        var reader = new GroupReader(step.Table, step.Topics);

        // All are determined first, because an offset in one partition affects the start of partitions that were added later.
        PartitionOffset[] starts =
        [
            .. from partition in ListPartitions(topics)
               where edit.Group.FindOffset(partition) is not { ScanOffset: > 0 }
               let fallback = atLatest ? step.Topics.FindBounds(partition)!.Value.EndOffset : 0
               let known = reader.FindStart(edit.Group, partition)
               select new PartitionOffset(partition, known?.Offset ?? fallback)
               {
                   StartOffset = known?.StartOffset ?? (step.Table.Supports(ClusterFeature.StartOffsets) && !finishesEarlier ? fallback : 0),
               },
        ];
        foreach (PartitionOffset start in starts)
        {
            var committed = new CommittedOffset(start.Offset, "") { StartOffset = start.StartOffset };
            if (edit.Group.FindOffset(start.Partition) != committed)
            {
                edit.SetOffset(start.Partition, committed);
            }
        }
    }

    /// <summary>
    /// Starts a queue in the partitions that were added while it had no worker. Without an offset there, it could not record an
    /// outcome for their jobs.
    /// </summary>
    public void StartAddedPartitions(GroupEdit edit)
    {
        if (step.Table.Supports(ClusterFeature.AddedPartitions))
        {
            TopicPartition[] added = [.. new GroupReader(step.Table, step.Topics).FindAdded(edit.Group).Order()];
            Array.ForEach(added, partition => edit.SetOffset(partition, new CommittedOffset(0, "")));
        }
    }

    /// <summary>The partitions of those topics that exist.</summary>
    public IEnumerable<TopicPartition> ListPartitions(IReadOnlyList<string> topics) =>
        from topic in topics.Select(step.Topics.FindTopic).OfType<TopicShape>()
        from partition in Enumerable.Range(0, topic.PartitionCount)
        select new TopicPartition(topic.Topic, partition);

    public GroupOutcome Delete(DeleteGroup command)
    {
        if (!step.TryFindIdle(command, isNewAllowed: false, out GroupEdit? edit, out GroupOutcome? refusal))
        {
            return refusal;
        }

        foreach (TopicPartition partition in edit.Group.Offsets.Keys.Order().ToArray())
        {
            edit.SetOffset(partition, null);
        }

        if (edit.Group.IsPaused)
        {
            edit.SetPaused(false);
        }

        if (edit.Group.Queue is { MaxRunning: > 0 })
        {
            edit.SetMaxRunning(0);
        }

        step.RemoveIfVoid(edit.Group, isDeleted: true);
        return GroupStep.Done(edit, GroupStatus.Deleted) with { Generation = 0 };
    }

    /// <summary>Bytes of metadata that come with offsets; what they take the place of is not counted against them.</summary>
    private static long CountMetadata(ResetOffsets command) =>
        command.Offsets.Sum(offset => (long)new CommittedOffset(offset.Offset, offset.Metadata).MetadataBytes);

    private GroupStatus? FindProblem(PartitionOffset offset, long? offsetMax = null) =>
        step.Topics.FindBounds(offset.Partition) is not { } bounds ? GroupStatus.UnknownPartition
        : offset.Offset < 0 || offset.Offset > (offsetMax ?? bounds.EndOffset) ? GroupStatus.OffsetOutOfRange
        : null;
}
