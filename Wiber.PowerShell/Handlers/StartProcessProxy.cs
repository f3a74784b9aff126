using System.Diagnostics;
using System.Management.Automation;
using System.Management.Automation.Runspaces;
using Wiber.PowerShell.Pipeline;
using Shell = System.Management.Automation.PowerShell;

namespace Wiber.PowerShell.Handlers;

/// <summary>A proxy function for Start-Process that reports each process to <see cref="ChildProcesses"/>.</summary>
internal static class StartProcessProxy
{
    // -PassThru fails for a document that opens in a running program, because no process was started.
    private const string Definition = """
        $global:wiberTrack, $global:wiberIsNoProcess = $args
        $command = [Management.Automation.CommandMetadata](Get-Command Microsoft.PowerShell.Management\Start-Process)
        $proxy = [Management.Automation.ProxyCommand]
        ${function:global:Start-Process} = $proxy::GetCmdletBindingAttribute($command) + "param($($proxy::GetParamBlock($command)))" + {
            $PSBoundParameters['PassThru'] = $true
            try {
                Microsoft.PowerShell.Management\Start-Process @PSBoundParameters |
                    & { process { $global:wiberTrack.Invoke($_); if ($PassThru) { $_ } } }
            }
            catch {
                if ($PassThru -or -not $global:wiberIsNoProcess.Invoke($_)) { $PSCmdlet.ThrowTerminatingError($_) }
            }
        }
        """;

    public static void Define(Runspace runspace)
    {
        using var shell = Shell.Create();
        shell.Runspace = runspace;
        shell.AddScript(Definition, useLocalScope: true).AddArgument((Action<Process>)ChildProcesses.Track)
            .AddArgument((Func<ErrorRecord, bool>)EngineInternals.IsNoProcessError).Invoke();
    }
}
