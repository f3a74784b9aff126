using System.Buffers;
using System.Text.Json;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;

namespace Wiber.Node.Api.Publishing;

/// <summary>Encodes the results of a publish as JSON, one for each message, in the order of the request.</summary>
internal static class PublishResponse
{
    /// <summary>Responds for messages that are stored.</summary>
    /// <param name="response">The destination.</param>
    /// <param name="result">The result of the write.</param>
    /// <param name="places">The position of each message in the write.</param>
    /// <param name="shape">The shape of the request.</param>
    /// <param name="keepsFirst">Whether an id that belongs to another payload is not an error.</param>
    /// <param name="overlaps">For a schedule's manual run, an earlier run that is unfinished.</param>
    /// <exception cref="ProblemException">An id belongs to another payload.</exception>
    public static Task WriteAsync(
        HttpResponse response, WriteResult result, IReadOnlyList<MessagePart> places, ResponseShape shape, bool keepsFirst, string? overlaps = null)
    {
        var conflicts = new IdConflicts();
        var messages = new (MessageResult Result, string Id)[places.Count];
        for (int i = 0; i < messages.Length; i++)
        {
            (MessageResult message, string id) = messages[i] = (result.Describe(places[i]), result.FindId(places[i]));
            if (message.IsNotQueued || (message.PayloadDiffers && !keepsFirst))
            {
                conflicts.Add(id, message.IsNotQueued);
            }
        }

        if (PublishProblems.Of(conflicts, json => Array.ForEach(messages, each => WriteOne(json, each.Result, each.Id))) is { } conflict)
        {
            throw new ProblemException(conflict);
        }

        return WriteAllAsync(response, shape, messages, (json, each) =>
        {
            WriteFields(json, each.Result, each.Id);
            if (overlaps is not null)
            {
                json.WriteString("overlaps"u8, overlaps);
            }
        });
    }

    public static void WriteOne(Utf8JsonWriter json, in MessageResult message, string id)
    {
        json.WriteStartObject();
        WriteFields(json, message, id);
        json.WriteEndObject();
    }

    /// <summary>Responds for messages that are acknowledged before their commit, and so have no offsets yet.</summary>
    public static Task WriteAcceptedAsync(HttpResponse response, RoutedBatch batch, ResponseShape shape) =>
        WriteAllAsync(response, shape, batch.Places, (json, place) =>
        {
            json.WriteString("topic"u8, batch.Topic);
            json.WriteNumber("partition"u8, batch.Partitions[place.Part]);
            json.WriteNull("offset"u8);
            json.WriteNull("id"u8);
            json.WriteBoolean("duplicate"u8, false);
            json.WriteNull("timestamp"u8);
        });

    /// <summary>Responds to a request without messages.</summary>
    public static async Task WriteEmptyAsync(HttpResponse response, ResponseShape shape)
    {
        response.ContentType = ContentTypeOf(shape);
        await response.WriteAsync(shape == ResponseShape.Lines ? "" : "[]", response.HttpContext.RequestAborted);
    }

    private static string ContentTypeOf(ResponseShape shape) =>
        shape == ResponseShape.Lines ? RequestContentType.Lines : JsonAnswer.ContentType;

    private static Task WriteAllAsync<T>(HttpResponse response, ResponseShape shape, IReadOnlyList<T> messages, Action<Utf8JsonWriter, T> write) =>
        JsonAnswer.WriteAsync(
            response,
            (json, body) =>
            {
                if (shape == ResponseShape.Array)
                {
                    json.WriteStartArray();
                }

                foreach (T message in messages)
                {
                    json.WriteStartObject();
                    write(json, message);
                    json.WriteEndObject();
                    if (shape == ResponseShape.Lines)
                    {
                        json.Flush();
                        json.Reset();
                        body.Write("\n"u8);
                    }
                }

                if (shape == ResponseShape.Array)
                {
                    json.WriteEndArray();
                }
            },
            ContentTypeOf(shape));

    private static void WriteFields(Utf8JsonWriter json, in MessageResult message, string id)
    {
        json.WriteString("topic"u8, message.Topic);
        json.WriteNumber("partition"u8, message.Partition);
        json.WriteNumber("offset"u8, message.Offset);
        json.WriteString("id"u8, id);
        json.WriteBoolean("duplicate"u8, message.IsDuplicate);
        JsonText.WriteTime(json, "timestamp"u8, message.TimestampUs);
        WriteIfSet(json, "cancelled"u8, message.IsCancelled);
        WriteIfSet(json, "payloadDiffers"u8, message.PayloadDiffers);
        WriteIfSet(json, "superseded"u8, message.IsSuperseded);
        WriteIfSet(json, "notQueued"u8, message.IsNotQueued);
        if (message.DeliverAt is { } due)
        {
            json.WriteString("deliverAt"u8, TimestampConverter.ToText(due));
        }
    }

    private static void WriteIfSet(Utf8JsonWriter json, ReadOnlySpan<byte> name, bool isSet)
    {
        if (isSet)
        {
            json.WriteBoolean(name, true);
        }
    }
}

/// <summary>A response has the shape of its request.</summary>
internal enum ResponseShape
{
    Single,
    Array,
    Lines,
}
