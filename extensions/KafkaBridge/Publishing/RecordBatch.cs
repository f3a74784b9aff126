using System.Text;
using Confluent.Kafka;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Kafka.Publishing;

/// <summary>Turns an encoded batch of Wiber into messages of Kafka.</summary>
internal static class RecordBatch
{
    private const long UsPerMs = 1_000;

    /// <param name="body">The batch in its <see cref="BatchFrame"/>.</param>
    /// <param name="head">What the batch says of itself.</param>
    /// <exception cref="BridgeProblem">It is damaged.</exception>
    public static IReadOnlyList<Record> Read(ReadOnlySpan<byte> body, out BatchHead head) => ReadNext(ref body, out head);

    /// <summary>Reads the first of several batches, and advances the body past it.</summary>
    /// <exception cref="BridgeProblem">The batch is corrupt.</exception>
    public static IReadOnlyList<Record> ReadNext(ref ReadOnlySpan<byte> body, out BatchHead head)
    {
        head = default;
        if (!BatchFrame.TryRead(ref body, out ReadOnlySpan<byte> encoded, out _, out string problem))
        {
            throw BridgeProblem.Invalid(problem);
        }

        if (!MessageBatchReader.TryOpen(encoded, out MessageBatchReader batch, out MessageBatchError error))
        {
            throw BridgeProblem.Invalid(new MessageBatchProblem(error, MessageBatchProblem.WholeBatch).ToString());
        }

        head = new BatchHead(
            Encoding.ASCII.GetString(batch.Topic),
            batch.Partition,
            new PublishIdentity(batch.ProducerId, batch.Sequence, batch.Partition));
        var records = new List<Record>(batch.Count);
        while (batch.MoveNext())
        {
            records.Add(Read(batch.Current));
        }

        return batch.Error == MessageBatchError.None
            ? records
            : throw BridgeProblem.Invalid(new MessageBatchProblem(batch.Error, batch.Position).ToString());
    }

    private static Record Read(in MessageView message)
    {
        var headers = new Headers();
        MessageHeaderReader all = message.Headers;
        while (all.MoveNext())
        {
            headers.Add(Encoding.UTF8.GetString(all.Name), all.IsNull ? null : all.Value.ToArray());
        }

        AddOwn(headers, message, MessageFields.Id, OwnHeaders.Id, message.Id);
        AddOwn(headers, message, MessageFields.Sender, OwnHeaders.Sender, message.Sender);
        AddOwn(headers, message, MessageFields.Recipient, OwnHeaders.Recipient, message.Recipient);
        AddOwn(headers, message, MessageFields.ContentType, OwnHeaders.ContentType, message.ContentType);
        return new Record(
            message.Has(MessageFields.Id) ? Encoding.UTF8.GetString(message.Id) : null,
            new Message<byte[]?, byte[]?>
            {
                Key = message.Has(MessageFields.Key) ? message.Key.ToArray() : null,
                Value = message.IsPayloadNull ? null : message.Payload.ToArray(),
                Headers = headers,
                Timestamp = message.ClientTimestampUs is { } us and >= 0
                    ? new Timestamp(us / UsPerMs, TimestampType.CreateTime)
                    : Timestamp.Default,
            });
    }

    private static void AddOwn(Headers headers, in MessageView message, MessageFields field, string name, ReadOnlySpan<byte> value)
    {
        if (message.Has(field))
        {
            headers.Add(name, value.ToArray());
        }
    }
}

/// <summary>A message on its way to Kafka.</summary>
/// <param name="Id">The id that its sender gave it; null if none.</param>
/// <param name="Message">The message.</param>
internal readonly record struct Record(string? Id, Message<byte[]?, byte[]?> Message);

/// <summary>What an encoded batch says of itself.</summary>
/// <param name="Topic">Its topic.</param>
/// <param name="Partition">Its partition, where that was chosen.</param>
/// <param name="Identity">How its sender numbered it.</param>
internal readonly record struct BatchHead(string Topic, int Partition, PublishIdentity Identity);
