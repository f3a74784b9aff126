using System.Management.Automation;
using Wiber.Client;
using Wiber.Client.Lifecycle;
using Wiber.PowerShell.Cluster;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Handlers;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell;

/// <summary>
/// Checks the engine when the module is imported. Removes the session's handlers, ephemeral clusters and connections with the module.
/// </summary>
public sealed class ModuleCleanup : IModuleAssemblyInitializer, IModuleAssemblyCleanup
{
    void IModuleAssemblyInitializer.OnImport()
    {
        TomlynContext.Register();

        // A script's type literals find only the libraries that are loaded.
        Array.ForEach([typeof(Message), typeof(WiberClient), typeof(NodeReclaim)], GC.KeepAlive);
        foreach (string obstacle in Enum.GetValues<EngineFeatures>().Select(EngineInternals.FindObstacle).OfType<string>())
        {
            FindCaller()?.WriteWarning(obstacle);
        }
    }

    /// <summary>Called by PowerShell when the module is removed.</summary>
    public void OnRemove(PSModuleInfo psModuleInfo)
    {
        Cmdlet? caller = FindCaller();
        if (HandlerList.Find(Session.Id) is { Count: > 0 } handlers)
        {
            caller?.WriteWarning(
                "Removing or reloading the Wiber module stops the handlers of these topics: "
                + $"{string.Join(", ", handlers.Select(each => each.Topic).Distinct())}. Run Register-WiberHandler again to resume.");
        }

        HandlerList.RemoveAll(Session.Id);

        // After Import-Module -Force the script continues, and must not switch to the default cluster.
        if (caller?.GetType().Name != "ImportModuleCommand")
        {
            Session.Current = null;
        }
        else if (Session.Current?.ConfigPath is { } path && EphemeralClusters.Contains(path, Session.Id))
        {
            Session.Fail("Import-Module -Force deleted its ephemeral cluster", wanted: null);
        }

        ConnectionPool.Clear();
        EphemeralClusters.RemoveAll(Session.Id);
    }

    /// <summary>Returns the running Import-Module or Remove-Module, whose -WarningAction and redirections apply to a warning.</summary>
    private static Cmdlet? FindCaller() => EngineInternals.CurrentCommand as Cmdlet;
}
