using System.Management.Automation;
using Wiber.Admin.Lifecycle;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Nodes;

/// <summary>Slows the links or disks of nodes on this machine to simulate distant or failing nodes.</summary>
/// <remarks>
/// Delays and limits the traffic between the node and its peers, or delays the writes to its log. Specify at least one of -Delay, -Rate
/// and -DiskDelay. Client connections are not limited. A leader with a slow disk hands over, and a link
/// delay near the election timeout can cause elections. The cmdlet replaces any previous slowdown of the node, which lasts until you
/// run Connect-WiberNode or the node restarts.
/// </remarks>
/// <example>
/// <code>Limit-WiberNode n1 -Delay 100ms -Rate 10mbit; Get-WiberNode | Select-Object Id, Slowdown; Connect-WiberNode n1</code>
/// Slows n1, shows the slowdown, and ends it.
/// </example>
/// <example>
/// <code>Get-WiberNode | Limit-WiberNode -Rate 100mbit</code>
/// Limits every node to 100 Mbit/s.
/// </example>
[Cmdlet(VerbsData.Limit, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberNode))]
public sealed class LimitWiberNodeCommand : NodeCommand
{
    /// <summary>Specifies the time to add to each round trip, in seconds or as a duration such as 100ms. The maximum is 10 seconds.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 10_000)]
    [ArgumentCompleter(typeof(LinkDelayCompleter))]
    public object Delay { get; set; } = TimeSpan.Zero;

    /// <summary>Specifies the rate limit for each direction, in bits per second or with a unit: 64kbit to 100gbit. Default: no limit.</summary>
    [Parameter]
    [RateTransformation]
    [ArgumentCompleter(typeof(LinkRateCompleter))]
    public object? Rate { get; set; }

    /// <summary>Specifies the time to add to each write to the log, in seconds or as a duration such as 200ms. The maximum is 1 hour.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 3_600_000)]
    [ArgumentCompleter(typeof(LinkDelayCompleter))]
    public object DiskDelay { get; set; } = TimeSpan.Zero;

    internal override string ActionName => $"Slow ({Slowdown})";

    private NodeSlowdown Slowdown => new()
    {
        LinkDelayMs = (long)((TimeSpan)Delay).TotalMilliseconds,
        LinkBitsPerSecond = (long?)Rate ?? 0,
        DiskDelayMs = (long)((TimeSpan)DiskDelay).TotalMilliseconds,
    };

    internal override Task ActAsync(ClusterConnection connection, NodeControl control, CancellationToken cancellationToken) =>
        connection.Client.SlowAsync(control.Node.ClientUri, Slowdown, cancellationToken);
}
