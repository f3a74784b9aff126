using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Reading;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Kafka.Records;

/// <summary>
/// Gives stored messages to Kafka's consumers. What only Wiber's senders say of a message (its id, sender, recipient and content type)
/// comes as headers behind those of the message.
/// </summary>
internal static class StoredRecords
{
    /// <summary>The end of the year 9999, the latest time that a message may have.</summary>
    public const long TimestampMsMax = 253_402_300_799_999;

    private const long UsPerMs = 1_000;

    private static readonly byte[] IdHeader = Encoding.UTF8.GetBytes(OwnHeaders.Id);
    private static readonly byte[] SenderHeader = Encoding.UTF8.GetBytes(OwnHeaders.Sender);
    private static readonly byte[] RecipientHeader = Encoding.UTF8.GetBytes(OwnHeaders.Recipient);
    private static readonly byte[] ContentTypeHeader = Encoding.UTF8.GetBytes(OwnHeaders.ContentType);

    /// <summary>Writes the readable messages of a batch as a record batch with the same offsets.</summary>
    /// <returns>False if the byte limit excluded a message.</returns>
    public static bool Write(RecordBatchWriter target, StoredBatch stored, in RecordSelection selection)
    {
        bool opened = MessageBatchReader.TryOpen(stored.Body.Span, out MessageBatchReader batch, out _);
        Invariant.Require(opened);
        BatchPlace place = stored.Place;
        bool isWhole = place is { Stored.IsEmpty: true, Removed.IsEmpty: true };
        long offset = place.BaseOffset;
        bool isFirst = selection.IsFirst;
        bool mayHaveHidden = selection.IsHidden is not null && SentBackMark.MayBeIn(stored.Body.Span);
        target.Begin(
            Math.Max(offset, selection.FromOffset),
            selection.LeaderEpoch,
            selection.HasLogTimestamps ? RecordBatchFormat.HasLogTimestamps : 0);
        for (int position = 0; position < batch.Count; position++)
        {
            bool isStored = isWhole || place.IsStored(position);
            bool isReadable = isStored && offset >= selection.FromOffset && (isWhole || place.IsReadable(position));
            Invariant.Require(isReadable ? batch.MoveNext() : batch.Skip());
            if (isReadable && !(mayHaveHidden && selection.IsHidden!(batch.Current)))
            {
                MessageView message = batch.Current;
                long timestampMs = TimestampMs(message, place.TimestampUs, selection.HasLogTimestamps);
                if (selection.IsVisible?.Invoke(message) == false)
                {
                    target.Add(offset, timestampMs, [], false, [], false, 0);
                }
                else
                {
                    Add(target, offset, timestampMs, message);
                }

                if (target.Bytes > selection.BytesMax && !isFirst)
                {
                    target.RemoveLast();
                    target.End();
                    return false;
                }

                isFirst = false;
            }

            offset += isStored ? 1 : 0;
        }

        target.End();
        return true;
    }

    /// <summary>
    /// The timestamp that Kafka clients see: the producer's, or the leader's without one or with LogAppendTime.
    /// </summary>
    public static long TimestampMs(in MessageView message, long leaderTimestampUs, bool hasLogTimestamps) =>
        Math.Max(0, (hasLogTimestamps ? leaderTimestampUs : message.ClientTimestampUs ?? leaderTimestampUs) / UsPerMs);

    private static void Add(RecordBatchWriter target, long offset, long timestampMs, in MessageView message)
    {
        MessageHeaderReader headers = message.Headers;
        List<RecordHeader>? expanded = headers.Remaining == 0 ? null : OverflowHeader.Expand(headers);
        int ownHeaders = Count(message, MessageFields.Id) + Count(message, MessageFields.Sender)
            + Count(message, MessageFields.Recipient) + Count(message, MessageFields.ContentType);
        target.Add(
            offset,
            timestampMs,
            message.Key,
            message.Has(MessageFields.Key),
            message.Payload,
            !message.IsPayloadNull,
            (expanded?.Count ?? headers.Remaining) + ownHeaders);
        if (expanded is not null)
        {
            foreach (RecordHeader header in expanded)
            {
                target.AddHeader(header.Name.Span, header.Value.GetValueOrDefault().Span, header.Value is not null);
            }
        }

        while (expanded is null && headers.MoveNext())
        {
            target.AddHeader(headers.Name, headers.Value, !headers.IsNull);
        }

        if (ownHeaders > 0)
        {
            AddHeader(target, message, MessageFields.Id, IdHeader, message.Id);
            AddHeader(target, message, MessageFields.Sender, SenderHeader, message.Sender);
            AddHeader(target, message, MessageFields.Recipient, RecipientHeader, message.Recipient);
            AddHeader(target, message, MessageFields.ContentType, ContentTypeHeader, message.ContentType);
        }
    }

    private static int Count(in MessageView message, MessageFields field) => message.Has(field) ? 1 : 0;

    private static void AddHeader(
        RecordBatchWriter target, in MessageView message, MessageFields field, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (message.Has(field))
        {
            target.AddHeader(name, value, hasValue: true);
        }
    }
}

/// <summary>Selects the messages of a stored batch that a consumer gets.</summary>
/// <param name="FromOffset">Earlier messages are skipped.</param>
/// <param name="BytesMax">The limit for everything in the writer.</param>
/// <param name="IsFirst">Whether the response is still empty. Its first record may exceed the limit.</param>
/// <param name="LeaderEpoch">The epoch to write into the batch.</param>
/// <param name="HasLogTimestamps">Whether the topic has <c>message.timestamp.type=LogAppendTime</c>.</param>
internal readonly record struct RecordSelection(
    long FromOffset, int BytesMax, bool IsFirst, int LeaderEpoch, bool HasLogTimestamps)
{
    /// <summary>A message that fails it becomes an empty record, so that the consumer still advances. Null shows all.</summary>
    public ReadFilter.Condition? IsVisible { get; init; }

    /// <summary>Selects the dead letters that were sent back to another group.</summary>
    public ReadFilter.Condition? IsHidden { get; init; }
}
