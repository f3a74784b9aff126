using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Writes;

/// <summary>The messages of a write that go to one partition. They become one log entry.</summary>
/// <param name="Topic">The topic that the sender named.</param>
/// <param name="Batch">The messages.</param>
internal readonly record struct WritePart(TopicMetadata Topic, EncodedBatch Batch)
{
    /// <summary>Whether the messages are stored in the topic of delayed messages until they are due.</summary>
    public bool IsDelayed { get; init; }
}

/// <summary>A batch in the log's encoding, written by <see cref="MessageBatchWriter"/> or accepted by <see cref="MessageBatchValidator"/>.</summary>
/// <param name="Proposal">The batch in a log record.</param>
/// <param name="LargestPayloadBytes">Measured while the batch was encoded or validated, so that admission need not read it again.</param>
internal readonly record struct EncodedBatch(Proposal Proposal, int LargestPayloadBytes)
{
    public ReadOnlySpan<byte> Body => Proposal.Record.Span.Slice(LogRecordHeader.Bytes, Proposal.BodyBytes);

    /// <summary>Whether every message has a key. It reads the whole batch.</summary>
    public bool HasAllKeys() => BatchSummary.TryRead(Open(), out BatchSummary summary, out _) && summary.HasAllKeys;

    /// <summary>Whether a message has an id from its sender.</summary>
    public bool HasIds()
    {
        for (MessageBatchReader batch = Open(); batch.MoveNext();)
        {
            if (!batch.Current.Id.IsEmpty)
            {
                return true;
            }
        }

        return false;
    }

    public MessageBatchReader Open()
    {
        Invariant.Require(MessageBatchReader.TryOpen(Body, out MessageBatchReader batch, out _));
        return batch;
    }

    /// <summary>Takes over the buffer of a writer without copying it.</summary>
    /// <param name="writer">It has headroom for the record's header.</param>
    /// <param name="largestPayloadBytes">The size of the largest payload that was added.</param>
    public static EncodedBatch Seal(MessageBatchWriter writer, int largestPayloadBytes)
    {
        int bodyBytes = writer.BodyBytes;
        Memory<byte> record = writer.Detach(alignmentBytes: 8);
        uint checksum = Crc32C.Compute(record.Span.Slice(LogRecordHeader.Bytes, bodyBytes));
        return new EncodedBatch(new Proposal(EntryKind.Messages, record, bodyBytes, checksum), largestPayloadBytes);
    }
}
