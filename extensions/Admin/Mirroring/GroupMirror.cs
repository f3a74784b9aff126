using System.Collections.Concurrent;

namespace Wiber.Admin.Mirroring;

/// <summary>Copies the offsets of consumer groups.</summary>
internal sealed class GroupMirror(MirrorContext context)
{
    private const int OffsetsPerCommit = 256;

    private readonly PatientCalls _calls = context.CallsOf("group offset translation");

    public StartLimitMirror StartLimits => new(context, _calls);

    /// <summary>Returns the positions of the groups that read a partition's topic, in ascending order.</summary>
    public static GroupPosition[] PositionsIn(
        PartitionPair pair, IEnumerable<(GroupDescription Source, GroupDescription? Target)> groups) =>
    [
        .. groups.Where(each => each.Source.Partitions.Any(one => one.Topic == pair.Topic))
            .Select(
                each => new GroupPosition(each.Source.Group, OffsetOf(each.Source, pair) ?? 0, OffsetOf(each.Target, pair) ?? 0))
            .OrderBy(each => each.Target).ThenBy(each => each.Source),
    ];

    /// <summary>Lists the source's groups that have an offset in one of the topics.</summary>
    public async Task<List<GroupDescription>> ListAsync(IReadOnlySet<string> topics, CancellationToken cancellationToken)
    {
        var groups = new List<GroupDescription>();
        foreach (GroupSummary summary in await _calls.RunAsync(
            () => context.Source.Client.GetGroupsAsync(cancellationToken), cancellationToken).ConfigureAwait(false))
        {
            if (await FindAsync(context.Source, summary.Group, cancellationToken).ConfigureAwait(false) is { } group
                && group.Partitions.Any(each => topics.Contains(each.Topic)))
            {
                groups.Add(group);
            }
        }

        return groups;
    }

    public Task<GroupDescription?> FindAsync(MirroredCluster side, string group, CancellationToken cancellationToken) =>
        _calls.RunAsync(() => side.FindGroupAsync(group, cancellationToken), cancellationToken);

    /// <summary>Warns about the state of a group that offsets cannot carry.</summary>
    public void WarnOfState(GroupDescription group, GroupDescription? onTarget)
    {
        if (group.Paused != (onTarget?.Paused == true))
        {
            context.Warn(group.Paused
                ? $"group {group.Group} is paused on the source but not on the target"
                : $"group {group.Group} is paused on the target but not on the source; resume it there when you move its consumers");
        }

        if (StartLimits.Applies(group))
        {
            return;
        }

        if (group.Jobs?.MaxRunning is { } limit && onTarget?.Jobs?.MaxRunning is null)
        {
            context.Warn($"queue {group.Group} is limited to {limit} running jobs on the source but not on the target");
        }

        if (group.Jobs is not null && onTarget?.Jobs?.Policy is null)
        {
            context.Warn($"queue {group.Group} has no policy on the target; declare it there after the cutover, before you start its workers");
        }
    }

    /// <summary>
    /// Translates and commits the offsets of all groups without consumers on the target, and returns those groups.
    /// </summary>
    public async Task<IReadOnlyList<string>> CopyAsync(
        IReadOnlyList<MirroredPartition> partitions, CancellationToken cancellationToken)
    {
        var idle = new List<(GroupDescription Source, GroupDescription? Target)>();
        foreach (GroupDescription group in
            await ListAsync(partitions.Select(each => each.Topic).ToHashSet(), cancellationToken).ConfigureAwait(false))
        {
            GroupDescription? onTarget = await FindAsync(context.Target, group.Group, cancellationToken).ConfigureAwait(false);
            WarnOfState(group, onTarget);
            if (QueueLosses.Describe(group) is { } losses)
            {
                context.Warn(losses);
            }

            if (onTarget is { Members.Count: > 0 })
            {
                WarnOfConsumers(group.Group);
            }
            else
            {
                idle.Add((group, onTarget));
            }
        }

        var offsets = new ConcurrentBag<(string Group, CommitOffset Offset)>();
        await MirrorContext.ForEachAsync(
            partitions, (each, token) => TranslateAsync(each, idle, offsets, token), cancellationToken)
            .ConfigureAwait(false);
        var moved = new List<string>();
        foreach (IGrouping<string, CommitOffset> group in offsets.GroupBy(each => each.Group, each => each.Offset)
            .OrderBy(each => each.Key, StringComparer.Ordinal))
        {
            Task<bool> CommitAsync() => TryCommitAsync(group.Key, group, cancellationToken);

            (GroupDescription source, GroupDescription? target) = idle.Find(each => each.Source.Group == group.Key);
            bool hasMoved = group.Any(offset => target?.Partitions.Any(
                each => (each.Topic, each.Partition) == (offset.Topic, offset.Partition) && each.Offset >= offset.Offset) != true);
            if (await (StartLimits.Applies(source)
                ? StartLimits.CopyAsync(source, target, hasMoved, CommitAsync, cancellationToken)
                : CommitAsync()).ConfigureAwait(false))
            {
                moved.Add(group.Key);
            }
        }

        return moved;
    }

    private static long? OffsetOf(GroupDescription? group, PartitionPair pair) =>
        group?.Partitions.FirstOrDefault(each => each.Topic == pair.Topic && each.Partition == pair.Partition)?.Offset;

    private async Task TranslateAsync(
        MirroredPartition partition,
        List<(GroupDescription Source, GroupDescription? Target)> groups,
        ConcurrentBag<(string Group, CommitOffset Offset)> offsets,
        CancellationToken cancellationToken)
    {
        // A partition without an offset gets one too: a consumer might otherwise start at its end.
        PartitionPair pair = partition.Pair;
        GroupPosition[] readers = PositionsIn(pair, groups);
        if (readers.Length == 0)
        {
            return;
        }

        await pair.RequireSourceAsync(cancellationToken).ConfigureAwait(false);
        (await GroupGaps.DescribeExpiredAsync(pair, partition.Checkpoint, readers, cancellationToken).ConfigureAwait(false))
            .ForEach(context.Warn);
        long first = (await pair.DescribeAsync(context.Target, cancellationToken).ConfigureAwait(false)).FirstOffset;
        (long From, long Offset) previous = (-1, 0);
        foreach (GroupPosition reader in readers)
        {
            (string group, long source, long from) = reader;
            await GroupGaps.WarnIfAheadAsync(pair, partition.Checkpoint, reader, cancellationToken).ConfigureAwait(false);

            // Groups that start at the same offset share one scan.
            long start = from == previous.From ? previous.Offset : Math.Max(from, first);
            (long offset, bool isBlocked) = await OffsetTranslation
                .FindAsync(pair, partition.Checkpoint, start, source, cancellationToken).ConfigureAwait(false);
            previous = (from, offset);
            offsets.Add((group, new CommitOffset { Topic = pair.Topic, Partition = pair.Partition, Offset = offset }));
            if (isBlocked)
            {
                context.Warn(
                    $"group {group} resumes at offset {offset} of {pair.Name} on the target, which it has not read; "
                    + "it will receive some later messages a second time");
            }
        }
    }

    private async Task<bool> TryCommitAsync(string group, IEnumerable<CommitOffset> offsets, CancellationToken cancellationToken)
    {
        try
        {
            foreach (CommitOffset[] chunk in offsets.Chunk(OffsetsPerCommit))
            {
                CommitAnswer result = await _calls.RunAsync(
                    () => context.Target.Client.CommitAsync(group, new GroupCommit { Offsets = chunk }, cancellationToken),
                    cancellationToken).ConfigureAwait(false);
                if (result.Refused is [var refused, ..])
                {
                    context.Warn(
                        $"the target rejected the offset of group {group} in {refused.Topic}[{refused.Partition}]: "
                        + refused.Code);
                    return false;
                }
            }

            return true;
        }
        catch (WiberApiException error) when (error.Code == "group_active")
        {
            WarnOfConsumers(group);
            return false;
        }
    }

    private void WarnOfConsumers(string group) =>
        context.Warn($"group {group} has active consumers on the target, so its offsets are not copied");
}
