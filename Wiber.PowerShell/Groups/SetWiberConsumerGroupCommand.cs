using System.Management.Automation;
using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Groups;

/// <summary>Limits the running jobs of queues across all workers.</summary>
/// <remarks>The cmdlet creates a queue that does not exist. Jobs that are already running finish.</remarks>
/// <example>
/// <code>Set-WiberConsumerGroup render -MaxRunning 4</code>
/// Runs at most four jobs at a time, however many workers there are.
/// </example>
/// <example>
/// <code>Set-WiberConsumerGroup render -MaxRunning 0 -PassThru</code>
/// Removes the limit, and returns the queue.
/// </example>
[Cmdlet(VerbsCommon.Set, "WiberConsumerGroup", SupportsShouldProcess = true)]
[OutputType(typeof(WiberConsumerGroup))]
[Alias("Set-WiberQueue")]
public sealed class SetWiberConsumerGroupCommand : GroupPauseCommand
{
    /// <summary>Specifies the maximum number of running jobs, or 0 for no limit.</summary>
    [Parameter(Mandatory = true)]
    [ValidateRange(0, int.MaxValue)]
    [NotBlank]
    public int MaxRunning { get; set; }

    internal override string Operation => $"Set MaxRunning to {MaxRunning}";

    internal override Task<GroupDescription> ApplyAsync(WiberClient client, string name, CancellationToken cancellationToken) =>
        client.LimitQueueAsync(name, MaxRunning, cancellationToken);
}
