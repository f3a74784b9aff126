using System.Management.Automation;
using Wiber.Client;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Time;

/// <summary>Rewinds timestamps that a wrong date has left ahead of the clocks.</summary>
/// <remarks>
/// Correct the clocks first, because a rewind cannot be undone. New messages then have the current time, and stored messages keep
/// their offsets, order and timestamps. The cmdlet returns how far the timestamps were ahead, and requires the admin role.
/// </remarks>
/// <example>
/// <code>Reset-WiberTimestamp -WhatIf</code>
/// Shows the date to which timestamps would be rewound.
/// </example>
/// <example>
/// <code>(Reset-WiberTimestamp -Confirm:$false).TotalDays</code>
/// Rewinds timestamps, and shows by how many days.
/// </example>
[Cmdlet(VerbsCommon.Reset, "WiberTimestamp", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.High)]
[OutputType(typeof(TimeSpan))]
public sealed class ResetWiberTimestampCommand : ClusterCommand
{
    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        WiberClient client = connection.Client;
        if (ShouldProcess($"cluster of {connection.ConfigOrAddresses}", Await(client.DescribeRewindAsync)))
        {
            WriteObject(Await(client.RewindTimestampsAsync));
        }
    }
}
