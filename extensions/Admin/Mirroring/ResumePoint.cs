namespace Wiber.Admin.Mirroring;

/// <summary>Determines where the mirror of a partition continues. It only reads.</summary>
internal static class ResumePoint
{
    /// <summary>The number of copies whose originals are looked up if there is no checkpoint.</summary>
    private const int CandidatesMax = 100;

    /// <summary>Without transactions, the last writes of a killed mirror can still be in flight to a Kafka cluster.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(1);

    /// <summary>Validates a stored checkpoint against both clusters, and returns the checkpoint to continue from.</summary>
    /// <exception cref="WiberApiException">The earlier copies came from another source.</exception>
    public static async Task<MirrorCheckpoint> FindAsync(
        PartitionPair pair, MirrorCheckpoint? stored, CancellationToken cancellationToken)
    {
        TopicIdentity source = pair.Source.Identity;
        var fresh = new MirrorCheckpoint
        {
            Source = source,
            TargetTopicId = pair.Target.Identity.TopicId,
            Tag = source.TagOf(pair.Topic, pair.Partition),
            Next = pair.SourceRange.FirstOffset,
            TargetStart = pair.TargetRange.EndOffset,
        };
        if (stored is null)
        {
            return await AdoptAsync(pair, fresh, cancellationToken).ConfigureAwait(false);
        }

        if (!pair.Target.Identity.MayHaveId(stored.TargetTopicId))
        {
            pair.Context.Warn($"topic \"{pair.Topic}\" was recreated on the target, so its copy starts from the beginning");
            return fresh;
        }

        stored = await RecoverAsync(pair, stored, cancellationToken).ConfigureAwait(false);
        bool isSameHistory = source.MayShareHistory(stored.Source);
        if (isSameHistory && !source.MayHaveId(stored.Source.TopicId))
        {
            pair.Context.Warn(
                $"topic \"{pair.Topic}\" was recreated on the source, so its copy starts from the beginning; "
                + "the copies of the deleted topic stay on the target");
            return fresh;
        }

        stored = stored with { Source = source, TargetTopicId = fresh.TargetTopicId };

        // Offsets without messages are read again, because a source whose data folders were copied back may have reused them.
        if (stored.LastOffset is not { } last)
        {
            return isSameHistory ? stored with { Next = Math.Min(stored.Next, pair.SourceRange.FirstOffset) } : fresh;
        }

        // The last copied message also reveals what ids cannot: reused offsets, or another cluster of the same name.
        bool? isSame = await CompareAsync(pair, last, stored.LastHash, cancellationToken).ConfigureAwait(false);
        if (isSame ?? isSameHistory)
        {
            return stored with { Next = Math.Max(last + 1, Math.Min(stored.Next, pair.SourceRange.FirstOffset)) };
        }

        return pair.Context.Options.AcceptNewSource ? fresh : throw new WiberApiException(
            WiberErrorCodes.UnknownPosition,
            null,
            $"cannot resume {pair.Name}: the source lacks the message last copied from offset {last}, so it is another cluster "
            + "or was restored; to append all its messages to the existing copies, use --accept-new-source (-AcceptNewSource)");
    }

    /// <summary>Advances a checkpoint past the copies that were written after it without a transaction.</summary>
    public static async Task<MirrorCheckpoint> RecoverAsync(
        PartitionPair pair, MirrorCheckpoint checkpoint, CancellationToken cancellationToken)
    {
        for (bool isFirst = true; checkpoint.TargetNext is { } from; isFirst = false)
        {
            (long next, long position, Message? last) = (checkpoint.Next, from, null);
            await foreach (Message message in pair.ReadTargetAsync(from, long.MaxValue, cancellationToken).ConfigureAwait(false))
            {
                position = message.Offset + 1;

                // A message that inherited its headers from a copy repeats an offset, so it cannot advance the checkpoint.
                if (checkpoint.FindOriginal(message) is { } offset && offset >= next)
                {
                    (next, last) = (offset + 1, message);
                }
            }

            checkpoint = (last is null ? checkpoint : checkpoint.After(next - 1, last)) with { TargetNext = position };
            if (!pair.Context.Target.IsKafka || (last is null && !isFirst))
            {
                break;
            }

            await Task.Delay(SettleTime, cancellationToken).ConfigureAwait(false);
        }

        return checkpoint;
    }

    /// <summary>
    /// Derives a checkpoint from the last copy, for a mirror that release 0.2.0 began or whose checkpoint was deleted. A header
    /// counts only if the source has the same message at that offset.
    /// </summary>
    private static async Task<MirrorCheckpoint> AdoptAsync(
        PartitionPair pair, MirrorCheckpoint fresh, CancellationToken cancellationToken)
    {
        if (pair.TargetRange.MessageCount == 0 || pair.TargetRange.FirstOffset == pair.TargetRange.EndOffset)
        {
            return fresh;
        }

        if (pair.Context.Target.IsKafka)
        {
            await Task.Delay(SettleTime, cancellationToken).ConfigureAwait(false);
        }

        (int tried, string? before) = (0, null);
        MirrorCheckpoint? unverified = null;
        do
        {
            FetchStart start = FetchStart.Last(MirroredCluster.PageMessages, before);
            FetchAnswer page = await pair.Calls.RunAsync(
                () => pair.Context.Target.FetchAsync(pair.Topic, pair.Partition, start, 1, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            foreach ((Message copy, CopyMark? mark) in page.Messages.Select(each => (Copy: each, Mark: MirrorCopy.FindMark(each)))
                .Where(each => each.Mark is { } mark
                    && (mark.Path.Length == 0 || mark.Path.EndsWith(fresh.Tag, StringComparison.Ordinal)))
                .OrderByDescending(each => each.Mark!.Offset).Take(CandidatesMax - tried))
            {
                tried++;
                MirrorCheckpoint adopted =
                    fresh.After(mark!.Offset, copy) with { TargetStart = 0, UntaggedEnd = copy.Offset + 1 };
                bool? isSame = await CompareAsync(pair, mark.Offset, adopted.LastHash, cancellationToken).ConfigureAwait(false);
                if (isSame == true)
                {
                    return adopted;
                }

                // Resuming before the source's first offset skips nothing.
                unverified ??= mark.Offset < pair.SourceRange.FirstOffset ? adopted : null;
            }

            before = page.Before;
        }
        while (before is not null && tried < CandidatesMax && unverified is null);

        if (tried > 0 && unverified is null)
        {
            pair.Context.Warn(
                $"the copies in {pair.Name} on the target do not match the source, so its copy starts from the beginning");
        }

        return unverified ?? fresh;
    }

    /// <summary>Whether the source has a message with a fingerprint at an offset; null if it has removed that offset.</summary>
    private static async Task<bool?> CompareAsync(
        PartitionPair pair, long offset, string? fingerprint, CancellationToken cancellationToken) =>
        offset >= (await pair.DescribeAsync(pair.Context.Source, cancellationToken).ConfigureAwait(false)).EndOffset ? false
        : await pair.FindAsync(pair.Context.Source, offset, cancellationToken).ConfigureAwait(false) is { } original
            ? MirrorCopy.Fingerprint(original) == fingerprint
            : null;
}
