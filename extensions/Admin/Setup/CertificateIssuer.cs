using System.Globalization;
using Wiber.Admin.Configuration;
using Wiber.Admin.Security;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Platform;
using Wiber.Platform.Security;
using Wiber.Protocol.Configuration;

namespace Wiber.Client.Setup;

/// <summary>Creates the CA of a cluster and certificate files next to it. Existing files are never overwritten.</summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="days">The validity period of new certificates.</param>
/// <param name="tell">A callback that receives a message for each step.</param>
internal sealed class CertificateIssuer(ClusterConfig config, int days, Action<string> tell)
{
    private readonly List<string> _created = [];
    private readonly List<string> _kept = [];

    /// <summary>Creates the missing certificates of all nodes.</summary>
    /// <param name="enablesTls">True to add the <c>[tls]</c> table to cluster.toml if it has none.</param>
    /// <exception cref="SecurityFileException">The CA is unusable.</exception>
    public IssuedCertificates IssueForAllNodes(bool enablesTls) => Issue(enablesTls, maker =>
    {
        foreach (NodeConfig node in config.Nodes)
        {
            Record(node.Id, HostsOf(node), maker.MakeNode(config.Name, node.Id, HostsOf(node), days));
        }
    });

    /// <summary>Creates the certificate of one node, which does not have to be in cluster.toml.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="hosts">The node's host names and addresses, or none to use those in cluster.toml.</param>
    /// <exception cref="SetupException">The ID or a host is invalid, or the node's host is unknown.</exception>
    /// <exception cref="SecurityFileException">The CA is unusable.</exception>
    public IssuedCertificates IssueForNode(string id, IReadOnlyList<string> hosts)
    {
        if (IdentityRule.FindProblem(id) is { } problem)
        {
            throw SetupException.InvalidInput($"the node ID \"{id}\" {problem}");
        }

        IReadOnlyList<string> names = hosts.Count > 0 ? hosts : HostsOf(config.FindNode(id) ?? throw SetupException.InvalidInput(
            $"node {id} is not defined in {config.FilePath}; specify its host name or address with --host"));
        return Issue(enablesTls: false, maker => Record(id, names, maker.MakeNode(config.Name, id, names, days)));
    }

    /// <summary>Creates the certificate with which the gateway serves other machines.</summary>
    /// <param name="hosts">The host names and addresses that browsers use.</param>
    /// <exception cref="SecurityFileException">The CA is unusable.</exception>
    public IssuedCertificates IssueForGateway(IReadOnlyList<string> hosts) =>
        Issue(enablesTls: false, maker => Record("gateway", hosts, maker.MakeServer("gateway", hosts, days)));

    /// <summary>The names under which a node is reached; Kafka clients may use a second one.</summary>
    internal static string[] HostsOf(NodeConfig node) =>
        node.KafkaAddress is { } kafka && kafka.Host != node.Host ? [node.Host, kafka.Host] : [node.Host];

    /// <summary>Opens the cluster's CA without ever creating one, which the nodes would not trust.</summary>
    /// <exception cref="SetupException">The cluster does not use TLS, or the CA key is not here.</exception>
    internal static CertificateMaker OpenAuthority(ClusterConfig config) => AuthorityFiles.HasKey(config)
        ? CertificateMaker.Open(AuthorityFiles.FolderOf(config), config.Name)
        : throw SetupException.InvalidInput(config.Tls is null
            ? $"{config.FilePath} has no [tls] table; enable TLS with `wiber cert --write` first"
            : $"the CA key {AuthorityFiles.KeyOf(config)} is missing; run the command in the directory where the cluster was set up");

    private IssuedCertificates Issue(bool enablesTls, Action<CertificateMaker> issue)
    {
        _created.Clear();
        _kept.Clear();
        using CertificateMaker maker = CertificateMaker.Open(AuthorityFiles.FolderOf(config), config.Name);
        if (maker.IsNew)
        {
            _created.AddRange([maker.AuthorityPath, maker.AuthorityKeyPath]);
            tell($"created the CA certificate {maker.AuthorityPath}");
            tell($"created the CA key {maker.AuthorityKeyPath}; do not store it on the nodes");
        }

        issue(maker);
        bool isChanged = enablesTls && config.Tls is null;
        if (isChanged)
        {
            ClusterConfigEditor.AddTls(config.FilePath, AuthorityFiles.DefaultPath);
            tell($"added [tls] to {config.FilePath}; restart all nodes together, because nodes with and without TLS cannot connect");
        }
        else if (config.Tls is null)
        {
            tell($"""

                add the following to {config.FilePath} (or run `wiber cert --write`), then restart all nodes together:

                [tls]
                ca = "{AuthorityFiles.DefaultPath}"
                """);
        }

        return new IssuedCertificates(maker.AuthorityPath, [.. _created], [.. _kept], isChanged);
    }

    private void Record(string name, IReadOnlyList<string> hosts, (string Certificate, string Key)? files)
    {
        if (files is not var (certificate, key))
        {
            _kept.Add(name);
            tell($"kept the existing certificate of {name}");
            return;
        }

        _created.AddRange([certificate, key]);
        tell(string.Create(
            CultureInfo.InvariantCulture,
            $"created {certificate} and {key} for {name} at {string.Join(", ", hosts)}, valid for {days} days"));
    }
}

/// <summary>Represents the result of creating certificates.</summary>
/// <param name="Authority">The path of the CA certificate.</param>
/// <param name="Created">The paths of the new files.</param>
/// <param name="Kept">The names that already had a certificate.</param>
/// <param name="EnabledTls">True if the <c>[tls]</c> table was added to cluster.toml.</param>
public sealed record IssuedCertificates(string Authority, IReadOnlyList<string> Created, IReadOnlyList<string> Kept, bool EnabledTls);
