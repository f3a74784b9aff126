using System.Management.Automation;
using Wiber.Admin.Services;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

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

    /// <summary>Whether the default selection skips nodes without a service.</summary>
    internal virtual bool PrefersInstalled => false;

    internal sealed override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        ClusterConfig config = connection.RequireConfig();
        ServiceManager services = ServiceManager.Choose(config, User);
        IEnumerable<NodeConfig> nodes =
            Id is null ? services.FindNodes(PrefersInstalled) : ClusterConnection.FindNodes(config, new NamePattern(Id));
        foreach (NodeConfig node in nodes)
        {
            Guard(node.Id, () => Process(services, node));
        }
    }

    internal abstract void Process(ServiceManager services, NodeConfig node);

    internal void WriteService(ServiceManager services, NodeConfig node)
    {
        InstalledService? installed = services.FindRecord(node);
        string? state = Await(token => services.FindStateAsync(node, token));
        WriteObject(new WiberService(node.Id, services.NameOf(node), state, Target.ToString())
        {
            Account = installed?.Account,
            DataDirectory = installed?.DataDirectoryOf(node),
            Program = installed?.Program,
            Version = installed?.FindProcess(node)?.Version,
        });
        if (services.DescribeOtherService(node) is { } other)
        {
            WriteWarning(other);
        }
    }
}

/// <summary>Installs nodes as system services, and starts them.</summary>
/// <remarks>
/// Each node becomes a systemd unit or a Windows service, such as wiber@n1, which restarts after a failure. The service runs its own copy
/// of the node executable, which Update-WiberService replaces. Requires root or an elevated session, unless you specify -User.
/// The cluster needs tokens, or allow_local_accounts = true under [security].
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
    /// <summary>Returns the service definition without installing it.</summary>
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

/// <summary>Upgrades the services of this machine to the installed version of Wiber.</summary>
/// <remarks>
/// Restarts one service at a time with the new executable, waits until its node is ready, and confirms the running version. After a
/// failure, the remaining nodes are skipped. Requires root or an elevated session, but no token. The cluster needs tokens, or
/// allow_local_accounts = true under [security].
/// </remarks>
/// <example>
/// <code>Update-WiberService -WhatIf</code>
/// Shows which services would be upgraded.
/// </example>
/// <example>
/// <code>Update-WiberService n1 -NodeTimeout 30m -WhatIf</code>
/// Shows the upgrade of a node that may take 30 minutes to catch up.
/// </example>
[Cmdlet(VerbsData.Update, "WiberService", SupportsShouldProcess = true)]
[OutputType(typeof(WiberService))]
public sealed class UpdateWiberServiceCommand : ServiceCommand
{
    private string? _unfinished;

    /// <summary>Specifies how long a node may take to become ready after it has started, in seconds or as a duration such as 2m.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1_000, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object NodeTimeout { get; set; } = ServiceUpgrade.TimeoutDefault;

    /// <summary>Specifies the timeout for each node. It overrides -NodeTimeout.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1_000, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object? Timeout { get; set; }

    internal override bool PrefersInstalled => true;

    internal override void Process(ServiceManager services, NodeConfig node)
    {
        if (_unfinished is not null)
        {
            WriteWarning($"{node.Id} was skipped, because the upgrade of {_unfinished} failed");
        }
        else if (ShouldProcess($"service {services.NameOf(node)}", "Upgrade"))
        {
            _unfinished = node.Id;
            Await(token => new ServiceUpgrade(services, node, Detail).RunAsync((TimeSpan)(Timeout ?? NodeTimeout), token));
            _unfinished = null;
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
            WriteWarning(services.DescribeOtherService(node) ?? $"{node.Id} has no service");
        }
    }
}

/// <summary>Gets the system services of nodes.</summary>
/// <remarks>
/// The state is the one that the service manager reports. A failed service also causes a warning. For the state of the cluster, use
/// Get-WiberNode.
/// </remarks>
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
    internal override void Process(ServiceManager services, NodeConfig node)
    {
        WriteService(services, node);
        if (Await(token => services.FindFailureAsync(node, token)) is { } failure)
        {
            WriteWarning(failure);
        }
    }
}

/// <summary>Represents the system service of a node.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="Service">The name of the service.</param>
/// <param name="State">The state that the service manager reports, or null if the service is not installed.</param>
/// <param name="Config">The configuration file.</param>
public sealed record WiberService(string Id, string Service, string? State, string Config)
{
    /// <summary>Gets the account that runs the service, or null for a per-user service.</summary>
    public string? Account { get; init; }

    /// <summary>Gets the node's data directory, or null if the service is not installed.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>Gets the path of the executable that the service runs.</summary>
    public string? Program { get; init; }

    /// <summary>Gets the version of the running node, or null if it is unknown.</summary>
    public string? Version { get; init; }
}
