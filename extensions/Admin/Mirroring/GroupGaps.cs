namespace Wiber.Admin.Mirroring;

/// <summary>Finds the messages that a group has not read on the source, and will not receive on the target, and the reverse.</summary>
internal static class GroupGaps
{
    /// <summary>Describes each group that has not read a source message whose copy the target's retention has removed.</summary>
    public static async Task<List<string>> DescribeExpiredAsync(
        PartitionPair pair, MirrorCheckpoint checkpoint, GroupPosition[] groups, CancellationToken cancellationToken)
    {
        var gaps = new List<string>();
        long kept = groups.Length == 0 ? 0 : await FindFirstKeptAsync(pair, checkpoint, cancellationToken).ConfigureAwait(false);
        var returned = new ReturnedCopies(pair, checkpoint);
        foreach (GroupPosition group in groups)
        {
            await foreach (Message message in pair.ReadSourceAsync(group.Source, kept, cancellationToken).ConfigureAwait(false))
            {
                if (MirrorCopy.FindMark(message) is not { } mark
                    || !await returned.IsFromTargetAsync(message, mark, cancellationToken).ConfigureAwait(false))
                {
                    gaps.Add(
                        $"group {group.Group} has not read messages of {pair.Name} whose copies expired on the target; let it "
                        + "catch up on the source, or delete it there if it has read them on the target");
                    break;
                }
            }
        }

        return gaps;
    }

    /// <summary>Warns if a group's target offset is past a copy that it has not read on the source, as after a reset.</summary>
    public static async Task WarnIfAheadAsync(
        PartitionPair pair, MirrorCheckpoint checkpoint, GroupPosition group, CancellationToken cancellationToken)
    {
        if (group.Source <= checkpoint.LastOffset && group.Source
            <= await OffsetTranslation.FindPreviousAsync(pair, checkpoint, group.Target, cancellationToken).ConfigureAwait(false))
        {
            pair.Context.Warn(
                $"group {group.Group} is ahead on the target in topic \"{pair.Topic}\"; "
                + "reset it there if it has not consumed there");
        }
    }

    /// <summary>Whether the mirror could move a group's target offset past copies that it has read on the source.</summary>
    public static async Task<bool> IsBehindAsync(
        PartitionPair pair, MirrorCheckpoint checkpoint, GroupPosition group, CancellationToken cancellationToken)
    {
        PartitionDescription target = await pair.DescribeAsync(pair.Context.Target, cancellationToken).ConfigureAwait(false);
        long from = Math.Max(group.Target, target.FirstOffset);
        long offset = (await OffsetTranslation.FindAsync(pair, checkpoint, from, group.Source, cancellationToken).ConfigureAwait(false)).Offset;
        await foreach (Message _ in pair.ReadTargetAsync(from, offset, cancellationToken).ConfigureAwait(false))
        {
            return true;
        }

        return false;
    }

    /// <summary>Returns the source offset before which the target's retention has removed the copies.</summary>
    private static async Task<long> FindFirstKeptAsync(
        PartitionPair pair, MirrorCheckpoint checkpoint, CancellationToken cancellationToken)
    {
        PartitionDescription target = await pair.DescribeAsync(pair.Context.Target, cancellationToken).ConfigureAwait(false);
        if (target.FirstOffset <= checkpoint.TargetStart || pair.Target.Description.CleanupPolicy == CleanupPolicies.Compact)
        {
            return 0;
        }

        await foreach (Message copy in pair.ReadTargetAsync(target.FirstOffset, target.EndOffset, cancellationToken)
            .ConfigureAwait(false))
        {
            if (checkpoint.FindOriginal(copy) is { } offset)
            {
                return Math.Min(offset, checkpoint.Next);
            }
        }

        return checkpoint.Next;
    }
}

/// <summary>A group's offsets in one partition of the source and of the target. A missing offset is 0.</summary>
internal sealed record GroupPosition(string Group, long Source, long Target);
