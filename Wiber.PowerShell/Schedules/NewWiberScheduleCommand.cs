using System.Management.Automation;
using System.Text.Json;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Schedules;

/// <summary>Creates a schedule that publishes a message by cron expression or at an interval.</summary>
/// <remarks>
/// The cluster publishes the message exactly once per occurrence, with the ID NAME@TIME. The cmdlet also succeeds if the schedule
/// exists with the same settings. A piped schedule is copied to the connected cluster, or to that of -Config. It keeps the
/// settings and message parts that you do not specify. The cmdlet shows the next three runs in the time zone of the schedule.
///
/// To change a schedule, pipe it to this cmdlet with -Force and the new values.
/// </remarks>
/// <example>
/// <code>New-WiberQueue reports
/// New-WiberSchedule daily '0 7 * * *' -Queue reports -Payload @{ Days = 1 }</code>
/// Starts a job at 7:00 in this machine's time zone, unless the previous one is unfinished.
/// </example>
/// <example>
/// <code>New-WiberSchedule nightly '0 2 * * *' imports start -TimeZone Europe/Berlin</code>
/// Publishes a message every night at 2:00 Berlin time.
/// </example>
/// <example>
/// <code>New-WiberSchedule weekly '0 6 * * MON' reports @{ Days = 7 } -Missed All -Force</code>
/// Creates or replaces a schedule that makes up for every missed run.
/// </example>
[Cmdlet(VerbsCommon.New, "WiberSchedule", SupportsShouldProcess = true, DefaultParameterSetName = nameof(Topic))]
[OutputType(typeof(WiberSchedule))]
public sealed class NewWiberScheduleCommand : AnswerCommand
{
    private bool _isForQueue;

    /// <summary>Specifies the name of the schedule.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(ScheduleCompleter))]
    [NoScriptBlock]
    public string Name { get; set; } = "";

    /// <summary>
    /// Specifies the cron expression: minute, hour, day, month and weekday, optionally after the second. It can also be an interval
    /// with an optional start, such as '@every 45m' or '@every 2w from 2027-01-04T09:00'.
    /// </summary>
    [Parameter(Mandatory = true, Position = 1, ValueFromPipelineByPropertyName = true)]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    public string Cron { get; set; } = "";

    /// <summary>Specifies the topic. It is created if it does not exist.</summary>
    [Parameter(Mandatory = true, Position = 2, ParameterSetName = nameof(Topic), ValueFromPipelineByPropertyName = true)]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [NoScriptBlock]
    public string Topic { get; set; } = "";

    /// <summary>Specifies a queue in which each run starts a job.</summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Queue))]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [NoScriptBlock]
    public string? Queue { get; set; }

    /// <summary>Specifies the payload: a string, a byte array or an object. Default: an empty string.</summary>
    [Parameter(Position = 3, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    [ValidateNotNull]
    public object Payload { get; set; } = "";

    /// <summary>Specifies the IANA or Windows name of the time zone, such as Europe/Berlin. Default: the local one.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    [ValidateNotNullOrEmpty]
    public string? TimeZone { get; set; }

    /// <summary>Specifies what to publish after downtime: the latest missed run (Once), All of them, or None.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    public MissedRuns Missed { get; set; }

    /// <summary>Specifies the key, as a string or a byte array.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(KeyCompleter))]
    [NoScriptBlock]
    public object? Key { get; set; }

    /// <summary>Serializes every value as JSON, including strings and numbers. Objects are sent with their properties.</summary>
    [Parameter]
    public SwitchParameter AsJson { get; set; }

    /// <summary>
    /// Skips occurrences while the job of the previous run is unfinished, and counts them in Skipped. For a queue, this is the default,
    /// except with -Missed All.
    /// </summary>
    [Parameter]
    public SwitchParameter SkipIfUnfinished { get; set; }

    /// <summary>Creates the schedule paused.</summary>
    [Parameter]
    public SwitchParameter Paused { get; set; }

    /// <summary>Replaces a schedule that has the same name and other settings.</summary>
    [Parameter]
    public SwitchParameter Force { get; set; }

    internal override bool IsJob => _isForQueue;

    internal override void Begin() => RejectTimeout();

    internal override void ProcessInput() => Guard(Name, () =>
    {
        ClusterConnection connection = Connect();
        _isForQueue = Queue is not null || Await(token => connection.Client.IsQueueTopicAsync(Topic, token));
        OutgoingMessage message = Make("", AsJson, (MessageTemplate.PayloadParameter, Payload), (nameof(Key), Key))!;
        message = ReadPipedMessage() is { } piped ? Merge(piped, message) : message;
        string topic = Queue is { } queue ? Await(token => connection.Client.GetQueueAsync(queue, token)).Topic : Topic;
        if (ShouldProcess($"schedule {Name}, cluster of {connection.ConfigOrAddresses}", "Create"))
        {
            var options = new ScheduleOptions
            {
                TimeZone = TimeZone ?? TimeZoneInfo.Local.Id,
                Missed = Missed,
                OwnSkipIfUnfinished = ReadSwitch(nameof(SkipIfUnfinished), SkipIfUnfinished),
                Paused = ReadSwitch(nameof(Paused), Paused) ?? false,
                Replace = Force,
            };
            Schedule schedule = Await(token => connection.Client.CreateScheduleAsync(Name, Cron, topic, message, options, token));
            if (schedule.Warning is { } warning)
            {
                WriteWarning(warning);
            }

            WriteObject(new WiberSchedule(schedule, connection.ConfigOrAddresses));
        }
    });

    private bool? ReadSwitch(string name, SwitchParameter argument) => IsSpecified(name) ? argument.IsPresent
        : Piped?.Find(name) is { } value ? $"{value}" is "True" or "true" or "TRUE"
        : null;

    private OutgoingMessage Merge(OutgoingMessage piped, OutgoingMessage specified)
    {
        OutgoingMessage payload = Piped!.IsArgument(nameof(Payload)) ? specified : piped;
        OutgoingMessage key = Key is not null || Piped.IsArgument(nameof(Key)) ? specified : piped;
        OutgoingMessage headers = Headers is not null || Piped.IsArgument(nameof(Headers)) ? specified : piped;
        bool isTypeInferred = piped.ContentType is null or "application/json" or "application/octet-stream"
            || (PayloadForm.IsJson(payload.ContentType) && !PayloadForm.IsJson(piped.ContentType));
        OutgoingMessage merged = piped with
        {
            Payload = payload.Payload,
            IsPayloadNull = payload.IsPayloadNull,
            ContentType = (ContentType is not null ? specified : isTypeInferred ? payload : piped).ContentType,
            Key = key.Key,
            KeyBytes = key.KeyBytes,
            Headers = headers.Headers,
            HeaderList = headers.HeaderList,
        };
        return TypesHeader.Set(merged, TypesHeader.Find(payload));
    }

    private OutgoingMessage? ReadPipedMessage()
    {
        if (Piped?.Current?.Properties[nameof(WiberSchedule.Message)] is not { } property)
        {
            return null;
        }

        try
        {
            return Schedule.ParseMessage($"{property.Value}");
        }
        catch (Exception error) when (error is JsonException or FormatException)
        {
            return Piped.IsArgument(nameof(Payload)) ? null : throw CommandException.InvalidArgument(
                $"cannot copy the message of schedule {Name}: it is hidden or invalid",
                "Specify the whole message, including -Payload.",
                Name);
        }
    }
}
