using System.Management.Automation;

namespace Wiber.PowerShell.Pipeline;

/// <summary>Adapts a cmdlet's output to a reader, without changing the objects that a script receives.</summary>
internal static class Display
{
    /// <summary>
    /// Whether the cmdlet's output goes straight to PowerShell's formatter, so that no script sees the objects.
    /// </summary>
    public static bool IsDirect(PSCmdlet cmdlet) =>
        !cmdlet.MyInvocation.BoundParameters.ContainsKey("OutVariable")
        && EngineInternals.FindReceiver(cmdlet.CommandRuntime)?.MyInvocation.MyCommand.Name
            is "Out-Default" or "Out-Host" or "Out-String" or "Format-Table" or "Format-List" or "Format-Wide";

    /// <summary>Whether the session is interactive. Only then does PowerShell load its line editor.</summary>
    public static bool HasPrompt(PSCmdlet cmdlet) => cmdlet.InvokeProvider.Item.Exists("Function:PSConsoleHostReadLine");

    /// <summary>Whether the cmdlet was called by its alias for queues, such as Get-WiberQueue.</summary>
    public static bool IsForQueues(PSCmdlet cmdlet) =>
        cmdlet.MyInvocation.InvocationName.EndsWith("-WiberQueue", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns queue or group, as the caller said it.</summary>
    public static string NounOf(PSCmdlet cmdlet) => IsForQueues(cmdlet) ? "queue" : "group";
}
