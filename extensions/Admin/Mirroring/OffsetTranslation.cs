namespace Wiber.Admin.Mirroring;

/// <summary>
/// Translates a group's source offset into a target offset that skips only copies of messages that it has read.
/// </summary>
internal static class OffsetTranslation
{
    private const int LookBack = 1_000;

    /// <summary>Returns the offset of the first target message that the group has not read.</summary>
    /// <param name="pair">The partition.</param>
    /// <param name="checkpoint">Its checkpoint.</param>
    /// <param name="from">The group's position on the target.</param>
    /// <param name="sourceOffset">The group's position on the source.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The offset, and whether copies that the group has read follow it.</returns>
    public static async Task<(long Offset, bool IsBlocked)> FindAsync(
        PartitionPair pair, MirrorCheckpoint checkpoint, long from, long sourceOffset, CancellationToken cancellationToken)
    {
        // Copies have ascending source offsets. A message that repeats one has only inherited its headers.
        long previous = await FindPreviousAsync(pair, checkpoint, from, cancellationToken).ConfigureAwait(false);
        await foreach (Message message in pair.ReadTargetAsync(from, long.MaxValue, cancellationToken).ConfigureAwait(false))
        {
            if (checkpoint.FindOriginal(message) is not { } original || original <= previous)
            {
                return (message.Offset, previous < Math.Min(sourceOffset - 1, checkpoint.LastOffset ?? -1));
            }

            if (original >= sourceOffset)
            {
                return (message.Offset, false);
            }

            (previous, from) = (original, message.Offset + 1);
        }

        // On Kafka, the marker of the mirror's last transaction takes an offset, which would count as lag.
        FetchAnswer rest = await pair.Calls.RunAsync(
            () => pair.Context.Target.FetchAsync(pair.Topic, pair.Partition, FetchStart.At(from), 1, cancellationToken),
            cancellationToken).ConfigureAwait(false);
        return (rest.Messages.Count == 0 ? Math.Max(from, rest.NextOffset) : from, false);
    }

    /// <summary>Returns the source offset of the last copy before a target offset, or -1 if there is none.</summary>
    public static async Task<long> FindPreviousAsync(
        PartitionPair pair, MirrorCheckpoint checkpoint, long from, CancellationToken cancellationToken)
    {
        long near = Math.Max(checkpoint.TargetStart, from - LookBack);
        return await FindHighestAsync(near, from).ConfigureAwait(false)
            ?? await FindHighestAsync(checkpoint.TargetStart, near).ConfigureAwait(false)
            ?? -1;

        async Task<long?> FindHighestAsync(long start, long end)
        {
            long? highest = null;
            await foreach (Message message in pair.ReadTargetAsync(start, end, cancellationToken).ConfigureAwait(false))
            {
                highest = checkpoint.FindOriginal(message) is { } original && !(highest > original) ? original : highest;
            }

            return highest;
        }
    }
}
