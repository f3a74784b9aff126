using System.Management.Automation;
using Wiber.Admin.Lifecycle;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Nodes;

/// <summary>Skews the wall clocks of nodes on this machine to simulate machines with the wrong time.</summary>
/// <remarks>
/// Changes the wall clock that the node sees, but not the machine's. One skewed node among three is reported, and moves neither
/// timestamps nor schedules. A majority that is skewed alike changes the cluster's time: work becomes due early, and timestamps stay
/// ahead until you run Reset-WiberTimestamp. The cmdlet replaces any previous skew of the node, which lasts until you run
/// Connect-WiberNode or the node restarts.
/// </remarks>
/// <example>
/// <code>Set-WiberClock n3 -Ahead 10m; Sync-WiberTime; Get-WiberTime; Connect-WiberNode n3</code>
/// Sets the clock of n3 ahead, shows that the cluster has measured it, and ends the skew.
/// </example>
/// <example>
/// <code>Set-WiberClock n2 -Behind 5s -PassThru | Select-Object Id, ClockSkew; Connect-WiberNode n2</code>
/// Sets the clock of n2 back, shows the skew, and ends it.
/// </example>
[Cmdlet(VerbsCommon.Set, "WiberClock", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium, DefaultParameterSetName = nameof(Ahead))]
[OutputType(typeof(WiberNode))]
public sealed class SetWiberClockCommand : NodeCommand
{
    /// <summary>Specifies the time by which to set the clock ahead, in seconds or as a duration such as 10m. The maximum is 1 hour.</summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Ahead))]
    [DurationTransformation]
    [ValidateDuration(1, 3_600_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object Ahead { get; set; } = TimeSpan.Zero;

    /// <summary>Specifies the time by which to set the clock back, in seconds or as a duration such as 10m. The maximum is 1 hour.</summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Behind))]
    [DurationTransformation]
    [ValidateDuration(1, 3_600_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object Behind { get; set; } = TimeSpan.Zero;

    internal override string ActionName => $"Skew the clock ({ClockSkew.Describe((long)Skew.TotalMilliseconds)})";

    private TimeSpan Skew => (TimeSpan)Ahead - (TimeSpan)Behind;

    internal override Task ActAsync(ClusterConnection connection, NodeControl control, CancellationToken cancellationToken) =>
        connection.Client.SkewClockAsync(control.Node.ClientUri, Skew, cancellationToken);
}
