using System.Globalization;

namespace Wiber.Admin.Mirroring;

/// <summary>
/// Mirrors one partition, batch by batch. Its checkpoint is stored on the target, so mirroring resumes after any failure without
/// loss or duplicates.
/// </summary>
internal sealed class MirroredPartition
{
    /// <summary>The approximate size of a copy without its payload.</summary>
    private const int OverheadBytes = 96;

    private volatile MirrorCheckpoint _checkpoint = null!;
    private PartitionWriter _writer = null!;
    private ReturnedCopies _returned = null!;
    private int _batchMessagesMax = MirroredCluster.PageMessages;

    internal MirroredPartition(PartitionPair pair) => (Pair, Described) = (pair, pair.SourceRange);

    /// <summary>Gets the topic.</summary>
    public string Topic => Pair.Topic;

    /// <summary>Gets the partition.</summary>
    public int Partition => Pair.Partition;

    /// <summary>Gets the next source offset to copy. All earlier messages are on the target.</summary>
    public long Next => _checkpoint.Next;

    /// <summary>Gets the last known end offset of the source.</summary>
    public long End { get; private set; }

    /// <summary>Gets the last known number of source offsets that can be read, but are not copied yet.</summary>
    public long LeftCount => Math.Max(0, (HiddenCount > 0 ? Described.EndOffset : End) - Next);

    /// <summary>Gets the last known number of source offsets that open transactions hide.</summary>
    public long HiddenCount =>
        Described is { HighWatermark: { } written } range ? Math.Max(0, written - Math.Max(Next, range.EndOffset)) : 0;

    /// <summary>Gets the number of messages copied.</summary>
    public long CopiedCount { get; private set; }

    /// <summary>
    /// Gets the number of offsets that this run found to have been removed from the source before they were copied.
    /// </summary>
    public long ExpiredCount { get; private set; }

    internal PartitionPair Pair { get; private set; }

    internal MirrorCheckpoint Checkpoint => _checkpoint;

    /// <summary>The source's offsets at the last scan. A fetch does not reveal open transactions.</summary>
    internal PartitionDescription Described { get; set; }

    /// <summary>Loads the checkpoint. This must complete before anything else is called.</summary>
    internal async Task ResumeAsync(PartitionPair pair, CheckpointLog log, CancellationToken cancellationToken)
    {
        MirrorCheckpoint? stored = log.Find(Topic, Partition);
        MirrorCheckpoint checkpoint = await ResumePoint.FindAsync(pair, stored, cancellationToken).ConfigureAwait(false);
        var writer = new PartitionWriter(pair, log, stored);
        checkpoint = checkpoint with
        {
            TargetNext = writer.IsTransactional ? null : checkpoint.TargetNext ?? pair.TargetRange.EndOffset,
        };
        await writer.SaveAsync(checkpoint, cancellationToken).ConfigureAwait(false);
        (Pair, _writer, _returned) = (pair, writer, new ReturnedCopies(pair, checkpoint));
        (_checkpoint, End, Described) = (checkpoint, pair.SourceRange.EndOffset, pair.SourceRange);
    }

    /// <summary>Copies up to the current end of the source, or follows it until canceled.</summary>
    internal async Task CopyAsync(bool isFollowing, CancellationToken cancellationToken)
    {
        // A busy producer never lets a page be empty.
        long until = isFollowing
            ? long.MaxValue
            : await Pair.FindEndAsync(Pair.Context.Source, cancellationToken).ConfigureAwait(false);
        var reader = new SourceReader(Pair, _checkpoint, isFollowing);
        Task<FetchAnswer> next = reader.FetchAsync(Next, cancellationToken);
        while (true)
        {
            FetchAnswer page = await next.ConfigureAwait(false);
            End = Math.Max(End, page.EndOffset);
            Message[] messages = [.. page.Messages.Where(message => message.Offset >= Next)];
            bool isLast = !isFollowing && (page.NextOffset >= until || (messages.Length == 0 && page.Complete is not false));
            next = isLast ? next : reader.FetchAsync(Math.Max(Next, page.NextOffset), cancellationToken);
            await CountExpiredAsync(messages.Length > 0 ? messages[0].Offset : page.NextOffset, cancellationToken)
                .ConfigureAwait(false);
            if (Topic == PlannedDelivery.WaitingTopic)
            {
                await PendingDelays.CreateDestinationsAsync(Pair.Context, messages, cancellationToken).ConfigureAwait(false);
            }

            for (int first = 0; first < messages.Length;)
            {
                await CopyBatchAsync(messages, first, cancellationToken).ConfigureAwait(false);
                while (first < messages.Length && messages[first].Offset < Next)
                {
                    first++;
                }
            }

            _checkpoint = page.NextOffset > Next ? _checkpoint with { Next = page.NextOffset } : _checkpoint;
            if (isLast || messages.Length == 0)
            {
                await _writer.SaveAsync(_checkpoint, cancellationToken).ConfigureAwait(false);
            }

            if (isLast)
            {
                return;
            }
        }
    }

    /// <summary>Counts the offsets before the next readable one that retention removed. Compaction loses nothing.</summary>
    private async Task CountExpiredAsync(long readable, CancellationToken cancellationToken)
    {
        if (readable <= Next || Pair.Source.Description.CleanupPolicy == CleanupPolicies.Compact
            || Topic == PlannedDelivery.WaitingTopic)
        {
            return;
        }

        PartitionDescription range = await Pair.DescribeAsync(Pair.Context.Source, cancellationToken).ConfigureAwait(false);
        long first = Math.Min(range.FirstOffset, readable);
        if (first > Next)
        {
            Pair.Context.Warn(string.Create(
                CultureInfo.InvariantCulture,
                $"{Pair.Name}: offsets {Next} to {first - 1} expired on the source before they were copied"));
            MirrorCheckpoint after = _checkpoint with { Next = first, ExpiredCount = _checkpoint.ExpiredCount + first - Next };
            await _writer.SaveAsync(after, cancellationToken).ConfigureAwait(false);
            ExpiredCount += first - Next;
            _checkpoint = after;
        }
    }

    /// <summary>Copies some messages from a position on, or reduces the batch size if they are too large together.</summary>
    private async Task CopyBatchAsync(Message[] messages, int first, CancellationToken cancellationToken)
    {
        MirrorCheckpoint before = _checkpoint;
        var copies = new List<OutgoingMessage>(Math.Min(messages.Length - first, _batchMessagesMax));
        (int end, int bytes) = (first, 0);
        for (; end < messages.Length && end - first < _batchMessagesMax && bytes < _writer.BatchBytes; end++)
        {
            CopyMark? mark = MirrorCopy.FindMark(messages[end]);
            if (mark is null || !await _returned.SkipAsync(messages[end], mark, cancellationToken).ConfigureAwait(false))
            {
                copies.Add(MirrorCopy.Of(messages[end], mark, before.Tag, Pair.Context.Source.IsKafka));
                bytes += copies[^1].Payload.Length + OverheadBytes;
            }
        }

        MirrorCheckpoint after = before.After(messages[end - 1].Offset, messages[end - 1]) with { Returned = _returned.Last };
        try
        {
            WrittenCopies result = copies.Count == 0
                ? new WrittenCopies(after, 0)
                : await _writer.WriteAsync(copies, bytes, before, after, cancellationToken).ConfigureAwait(false);
            CopiedCount += result.StoredCount ?? 0;
            _checkpoint = result.Checkpoint;
        }
        catch (Exception error)
            when (error is ArgumentException || (error is WiberApiException api && !MirrorErrors.IsOfState(api)))
        {
            if (end - first == 1
                || error is WiberApiException { Code: WiberErrorCodes.Forbidden or WiberErrorCodes.Unauthorized })
            {
                var rejection = error as WiberApiException;
                throw new WiberApiException(
                    rejection?.Code ?? "invalid_message",
                    rejection?.Status,
                    $"cannot copy {Pair.Name} from offset {messages[first].Offset}: {rejection?.Detail ?? error.Message}",
                    error);
            }

            // Smaller batches either fit, or isolate the message that is rejected.
            _batchMessagesMax = Math.Max(1, (end - first) / 4);
        }

        _returned.ClearCache();
        if (_returned.Last != _checkpoint.Returned)
        {
            _returned = new ReturnedCopies(Pair, _checkpoint);
        }
    }
}
