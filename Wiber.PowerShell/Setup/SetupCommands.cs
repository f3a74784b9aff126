using System.Management.Automation;
using Wiber.Admin.Configuration;
using Wiber.Admin.Security;
using Wiber.Admin.Setup;
using Wiber.Client.Configuration;
using Wiber.Client.Setup;
using Wiber.PowerShell.Cluster;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Setup;

/// <summary>Creates the files of a new cluster.</summary>
/// <remarks>
/// With -HostName, writes cluster.toml, the CA, the token file, an admin login (login.token) and one bundle per host, and returns the
/// bundles. Copy each bundle to its host and run Install-WiberNode there. Then run Start-WiberCluster in this directory, which creates
/// the cluster. Keep the directory private, and manage the cluster from it.
///
/// Without -HostName, writes only a cluster.toml for nodes on this machine, which Start-WiberCluster starts.
/// </remarks>
/// <example>
/// <code>New-WiberCluster a.example.org, b.example.org, c.example.org -Config shop/cluster.toml -Name shop</code>
/// Writes the admin directory of a cluster with TLS and tokens on three hosts.
/// </example>
/// <example>
/// <code>New-WiberCluster -Config local/cluster.toml -Kafka</code>
/// Writes the configuration of three local nodes that also serve Kafka clients.
/// </example>
[Cmdlet(VerbsCommon.New, "WiberCluster", SupportsShouldProcess = true, DefaultParameterSetName = LocalSet)]
[OutputType(typeof(WrittenBundle))]
public sealed class NewWiberClusterCommand : WiberCommand
{
    private const string HostsSet = "Hosts";
    private const string LocalSet = "Local";

    /// <summary>Specifies the host names or IP addresses, for the nodes n1, n2 and so on.</summary>
    [Parameter(Mandatory = true, Position = 0, ParameterSetName = HostsSet)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    public string[] HostName { get; set; } = [];

    /// <summary>Specifies the path of the new configuration file. The other files are written next to it.</summary>
    [Parameter]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(ConfigCompleter))]
    public string Config { get; set; } = ClusterConfig.DefaultFileName;

    /// <summary>Specifies the cluster name.</summary>
    [Parameter(ParameterSetName = HostsSet)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    public string Name { get; set; } = new ClusterSetupOptions().Name;

    /// <summary>Specifies the client port of every host. The peer port is 1000 higher.</summary>
    [Parameter(ParameterSetName = HostsSet)]
    [ValidateRange(1, 65535)]
    public int Port { get; set; } = ClusterConfigTemplate.FirstPort;

    /// <summary>Specifies the validity period of the node certificates, in days.</summary>
    [Parameter(ParameterSetName = HostsSet)]
    [ValidateRange(1, CertificateMaker.DaysMax)]
    public int Days { get; set; } = CertificateMaker.DaysDefault;

    /// <summary>Specifies the number of local nodes.</summary>
    [Parameter(ParameterSetName = LocalSet)]
    [ValidateRange(1, ClusterConfig.NodesMax)]
    public int Nodes { get; set; } = 3;

    /// <summary>Gives every node a port for Kafka clients.</summary>
    [Parameter]
    public SwitchParameter Kafka { get; set; }

    /// <summary>Overwrites the configuration file of a local cluster.</summary>
    [Parameter(ParameterSetName = LocalSet)]
    public SwitchParameter Force { get; set; }

    internal override void ProcessInput()
    {
        string path = ResolvePath(Config);
        if (!ShouldProcess(path, "Create"))
        {
            return;
        }

        if (ParameterSetName == LocalSet)
        {
            Say($"wrote {path}: {ClusterSetup.CreateLocal(path, Nodes, Kafka, Force)}");
            return;
        }

        CreatedCluster created = ClusterSetup.Create(
            path, HostName, new ClusterSetupOptions { Name = Name, Port = Port, ServesKafka = Kafka, Days = Days });
        Say($"wrote {created.Config}, the CA key {created.AuthorityKey} and the admin login {created.Login}; keep them private");
        Say("install each bundle on its host, and then create the cluster with Start-WiberCluster");
        WriteObject(created.Bundles, enumerateCollection: true);
    }
}

/// <summary>Writes new bundles, to replace a host or to distribute a changed configuration file.</summary>
/// <remarks>
/// Run the cmdlet in the directory of New-WiberCluster. A bundle contains cluster.toml, the CA certificate, the token file, and a new key
/// and certificate for its node. With -HostName, the node must be stopped, and cluster.toml is updated.
/// </remarks>
/// <example>
/// <code>New-WiberBundle -Config shop/cluster.toml</code>
/// Writes the bundles of all nodes.
/// </example>
/// <example>
/// <code>New-WiberBundle n2 -HostName 127.0.0.4 -Config shop/cluster.toml</code>
/// Moves n2 to another host, and writes the bundle to install there.
/// </example>
[Cmdlet(VerbsCommon.New, "WiberBundle", SupportsShouldProcess = true)]
[OutputType(typeof(WrittenBundle))]
public sealed class NewWiberBundleCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are allowed. Default: all nodes.</summary>
    [Parameter(Position = 0, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [SupportsWildcards]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Id { get; set; }

    /// <summary>Specifies the new host of the node.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    public string? HostName { get; set; }

    /// <summary>Specifies the validity period of the certificates, in days.</summary>
    [Parameter]
    [ValidateRange(1, CertificateMaker.DaysMax)]
    public int Days { get; set; } = CertificateMaker.DaysDefault;

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        ClusterConfig config = connection.RequireConfig();
        IReadOnlyList<NodeConfig> nodes = ClusterConnection.FindNodes(config, new NamePattern(Id));
        if (HostName is not null && nodes.Count != 1)
        {
            throw CommandException.InvalidArgument("-HostName requires exactly one node", "Specify its ID, such as n2.", HostName);
        }

        NodeConfig[] chosen = [.. nodes.Where(node => ShouldProcess($"bundle of {node.Id} for {HostName ?? node.Host}", "Create"))];
        IReadOnlyList<WrittenBundle> bundles = HostName is not null && chosen is [var moved]
            ? [Await(token => ClusterSetup.ReplaceHostAsync(config, connection.Client, moved, HostName, Days, Warn, token))]
            : ClusterSetup.WriteBundles(config, chosen, Days);
        WriteObject(bundles, enumerateCollection: true);
    }
}

/// <summary>Installs a bundle on this host and starts its node.</summary>
/// <remarks>
/// Installing again replaces the files, keeps the data, and restarts the node. It never creates a cluster; Start-WiberCluster in the
/// admin directory does that. Delete the bundle afterwards, because it contains the node's private key. A bundle that is older than the
/// installed certificate is rejected.
/// </remarks>
/// <example>
/// <code>Install-WiberNode shop/bundles/n1.wiberbundle -Service -WhatIf</code>
/// Shows where the node would be installed as a system service.
/// </example>
/// <example>
/// <code>Install-WiberNode shop/bundles/n1.wiberbundle -Config node/cluster.toml</code>
/// Installs the node in the directory node, and starts it as a process of the current user.
/// </example>
[Cmdlet(VerbsLifecycle.Install, "WiberNode", SupportsShouldProcess = true)]
[OutputType(typeof(InstalledNode))]
public sealed class InstallWiberNodeCommand : WiberCommand, IDynamicParameters
{
    private readonly RestoreParameters _restore = new();

    /// <summary>Specifies a bundle from New-WiberCluster, New-WiberBundle or Add-WiberNode.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [Alias("FullName")]
    [ValidateNotNullOrEmpty]
    public string Path { get; set; } = "";

    /// <summary>
    /// Specifies the configuration file to write; the other files are written next to it. Default: WIBER_CONFIG, then cluster.toml in
    /// the current directory or, for a system service, in /etc/wiber or C:\ProgramData\Wiber.
    /// </summary>
    [Parameter]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(ConfigCompleter))]
    [ValidateNotNullOrEmpty]
    public string? Config { get; set; }

    /// <summary>Runs the node as a system service. Requires root or an elevated session.</summary>
    [Parameter]
    public SwitchParameter Service { get; set; }

    /// <summary>Runs the node as a per-user systemd unit.</summary>
    [Parameter]
    public SwitchParameter User { get; set; }

    /// <summary>Specifies a backup to restore before starting. Only for the first node, with an empty data directory.</summary>
    [Parameter]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(ConfigCompleter))]
    [ValidateNotNullOrEmpty]
    public string? Restore { get; set; }

    object IDynamicParameters.GetDynamicParameters() => _restore;

    internal override void ProcessInput()
    {
        var request = new InstallRequest(ResolvePath(Path))
        {
            ConfigPath = string.IsNullOrEmpty(Config) ? null : ResolvePath(Config),
            WorkingDirectory = SessionState.Path.CurrentFileSystemLocation.ProviderPath,
            AsService = Service || User,
            ForUser = User,
            BackupPath = string.IsNullOrEmpty(Restore) ? null : ResolvePath(Restore),
            RestoreOptions = _restore.ToOptions(),
        };
        var installation = new NodeInstallation(request, Detail) { Warn = Warn };
        if (ShouldProcess($"{request.BundlePath} as {installation.ConfigPath}", "Install"))
        {
            WriteObject(Await(installation.RunAsync));
        }
    }
}
