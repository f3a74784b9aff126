using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Reading;

/// <summary>One attempt to read the batches of a partition towards newer ones.</summary>
/// <param name="log">Where the entries are.</param>
/// <param name="cursor">From where.</param>
/// <param name="bytesMax">Bounds the batches together with their places; one batch is given even if it is larger.</param>
/// <param name="memory">Where the batches will lie.</param>
/// <param name="rewinds">Converts their timestamps.</param>
internal sealed class BatchRead(ILogReader log, PartitionCursor cursor, int bytesMax, RentedMemory memory, TimeRewinds rewinds)
{
    private const int BatchesMax = BrokerLimits.ReadMessagesMax;

    private readonly LogScanner _scanner = new(log, [cursor], cursor.Bounds.LastIndex, ForwardRead.PieceBytes(bytesMax), memory.Take);
    private readonly ReadBudget _budget = new();
    private readonly List<StoredBatch> _batches = [];

    public IReadOnlyList<StoredBatch> Batches => _batches;

    /// <summary>Everything was looked at.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>Runs; false if nothing was found because it was removed meanwhile.</summary>
    /// <exception cref="ArchiveCorruptException">The first batch that is wanted is corrupt.</exception>
    public bool TryRun()
    {
        try
        {
            return Scan();
        }
        catch (ArchiveCorruptException) when (_batches.Count > 0)
        {
            // The next read starts at the corrupt block, and reports it.
            return true;
        }
    }

    private bool Scan()
    {
        long bytesLeft = bytesMax;
        long scanned = 0;
        while (!_budget.IsSpent && _batches.Count < BatchesMax && bytesLeft > 0)
        {
            _scanner.ReadBytes = ForwardRead.PieceBytes((int)bytesLeft);
            if (!_scanner.MoveNext())
            {
                IsComplete = !_scanner.IsCutShort;
                return IsComplete || _batches.Count > 0;
            }

            var batch = StoredBatch.Of(_scanner.Entry, _scanner.OpenBatch(), _scanner.Messages, rewinds);
            if (_batches.Count > 0 && batch.Bytes > bytesLeft)
            {
                return true;
            }

            _batches.Add(batch);
            memory.Keep();
            bytesLeft -= batch.Bytes;
            cursor.Want(cursor.ScanOffset);
            _budget.SpendLogBytes(_scanner.BytesScanned - scanned);
            scanned = _scanner.BytesScanned;
        }

        IsComplete = cursor.IsDone;
        return true;
    }
}

/// <summary>Batches of a partition. They are good until this is disposed of.</summary>
/// <param name="Status">Whether there is such a partition; if not, the rest is empty.</param>
/// <param name="Batches">Batches in the order of their offsets, each with at least one message that can be read.</param>
/// <param name="NextOffset">Where to go on reading.</param>
/// <param name="EndOffset">The offset of the message that comes next to the partition.</param>
/// <param name="IsComplete">Everything up to the end was looked at. If not, a limit ended the read; there may be more.</param>
internal sealed record BatchReadResult(
    ReadStatus Status, IReadOnlyList<StoredBatch> Batches, long NextOffset, long EndOffset, bool IsComplete) : IDisposable
{
    /// <summary>Where the batches lie.</summary>
    public RentedMemory? Memory { private get; init; }

    public void Dispose() => Memory?.Dispose();

    internal static BatchReadResult NotFound(ReadStatus status) => new(status, [], 0, 0, IsComplete: true);
}

/// <summary>A batch in the log, and what of it can be read.</summary>
/// <param name="Place">Where it lies.</param>
/// <param name="Body">
/// The batch as it lies in the log. If any of its messages cannot be read, a copy without the content of those.
/// </param>
/// <param name="Checksum">The body's CRC-32C, as it is stored with it or, for a copy, made now.</param>
internal sealed record StoredBatch(BatchPlace Place, ReadOnlyMemory<byte> Body, uint Checksum)
{
    /// <summary>Bytes in front of the body where it is given out.</summary>
    public int HeadBytes => BatchFrame.HeaderBytes + Place.Bytes + BatchFrame.HeaderBytes;

    /// <summary>Bytes of both frames.</summary>
    public int Bytes => HeadBytes + Body.Length;

    /// <summary>The batch of an entry.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="batch">Its batch.</param>
    /// <param name="messages">What of it can be read.</param>
    /// <param name="rewinds">Converts its timestamp.</param>
    public static StoredBatch Of(LogEntry entry, in MessageBatchReader batch, in PartitionEntry messages, TimeRewinds rewinds)
    {
        BatchPlace place = FindPlace(entry, batch, messages, rewinds);
        bool isConditional = batch.ExpectedOffset is not null;
        if (place.Stored.IsEmpty && place.Removed.IsEmpty && !isConditional)
        {
            return new StoredBatch(place, entry.Body, entry.Header.BodyChecksum);
        }

        // What was deleted must not leave the node, and a message that was not stored may be the retry of one that was.
        ReadOnlyMemory<byte> copy =
            MessageBatchEraser.Copy(isConditional ? BatchCondition.Remove(entry.Body.Span) : entry.Body.Span, place.IsReadable);
        return new StoredBatch(place, copy, Crc32C.Compute(copy.Span));
    }

    /// <summary>Writes the place's frame and what stands in front of the body in its own.</summary>
    /// <param name="target"><see cref="HeadBytes"/>.</param>
    public void WriteHead(Span<byte> target)
    {
        Span<byte> place = target.Slice(BatchFrame.HeaderBytes, Place.Bytes);
        Place.Write(place);
        BatchFrame.WriteHeader(target, place.Length, Crc32C.Compute(place));
        BatchFrame.WriteHeader(target[(BatchFrame.HeaderBytes + place.Length)..], Body.Length, Checksum);
    }

    private static BatchPlace FindPlace(
        LogEntry entry, in MessageBatchReader batch, in PartitionEntry messages, TimeRewinds rewinds)
    {
        byte[] stored = [];
        byte[] removed = [];
        if (messages.Skipped is not null || !messages.IsWhole)
        {
            stored = new byte[PositionBits.MeasureBytes(batch.Count)];
            removed = new byte[stored.Length];
            Mark(batch.Count, messages, stored, removed);
        }

        return new BatchPlace
        {
            Partition = batch.Partition,
            BaseOffset = messages.BaseOffset,
            TimestampUs = rewinds.ToTimestamp(entry.Header.TimestampUs),
            ClockBound = entry.Header.Time.ClockBound,
            HybridTime = entry.Header.HybridTime,
            Term = entry.Term.Value,
            LogIndex = entry.Index.Value,
            Stored = messages.Skipped is null ? default : stored,
            Removed = messages.IsWhole ? default : removed,
        };
    }

    private static void Mark(int count, in PartitionEntry messages, byte[] stored, byte[] removed)
    {
        long offset = messages.BaseOffset;
        for (int position = 0; position < count; position++)
        {
            if (messages.Skipped?.Contains(position) is true)
            {
                continue;
            }

            PositionBits.Add(stored, position);
            if (!messages.IsReadable(offset))
            {
                PositionBits.Add(removed, position);
            }

            offset++;
        }
    }
}
