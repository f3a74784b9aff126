namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>The number of concurrent reads of <see cref="FindOldestUnfinishedAsync"/>.</summary>
    private const int OldestReadsMax = 16;

    /// <summary>
    /// Finds the oldest message that a group has not committed, by reading one message from each partition that has lag. Its age shows
    /// whether the group is stuck.
    /// </summary>
    /// <returns>The message, or null if the group has no lag or the archive that contains the message is unavailable.</returns>
    /// <exception cref="WiberApiException">A read was rejected, or no node responded in time.</exception>
    public async Task<Message?> FindOldestUnfinishedAsync(GroupDescription group, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        Message? oldest = null;
        foreach (GroupPartition[] partitions in group.Partitions.Where(each => each.Lag > 0).Chunk(OldestReadsMax))
        {
            try
            {
                Message?[] firsts = await Task.WhenAll(partitions.Select(ReadFirstAsync)).ConfigureAwait(false);
                oldest = firsts.Prepend(oldest).OfType<Message>().MinBy(each => each.Timestamp);
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.ArchiveUnavailable)
            {
                // The unreadable message may be the oldest, so that of another partition would mislead.
                return null;
            }
        }

        return oldest;

        async Task<Message?> ReadFirstAsync(GroupPartition partition)
        {
            // A queue's lag excludes the jobs that finished after its first unfinished one.
            long? firstJob = group.Jobs is null ? null : partition.Offset;
            FetchStart start = FetchStart.At(firstJob ?? partition.EndOffset - partition.Lag);
            try
            {
                FetchAnswer page = await FetchPageAsync(
                    partition.Topic, new(start, Limit: 1) { EndsAtStableOffset = true }, partition.Partition,
                    consistency: _options.MetadataConsistency, cancellationToken: cancellationToken).ConfigureAwait(false);
                return page.Messages is [var first, ..] ? first : null;
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
            {
                return null;
            }
        }
    }
}
