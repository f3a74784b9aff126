using System.Text.Json;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Schedules;

namespace Wiber.Node.Api.Schedules;

/// <summary>Writes the schedules that a caller may see. The message requires the right to read the topic.</summary>
internal sealed class ScheduleJsonWriter(MessageBroker broker, Caller caller)
{
    private const int SchedulesPerFlush = 32;

    /// <summary>Streams the list, which can have many megabytes.</summary>
    public async Task WriteAllAsync(HttpResponse response)
    {
        response.ContentType = JsonAnswer.ContentType;
        await using var json = new Utf8JsonWriter(response.Body, JsonText.Options);
        json.WriteStartObject();
        json.WriteStartArray("schedules"u8);
        foreach (StoredSchedule[] chunk in broker.Schedules.ToArray()
            .Where(each => caller.May(ClientAction.DescribeTopic, each.Definition.Topic))
            .OrderBy(each => each.Name, StringComparer.Ordinal)
            .Chunk(SchedulesPerFlush))
        {
            Array.ForEach(chunk, schedule => Write(json, schedule));
            await json.FlushAsync(response.HttpContext.RequestAborted);
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    public void Write(Utf8JsonWriter json, StoredSchedule schedule)
    {
        ScheduleDefinition definition = schedule.Definition;
        json.WriteStartObject();
        json.WriteString("name"u8, schedule.Name);
        json.WriteString("cron"u8, definition.Cron);
        json.WriteString("timeZone"u8, definition.TimeZone);
        json.WriteString("topic"u8, definition.Topic);
        json.WriteString("missed"u8, definition.Missed.ToString().ToLowerInvariant());
        json.WriteBoolean("paused"u8, !schedule.IsActive);
        JsonText.WriteTime(json, "nextRun"u8, schedule.IsActive ? schedule.NextUs : null);
        JsonText.WriteTime(json, "lastRun"u8, schedule.LastUs > 0 ? schedule.LastUs : null);
        bool showsOwner = definition.Owner == caller.Grant?.Name || caller.May(ClientAction.ManageTopic, definition.Topic);
        json.WriteString("owner"u8, showsOwner && definition.Owner.Length > 0 ? definition.Owner : null);
        json.WriteString("error"u8, FindError(schedule));
        if (caller.May(ClientAction.ReadTopic, definition.Topic))
        {
            json.WriteStartObject("message"u8);
            MessageJsonWriter.WriteContent(json, definition.OpenMessage());
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private string? FindError(StoredSchedule schedule) => schedule.State switch
    {
        ScheduleState.TopicDeleted => "its topic was deleted",
        ScheduleState.OwnerRevoked => "the token that created it was revoked",
        _ when broker.FindConfig(schedule.Definition.Topic) is { } config
            && ScheduledRun.FindProblem(schedule.Definition, config) is { } problem => problem,
        ScheduleState.Failed => "a run failed; the leader logged the cause",
        _ => null,
    };
}
