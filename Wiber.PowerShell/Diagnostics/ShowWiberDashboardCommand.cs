using System.Globalization;
using System.Management.Automation;
using System.Net;
using System.Text.Json;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Diagnostics;

/// <summary>Serves the web dashboard for a cluster.</summary>
/// <remarks>
/// Runs `wiber gateway`, returns the dashboard's address as soon as it is listening, and serves until you press Ctrl+C or stop
/// the pipeline. The nodes keep running. Requires the wiber CLI.
/// </remarks>
/// <example>
/// <code>Show-WiberDashboard</code>
/// Serves the dashboard at http://127.0.0.1:8080.
/// </example>
/// <example>
/// <code>$job = Start-ThreadJob { Show-WiberDashboard -Port 9000 }</code>
/// Serves the dashboard in the background, until you run Stop-Job $job.
/// </example>
[Cmdlet(VerbsCommon.Show, "WiberDashboard")]
[OutputType(typeof(string))]
public sealed class ShowWiberDashboardCommand : ClusterCommand
{
    /// <summary>Specifies the dashboard port. Default: $env:GATEWAY_PORT if set, otherwise 8080.</summary>
    [Parameter]
    [ValidateRange(1, ushort.MaxValue)]
    public int? Port { get; set; }

    /// <summary>Specifies the local IP address to listen on. Default: 127.0.0.1, which only this machine can reach.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    public IPAddress? Address { get; set; }

    /// <summary>Allows other machines to access the dashboard without TLS.</summary>
    [Parameter]
    public SwitchParameter AllowPlaintext { get; set; }

    internal override void ProcessInput()
    {
        var gateway = new CliProcess(Connect(), "gateway");
        gateway.AddIf(true, "--json");
        gateway.AddIf(Port is not null, "--port", string.Create(CultureInfo.InvariantCulture, $"{Port}"));
        gateway.AddIf(Address is not null, "--address", $"{Address}");
        gateway.AddIf(AllowPlaintext, "--allow-plaintext");
        var failure = new Failure(
            "DashboardFailed",
            ErrorCategory.OpenError,
            "Check -Port and -Address, and run Test-WiberCluster.",
            EndsPipeline: true);
        foreach (string line in Enumerate(token => gateway.ReadAsync(failure, Warn, token)))
        {
            WriteObject(JsonSerializer.Deserialize(line, CliJsonContext.Default.GatewayDocument)!.Url);
        }
    }
}
