using System.Management.Automation;
using Wiber.PowerShell.Cluster;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Handlers;

namespace Wiber.PowerShell;

/// <summary>
/// Leaves nothing behind when the module is removed from a session: no handler, none of its ephemeral clusters, no connection.
/// </summary>
public sealed class ModuleCleanup : IModuleAssemblyCleanup
{
    /// <summary>Called by PowerShell when the module is removed.</summary>
    public void OnRemove(PSModuleInfo psModuleInfo)
    {
        HandlerList.RemoveAll(Session.Id);
        Session.Current = null;
        ConnectionPool.Clear();
        EphemeralClusters.RemoveAll(Session.Id);
    }
}
