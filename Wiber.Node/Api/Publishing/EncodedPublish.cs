using System.Text;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// The binary form of <c>POST /v1/topics/{topic}/messages</c>. The body is one <see cref="BatchFrame"/>, whose messages are
/// routed and stored exactly like those in JSON, so a retry may use either form. The response has one entry per partition.
/// </summary>
internal static class EncodedPublish
{
    /// <summary>Validates a body and adds its messages to a request.</summary>
    /// <exception cref="ProblemException">The body is invalid, or a message exceeds a limit.</exception>
    public static void Read(ReadOnlySpan<byte> body, RoutedBatch batch, string? queue = null)
    {
        if (!BatchFrame.TryRead(ref body, out ReadOnlySpan<byte> encoded, out _, out string fault))
        {
            throw new ProblemException(Problem.InvalidMessage(fault));
        }

        if (!MessageBatchValidator.TryValidate(encoded, out MessageBatchProblem problem))
        {
            throw new ProblemException(PublishProblems.Of(problem, batch.PayloadBytesMax));
        }

        MessageBatchReader.TryOpen(encoded, out MessageBatchReader reader, out _);
        bool namesTarget = Ascii.Equals(reader.Topic, batch.Topic) || Ascii.Equals(reader.Topic, queue);
        if (!body.IsEmpty || !namesTarget || reader.ProducerId != 0 || reader.Partition != 0)
        {
            throw new ProblemException(Problem.InvalidMessage(
                $"the body must be one batch for topic \"{batch.Topic}\" with partition 0 and producer id 0; "
                + "specify those in the query and the headers, or send the batches to /v1/batches"));
        }

        batch.Expect(reader.Count, encoded.Length);
        while (reader.MoveNext())
        {
            if (!batch.TryAddCurrent(reader, out MessageBatchError error))
            {
                throw MessageJsonReader.Refused(batch, error);
            }
        }
    }

    /// <summary>Validates and routes the message of a <see cref="PublishFrame"/>.</summary>
    /// <exception cref="ProblemException">The batch is not one valid message.</exception>
    public static RoutedBatch ReadFrame(MessageRouter router, TopicMetadata topic, ReadOnlySpan<byte> encoded, in PublishFrameRequest header)
    {
        if (!MessageBatchValidator.TryValidate(encoded, out MessageBatchProblem problem))
        {
            throw new ProblemException(PublishProblems.Of(problem with { Position = MessageBatchProblem.WholeBatch }, topic.Config.MessageBytesMax));
        }

        MessageBatchReader.TryOpen(encoded, out MessageBatchReader reader, out _);
        if (reader.Count != 1 || reader.ChosenOutOf > 0)
        {
            throw new ProblemException(Problem.InvalidMessage(
                $"the batch in a publish frame must contain exactly one message (this one has {reader.Count}), "
                + "and must not be copied from the response to a filtered fetch; encode each message as a new batch"));
        }

        PublishProblems.RequireOwnNumber(reader);
        (ulong, ulong)? identity = reader.ProducerId == 0 ? null : (reader.ProducerId, reader.Sequence);
        int? partition = header.HasPartition ? reader.Partition : null;
        PublishProblems.RequirePartition(topic, partition);
        RoutedBatch batch = router.Begin(topic, partition, identity, holdsJobs: header.IsJob);
        batch.Expect(1, encoded.Length);
        reader.MoveNext();
        return batch.TryAddCurrent(reader, out MessageBatchError error)
            ? batch
            : throw new ProblemException(PublishProblems.Of(new MessageBatchProblem(error, MessageBatchProblem.WholeBatch), batch.PayloadBytesMax));
    }

    /// <summary>Whether the messages of each batch have consecutive offsets, and ids that a client can derive.</summary>
    public static bool CanSummarize(IReadOnlyList<ApplyOutcome> outcomes) =>
        outcomes.All(outcome => outcome.StoredCount == outcome.Count && outcome.Topic != PlannedDelivery.WaitingTopic);

    /// <summary>Writes the response.</summary>
    /// <param name="json">The destination.</param>
    /// <param name="batch">The request.</param>
    /// <param name="outcomes">The outcome of each part; null if the request is acknowledged before its commit.</param>
    public static void WriteSummary(Utf8JsonWriter json, RoutedBatch batch, IReadOnlyList<ApplyOutcome>? outcomes)
    {
        int[] counts = new int[batch.Parts.Count];
        for (int i = 0; i < batch.Count; i++)
        {
            counts[batch.Places[i].Part]++;
        }

        json.WriteStartObject();
        json.WriteString("topic"u8, batch.Topic);
        json.WriteNumber("partitionCount"u8, batch.PartitionCount);
        json.WriteStartArray("batches"u8);
        for (int part = 0; part < counts.Length; part++)
        {
            WriteBatch(json, batch.Partitions[part], counts[part], outcomes?[part]);
        }

        json.WriteEndArray();
        if (counts.Length > 1)
        {
            json.WriteStartArray("order"u8);
            for (int i = 0; i < batch.Count; i++)
            {
                json.WriteNumberValue(batch.Places[i].Part);
            }

            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    private static void WriteBatch(Utf8JsonWriter json, int partition, int count, ApplyOutcome? outcome)
    {
        json.WriteStartObject();
        json.WriteNumber("partition"u8, partition);
        json.WriteNumber("count"u8, count);
        if (outcome is null)
        {
            json.WriteNull("baseOffset"u8);
            json.WriteNull("logIndex"u8);
        }
        else
        {
            json.WriteNumber("baseOffset"u8, outcome.BaseOffset);
            json.WriteNumber("logIndex"u8, outcome.IdIndex.Value);
        }

        JsonText.WriteTime(json, "timestamp"u8, outcome?.TimestampUs);
        json.WriteEndObject();
    }
}
