using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Wiber.Admin.Processes;
using Wiber.Admin.Setup;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Client.Processes;
using Wiber.Client.Security;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;
using Wiber.Protocol.Security;

namespace Wiber.Admin.Diagnostics;

/// <summary>Runs health checks on this machine, and on the ports, directories, certificates and exit reasons of its nodes.</summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="client">A client of the cluster, to recognize nodes that run from another directory.</param>
/// <param name="advice">The commands to suggest as remedies.</param>
internal sealed class HostCheck(ClusterConfig config, WiberClient client, IClusterAdvice advice)
{
    private const string ReplaceAuthority = "Replace the CA; see docs/guides/security.md.";

    /// <summary>Runs all checks. To measure the disks, it writes small temporary files to the data directories.</summary>
    public async Task<IReadOnlyList<ClusterFinding>> RunAsync(CancellationToken cancellationToken = default)
    {
        List<ClusterFinding> findings = [ClusterFinding.Ok("Config", config.Name, $"{config.FilePath} defines {config.Nodes.Count} nodes")];
        var own = new List<NodeConfig>();
        foreach (NodeConfig node in config.Nodes.Where(LocalCluster.IsLocal))
        {
            if (await RunsFromAnotherFolderAsync(node, cancellationToken).ConfigureAwait(false))
            {
                findings.Add(ClusterFinding.Ok("Ports", node.Id, "in use by the node, which runs from another directory"));
            }
            else
            {
                own.Add(node);
            }
        }

        findings.AddRange(new MachineCheck(config, own, advice).Run());
        if (config.Tls is { } tls)
        {
            findings.AddRange(FindFirstExpiringIssuer(tls.Authority, own) is { } issuer
                ? [CertificateExpiry.Check(config.Name, $"the CA certificate {issuer.Subject}", issuer.ExpiresAt, ReplaceAuthority)]
                : CheckCertificateFile(tls.Authority, config.Name, "the CA certificate", ReplaceAuthority));
        }

        foreach (NodeConfig node in own)
        {
            findings.AddRange(new PlaceCheck(config, node, advice).Run());
            if (new NodeProcess(config, node).GetState().State != NodeRunState.Down)
            {
                // A running node reports its health, and the certificate that it uses.
                continue;
            }

            findings.Add(CheckExit(node));
            if (config.Tls is not null)
            {
                findings.AddRange(CheckCertificateFile(
                    config.CertificateFilesOf(node).Certificate, node.Id, "the certificate", advice.RenewCertificates));
            }
        }

        return findings;
    }

    private static ClusterFinding[] CheckCertificateFile(string path, string target, string name, string action)
    {
        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPemFile(path);
            return certificates.Count == 0
                ? [ClusterFinding.Error("Certificate", target, $"{path} contains no certificate", null)]
                : [CertificateExpiry.Check(target, name, certificates[0].NotAfter.ToUniversalTime(), action)];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return [ClusterFinding.Warning("Certificate", target, $"cannot read {name}: {error.Message}", null)];
        }
    }

    private ClusterFinding CheckExit(NodeConfig node)
    {
        const string Check = "Log";
        string remedy = $"Run {advice.ShowLog(node.Id)}. For corrupt files, see docs/guides/recovery.md.";
        return ExitReason.TryRead(node.DataDirectory) switch
        {
            { IsFailure: true } failure => ClusterFinding.Error(Check, node.Id, $"the node has failed: {failure.Message}", remedy),
            { } stop => ClusterFinding.Ok(Check, node.Id, $"the node was stopped ({stop.Message})"),
            null when ExitReason.WasKilled(node.DataDirectory) =>
                ClusterFinding.Warning(Check, node.Id, $"the node is down; {ExitReason.Killed}", remedy),
            null => ClusterFinding.Ok(Check, node.Id, "the node has never been started, or has recorded no exit reason"),
        };
    }

    /// <summary>Follows the chains of the local nodes, because the CA file may also contain certificates that none of them uses.</summary>
    private (string Subject, DateTimeOffset ExpiresAt)? FindFirstExpiringIssuer(string authorityPath, List<NodeConfig> nodes)
    {
        try
        {
            TrustedAuthority authority = TrustedAuthority.Load(authorityPath);
            return nodes.Select(node => config.CertificateFilesOf(node).Certificate).Where(File.Exists).Select(path =>
            {
                var chain = new X509Certificate2Collection();
                chain.ImportFromPemFile(path);
                return chain.Count == 0 ? null : authority.FindFirstExpiringIssuer(chain[0], chain.Skip(1));
            }).MinBy(issuer => issuer?.ExpiresAt);
        }
        catch (Exception error) when (error is SecurityFileException or IOException or UnauthorizedAccessException or CryptographicException)
        {
            // The checks of the files report this.
            return null;
        }
    }

    /// <summary>A client directory on a node's machine has the same addresses, but none of the node's files.</summary>
    private async Task<bool> RunsFromAnotherFolderAsync(NodeConfig node, CancellationToken cancellationToken) =>
        !File.Exists(NodeFiles.Identity(node.DataDirectory))
        && PortState.IsTaken(node.Listen ?? node.Host, node.Port)
        && await ClusterSetup.RespondsAsync(client, config, node, cancellationToken).ConfigureAwait(false);
}
