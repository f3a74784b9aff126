using System.Runtime.InteropServices;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Api.Schedules;

/// <summary>The body of <c>PUT /v1/schedules/{schedule}</c>.</summary>
internal sealed class ScheduleRequest
{
    /// <summary>JSON can escape each byte of the message with six.</summary>
    private const int BytesMax = 8 * ScheduleDefinition.BatchBytesMax;

    private static readonly string[] FieldsOfOneRun = ["id", "timestamp", "delayMs", "deliverAt"];

    public required string Cron { get; init; }

    public required string Topic { get; init; }

    public required JsonElement Message { get; init; }

    public string? TimeZone { get; init; }

    public string? Missed { get; init; }

    public bool? SkipIfUnfinished { get; init; }

    public bool Paused { get; init; }

    public bool Replace { get; init; }

    /// <exception cref="ProblemException">The body is malformed.</exception>
    public static Task<ScheduleRequest> ReadAsync(HttpRequest request) => SmallBody.ReadAsync(
        request,
        RequestJsonContext.Default.ScheduleRequest,
        detail => Problem.InvalidArgument(
            $"{detail}; expected {{\"cron\", \"topic\", \"message\", \"timeZone\"?, \"missed\"?, \"paused\"?, \"replace\"?, "
            + "\"skipIfUnfinished\"?}, where ? marks an optional field"),
        BytesMax);

    /// <summary>Validates the request. The topic name must have been admitted.</summary>
    /// <param name="owner">The name of the token that owns the schedule.</param>
    /// <param name="isForQueue">Whether a queue reads the topic, so that runs would pile up behind an unfinished one.</param>
    /// <exception cref="ProblemException">A value is invalid.</exception>
    public ScheduleDefinition ToDefinition(string owner, bool isForQueue)
    {
        if (SharedTopicNames.Contains(Topic))
        {
            throw Invalid($"topic \"{Topic}\" is used by Wiber itself and cannot have schedules");
        }

        if (Math.Max(Cron.Length, TimeZone?.Length ?? 0) > ScheduleDefinition.TextCharsMax
            || $"{Cron}{TimeZone}".Any(each => char.IsControl(each) && each != '\t'))
        {
            throw Invalid($"cron and timeZone must have at most {ScheduleDefinition.TextCharsMax} characters, and no control characters");
        }

        MissedRuns missed = Missed switch
        {
            null or "once" => MissedRuns.Once,
            "all" => MissedRuns.All,
            "none" => MissedRuns.None,
            _ => throw Invalid($"missed must be once, all or none, not \"{Missed}\""),
        };
        string cron = string.Join(' ', Cron.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries));
        var definition = new ScheduleDefinition(cron, TimeZone ?? "UTC", missed, Topic, EncodeMessage(), owner)
        {
            SkipsIfUnfinished = SkipIfUnfinished ?? (isForQueue && missed != MissedRuns.All),
        };
        if (definition.OpenMessage().Headers.ToArray().Any(header => header.Name is DeadLetterHeaders.Topic or DeadLetterHeaders.SentBackTo))
        {
            // Runs do not pass the admission step, which checks these headers.
            throw Invalid($"the message of a schedule cannot have the header {DeadLetterHeaders.Topic} or {DeadLetterHeaders.SentBackTo}");
        }

        return definition.IsValid ? definition : throw new ProblemException(Problem.TooLarge(
            $"the message has {definition.Batch.Length} bytes and {definition.OpenMessage().Headers.Remaining} headers, but a schedule "
            + $"holds at most {ScheduleDefinition.BatchBytesMax} bytes and {ScheduleDefinition.HeadersMax} headers; "
            + "publish a reference to the data instead"));
    }

    private static ProblemException Invalid(string detail) => new(Problem.InvalidArgument(detail));

    private byte[] EncodeMessage()
    {
        if (Message.ValueKind != JsonValueKind.Object)
        {
            throw Invalid("message must be an object such as {\"payload\": \"hello\"}");
        }

        // The clock is past every deliverAt, so that the reader does not report one as too distant.
        var batch = new RoutedBatch(Topic, new PartitionRoute(1, 0, 0), identity: null, MessageBatchLimits.PayloadBytesMax)
        {
            Calendar = static () => new(StoredSchedule.NeverUs),
        };
        MessageJsonReader.ReadDocument(JsonMarshal.GetRawUtf8Value(Message), batch);
        return FieldsOfOneRun.FirstOrDefault(IsSet) is { } name
            ? throw Invalid($"the message of a schedule cannot have the field \"{name}\", because each run has its own id and time")
            : batch.Parts[0].Body.ToArray();
    }

    private bool IsSet(string name) => Message.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null;
}
