using System.Management.Automation;
using Wiber.Client.Configuration;
using Wiber.Client.Services;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Setup;

/// <summary>A cmdlet for the system services of nodes.</summary>
public abstract class ServiceCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are allowed. Default: the nodes of this machine.</summary>
    [Parameter(Position = 0, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [SupportsWildcards]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Id { get; set; }

    /// <summary>Uses per-user systemd units, which do not require root.</summary>
    [Parameter]
    public SwitchParameter User { get; set; }

    internal sealed override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        ClusterConfig config = connection.RequireConfig();
        ServiceManager services = ServiceManager.Of(config, User);
        foreach (NodeConfig node in Id is null ? services.FindLocalNodes() : ClusterConnection.FindNodes(config, new NamePattern(Id)))
        {
            Guard(node.Id, () => Process(services, node));
        }
    }

    internal abstract void Process(ServiceManager services, NodeConfig node);

    internal void WriteService(ServiceManager services, NodeConfig node) => WriteObject(
        new WiberService(node.Id, services.NameOf(node), Await(token => services.FindStateAsync(node, token)), Target.ToString()));
}

/// <summary>Installs nodes as system services, and starts them.</summary>
/// <remarks>
/// Each node becomes a systemd unit or a Windows service, such as wiber@n1, which restarts after a failure. The service runs its own copy
/// of the node executable, so install it again after an update. Requires root or an elevated session, unless you specify -User.
/// </remarks>
/// <example>
/// <code>Install-WiberService -WhatIf</code>
/// Shows which nodes of this machine would become services.
/// </example>
/// <example>
/// <code>Get-WiberNode n1 | Install-WiberService -WhatIf</code>
/// Shows the service that n1 would get.
/// </example>
[Cmdlet(VerbsLifecycle.Install, "WiberService", SupportsShouldProcess = true)]
[OutputType(typeof(WiberService), typeof(string))]
public sealed class InstallWiberServiceCommand : ServiceCommand
{
    /// <summary>Returns the files and commands without writing or running them.</summary>
    [Parameter]
    public SwitchParameter Print { get; set; }

    internal override void Process(ServiceManager services, NodeConfig node)
    {
        if (Print)
        {
            WriteObject(services.Describe(node));
        }
        else if (ShouldProcess($"service {services.NameOf(node)}", "Install"))
        {
            Await(token => services.InstallAsync(node, token));
            WriteService(services, node);
        }
    }
}

/// <summary>Stops and removes the system services of nodes.</summary>
/// <remarks>The data is kept, and is available again after Start-WiberCluster.</remarks>
/// <example>
/// <code>Uninstall-WiberService n1 -WhatIf</code>
/// Shows the service of n1 that would be removed.
/// </example>
/// <example>
/// <code>Uninstall-WiberService -WhatIf</code>
/// Shows which services would be removed.
/// </example>
[Cmdlet(VerbsLifecycle.Uninstall, "WiberService", SupportsShouldProcess = true)]
public sealed class UninstallWiberServiceCommand : ServiceCommand
{
    internal override void Process(ServiceManager services, NodeConfig node)
    {
        if (ShouldProcess($"service {services.NameOf(node)}", "Uninstall") && !Await(token => services.UninstallAsync(node, token)))
        {
            WriteWarning($"{node.Id} has no service");
        }
    }
}

/// <summary>Gets the system services of nodes.</summary>
/// <remarks>The state is the one that the service manager reports. For the state of the cluster, use Get-WiberNode.</remarks>
/// <example>
/// <code>Get-WiberService</code>
/// Shows the services of the nodes of this machine.
/// </example>
/// <example>
/// <code>(Get-WiberService n1).Service</code>
/// Returns the name of the service of n1.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberService")]
[OutputType(typeof(WiberService))]
public sealed class GetWiberServiceCommand : ServiceCommand
{
    internal override void Process(ServiceManager services, NodeConfig node) => WriteService(services, node);
}

/// <summary>Represents the system service of a node.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="Service">The name of the service.</param>
/// <param name="State">The state that the service manager reports, or null if the service is not installed.</param>
/// <param name="Config">The configuration file.</param>
public sealed record WiberService(string Id, string Service, string? State, string Config);
