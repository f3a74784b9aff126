using System.Buffers;
using System.Security.Cryptography;
using Wiber.Client.Mirroring;

namespace Wiber.Admin.Mirroring;

/// <summary>Reads a partition from both clusters, and matches each copy with its original.</summary>
internal sealed class PartitionComparison
{
    /// <summary>Kafka confirms a commit before its messages are readable, and any open transaction hides later copies.</summary>
    private static readonly TimeSpan StableTimeout = TimeSpan.FromMinutes(1);

    private readonly PartitionPair _pair;
    private readonly MirrorCheckpoint _checkpoint;
    private readonly ReturnedCopies _returned;
    private readonly MirrorCheck _result;
    private readonly ArrayBufferWriter<byte> _original = new();
    private readonly ArrayBufferWriter<byte> _copy = new();

    /// <summary>
    /// With compaction: the source offsets of the values that only one side has, by key, until a later message replaces them.
    /// </summary>
    private readonly Dictionary<Guid, long> _sourceOnly = [];
    private readonly Dictionary<Guid, long> _targetOnly = [];

    /// <summary>With compaction: the keys that producers wrote to the target after the last copy read.</summary>
    private readonly HashSet<Guid> _overwritten = [];

    private PartitionComparison(PartitionPair pair, MirrorCheckpoint checkpoint)
    {
        (_pair, _checkpoint) = (pair, checkpoint);
        _returned = new ReturnedCopies(pair, checkpoint);
        _result = new MirrorCheck { Topic = pair.Topic, Partition = pair.Partition, ExpiredCount = checkpoint.ExpiredCount };
    }

    private bool IsSourceCompacted => _pair.Source.IsCompacted;

    private bool IsTargetCompacted => _pair.Target.IsCompacted;

    /// <exception cref="WiberApiException">The source topic has changed, or a cluster rejected a request.</exception>
    public static async Task<IReadOnlyList<MirrorCheck>> RunAsync(
        IEnumerable<(PartitionPair Pair, MirrorCheckpoint Checkpoint)> partitions, CancellationToken cancellationToken)
    {
        // Each cluster removes its delayed messages when it delivers them.
        PartitionComparison[] comparisons =
        [
            .. partitions.Where(each => each.Pair.Topic != PlannedDelivery.WaitingTopic)
                .Select(each => new PartitionComparison(each.Pair, each.Checkpoint)),
        ];
        await MirrorContext.ForEachAsync(
            comparisons.Select(each => each._pair).DistinctBy(each => each.Topic),
            (pair, token) => pair.Calls.RunAsync(
                () => pair.Context.Target.WaitUntilStableAsync(pair.Topic, StableTimeout, token), token),
            cancellationToken).ConfigureAwait(false);
        await MirrorContext.ForEachAsync(comparisons, (each, token) => each.RunAsync(token), cancellationToken)
            .ConfigureAwait(false);
        return [.. comparisons.Select(each => each._result)];
    }

    private async Task RunAsync(CancellationToken cancellationToken)
    {
        if (_checkpoint.LastOffset is not null)
        {
            // The producers that have moved keep writing to the target.
            long end = await _pair.FindEndAsync(_pair.Context.Target, cancellationToken).ConfigureAwait(false);
            await MatchAsync(end, cancellationToken).ConfigureAwait(false);
            await CountUnmatchedKeysAsync(end, cancellationToken).ConfigureAwait(false);
            _returned.ClearCache();
        }

        await _pair.RequireSourceAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task MatchAsync(long targetEnd, CancellationToken cancellationToken)
    {
        PartitionDescription target = await _pair.DescribeAsync(_pair.Context.Target, cancellationToken).ConfigureAwait(false);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        IAsyncEnumerator<Message> originals =
            _pair.ReadSourceAsync(0, _checkpoint.Next, cancellationToken).GetAsyncEnumerator(cancellationToken);
        await using (originals.ConfigureAwait(false))
        {
            bool hasOriginal = await originals.MoveNextAsync().ConfigureAwait(false);
            long firstOriginal = hasOriginal ? originals.Current.Offset : long.MaxValue;
            bool mayBeTrimmed = target.FirstOffset > _checkpoint.TargetStart
                && _pair.Target.Description.CleanupPolicy != CleanupPolicies.Compact;
            long previous = -1;
            await foreach (Message copy in _pair.ReadTargetAsync(_checkpoint.TargetStart, targetEnd, cancellationToken)
                .ConfigureAwait(false))
            {
                long? found = _checkpoint.FindOriginal(copy);
                if (found is not { } offset || offset <= previous || offset >= _checkpoint.Next)
                {
                    await NoteOtherAsync(copy, found <= previous ? found : null, cancellationToken).ConfigureAwait(false);
                    if (found >= _checkpoint.Next && !IsSourceCompacted && !IsTargetCompacted)
                    {
                        break;
                    }

                    continue;
                }

                while (hasOriginal && originals.Current.Offset < offset)
                {
                    await NoteUncopiedAsync(originals.Current, mayBeTrimmed, cancellationToken).ConfigureAwait(false);
                    hasOriginal = await originals.MoveNextAsync().ConfigureAwait(false);
                }

                (previous, mayBeTrimmed) = (offset, false);
                Replace(copy);
                _overwritten.Clear();
                if (hasOriginal && originals.Current.Offset == offset)
                {
                    Compare(originals.Current, copy, hash);
                    hasOriginal = await originals.MoveNextAsync().ConfigureAwait(false);
                }
                else if (IsSourceCompacted && !copy.IsPayloadNull)
                {
                    _targetOnly[MirrorCopy.KeyOf(copy)] = offset;
                }
                else if (!IsSourceCompacted && offset > firstOriginal)
                {
                    _result.DeletedCount++;
                }
            }

            for (; hasOriginal; hasOriginal = await originals.MoveNextAsync().ConfigureAwait(false))
            {
                await NoteUncopiedAsync(originals.Current, mayBeTrimmed, cancellationToken).ConfigureAwait(false);
            }
        }

        _result.Hash = Convert.ToHexString(hash.GetHashAndReset());
    }

    private void Compare(Message original, Message copy, IncrementalHash all)
    {
        _original.ResetWrittenCount();
        _copy.ResetWrittenCount();
        MirrorCopy.WriteContent(_original, original);
        MirrorCopy.WriteContent(_copy, copy);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(_original.WrittenSpan, hash);
        all.AppendData(hash);
        _result.Count++;
        if (!_original.WrittenSpan.SequenceEqual(_copy.WrittenSpan))
        {
            _result.DifferentCount++;
            Fault(original.Offset);
        }
    }

    /// <summary>Handles a target message that is not the next copy.</summary>
    /// <param name="message">The message.</param>
    /// <param name="repeated">The source offset in its headers, if an earlier copy was at or past that offset.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    private async ValueTask NoteOtherAsync(Message message, long? repeated, CancellationToken cancellationToken)
    {
        Replace(message);
        if (IsTargetCompacted)
        {
            _overwritten.Add(MirrorCopy.KeyOf(message));
        }

        // A message with other content has only inherited the headers.
        if (repeated is { } offset && (_result.RepeatedCount > 0
            || (await _pair.FindAsync(_pair.Context.Source, offset, cancellationToken).ConfigureAwait(false) is { } original
                && MirrorCopy.Fingerprint(original) == MirrorCopy.Fingerprint(message))))
        {
            _result.RepeatedCount++;
            Fault(offset);
        }
    }

    /// <summary>Handles a source message without a copy.</summary>
    private async ValueTask NoteUncopiedAsync(Message original, bool mayBeTrimmed, CancellationToken cancellationToken)
    {
        if (MirrorCopy.FindMark(original) is { } mark
            && await _returned.IsFromTargetAsync(original, mark, cancellationToken).ConfigureAwait(false))
        {
            Replace(original);
        }
        else if (mayBeTrimmed)
        {
            _result.TrimmedCount++;
        }
        else if (IsTargetCompacted)
        {
            Guid key = MirrorCopy.KeyOf(original);
            _sourceOnly.Remove(key);
            if (!original.IsPayloadNull && !_overwritten.Contains(key))
            {
                _sourceOnly[key] = original.Offset;
            }
        }
        else if (_result.MissingCount > 0 || !await IsDeduplicatedAsync(original, cancellationToken).ConfigureAwait(false))
        {
            _result.MissingCount++;
            Fault(original.Offset);
        }
    }

    /// <summary>Whether a Wiber target dropped the copy because it has the same id and payload already.</summary>
    private async Task<bool> IsDeduplicatedAsync(Message original, CancellationToken cancellationToken)
    {
        if (!original.HasOwnId || _pair.Context.Source.IsKafka)
        {
            return false;
        }

        var filter = new MessageFilter { Id = original.Id };
        for (FetchStart start = FetchStart.Earliest; ;)
        {
            FetchAnswer page = await _pair.Calls.RunAsync(
                () => _pair.Context.Target.Client.FetchAsync(
                    _pair.Topic, start, 1, filter: filter, cancellationToken: cancellationToken),
                cancellationToken).ConfigureAwait(false);
            if (page.Messages.Count > 0 || page.Complete is not false)
            {
                return page.Messages is [var found]
                    && found.GetStoredPayload().Span.SequenceEqual(original.GetStoredPayload().Span);
            }

            start = FetchStart.At(page.GetPosition());
        }
    }

    /// <summary>Counts the keys of a compacted topic that have a value on one side only.</summary>
    private async Task CountUnmatchedKeysAsync(long targetEnd, CancellationToken cancellationToken)
    {
        if (_sourceOnly.Count + _targetOnly.Count > 0)
        {
            // A message that arrived during the comparison may have replaced the value.
            long end = await _pair.FindEndAsync(_pair.Context.Target, cancellationToken).ConfigureAwait(false);
            await foreach (Message later in _pair.ReadTargetAsync(targetEnd, end, cancellationToken).ConfigureAwait(false))
            {
                Replace(later);
            }
        }

        if (_targetOnly.Count > 0)
        {
            // A message that is not copied yet may have replaced the value, and retention may have removed it.
            long end = await _pair.FindEndAsync(_pair.Context.Source, cancellationToken).ConfigureAwait(false);
            await foreach (Message later in _pair.ReadSourceAsync(_checkpoint.Next, end, cancellationToken).ConfigureAwait(false))
            {
                _targetOnly.Remove(MirrorCopy.KeyOf(later));
            }

            long first = _pair.Source.Description.CleanupPolicy == CleanupPolicies.Compact
                ? 0
                : (await _pair.DescribeAsync(_pair.Context.Source, cancellationToken).ConfigureAwait(false)).FirstOffset;
            foreach (long offset in _targetOnly.Values.Where(offset => offset >= first))
            {
                _result.StaleCount++;
                Fault(offset);
            }
        }

        foreach (long offset in _sourceOnly.Values)
        {
            _result.MissingCount++;
            Fault(offset);
        }
    }

    /// <summary>Notes that the target has a later message for a key.</summary>
    private void Replace(Message message)
    {
        if (_sourceOnly.Count + _targetOnly.Count > 0)
        {
            Guid key = MirrorCopy.KeyOf(message);
            _sourceOnly.Remove(key);
            _targetOnly.Remove(key);
        }
    }

    private void Fault(long offset) => _result.FirstFault = Math.Min(_result.FirstFault ?? offset, offset);
}
