using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Wiber.Admin.Members;
using Wiber.Platform.Backups;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Formatting;

/// <summary>Messages and their places as people read them.</summary>
internal static class MessageLine
{
    private const string TimeFormat = "yyyy-MM-dd HH:mm:ss.fff";

    /// <summary>
    /// Formats a message as <c>[2026-11-21 03:04:05.123] sender: text</c>. A terminal gets local times and escaped control
    /// characters, and other output gets UTC with a Z. A delayed message begins with its topic and due time.
    /// </summary>
    /// <param name="message">The message.</param>
    /// <param name="isForTerminal">Whether the line is for a terminal.</param>
    /// <param name="isByTime">Show the time by which it was put into order, and whether it came too late for that.</param>
    public static string Of(Message message, bool isForTerminal, bool isByTime = false)
    {
        string time = (isByTime ? message.CorrectedTimestamp : message.Timestamp) is { } timestamp
            ? Format(timestamp, isForTerminal)
            : "-";
        string sender = message.Sender is null ? "" : message.Sender + ": ";
        string late = isByTime && message.Late is true ? "(late) " : "";
        string due = message.Topic == PlannedDelivery.WaitingTopic && PlannedDelivery.Find(message) is { } planned
            ? $"({planned.Topic} until {Format(planned.Time, isForTerminal)}) "
            : "";
        string sent = isByTime && isForTerminal && message.CorrectedTimestamp - message.ClientTimestamp is { Ticks: not 0 } correction
            ? string.Create(
                CultureInfo.InvariantCulture, $"(sent {message.ClientTimestamp?.LocalDateTime:HH:mm:ss.fff}, corrected {correction.TotalSeconds:+0.###;-0.###}s) ")
            : "";
        string text = due + late + sent + sender + MessageText.Payload(message);
        return $"[{time}] {(isForTerminal ? TerminalText.Escape(text) : text)}";
    }

    /// <summary>Formats the position of a stored message, such as <c>chat[0]@42 id=4711</c>, and its due time if it is delayed.</summary>
    public static string Of(PublishAnswer answer, bool isForTerminal)
    {
        string id = answer.Id is null ? "" : " id=" + (isForTerminal ? TerminalText.Escape(answer.Id) : answer.Id);
        string place = answer.Offset is { } offset ? $"@{offset}" : " accepted";
        string due = answer.DeliverAt is { } time ? $" until {Format(time, isForTerminal)}" : "";
        return $"{answer.Topic}[{answer.Partition}]{place}{id}{due}{(answer.Duplicate ? " duplicate" : "")}";
    }

    private static string Format(DateTimeOffset time, bool isLocal) => isLocal
        ? InstantText.Format(time.ToLocalTime(), TimeFormat, TimeZoneInfo.Local)
        : time.UtcDateTime.ToString(TimeFormat + "Z", CultureInfo.InvariantCulture);
}

/// <summary>Documents as one line of JSON each, with letters of all languages as they are.</summary>
internal static class JsonLine
{
    private static readonly WiberJsonContext Api = new(new JsonSerializerOptions(WiberJsonContext.Default.Options)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });

    private static readonly TuiJsonContext Tui = new(new JsonSerializerOptions(TuiJsonContext.Default.Options)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });

    public static string Of(JobCause cause) => Write(cause, Api.JobCause);

    public static string Of(ClusterStatus status) => Write(status, Api.ClusterStatus);

    public static string Of(PublishAnswer answer) => Write(answer, Api.PublishAnswer);

    public static string Of(Message message) => Write(message, Api.Message);

    public static string Of(JobLine line) => Write(line, Tui.JobLine);

    public static string Of(QueueHour hour) => Write(hour, Tui.QueueHour);

    public static string Of(TopicList topics) => Write(topics, Api.TopicList);

    public static string Of(TopicDescription topic) => Write(topic, Api.TopicDescription);

    public static string Of(OpenTransactionList transactions) => Write(transactions, Api.OpenTransactionList);

    public static string Of(GroupList groups) => Write(groups, Api.GroupList);

    public static string Of(QueueJob job) => Write(job, Api.QueueJob);

    public static string Of(RunSummary run) => Write(run, Api.RunSummary);

    public static string Of(ScheduleRun run) => Write(run, Api.ScheduleRun);

    public static string Of(QueueDescription queue) => Write(queue, Api.QueueDescription);

    public static string Of(JobOutput output) => Write(output, Api.JobOutput);

    public static string Of(GroupDescription group) => Write(group, Api.GroupDescription);

    public static string Of(GroupDescription group, OldestDocument? oldest)
    {
        JsonNode json = JsonSerializer.SerializeToNode(group, Api.GroupDescription)!;
        json["oldestUnfinished"] = oldest is null ? null : JsonSerializer.SerializeToNode(oldest, Tui.OldestDocument);
        return json.ToJsonString(Api.Options);
    }

    public static string Of(MemberList members) => Write(members, Api.MemberList);

    public static string Of(ReloadAnswer answer) => Write(answer, Api.ReloadAnswer);

    public static string Of(NodeIsolation isolation) => Write(isolation, Api.NodeIsolation);

    public static string Of(MemberChangeResult result) => Write(result, Tui.MemberChangeResult);

    public static string Of(NodeActionResult result) => Write(result, Tui.NodeActionResult);

    public static string Of(ServiceDocument service) => Write(service, Tui.ServiceDocument);

    public static string Of(ScheduleDocument schedule) => Write(schedule, Tui.ScheduleDocument);

    public static string Of(DiagnosticsDocument archive) => Write(archive, Tui.DiagnosticsDocument);

    public static string Of(GatewayDocument gateway) => Write(gateway, Tui.GatewayDocument);

    public static string Of(MirrorDocument mirror) => Write(mirror, Tui.MirrorDocument);

    public static string Of(Client.Mirroring.CutoverReport report) => Write(report, Tui.CutoverReport);

    public static string Of(LogLineDocument line) => Write(line, Tui.LogLineDocument);

    public static string Of(ReclaimDocument reclaim) => Write(reclaim, Tui.ReclaimDocument);

    public static string Of(InitDocument created) => Write(created, Tui.InitDocument);

    public static string Of(CertificatesDocument certificates) => Write(certificates, Tui.CertificatesDocument);

    public static string Of(NewTokenDocument token) => Write(token, Tui.NewTokenDocument);

    public static string Of(TokenList tokens) => Write(tokens, Tui.TokenList);

    public static string Of(TokenChange change) => Write(change, Tui.TokenChange);

    public static string Of(DemoDocument demo) => Write(demo, Tui.DemoDocument);

    public static string Of(BackupSummary backup) => Write(backup, Tui.BackupSummary);

    public static string Of(RestoreDocument restored) => Write(restored, Tui.RestoreDocument);

    public static string Of(RestartDocument restarted) => Write(restarted, Tui.RestartDocument);

    public static string Of(BenchDocument bench) => Write(bench, Tui.BenchDocument);

    public static string Of(ClusterTimeDocument time) => Write(time, Tui.ClusterTimeDocument);

    public static string Of(ClusterTimeStatisticsDocument time) => Write(time, Tui.ClusterTimeStatisticsDocument);

    public static string Of(QueueDocument queue) => Write(queue, Tui.QueueDocument);

    public static string Of(QueueListDocument queues) => Write(queues, Tui.QueueListDocument);

    public static string Of(DoctorDocument doctor) => Write(doctor, Tui.DoctorDocument);

    private static string Write<T>(T value, JsonTypeInfo<T> type) => JsonSerializer.Serialize(value, type);
}
