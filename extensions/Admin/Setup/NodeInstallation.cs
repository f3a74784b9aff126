using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Wiber.Admin.Backups;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Platform;
using Wiber.Platform.Backups;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Client.Setup;

/// <summary>
/// Installs a bundle on this host and starts its node. Installing again replaces the configuration and the certificate, keeps the
/// data, and restarts the node. A bundle that is older than the installed certificate is rejected.
/// </summary>
/// <param name="request">The bundle, and how to install it.</param>
/// <param name="tell">A callback that receives progress messages. It can run on any thread.</param>
internal sealed class NodeInstallation(InstallRequest request, Action<string> tell)
{
    internal Func<ClusterConfig, bool, ServiceManager> OpenServices { get; init; } = ServiceManager.Of;

    internal string SystemConfigPath { get; init; } = ServiceManager.SystemConfigPath;

    /// <summary>Receives the warnings of a restore; null to report them as progress.</summary>
    internal Action<string>? Warn { get; init; }

    /// <summary>Gets the path of the cluster.toml that is written.</summary>
    public string ConfigPath => ToAbsolute(
        SpecifiedPath ?? (request is { AsService: true, ForUser: false } ? SystemConfigPath : ClusterConfig.DefaultFileName));

    private string? SpecifiedPath =>
        request.ConfigPath ?? (Environment.GetEnvironmentVariable(ClusterConfig.PathVariable) is { Length: > 0 } named ? named : null);

    /// <summary>Installs the bundle, and completes when the node listens. The cluster might not have a leader yet.</summary>
    /// <exception cref="SetupException">The bundle does not fit this host or directory, or the service failed.</exception>
    /// <exception cref="BackupException">The backup was not restored, so the previous files were kept, and the node was not started.</exception>
    /// <exception cref="NodeStartException">The node failed to start.</exception>
    public async Task<InstalledNode> RunAsync(CancellationToken cancellationToken = default)
    {
        if (request.BackupPath is null && request.RestoreOptions != new RestoreOptions())
        {
            throw SetupException.InvalidInput("--as, --keep-tokens and --accept-loss require a backup; specify it with --restore");
        }

        HostBundle bundle = HostBundle.Read(request.BundlePath);
        if (OperatingSystem.IsWindows() && Environment.IsPrivilegedProcess
            && ConfigPath.Equals(SystemConfigPath, StringComparison.OrdinalIgnoreCase))
        {
            // Any user can create files under ProgramData, so this precedes the first read.
            WindowsAcl.ReserveForAdministrators(Path.GetDirectoryName(ConfigPath)!);
        }

        ClusterConfig? existing = File.Exists(ConfigPath) ? ClusterConfig.Load(ConfigPath) : null;
        bundle = WithLocalData(bundle, existing);
        ClusterConfig config = bundle.ParseConfig(ConfigPath);
        NodeConfig node = config.FindNode(bundle.Node)!;
        RequireFit(bundle, config, node, existing);
        if (existing is null && SpecifiedPath is null)
        {
            RequireNoOtherInstallation(bundle, config);
        }

        RequireNoOtherNode(config, node);
        _ = NodeExecutable.Locate();
        ServiceManager? services = await FindServicesAsync(config, node, cancellationToken).ConfigureAwait(false);
        services?.RequireInstallable(node);
        var process = new NodeProcess(config, node);
        if (services is null)
        {
            process.RequireStartable();
        }

        // cluster.toml goes last, so an interrupted first installation leaves no configuration without its files.
        (string Path, string Content, bool IsSecret)[] files = [.. bundle.ListFiles(config), (config.FilePath, bundle.Config, false)];
        if (request.BackupPath is { } backup)
        {
            OfflineBackups.RequireNoData(config);
            (string Path, string Content, bool IsSecret)[] replaced =
                [.. files.Where(file => File.Exists(file.Path)).Select(file => (file.Path, File.ReadAllText(file.Path), file.IsSecret))];

            // The restore reads the new files, so a rejection must undo them.
            await WriteFilesAsync(files, node, services, cancellationToken).ConfigureAwait(false);
            try
            {
                await new OfflineBackups(config) { Warn = Warn ?? tell, RestoreOptions = request.RestoreOptions }
                    .RestoreAsync(new BackupFile(backup), cancellationToken).ConfigureAwait(false);
            }
            catch (BackupException)
            {
                await WriteFilesAsync(replaced, node, services, CancellationToken.None).ConfigureAwait(false);
                files.Select(file => file.Path).Except(replaced.Select(file => file.Path)).Reverse().ToList().ForEach(File.Delete);
                throw;
            }

            tell($"restored {backup} into {node.DataDirectory}");
        }
        else
        {
            await WriteFilesAsync(files, node, services, cancellationToken).ConfigureAwait(false);
        }

        tell($"installed {node.Id} of cluster {config.Name} in {Path.GetDirectoryName(config.FilePath)}");
        if (services is null)
        {
            int pid = await process.RestartAsync(cancellationToken).ConfigureAwait(false);
            tell($"{node.Id} started (pid {pid}), with its data in {node.DataDirectory}");
            return new InstalledNode(node.Id, config.FilePath, node.DataDirectory, null, pid);
        }

        if (await services.FindStateAsync(node, cancellationToken).ConfigureAwait(false) is null)
        {
            // A process from an earlier installation would keep the data directory locked.
            await process.StopAsync(cancellationToken).ConfigureAwait(false);
        }

        await services.InstallAsync(node, cancellationToken).ConfigureAwait(false);
        tell($"{node.Id} started as the service {services.NameOf(node)}, with its data in {node.DataDirectory}");
        return new InstalledNode(node.Id, config.FilePath, node.DataDirectory, services.NameOf(node), process.GetState().Pid);
    }

    private static async Task WriteFilesAsync(
        (string Path, string Content, bool IsSecret)[] files, NodeConfig node, ServiceManager? services, CancellationToken cancellationToken)
    {
        foreach ((string path, string content, bool isSecret) in files)
        {
            DaemonFiles.CreateFolder(Path.GetDirectoryName(path)!);
            DurableFile.Overwrite(path, Encoding.UTF8.GetBytes(content), isSecret);
        }

        if (services is not null)
        {
            // An installed service cannot read the files until then.
            await services.AssignBundleFilesAsync(node, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>A cluster that is changing its CA lists the old and the new one, so one common CA is enough.</summary>
    private static bool SharesAuthority(HostBundle bundle, ClusterConfig existing) => existing.Tls is { } tls
        && (!File.Exists(tls.Authority) || TrustedAuthority.Load(tls.Authority).SharesCertificateWith(bundle.Authority));

    /// <summary>A cluster that is enabling TLS has no CA yet, so its nodes identify it.</summary>
    private static bool IsSameCluster(HostBundle bundle, ClusterConfig config, ClusterConfig existing) =>
        existing.Name == config.Name && (existing.Tls is null
            ? existing.Nodes.All(old => config.FindNode(old.Id) is { } node && (node.Host, node.Port) == (old.Host, old.Port))
            : SharesAuthority(bundle, existing));

    /// <summary>Every bundle has a new key, so another certificate for the bundle's key is a renewal of it.</summary>
    private static bool IsSuperseded(X509Certificate2 bundled, string installedPath)
    {
        try
        {
            using X509Certificate2 installed = X509Certificate2.CreateFromPem(File.ReadAllText(installedPath));
            return installed.GetPublicKey().AsSpan().SequenceEqual(bundled.GetPublicKey())
                ? installed.Thumbprint != bundled.Thumbprint
                : installed.NotBefore.ToUniversalTime() > bundled.NotBefore.ToUniversalTime();
        }
        catch (Exception error) when (error is FileNotFoundException or DirectoryNotFoundException or CryptographicException)
        {
            // A bundle repairs a missing or corrupt certificate.
            return false;
        }
    }

    /// <summary>An earlier installation keeps its data directory, and a system service has a fixed one.</summary>
    private HostBundle WithLocalData(HostBundle bundle, ClusterConfig? existing)
    {
        ClusterConfig config = bundle.ParseConfig(ConfigPath);
        string data = existing?.DataDirectory
            ?? (request.AsService ? OpenServices(config, request.ForUser).DataDirectory : config.DataDirectory);
        return data == config.DataDirectory
            ? bundle
            : bundle with { Config = ClusterConfigEditor.WithDataDirectory(bundle.Config, ConfigPath, data) };
    }

    private void RequireFit(HostBundle bundle, ClusterConfig config, NodeConfig node, ClusterConfig? existing)
    {
        _ = bundle.ListFiles(config);
        try
        {
            using X509Certificate2 certificate = X509Certificate2.CreateFromPem(bundle.Certificate, bundle.Key);
            if (certificate.NotAfter < DateTime.Now)
            {
                throw SetupException.InvalidInput(
                    $"the certificate in {request.BundlePath} has expired; write a new bundle with `wiber bundle {node.Id}`");
            }

            if (existing is not null && !IsSameCluster(bundle, config, existing))
            {
                throw SetupException.InvalidInput(
                    $"{ConfigPath} belongs to another cluster, with another name, CA or nodes; specify another file with --config");
            }

            string installed = config.CertificateFilesOf(node).Certificate;
            if (IsSuperseded(certificate, installed))
            {
                throw SetupException.InvalidInput(
                    $"{request.BundlePath} is older than the installed certificate {installed}, and would undo its renewal; "
                    + $"write a new bundle with `wiber bundle {node.Id}`");
            }
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            throw SetupException.InvalidInput($"{request.BundlePath} is corrupt: {error.Message}", error);
        }

        if (AuthorityFiles.HasKey(config))
        {
            throw SetupException.InvalidInput(
                $"{Path.GetDirectoryName(ConfigPath)} contains the CA key, which a node must not have; install in another directory");
        }

        // Behind NAT, only the listen address is local.
        if (node.Listen is null && !LocalCluster.IsLocal(node))
        {
            throw SetupException.InvalidInput(
                $"{request.BundlePath} is for {node.Host}, which does not resolve to an address of this machine; install it on that "
                + "host, or, behind NAT, set the node's listen address in cluster.toml and write a new bundle");
        }

        if (request.BackupPath is not null && node.Id != config.Nodes[0].Id)
        {
            throw SetupException.InvalidInput(
                $"only the first node, {config.Nodes[0].Id}, restores a backup; {node.Id} copies the data from it");
        }
    }

    /// <summary>The default path depends on the request. At the other one, the node would start again with an empty data directory.</summary>
    private void RequireNoOtherInstallation(HostBundle bundle, ClusterConfig config)
    {
        foreach (string path in ((string[])[SystemConfigPath, ToAbsolute(ClusterConfig.DefaultFileName)]).Where(File.Exists))
        {
            ClusterConfig other = ClusterConfig.Load(path);
            if (other.Name == config.Name && SharesAuthority(bundle, other) && !AuthorityFiles.HasKey(other)
                && other.FindNode(bundle.Node) is { } node && File.Exists(other.CertificateFilesOf(node).Certificate))
            {
                throw SetupException.InvalidInput(
                    $"{node.Id} is already installed with {path}; to update it, add --config \"{path}\". To relocate it, stop it, "
                    + $"move that file to {ConfigPath}, move {other.DataDirectory}, and set data in the file to the new place");
            }
        }
    }

    /// <summary>Rejects a bundle that was copied to the wrong host or directory, before its key is written there.</summary>
    private void RequireNoOtherNode(ClusterConfig config, NodeConfig node)
    {
        if (!LocalCluster.IsInstalledElsewhere(node))
        {
            return;
        }

        if (config.Nodes.FirstOrDefault(other => other.Host != node.Host && File.Exists(config.CertificateFilesOf(other).Key))
            is { } installed)
        {
            throw SetupException.InvalidInput(
                $"{request.BundlePath} is for {node.Id} on {node.Host}, but {Path.GetDirectoryName(ConfigPath)} is the "
                + $"installation of {installed.Id}; install the bundle of {installed.Id}, or specify another file with --config");
        }

        if (LocalCluster.HasListener(node))
        {
            throw SetupException.InvalidInput(
                $"{node.ClientUri.Authority}, the address of {node.Id}, is in use; if {node.Id} is installed in another "
                + "directory, specify its cluster.toml with --config, and otherwise stop the program that uses the port");
        }
    }

    private string ToAbsolute(string path) => Path.GetFullPath(path, request.WorkingDirectory ?? Environment.CurrentDirectory);

    /// <summary>A node that is a service remains one, even if the request does not ask for it.</summary>
    private async Task<ServiceManager?> FindServicesAsync(ClusterConfig config, NodeConfig node, CancellationToken cancellationToken)
    {
        if (request.AsService)
        {
            return OpenServices(config, request.ForUser);
        }

        bool[] scopes = !File.Exists(ConfigPath) ? []
            : OperatingSystem.IsLinux() ? [false, true]
            : OperatingSystem.IsWindows() ? [false]
            : [];
        foreach (bool isForUser in scopes)
        {
            ServiceManager services = OpenServices(config, isForUser);
            if (await services.FindStateAsync(node, cancellationToken).ConfigureAwait(false) is not null)
            {
                return services;
            }
        }

        return null;
    }
}

/// <summary>Specifies a bundle for <see cref="NodeInstallation"/> to install.</summary>
/// <param name="BundlePath">The path of the bundle.</param>
internal sealed record InstallRequest(string BundlePath)
{
    /// <summary>
    /// Gets the path of the cluster.toml to write. If null, WIBER_CONFIG is used; otherwise a system directory for a system service,
    /// and the working directory for any other node.
    /// </summary>
    public string? ConfigPath { get; init; }

    /// <summary>Gets the base directory of a relative <see cref="ConfigPath"/>, or null for that of the process.</summary>
    public string? WorkingDirectory { get; init; }

    /// <summary>Gets a value indicating whether the node runs as a service.</summary>
    public bool AsService { get; init; }

    /// <summary>Gets a value indicating whether that service is a per-user systemd unit.</summary>
    public bool ForUser { get; init; }

    /// <summary>Gets the path of a backup to restore before the node starts, or null. Only the first node can restore one.</summary>
    public string? BackupPath { get; init; }

    /// <summary>Gets the options for <see cref="BackupPath"/>.</summary>
    internal RestoreOptions RestoreOptions { get; init; } = new();
}

/// <summary>Represents a node that was installed and started.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="Config">The path of its cluster.toml.</param>
/// <param name="DataDirectory">Its data directory.</param>
/// <param name="Service">The name of its service, or null.</param>
/// <param name="Pid">Its process ID, or null if that is unknown.</param>
public sealed record InstalledNode(string Id, string Config, string DataDirectory, string? Service, int? Pid);
