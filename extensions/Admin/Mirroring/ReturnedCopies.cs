namespace Wiber.Admin.Mirroring;

/// <summary>
/// Recognizes the source messages that an opposite mirror copied from the target, so that they are not copied back. Unless a
/// message names the target's unique identity, its original is looked up: a restored target has only some of the originals.
/// </summary>
internal sealed class ReturnedCopies(PartitionPair pair, MirrorCheckpoint checkpoint)
{
    private const int ProbesMax = 3;
    private const int PathsMax = 1_000;

    private readonly string? _targetTag =
        pair.Target.Identity.IsUnique ? pair.Target.Identity.TagOf(pair.Topic, pair.Partition) : null;

    private readonly Dictionary<string, int> _failedProbes = new(StringComparer.Ordinal);
    private TargetPage? _page;

    /// <summary>The mark of the last message that was recognized.</summary>
    public CopyMark? Last { get; private set; } = checkpoint.Returned;

    /// <summary>Discards what was read from the target. A newer source message can have a newer original.</summary>
    public void ClearCache() => _page = null;

    /// <summary>Determines whether to skip the next source message.</summary>
    public async ValueTask<bool> SkipAsync(Message message, CopyMark mark, CancellationToken cancellationToken)
    {
        // A repeated offset belongs to a new message that inherited the headers of a copy.
        if ((mark.Path == Last?.Path && mark.Offset <= Last.Offset)
            || !await IsFromTargetAsync(message, mark, cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        Last = mark;
        return true;
    }

    /// <summary>Whether the target has the original of a source message, or has removed it by retention or compaction.</summary>
    public async ValueTask<bool> IsFromTargetAsync(Message message, CopyMark mark, CancellationToken cancellationToken)
    {
        if (_targetTag is not null && mark.Path.Contains(_targetTag, StringComparison.Ordinal))
        {
            return true;
        }

        bool isKnown = mark.Path == Last?.Path;
        int failed = _failedProbes.GetValueOrDefault(mark.Path);
        if (!isKnown && (failed >= ProbesMax || _failedProbes.Count >= PathsMax || mark.Offset < pair.TargetRange.FirstOffset))
        {
            return false;
        }

        TargetPage page = _page is { } cached && mark.Offset >= cached.From && mark.Offset < cached.Until
            ? cached
            : await FetchAsync(mark.Offset, cancellationToken).ConfigureAwait(false);
        _page = page;

        // Past TargetStart, a gap can be one of this mirror's transaction markers.
        bool isFound = page.Messages.TryGetValue(mark.Offset, out Message? original)
            ? IsOriginal(original, message, mark)
            : isKnown && (mark.Offset < page.FirstOffset || (pair.Target.IsCompacted && mark.Offset < checkpoint.TargetStart));
        if (!isFound && !isKnown)
        {
            _failedProbes[mark.Path] = failed + 1;
        }

        return isFound;
    }

    /// <summary>A copy's path extends that of its original. Otherwise, both are copies of a third message.</summary>
    private static bool IsOriginal(Message original, Message copy, CopyMark mark) =>
        MirrorCopy.FindMark(original) is var own
        && (own is { Path.Length: > 0 } ? mark.Path.StartsWith($"{own.Path},", StringComparison.Ordinal) : own != mark)
        && MirrorCopy.Fingerprint(original) == MirrorCopy.Fingerprint(copy);

    private async Task<TargetPage> FetchAsync(long from, CancellationToken cancellationToken)
    {
        MirroredCluster target = pair.Context.Target;
        FetchAnswer? page = null;
        try
        {
            do
            {
                page = await pair.Calls.RunAsync(
                    () => target.FetchAsync(
                        pair.Topic, pair.Partition, FetchStart.At(from), MirroredCluster.PageMessages, cancellationToken),
                    cancellationToken).ConfigureAwait(false);
            }
            while (page.NextOffset <= from && page.Complete is false);
        }
        catch (WiberApiException error) when (error.Code == "offset_out_of_range")
        {
            // The offset is past the end.
        }

        return new TargetPage(
            from,
            page?.NextOffset > from ? page.NextOffset : long.MaxValue,
            (await pair.DescribeAsync(target, cancellationToken).ConfigureAwait(false)).FirstOffset,
            page?.Messages.ToDictionary(each => each.Offset) ?? []);
    }

    /// <summary>The target's messages in a range of offsets, and the first offset of its partition.</summary>
    private sealed record TargetPage(long From, long Until, long FirstOffset, Dictionary<long, Message> Messages);
}
