using System.Text.Json;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Publishing;

/// <summary>Tells the publisher of batches what became of each.</summary>
internal static class BatchAnswer
{
    /// <exception cref="ProblemException">An id belongs to another payload, and <paramref name="keepsFirst"/> is false.</exception>
    public static Task WriteAsync(HttpContext context, MessageBroker broker, WriteResult result, bool keepsFirst)
    {
        IReadOnlyList<ApplyOutcome> outcomes = result.Outcomes;
        var conflicts = new IdConflicts();
        List<int>[] positions = [.. Enumerable.Range(0, outcomes.Count).Select(part => FindConflicts(result, part, conflicts))];
        if (!keepsFirst && PublishProblems.Of(conflicts, WriteAll) is { } conflict)
        {
            throw new ProblemException(conflict);
        }

        return JsonAnswer.WriteAsync(context.Response, json =>
        {
            json.WriteStartArray();
            WriteAll(json);
            json.WriteEndArray();
        });

        void WriteAll(Utf8JsonWriter json)
        {
            for (int i = 0; i < outcomes.Count; i++)
            {
                WriteOne(json, broker, outcomes[i], positions[i]);
            }
        }
    }

    public static void WriteAccepted(Utf8JsonWriter json, IReadOnlyList<BatchTarget> targets)
    {
        json.WriteStartArray();
        foreach (BatchTarget target in targets)
        {
            json.WriteStartObject();
            json.WriteString("topic"u8, target.Topic);
            json.WriteNumber("partition"u8, target.Partition);
            json.WriteString("status"u8, "accepted"u8);
            json.WriteNull("baseOffset"u8);
            json.WriteNumber("count"u8, target.Count);
            json.WriteNull("storedCount"u8);
            json.WriteNull("timestamp"u8);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static List<int> FindConflicts(WriteResult result, int part, IdConflicts conflicts)
    {
        var positions = new List<int>();
        if (result.Outcomes[part] is { IsStored: true } outcome && outcome.StoredCount < outcome.Count)
        {
            positions.AddRange(Enumerable.Range(0, outcome.Count).Where(position => result.Describe(new(part, position)).PayloadDiffers));
            positions.ForEach(position => conflicts.Add(result.FindId(new(part, position))));
        }

        return positions;
    }

    private static void WriteOne(Utf8JsonWriter json, MessageBroker broker, ApplyOutcome outcome, List<int> conflicts)
    {
        Problem? problem = PublishProblems.Of(outcome);
        bool isDuplicate = outcome.Status == ApplyStatus.DuplicateBatch;
        json.WriteStartObject();
        json.WriteString("topic"u8, outcome.Topic);
        json.WriteNumber("partition"u8, outcome.Partition);
        json.WriteString("status"u8, problem?.Code ?? (isDuplicate ? "duplicate" : "stored"));
        JsonText.WriteNumber(json, "baseOffset"u8, problem is null ? outcome[0].Offset : null);

        json.WriteNumber("count"u8, outcome.Count);
        json.WriteNumber("storedCount"u8, outcome.StoredCount);
        WriteTimestamp(json, broker, outcome);
        if (problem is null && (isDuplicate || outcome.StoredCount < outcome.Count))
        {
            WriteOffsets(json, outcome);
        }

        if (conflicts.Count > 0)
        {
            json.WriteStartArray("conflicts"u8);
            conflicts.ForEach(json.WriteNumberValue);
            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    /// <summary>A retry has the time of its first try, if that is still there; what stored nothing has none.</summary>
    private static void WriteTimestamp(Utf8JsonWriter json, MessageBroker broker, ApplyOutcome outcome)
    {
        long? timestampUs = outcome.IsStored && outcome.StoredCount == 0
            ? FindOriginalTime(broker, outcome)
            : outcome.TimestampUs;
        JsonText.WriteTime(json, "timestamp"u8, timestampUs);
    }

    /// <summary>What the original stored last is its own; what lies before it may be of others, which had the same ids.</summary>
    private static long? FindOriginalTime(MessageBroker broker, ApplyOutcome outcome)
    {
        long last = Enumerable.Range(0, outcome.Count)
            .Select(position => outcome[position])
            .Where(message => message.Partition == outcome.Partition)
            .Select(message => message.Offset)
            .DefaultIfEmpty(-1)
            .Max();
        return last >= 0
            && broker.FindOriginal(outcome.Topic, outcome.Partition, last) is { } found
            && found.Entry.Index == outcome.IdIndex
                ? found.TimestampUs
                : null;
    }

    private static void WriteOffsets(Utf8JsonWriter json, ApplyOutcome outcome)
    {
        json.WriteStartArray("offsets"u8);
        bool isElsewhere = false;
        for (int position = 0; position < outcome.Count; position++)
        {
            json.WriteNumberValue(outcome[position].Offset);
            isElsewhere |= outcome[position].Partition != outcome.Partition;
        }

        json.WriteEndArray();
        if (!isElsewhere)
        {
            return;
        }

        json.WriteStartArray("partitions"u8);
        for (int position = 0; position < outcome.Count; position++)
        {
            json.WriteNumberValue(outcome[position].Partition);
        }

        json.WriteEndArray();
    }
}
