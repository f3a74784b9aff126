using System.Management.Automation;
using Wiber.Admin.Security;
using Wiber.Client.Configuration;
using Wiber.Client.Setup;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Setup;

/// <summary>Creates a certificate authority (CA) and TLS certificates.</summary>
/// <remarks>
/// Creates ca.pem and ca.key, and ID.pem and ID.key for each node, in the directory tls next to cluster.toml. Existing files are never
/// overwritten. For a new cluster on several hosts, use New-WiberCluster instead.
/// </remarks>
/// <example>
/// <code>New-WiberCertificate -EnableTls -Config local/cluster.toml</code>
/// Creates the certificates of all nodes, and adds the [tls] table to the configuration file.
/// </example>
/// <example>
/// <code>New-WiberCertificate -Gateway -HostName dash.example.org -Config local/cluster.toml</code>
/// Creates the certificate with which the dashboard serves other machines.
/// </example>
[Cmdlet(VerbsCommon.New, "WiberCertificate", SupportsShouldProcess = true, DefaultParameterSetName = AllSet)]
[OutputType(typeof(IssuedCertificates))]
public sealed class NewWiberCertificateCommand : ClusterCommand
{
    private const string AllSet = "All";
    private const string NodeSet = "Node";
    private const string GatewaySet = "Gateway";

    /// <summary>Specifies one node, which does not have to be in the configuration file. Default: all nodes.</summary>
    [Parameter(Mandatory = true, Position = 0, ParameterSetName = NodeSet)]
    [Alias("Name", "Node")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [NoScriptBlock]
    public string? Id { get; set; }

    /// <summary>Creates the certificate of the gateway, which serves the dashboard.</summary>
    [Parameter(Mandatory = true, ParameterSetName = GatewaySet)]
    public SwitchParameter Gateway { get; set; }

    /// <summary>Specifies the host names and IP addresses. Default: the node's host in the configuration file.</summary>
    [Parameter(ParameterSetName = NodeSet)]
    [Parameter(Mandatory = true, ParameterSetName = GatewaySet)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    public string[]? HostName { get; set; }

    /// <summary>Adds the [tls] table to the configuration file. Restart all nodes together afterwards.</summary>
    [Parameter(ParameterSetName = AllSet)]
    public SwitchParameter EnableTls { get; set; }

    /// <summary>Specifies the validity period of the certificates, in days.</summary>
    [Parameter]
    [ValidateRange(1, CertificateMaker.DaysMax)]
    public int Days { get; set; } = CertificateMaker.DaysDefault;

    internal override void ProcessInput()
    {
        // A client would need the CA certificate, which may not exist yet.
        ClusterConfig config = Target.ConfigPath is { } path ? ClusterConfig.Load(ClusterConfig.Locate(path)) : Connect().RequireConfig();
        var issuer = new CertificateIssuer(config, Days, Say);
        if (ShouldProcess($"certificates of {config.FilePath}", "Create"))
        {
            WriteObject(ParameterSetName switch
            {
                NodeSet => issuer.IssueForNode(Id!, HostName ?? []),
                GatewaySet => issuer.IssueForGateway(HostName!),
                _ => issuer.IssueForAllNodes(EnableTls),
            });
        }
    }
}

/// <summary>Renews the certificates of nodes, without a restart.</summary>
/// <remarks>
/// Run the cmdlet where the CA key is. The CA signs each node's existing public key again, and the node stores and uses the new
/// certificate. If a local node does not respond, its certificate file is renewed instead.
/// </remarks>
/// <example>
/// <code>Update-WiberCertificate -Config local/cluster.toml</code>
/// Renews the certificates of all nodes for 825 days.
/// </example>
/// <example>
/// <code>Update-WiberCertificate n2 -Days 90 -Config local/cluster.toml</code>
/// Renews the certificate of n2 for 90 days.
/// </example>
[Cmdlet(VerbsData.Update, "WiberCertificate", SupportsShouldProcess = true)]
[OutputType(typeof(RenewedCertificate))]
public sealed class UpdateWiberCertificateCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are allowed. Default: all nodes.</summary>
    [Parameter(Position = 0, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [SupportsWildcards]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Id { get; set; }

    /// <summary>Specifies the new validity period, in days.</summary>
    [Parameter]
    [ValidateRange(1, CertificateMaker.DaysMax)]
    public int Days { get; set; } = CertificateMaker.DaysDefault;

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        ClusterConfig config = connection.RequireConfig();
        using var renewal = new CertificateRenewal(config, connection.Client);
        foreach (NodeConfig node in ClusterConnection.FindNodes(config, new NamePattern(Id)))
        {
            if (ShouldProcess($"certificate of {node.Id}", "Renew"))
            {
                Guard(node.Id, () => WriteObject(Await(token => renewal.RenewAsync(node, Days, token))));
            }
        }
    }
}
