using System.Collections;
using System.Management.Automation;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Schedules;

/// <summary>Gets schedules with their next and last runs.</summary>
/// <remarks>The cmdlet warns of each schedule that cannot run, for example because its topic was deleted.</remarks>
/// <example>
/// <code>Get-WiberSchedule</code>
/// Lists all schedules.
/// </example>
/// <example>
/// <code>Get-WiberSchedule night* | Format-List</code>
/// Shows all properties of some schedules.
/// </example>
/// <example>
/// <code>(Get-WiberSchedule nightly).RecentRuns</code>
/// Shows the outcome, duration and counts of the last ten runs.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberSchedule")]
[OutputType(typeof(WiberSchedule))]
public sealed class GetWiberScheduleCommand : ClusterCommand
{
    /// <summary>Specifies the names of the schedules. Wildcards are permitted. Default: all schedules.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(ScheduleCompleter))]
    [ValidateNotNullOrEmpty]
    [SupportsWildcards]
    public string[]? Name { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        var pattern = new NamePattern(Name);
        var missing = new HashSet<string>(pattern.Plain);
        foreach (Schedule schedule in Await(connection.Client.GetSchedulesAsync).Where(each => pattern.IsMatch(each.Name)))
        {
            if (schedule.Error is { } error)
            {
                WriteWarning($"schedule {schedule.Name} cannot run: {error}");
            }

            Advise(schedule.LastRun is null ? null : schedule.HiddenRunsWarning);
            missing.Remove(schedule.Name);
            WriteObject(new WiberSchedule(schedule, connection.ConfigOrAddresses));
        }

        foreach (string name in missing)
        {
            Guard(name, () => throw new WiberApiException(WiberErrorCodes.UnknownSchedule, 404, $"schedule \"{name}\" does not exist"));
        }
    }
}

/// <summary>Pauses schedules.</summary>
/// <remarks>A paused schedule publishes no occurrence until you call Resume-WiberSchedule.</remarks>
/// <example>
/// <code>Suspend-WiberSchedule nightly</code>
/// Pauses a schedule.
/// </example>
/// <example>
/// <code>Get-WiberSchedule | Suspend-WiberSchedule -PassThru</code>
/// Pauses all schedules, and returns them.
/// </example>
[Cmdlet(VerbsLifecycle.Suspend, "WiberSchedule", SupportsShouldProcess = true)]
[OutputType(typeof(WiberSchedule))]
[Alias("Disable-WiberSchedule")]
public sealed class SuspendWiberScheduleCommand : ScheduleCommand
{
    /// <summary>Returns the updated schedules.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput() => ForEach("Pause", PassThru, (connection, name) =>
        new WiberSchedule(Await(token => connection.Client.PauseScheduleAsync(name, token)), connection.ConfigOrAddresses));
}

/// <summary>Resumes paused schedules.</summary>
/// <remarks>The occurrences during the pause are skipped.</remarks>
/// <example>
/// <code>Resume-WiberSchedule nightly</code>
/// Resumes a schedule.
/// </example>
/// <example>
/// <code>Get-WiberSchedule | Resume-WiberSchedule -PassThru</code>
/// Resumes all schedules, and returns them.
/// </example>
[Cmdlet(VerbsLifecycle.Resume, "WiberSchedule", SupportsShouldProcess = true)]
[OutputType(typeof(WiberSchedule))]
[Alias("Enable-WiberSchedule")]
public sealed class ResumeWiberScheduleCommand : ScheduleCommand
{
    /// <summary>Returns the updated schedules.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput() => ForEach("Resume", PassThru, (connection, name) =>
        new WiberSchedule(Await(token => connection.Client.ResumeScheduleAsync(name, token)), connection.ConfigOrAddresses));
}

/// <summary>Publishes the message of a schedule now.</summary>
/// <remarks>The schedule may be paused. Its next run does not change. The cmdlet warns if an earlier run is unfinished.</remarks>
/// <example>
/// <code>Start-WiberSchedule nightly</code>
/// Runs a schedule now.
/// </example>
/// <example>
/// <code>Start-WiberSchedule nightly -PassThru</code>
/// Also returns the position of the stored message.
/// </example>
[Cmdlet(VerbsLifecycle.Start, "WiberSchedule", SupportsShouldProcess = true)]
[OutputType(typeof(WiberSendResult))]
public sealed class StartWiberScheduleCommand : ScheduleCommand
{
    /// <summary>Returns the position of the stored message.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput() => ForEach("Run now", PassThru, (connection, name) =>
    {
        PublishAnswer run = Await(token => connection.Client.RunScheduleAsync(name, token));
        Advise(run.OverlapWarning);
        return new WiberSendResult(run, connection.ConfigOrAddresses);
    });
}

/// <summary>Removes schedules.</summary>
/// <remarks>The messages that they have published stay.</remarks>
/// <example>
/// <code>Remove-WiberSchedule nightly -Confirm:$false</code>
/// Removes a schedule without a prompt.
/// </example>
/// <example>
/// <code>Get-WiberSchedule | Remove-WiberSchedule -WhatIf</code>
/// Shows which schedules would be removed.
/// </example>
[Cmdlet(VerbsCommon.Remove, "WiberSchedule", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.High)]
public sealed class RemoveWiberScheduleCommand : ScheduleCommand
{
    internal override void ProcessInput() => ForEach("Remove", passThru: false, (connection, name) =>
    {
        Await(token => connection.Client.RemoveScheduleAsync(name, token));
        return null;
    });
}

/// <summary>The base class of the cmdlets that act on existing schedules.</summary>
public abstract class ScheduleCommand : ClusterCommand
{
    /// <summary>Specifies the names of the schedules.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(ScheduleCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Name { get; set; } = [];

    internal void ForEach(string operation, bool passThru, Func<ClusterConnection, string, object?> apply)
    {
        ClusterConnection connection = Connect();
        foreach (string name in Name)
        {
            Guard(name, () =>
            {
                if (ShouldProcess($"schedule {name}, cluster of {connection.ConfigOrAddresses}", operation))
                {
                    object? result = apply(connection, name);
                    if (passThru)
                    {
                        WriteObject(result);
                    }
                }
            });
        }
    }
}

/// <summary>Completes the names of schedules.</summary>
public sealed class ScheduleCompleter : Completer
{
    internal override async Task<IEnumerable<string>> FindAsync(
        WiberClient client, ClusterConfig? config, IDictionary bound, CancellationToken cancellationToken) =>
        (await client.GetSchedulesAsync(cancellationToken).ConfigureAwait(false)).Select(schedule => schedule.Name);
}
