using System.Management.Automation;
using System.Management.Automation.Runspaces;
using Wiber.PowerShell.Cluster;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Handlers;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell;

/// <summary>
/// Leaves nothing behind when the module is removed from a session: no handler, none of its ephemeral clusters, no connection.
/// </summary>
public sealed class ModuleCleanup : IModuleAssemblyCleanup
{
    /// <summary>Called by PowerShell when the module is removed.</summary>
    public void OnRemove(PSModuleInfo psModuleInfo)
    {
        if (HandlerList.Find(Session.Id) is { Count: > 0 } handlers)
        {
            Warn(
                "Removing or reloading the Wiber module stops the handlers of these topics: "
                + $"{string.Join(", ", handlers.Select(each => each.Topic).Distinct())}. Run Register-WiberHandler again to resume.");
        }

        HandlerList.RemoveAll(Session.Id);
        Session.Current = null;
        ConnectionPool.Clear();
        EphemeralClusters.RemoveAll(Session.Id);
    }

    /// <summary>Writes through the running Import-Module or Remove-Module, so that its -WarningAction and redirections apply.</summary>
    private static void Warn(string text)
    {
        string[] path = ["ExecutionContext", "CurrentCommandProcessor", "Command"];
        (path.Aggregate((object?)Runspace.DefaultRunspace, DownstreamCommands.Read) as Cmdlet)?.WriteWarning(text);
    }
}
