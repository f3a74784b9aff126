using System.Diagnostics.CodeAnalysis;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Messages;

/// <summary>
/// Represents a fetched batch of stored messages with its metadata. It keeps the response buffer alive, and its messages are
/// read without copying.
/// <code>
/// foreach (FetchedMessageView each in batch) Use(each.Offset, each.Message.Payload);
/// </code>
/// </summary>
public sealed class FetchedBatch
{
    private readonly int _number;

    private FetchedBatch(int number, BatchPlace place, ReadOnlyMemory<byte> encoded, long fromOffset)
    {
        _number = number;
        Encoded = encoded;
        Place = place;
        FromOffset = fromOffset;
    }

    /// <summary>Gets the position of the batch and which of its messages are readable.</summary>
    internal BatchPlace Place { get; }

    /// <summary>Gets the encoded batch as stored in the log, possibly with the content of unreadable messages erased.</summary>
    public ReadOnlyMemory<byte> Encoded { get; }

    /// <summary>Messages in front of this offset are passed over.</summary>
    internal long FromOffset { get; }

    /// <summary>Parses a response body and verifies its checksums.</summary>
    /// <param name="answer">The body, of type <c>application/vnd.wiber.batches</c>.</param>
    /// <param name="fromOffset">The requested offset. Earlier messages in the same batch are skipped.</param>
    /// <exception cref="DamagedBatchException">The body is corrupt.</exception>
    public static IReadOnlyList<FetchedBatch> ReadAll(ReadOnlyMemory<byte> answer, long fromOffset = 0)
    {
        var batches = new List<FetchedBatch>();
        while (!answer.IsEmpty)
        {
            ReadOnlyMemory<byte> place = TakeFrame(ref answer, batches.Count);
            ReadOnlyMemory<byte> batch = TakeFrame(ref answer, batches.Count);
            batches.Add(Read(batches.Count, place, batch, fromOffset));
        }

        return batches;
    }

    /// <summary>Returns an enumerator over the readable messages.</summary>
    public FetchedMessageReader GetEnumerator() =>
        MessageBatchReader.TryOpen(Encoded.Span, out MessageBatchReader batch, out MessageBatchError error)
            ? new FetchedMessageReader(this, batch)
            : throw Damaged(new MessageBatchProblem(error, MessageBatchProblem.WholeBatch));

    internal DamagedBatchException Damaged(MessageBatchProblem problem) => new(_number, problem.ToString());

    private static ReadOnlyMemory<byte> TakeFrame(ref ReadOnlyMemory<byte> answer, int number)
    {
        ReadOnlySpan<byte> rest = answer.Span;
        if (!BatchFrame.TryRead(ref rest, out ReadOnlySpan<byte> content, out _, out string problem))
        {
            throw new DamagedBatchException(number, problem);
        }

        ReadOnlyMemory<byte> frame = answer.Slice(BatchFrame.HeaderBytes, content.Length);
        answer = answer[^rest.Length..];
        return frame;
    }

    private static FetchedBatch Read(int number, ReadOnlyMemory<byte> place, ReadOnlyMemory<byte> batch, long fromOffset)
    {
        if (!MessageBatchReader.TryOpen(batch.Span, out MessageBatchReader reader, out MessageBatchError error))
        {
            throw new DamagedBatchException(number, new MessageBatchProblem(error, MessageBatchProblem.WholeBatch).ToString());
        }

        if (!BatchPlace.TryRead(place, reader.Count, out BatchPlace? found, out string problem))
        {
            throw new DamagedBatchException(number, problem);
        }

        return found.Partition == reader.Partition
            ? new FetchedBatch(number, found, batch, fromOffset)
            : throw new DamagedBatchException(
                number,
                    $"invalid fetch response: a batch of partition {reader.Partition} is labeled as partition {found.Partition}; "
                    + "check that the client and node versions are compatible");
    }
}

/// <summary>Enumerates the readable messages of a fetched batch in offset order, without copying.</summary>
public ref struct FetchedMessageReader
{
    private readonly FetchedBatch _fetched;
    private readonly Span<byte> _madeId = new byte[DefaultMessageId.BytesMax];
    private readonly bool _isWhole;
    private MessageBatchReader _batch;
    private long _nextOffset;

    internal FetchedMessageReader(FetchedBatch fetched, MessageBatchReader batch)
    {
        _fetched = fetched;
        _batch = batch;
        _nextOffset = fetched.Place.BaseOffset;
        _isWhole = fetched.Place is { Stored.IsEmpty: true, Removed.IsEmpty: true };
    }

    /// <summary>Gets the message that <see cref="MoveNext"/> advanced to.</summary>
    public readonly FetchedMessageView Current
    {
        get
        {
            BatchPlace place = _fetched.Place;
            return new FetchedMessageView(_madeId, place.LogIndex, _batch.Position)
            {
                Offset = _nextOffset - 1,
                TimestampUs = place.TimestampUs,
                HybridTime = place.HybridTime + (ulong)_batch.Position,
                Term = place.Term,
                Message = _batch.Current,
            };
        }
    }

    /// <summary>Advances to the next message. Returns false at the end of the batch.</summary>
    /// <exception cref="DamagedBatchException">The batch is malformed.</exception>
    public bool MoveNext()
    {
        while (true)
        {
            int position = _batch.Position + 1;
            bool isStored = position < _batch.Count && (_isWhole || _fetched.Place.IsStored(position));
            bool isWanted =
                isStored && _nextOffset >= _fetched.FromOffset && (_isWhole || _fetched.Place.IsReadable(position));
            if (!(isWanted ? _batch.MoveNext() : _batch.Skip()))
            {
                return _batch.Error == MessageBatchError.None
                    ? false
                    : throw _fetched.Damaged(new MessageBatchProblem(_batch.Error, _batch.Position));
            }

            _nextOffset += isStored ? 1 : 0;
            if (isWanted)
            {
                return true;
            }
        }
    }
}

/// <summary>Provides a zero-copy view of a message in a fetched batch.</summary>
public readonly ref struct FetchedMessageView
{
    private readonly ReadOnlySpan<byte> _id;
    private readonly Span<byte> _madeId;
    private readonly ulong _logIndex;
    private readonly int _position;

    /// <summary>A message whose id, if its sender gave it none, is made when it is asked for: few who read many want it.</summary>
    [SetsRequiredMembers]
    internal FetchedMessageView(Span<byte> madeId, ulong logIndex, int position)
    {
        _madeId = madeId;
        _logIndex = logIndex;
        _position = position;
    }

    /// <summary>Gets the offset within the partition.</summary>
    public required long Offset { get; init; }

    /// <summary>
    /// Gets the UTF-8 message ID, assigned by the sender or derived from the log position. A derived ID is valid only until the
    /// next message is read.
    /// </summary>
    public required ReadOnlySpan<byte> Id
    {
        get => _madeId.IsEmpty ? _id
            : Message.Has(MessageFields.Id) ? Message.Id
            : _madeId[..DefaultMessageId.Write(_madeId, _logIndex, _position)];
        init => _id = value;
    }

    /// <summary>Gets the time at which the leader accepted the message, in microseconds since the Unix epoch.</summary>
    public required long TimestampUs { get; init; }

    /// <summary>
    /// Gets the hybrid logical clock value, which never decreases. The upper 52 bits are microseconds since the Unix epoch, and
    /// the lower 12 bits are a counter.
    /// </summary>
    public required ulong HybridTime { get; init; }

    /// <summary>Gets the term of the leader that accepted the message.</summary>
    public required ulong Term { get; init; }

    /// <summary>Gets the fields and payload of the message.</summary>
    public required MessageView Message { get; init; }
}
