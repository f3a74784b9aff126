using System.Buffers.Binary;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>Fully validates an untrusted batch: structure, limits, UTF-8 and control characters.</summary>
internal static class MessageBatchValidator
{
    /// <summary>
    /// Determines whether every message in the batch is valid. If not, <paramref name="problem"/> identifies the error and the
    /// message.
    /// </summary>
    public static bool TryValidate(ReadOnlySpan<byte> body, out MessageBatchProblem problem) =>
        TryValidate(body, out problem, out _);

    /// <summary>
    /// Determines whether every message in the batch is valid. If not, <paramref name="problem"/> identifies the error and the
    /// message.
    /// </summary>
    /// <param name="body">The batch.</param>
    /// <param name="problem">The error, if any.</param>
    /// <param name="payloadBytesMax">The size of the largest payload, for callers that enforce their own limit.</param>
    public static bool TryValidate(ReadOnlySpan<byte> body, out MessageBatchProblem problem, out int payloadBytesMax)
    {
        payloadBytesMax = 0;
        if (!MessageBatchReader.TryOpen(body, out MessageBatchReader batch, out MessageBatchError error))
        {
            problem = new MessageBatchProblem(error, MessageBatchProblem.WholeBatch);
            return false;
        }

        // Only a leader adds a condition.
        if (batch.ExpectedOffset is not null)
        {
            problem = new MessageBatchProblem(MessageBatchError.UnsupportedFlags, MessageBatchProblem.WholeBatch);
            return false;
        }

        while (batch.MoveNext())
        {
            payloadBytesMax = Math.Max(payloadBytesMax, batch.Current.Payload.Length);
            error = Check(batch.Current);
            if (error != MessageBatchError.None)
            {
                problem = new MessageBatchProblem(error, batch.Position);
                return false;
            }
        }

        int position = batch.Error == MessageBatchError.TrailingBytes ? MessageBatchProblem.WholeBatch : batch.Position;
        bool isWide = body[batch.CurrentRange] is [(byte)WideMessage.Mark, ..];
        problem = batch.Error == MessageBatchError.None
            ? default
            : new MessageBatchProblem(batch.Error, position) { IsWide = isWide };
        return batch.Error == MessageBatchError.None;
    }

    /// <summary>What reading a message does not check; logs written before this was asked may hold empty headers.</summary>
    private static MessageBatchError Check(in MessageView message) =>
        message.Has(MessageFields.Headers) && message.Headers.Remaining == 0
            ? MessageBatchError.HeadersEmpty
            : MessageRules.CheckText(message);
}

/// <summary>Removes messages from an encoded batch without changing the positions of the others.</summary>
internal static class MessageBatchEraser
{
    /// <summary>
    /// Copies a batch, replacing each message that is not kept with an empty one that has no fields or payload.
    /// </summary>
    /// <param name="batch">A complete batch.</param>
    /// <param name="isKept">A function that determines whether the message at a position is kept.</param>
    /// <exception cref="ArgumentException">The batch is malformed.</exception>
    public static ReadOnlyMemory<byte> Copy(ReadOnlySpan<byte> batch, Func<int, bool> isKept)
    {
        ArgumentNullException.ThrowIfNull(isKept);
        bool isWhole = MessageBatchReader.TryOpen(batch, out MessageBatchReader reader, out MessageBatchError error);
        byte[] copy = new byte[batch.Length];
        int bytes = 0;
        int copied = 0;
        while (isWhole && reader.Skip())
        {
            (int start, int length) = reader.CurrentRange.GetOffsetAndLength(batch.Length);
            if (!isKept(reader.Position))
            {
                int lengthStart = start - Varint.Measure(length);
                Append(batch[copied..lengthStart], copy, ref bytes);
                Append(EmptyMessage, copy, ref bytes);
                copied = start + length;
            }
        }

        error = isWhole ? reader.Error : error;
        if (error != MessageBatchError.None)
        {
            throw new ArgumentException(
                new MessageBatchProblem(error, MessageBatchProblem.WholeBatch).ToString(), nameof(batch));
        }

        Append(batch[copied..], copy, ref bytes);
        return copy.AsMemory(0, bytes);
    }

    /// <summary>Copies one message into a new batch with the same topic and partition and no producer.</summary>
    /// <param name="batch">A complete batch.</param>
    /// <param name="message">The range of the message in the batch, excluding its length prefix.</param>
    /// <param name="allocate">A function that returns a buffer of the requested size for the copy.</param>
    /// <returns>The index at which the message starts in the copy.</returns>
    /// <exception cref="ArgumentException">The batch is malformed.</exception>
    public static int CopyOne(ReadOnlySpan<byte> batch, Range message, Func<int, Memory<byte>> allocate)
    {
        ArgumentNullException.ThrowIfNull(allocate);
        if (!MessageBatchReader.TryOpen(batch, out MessageBatchReader reader, out MessageBatchError error))
        {
            throw new ArgumentException(
                new MessageBatchProblem(error, MessageBatchProblem.WholeBatch).ToString(), nameof(batch));
        }

        ReadOnlySpan<byte> encoded = batch[message];
        int lengthStart = MessageBatchFormat.HeaderBytes + reader.Topic.Length;
        int start = lengthStart + Varint.Measure(encoded.Length);
        Span<byte> copy = allocate(start + encoded.Length).Span;
        batch[..lengthStart].CopyTo(copy);
        copy[MessageBatchFormat.FlagsOffset] = 0;
        copy.Slice(MessageBatchFormat.ProducerIdOffset, 2 * sizeof(ulong)).Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(copy[MessageBatchFormat.CountOffset..], 1);
        Varint.Write(copy[lengthStart..], encoded.Length);
        encoded.CopyTo(copy[start..]);
        return start;
    }

    /// <summary>Its length, and no fields.</summary>
    private static ReadOnlySpan<byte> EmptyMessage => [1, (byte)MessageFields.None];

    private static void Append(ReadOnlySpan<byte> piece, byte[] target, ref int bytes)
    {
        piece.CopyTo(target.AsSpan(bytes));
        bytes += piece.Length;
    }
}
