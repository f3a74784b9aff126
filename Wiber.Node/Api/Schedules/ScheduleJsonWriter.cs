using System.Text.Json;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Schedules;

/// <summary>Writes the schedules that a caller may see. The message requires the right to read the topic.</summary>
internal sealed class ScheduleJsonWriter(
    MessageBroker broker, ReplicaLoop loop, AdmissionControl admission, ClockSynchronizer clocks, DiskWatch diskWatch,
    SkipWatch skipWatch, DelayedDelivery delays, Caller caller, Authenticator? authenticator = null)
{
    private const int SchedulesPerFlush = 32;
    private const int PreviewRuns = 3;

    private static readonly JobStatus[] WorstFirst =
    [
        JobStatus.Dead, JobStatus.Expired, JobStatus.Retrying, JobStatus.Waiting, JobStatus.Postponed, JobStatus.Running,
        JobStatus.Cancelling, JobStatus.Cancelled, JobStatus.Done, JobStatus.Unknown,
    ];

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
            Array.ForEach(chunk, schedule => Write(json, schedule, hasPreview: false));
            await json.FlushAsync(response.HttpContext.RequestAborted);
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    public void Write(Utf8JsonWriter json, StoredSchedule schedule, bool hasPreview)
    {
        ScheduleDefinition definition = schedule.Definition;
        json.WriteStartObject();
        json.WriteString("name"u8, schedule.Name);
        json.WriteString("cron"u8, definition.Cron);
        json.WriteString("timeZone"u8, definition.TimeZone);

        // Browsers do not know the Windows names, which have no slash.
        if (definition.TimeZone != "UTC" && !definition.TimeZone.Contains('/', StringComparison.Ordinal)
            && CronCalendar.Find(definition) is { } zoned)
        {
            json.WriteString("ianaTimeZone"u8, zoned.ZoneId);
        }

        json.WriteString("topic"u8, definition.Topic);
        json.WriteString("missed"u8, definition.Missed.ToString().ToLowerInvariant());
        json.WriteBoolean("paused"u8, !schedule.IsActive);
        JsonText.WriteTime(json, "nextRun"u8, schedule.IsActive ? schedule.NextUs : null);
        JsonText.WriteTime(
            json, "lastRun"u8, schedule.LastUs > 0 ? clocks.FindDate(new Timestamp(schedule.LastUs)).Us : null);
        bool showsOwner = definition.Owner == caller.Grant?.Name || caller.May(ClientAction.ManageTopic, definition.Topic);
        json.WriteString("owner"u8, showsOwner && definition.Owner.Length > 0 ? definition.Owner : null);
        json.WriteString("error"u8, FindError(schedule));
        if (definition.SkipsIfUnfinished)
        {
            json.WriteBoolean("skipIfUnfinished"u8, true);
            json.WriteNumber("skipped"u8, schedule.SkippedCount);
        }

        if (CronDialects.FindWarning(definition.Cron) is { } warning)
        {
            json.WriteString("warning"u8, warning);
        }

        if (hasPreview && schedule.IsActive && CronCalendar.Find(definition) is { } calendar)
        {
            json.WriteStartArray("nextRuns"u8);
            foreach (DateTimeOffset run in calendar.ListFrom(schedule.NextUs).Take(PreviewRuns))
            {
                json.WriteStringValue(run);
            }

            json.WriteEndArray();
        }

        if (caller.May(ClientAction.ReadTopic, definition.Topic))
        {
            json.WriteStartObject("message"u8);
            MessageJsonWriter.WriteContent(json, definition.OpenMessage());
            json.WriteEndObject();
            WriteRecentRuns(json, schedule);
        }

        json.WriteEndObject();
    }

    /// <summary>Only the leader lists them. On a lagging follower, every schedule would be late.</summary>
    public (string Name, string Error)[] ListBlocked(int countMax)
    {
        StoredSchedule[] all = loop.Status.Role == Role.Leader
            ? broker.Schedules.FindBlocked(delays.Now, delays.SchedulesAhead, skipWatch.Skipping)
            : [];
        return
        [
            .. all.Where(each => caller.May(ClientAction.DescribeTopic, each.Definition.Topic)).Take(countMax)
                .Select(each => (each.Name, FindError(each) ?? "its next run is more than a minute late")),
        ];
    }

    /// <summary>The state of a run's first job while that is unfinished, and then the worse of it and the whole run's.</summary>
    private static JobStatus Combine(JobStatus first, RunSummary? whole) =>
        first < JobStatus.Done || JobStatusNames.Parse(whole?.State) is not { } run ? first
        : run == JobStatus.Running || Array.IndexOf(WorstFirst, run) < Array.IndexOf(WorstFirst, first) ? run
        : first;

    private void WriteRecentRuns(Utf8JsonWriter json, StoredSchedule schedule)
    {
        if (schedule.RecentRuns.Length == 0)
        {
            return;
        }

        json.WriteStartArray("recentRuns"u8);
        foreach (RecentRun recent in schedule.RecentRuns)
        {
            (string id, long timestampUs, JobId job) = recent;
            (string? queue, JobStatus status) = broker.Jobs.ListStates(job)
                .Where(each => caller.May(ClientAction.DescribeGroup, each.Queue))
                .OrderBy(each => Array.IndexOf(WorstFirst, each.Status)).ThenBy(each => each.Queue, StringComparer.Ordinal)
                .FirstOrDefault();
            RunSummary? whole = new RunReader(broker, clocks, caller).Describe(recent);
            (int topic, int partition) = job.Partition;
            var run = new ScheduleRun
            {
                Id = id,
                Time = clocks.FindDate(new Timestamp(timestampUs)).Date,
                Job = new() { Topic = schedule.Definition.Topic, TopicNumber = topic, Partition = partition, Offset = job.Offset },
                Queue = queue,
                State = queue is null ? null : Combine(status, whole).ToName(),
                Run = whole,
            };

            // Serializing into the writer would flush it synchronously, which Kestrel rejects.
            json.WriteRawValue(JsonSerializer.SerializeToUtf8Bytes(run, WiberJsonContext.Default.ScheduleRun));
        }

        json.WriteEndArray();
    }

    private string? FindError(StoredSchedule schedule) => schedule.State switch
    {
        ScheduleState.TopicDeleted => "its topic was deleted",
        ScheduleState.OwnerRevoked => "the token that created it was revoked",
        _ when broker.FindConfig(schedule.Definition.Topic) is { } config
            && ScheduledRun.FindProblem(schedule.Definition, config) is { } problem => problem,
        ScheduleState.Failed => "a run failed; the leader logged the cause",
        ScheduleState.Active when ScheduleOwner.HasLostAccess(delays, authenticator, schedule.Definition) =>
            "its owner's token has expired or may no longer publish to the topic; renew the token, or create the schedule again with another",
        ScheduleState.Active when diskWatch.Budget.FullDisk is not null => "the disks are full",
        ScheduleState.Active when admission.Quotas.IsFull(schedule.Definition.Topic) =>
            "the owner of its topic has reached its quota of stored bytes",
        ScheduleState.Active when delays.SchedulesAhead.Contains(schedule) =>
            "its next occurrences were published while the clock was ahead; pause and resume the schedule to plan them again. "
                + "The topic drops those whose messages it still has, so use a new schedule name to run them a second time",
        ScheduleState.Active when schedule.Definition.SkipsIfUnfinished && FindPausedQueue(schedule) is { } queue =>
            $"queue \"{queue}\" is paused, so its last run cannot finish, and it skips occurrences until you resume the queue",
        ScheduleState.Active when skipWatch.Skipping.TryGetValue(schedule.Name, out long skips) =>
            $"{DescribeUnfinished(schedule)} is unfinished, so it has skipped "
                + (skips == 1 ? "an occurrence" : $"{skips} occurrences in a row")
                + "; if a job of that run hangs, cancel it and give the worker a time limit",
        _ => null,
    };

    private string DescribeUnfinished(StoredSchedule schedule) =>
        broker.Jobs.ListUnfinishedRuns(schedule) is [var id, ..] && schedule.RecentRuns is [var last, ..] && id != last.Id
            ? $"its run {id}"
            : "its last run";

    private string? FindPausedQueue(StoredSchedule schedule) => broker.Jobs.ListAwaitedQueues(schedule)
        .FirstOrDefault(queue => broker.Groups.IsPaused(queue) && caller.May(ClientAction.DescribeGroup, queue));
}
