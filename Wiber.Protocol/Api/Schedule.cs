using System.Text.Json;
using System.Text.Json.Serialization;

namespace Wiber.Client.Api;

/// <summary>Represents a schedule, which publishes a message at each occurrence of a cron expression or an interval.</summary>
public sealed class Schedule
{
    internal Schedule(JsonElement json) => Json = json;

    /// <summary>Gets the name, which is unique in the cluster.</summary>
    public string Name => Text("name")!;

    /// <summary>Gets the cron expression, or the interval with its start, such as <c>@every 45m from 2027-01-04T09:00</c>.</summary>
    public string Cron => Text("cron")!;

    /// <summary>Gets the name of the time zone in which <see cref="Cron"/> is evaluated.</summary>
    public string TimeZone => Text("timeZone")!;

    /// <summary>Gets the topic.</summary>
    public string Topic => Text("topic")!;

    /// <summary>Gets what is published after downtime.</summary>
    public MissedRuns Missed => Enum.Parse<MissedRuns>(Text("missed")!, ignoreCase: true);

    /// <summary>Gets a value indicating whether the schedule is paused.</summary>
    public bool Paused => Json.GetProperty("paused").GetBoolean();

    /// <summary>Gets the next occurrence in UTC, or null if the schedule is paused.</summary>
    public DateTimeOffset? NextRun => Time("nextRun");

    /// <summary>
    /// Gets the next three occurrences in the schedule's time zone. It is empty in a list of schedules, and for a paused schedule.
    /// </summary>
    public IReadOnlyList<DateTimeOffset> NextRuns =>
        Find("nextRuns")?.EnumerateArray().Select(each => each.GetDateTimeOffset()).ToArray() ?? [];

    /// <inheritdoc cref="ScheduleOptions.SkipIfUnfinished"/>
    public bool SkipIfUnfinished => Find("skipIfUnfinished")?.GetBoolean() ?? false;

    /// <summary>Gets the number of occurrences that <see cref="SkipIfUnfinished"/> has skipped.</summary>
    public long Skipped => Find("skipped")?.GetInt64() ?? 0;

    /// <summary>Gets a warning if the runs are not evenly spaced, because of a step in <see cref="Cron"/>, or null.</summary>
    public string? Warning => Find("warning")?.GetString();

    /// <summary>Gets the time of the last message in UTC, or null if the schedule has not run yet.</summary>
    public DateTimeOffset? LastRun => Time("lastRun");

    /// <summary>Gets the last ten runs, newest first. It is empty if the caller may not read the topic.</summary>
    public IReadOnlyList<ScheduleRun> RecentRuns =>
        Find("recentRuns")?.EnumerateArray().Select(each => each.Deserialize(WiberJsonContext.Default.ScheduleRun)!).ToArray() ?? [];

    /// <summary>Gets the name of the token that created the schedule, or null if there is none or the caller may not see it.</summary>
    public string? Owner => Text("owner");

    /// <summary>Gets the reason why the schedule cannot publish, or null.</summary>
    public string? Error => Text("error");

    /// <summary>Gets the message in the form of the HTTP API, or null if the caller may not read the topic.</summary>
    public JsonElement? Message => Find("message");

    /// <summary>The expression for a table, which shows the next run instead of an interval's start.</summary>
    internal string ShortCron => Cron.Split(" from ")[0];

    internal JsonElement Json { get; }

    /// <summary>Why <see cref="RecentRuns"/> is empty whether or not the schedule has run, or null.</summary>
    internal string? HiddenRunsWarning => Message is null
        ? $"the runs of schedule {Name} are hidden, because this token may not read its topic"
        : null;

    /// <summary>Reads the text of <see cref="Message"/>, which lacks only the position of a stored message.</summary>
    /// <exception cref="JsonException">The text is not such a message.</exception>
    internal static OutgoingMessage ParseMessage(string json) => OutgoingMessage.Copy(ReadMessage(json));

    /// <inheritdoc cref="ParseMessage"/>
    internal static Message ReadMessage(string json) =>
        JsonSerializer.Deserialize("{\"topic\":\"\",\"partition\":0,\"offset\":0," + json.TrimStart('{'), WiberJsonContext.Default.Message)
            is { Payload.ValueKind: not JsonValueKind.Undefined } message
            ? message
            : throw new JsonException();

    private JsonElement? Find(string name) => Json.TryGetProperty(name, out JsonElement value) ? value : null;

    private string? Text(string name) => Json.GetProperty(name).GetString();

    private DateTimeOffset? Time(string name) => Text(name) is null ? null : Json.GetProperty(name).GetDateTimeOffset();
}

/// <summary>Describes a message that a <see cref="Schedule"/> has published, and the state of its job.</summary>
public sealed record ScheduleRun
{
    /// <summary>Gets the message ID, which <see cref="JobFilter.Run"/> accepts.</summary>
    public required string Id { get; init; }

    /// <summary>Gets when the message was published.</summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>Gets the position of the message.</summary>
    public required JobRange Job { get; init; }

    /// <summary>Gets the queue that runs the job, or null if there is none. Of several, it is the one with the worst outcome.</summary>
    public string? Queue { get; init; }

    /// <summary>
    /// Gets the <see cref="QueueJob.State"/> in that queue while the job is unfinished, and then the outcome of its whole run. It
    /// is null if there is no queue.
    /// </summary>
    public string? State { get; init; }

    /// <summary>Gets the counts and times of the whole run, or null if it started without a queue or before an upgrade.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RunSummary? Run { get; init; }
}

/// <summary>Specifies the optional settings of a new <see cref="Schedule"/>.</summary>
public sealed class ScheduleOptions
{
    /// <summary>Gets the IANA or Windows name of the time zone. Null means UTC.</summary>
    public string? TimeZone { get; init; }

    /// <summary>Gets what is published after downtime. The default is <see cref="MissedRuns.Once"/>.</summary>
    public MissedRuns Missed { get; init; }

    /// <summary>
    /// Gets a value indicating whether occurrences are skipped while an earlier run is unfinished. If you do not set it, they are
    /// skipped for the topic of a queue, unless <see cref="Missed"/> is <see cref="MissedRuns.All"/>.
    /// </summary>
    public bool SkipIfUnfinished { get => OwnSkipIfUnfinished ?? false; init => OwnSkipIfUnfinished = value; }

    /// <summary>Gets a value indicating whether the schedule starts paused.</summary>
    public bool Paused { get; init; }

    /// <summary>Gets a value indicating whether to replace a schedule that has the same name and other settings.</summary>
    public bool Replace { get; init; }

    /// <summary>Null unless the caller has set the property, because a queue's schedule has another default.</summary>
    internal bool? OwnSkipIfUnfinished { get; init; }
}

/// <summary>Specifies what a <see cref="Schedule"/> publishes if it is more than a minute late.</summary>
public enum MissedRuns
{
    /// <summary>One message, for the latest occurrence.</summary>
    Once = 0,

    /// <summary>One message for each occurrence, in order.</summary>
    All = 1,

    /// <summary>No message for the occurrences that were missed.</summary>
    None = 2,
}
