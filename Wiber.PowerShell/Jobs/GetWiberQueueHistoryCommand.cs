using System.Management.Automation;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Jobs;

/// <summary>Gets the number of done and dead jobs in each hour.</summary>
/// <remarks>The cluster keeps the counts for 30 days. A job counts as dead in the hour of its death, even if it was then retried.</remarks>
/// <example>
/// <code>Get-WiberQueueHistory | Measure-Object Done, Dead -Sum</code>
/// Adds up the last 24 hours of all queues.
/// </example>
/// <example>
/// <code>Get-WiberQueueHistory -After 7d | Where-Object Dead</code>
/// Returns the hours of the last week in which jobs died.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberQueueHistory")]
[OutputType(typeof(QueueHour))]
public sealed class GetWiberQueueHistoryCommand : ClusterCommand
{
    /// <summary>Specifies the queue. Default: all queues together.</summary>
    [Parameter(Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string? Queue { get; set; }

    /// <summary>Starts with the hour of this time. Specify a timestamp, or an age such as 7d. Default: the last 24 hours.</summary>
    [Parameter]
    [InstantTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    [ValidateNotNull]
    public object? After { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        WriteObject(Await(token => connection.Client.GetQueueHistoryAsync(Queue, (DateTimeOffset?)After, token)), enumerateCollection: true);
    }
}
