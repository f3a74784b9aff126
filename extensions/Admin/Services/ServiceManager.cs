using System.Net;
using System.Security.Cryptography;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Platform;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Platform.Security.Accounts;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Services;

/// <summary>Runs the nodes of one cluster as system services, which start with the machine and restart after a failure.</summary>
internal abstract class ServiceManager
{
    internal const string Prefix = "wiber@";

    /// <summary>The service manager itself waits indefinitely, for example while a node lacks its address or disk space.</summary>
    private protected static readonly TimeSpan InstallTimeout = TimeSpan.FromMinutes(10);

    private readonly string? _program;

    private protected ServiceManager(ClusterConfig config) => Config = config;

    /// <summary>Where a system service has its cluster.toml, unless the user specifies another place.</summary>
    internal static string SystemConfigPath => Path.Combine(
        OperatingSystem.IsWindows()
            ? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData), "Wiber")
            : "/etc/wiber",
        ClusterConfig.DefaultFileName);

    /// <summary>The data directory for a first installation: the configured one, if services can use it.</summary>
    internal virtual string DataDirectory => Config.DataDirectory;

    internal ClusterConfig Config { get; }

    /// <summary>The node executable that an installation copies.</summary>
    internal string Program
    {
        get => _program ?? NodeExecutable.Locate();
        init => _program = value;
    }

    /// <summary>Distinguishes the clusters of a machine in the names of services.</summary>
    internal string ConfigHash
    {
        get
        {
            string path = OperatingSystem.IsWindows() ? Config.FilePath.ToUpperInvariant() : Config.FilePath;
            return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(path)), 0, 4);
        }
    }

    /// <summary>Why the caller may not change services, with the remedy; null if it may.</summary>
    internal abstract string? MissingPrivileges { get; }

    /// <summary>The folder in which each service keeps its <see cref="MemberMarker"/>.</summary>
    private protected abstract string MarkerFolder { get; }

    /// <summary>Returns the manager for this operating system.</summary>
    /// <param name="config">The cluster configuration.</param>
    /// <param name="isForUser">True for per-user systemd units.</param>
    /// <exception cref="SetupException">The operating system has no such services.</exception>
    public static ServiceManager Of(ClusterConfig config, bool isForUser) =>
        OperatingSystem.IsLinux() ? new SystemdServices(config, isForUser ? SystemdPlace.OfUser() : SystemdPlace.OfSystem())
        : !OperatingSystem.IsWindows() ? throw new SetupException(
            "services are supported only on Linux with systemd and on Windows; on this system, configure your service "
            + "manager to run `wiber-node --id n1 --config FILE`")
        : isForUser ? throw SetupException.InvalidInput("--user is not supported on Windows, which has no per-user services")
        : new WindowsServices(config);

    /// <summary>
    /// Returns the name of a node's service, such as <c>wiber@n1</c>. If another cluster has that name, a hash of the path of
    /// cluster.toml is appended.
    /// </summary>
    public string NameOf(NodeConfig node) => Prefix + InstanceOf(node);

    /// <summary>Returns the nodes that belong to this machine.</summary>
    /// <exception cref="SetupException">There is none.</exception>
    public IReadOnlyList<NodeConfig> FindLocalNodes() => Config.Nodes
        .Where(node => FindRecord(node) is not null || LocalCluster.IsLocal(node)).ToArray() is { Length: > 0 } nodes
        ? nodes
        : throw SetupException.InvalidInput(
            $"no node in {Config.FilePath} has an address of this machine; specify the IDs of the nodes as arguments");

    /// <summary>Returns what <see cref="InstallAsync"/> would write or run.</summary>
    public abstract string Describe(NodeConfig node);

    /// <summary>Creates or updates the service, and starts or restarts it.</summary>
    /// <exception cref="SetupException">The service could not be created or started.</exception>
    public abstract Task InstallAsync(NodeConfig node, CancellationToken cancellationToken);

    /// <summary>Stops and removes the service, and keeps the node's data.</summary>
    /// <returns>False if there was no service.</returns>
    /// <exception cref="SetupException">The service could not be removed.</exception>
    public abstract Task<bool> UninstallAsync(NodeConfig node, CancellationToken cancellationToken);

    /// <summary>Returns the state of the service as the operating system names it, or null if there is no service.</summary>
    public abstract Task<string?> FindStateAsync(NodeConfig node, CancellationToken cancellationToken);

    /// <summary>Returns the manager of a node's service on this machine, or null if the node has none.</summary>
    internal static ServiceManager? Find(ClusterConfig config, NodeConfig node)
    {
        bool[] scopes = config.Addresses is not null ? []
            : OperatingSystem.IsLinux() ? [false, true]
            : OperatingSystem.IsWindows() ? [false]
            : [];
        return scopes.Select(isForUser => Of(config, isForUser)).FirstOrDefault(services => services.FindRecord(node) is not null);
    }

    /// <summary>Like <see cref="Of"/>, but defaults to per-user units if the cluster's services are such units.</summary>
    internal static ServiceManager Choose(ClusterConfig config, bool isForUser) =>
        (isForUser ? null : config.Nodes.Select(node => Find(config, node)).FirstOrDefault(services => services is not null))
        ?? Of(config, isForUser);

    /// <summary>Returns the nodes of this machine; if requested, only those with a service, unless there are none.</summary>
    internal IReadOnlyList<NodeConfig> FindNodes(bool prefersInstalled) =>
        prefersInstalled && Config.Nodes.Where(node => FindRecord(node) is not null).ToArray() is { Length: > 0 } installed
            ? installed
            : FindLocalNodes();

    /// <summary>Returns the install record of a node's service, or null if there is no service.</summary>
    internal InstalledService? FindRecord(NodeConfig node) => Read(NameOf(node));

    /// <summary>Describes a service that has the node's ID but another cluster.toml, such as the one that a bundle installed.</summary>
    internal string? DescribeOtherService(NodeConfig node) => FindRecord(node) is null && Read(Prefix + node.Id)?.ConfigPath is { } path
        ? $"{node.Id} has no service for {Config.FilePath}, but {Prefix}{node.Id} uses {path}; specify that file with --config (-Config)"
        : null;

    /// <summary>Returns a description of the failure if the service has failed, or is waiting to restart after one.</summary>
    internal abstract Task<string?> FindFailureAsync(NodeConfig node, CancellationToken cancellationToken);

    /// <summary>Starts an installed service, and completes when the node listens.</summary>
    /// <exception cref="SetupException">The service did not start.</exception>
    internal async Task StartAsync(NodeConfig node, TimeSpan timeout, CancellationToken cancellationToken)
    {
        RequirePrivileges();
        await AssignDataAsync(node, cancellationToken).ConfigureAwait(false);
        await WaitForStartAsync(node, token => LaunchAsync(node, token), timeout, cancellationToken).ConfigureAwait(false);
    }

    internal MemberMarker MarkerOf(NodeConfig node) =>
        new(MarkerFolder, Path.GetFullPath(FindRecord(node)?.DataDirectoryOf(node) ?? node.DataDirectory));

    /// <exception cref="SetupException">The service did not stop.</exception>
    internal abstract Task StopAsync(NodeConfig node, CancellationToken cancellationToken);

    /// <summary>Gives the service's account the files that root has created in the directory of a stopped node.</summary>
    internal virtual Task AssignDataAsync(NodeConfig node, CancellationToken cancellationToken) => Task.CompletedTask;

    internal abstract IDailyJob OpenJob(string name);

    /// <exception cref="SetupException">The caller lacks the privileges, or the service could not reach its files.</exception>
    internal virtual void RequireInstallable(NodeConfig node)
    {
        RequireNoVariables();
        if (AccountRule.ForClients(Config) is not null)
        {
            throw SetupException.InvalidInput(
                $"cluster {Config.Name} has no tokens, so a service would reject every account but its own and administrators; "
                + $"enable tokens, or {AccountRule.Setting}");
        }

        // The service would wait for the address indefinitely.
        if (IPAddress.TryParse(node.Listen ?? node.Host, out IPAddress? address) && !address.Equals(IPAddress.IPv6Any)
            && PortState.IsTaken(address.ToString(), port: 0))
        {
            throw SetupException.InvalidInput(
                $"{node.Id} listens on {address}, which is not an address of this machine; install it on its host, or set listen");
        }
    }

    internal void RequirePrivileges()
    {
        if (MissingPrivileges is { } problem)
        {
            throw new SetupException(problem);
        }
    }

    internal void RequireNoVariables()
    {
        if (Config.VariableNames is [var variable, ..])
        {
            throw SetupException.InvalidInput(
                $"a service does not inherit {variable}; move the setting to {Config.FilePath}, and unset the variable");
        }
    }

    /// <summary>Sets the owners and modes of the files that a bundle installed, where <see cref="InstallAsync"/> does not.</summary>
    internal virtual Task AssignBundleFilesAsync(NodeConfig node, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Returns the install record, or null if there is no service of that name.</summary>
    private protected abstract InstalledService? Read(string service);

    /// <summary>Has the operating system start the service, and waits for that without a timeout.</summary>
    private protected abstract Task LaunchAsync(NodeConfig node, CancellationToken cancellationToken);

    private protected async Task WaitForStartAsync(
        NodeConfig node, Func<CancellationToken, Task> start, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        try
        {
            await start(deadline.Token).WaitAsync(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SetupException(
                $"{NameOf(node)} is still starting after {timeout.TotalSeconds:0} s; see {NodeFiles.ConsoleLog(node.DataDirectory)}");
        }
    }

    /// <summary>A process that a command started, instead of the service manager, would keep the data directory locked.</summary>
    private protected Task StopDetachedAsync(NodeConfig node, CancellationToken cancellationToken) =>
        NodePidFile.FindCurrent(node.DataDirectory)?.IsDetached() == true
            ? new NodeProcess(Config, node).StopProcessAsync(cancellationToken)
            : Task.CompletedTask;

    private protected string DescribeCopy(string folder) => $"the service runs a copy of {Program} in {folder}";

    /// <summary>The part of the service name after the @. Node IDs are unique only within a cluster.</summary>
    private protected string InstanceOf(NodeConfig node)
    {
        string qualified = $"{node.Id}-{ConfigHash}";
        return Read(Prefix + qualified) is null && (Read(Prefix + node.Id) is not { } service || IsOwn(service))
            ? node.Id
            : qualified;
    }

    /// <summary>The arguments that identify a node.</summary>
    private protected string[] ArgumentsOf(NodeConfig node) =>
        ["--id", node.Id, "--config", Config.FilePath, "--data-root", Config.DataDirectory];

    /// <summary>The files that the node reads at startup, other than cluster.toml and its certificate.</summary>
    private protected IEnumerable<string> SecretsOf(NodeConfig node) => new[]
    {
        Config.Tls is null ? null : Config.CertificateFilesOf(node).Key, Config.Security.Tokens, Config.Security.PeerSecret,
    }.OfType<string>();

    /// <summary>Either path is enough, because cluster.toml or the data may have been moved.</summary>
    private bool IsOwn(InstalledService service)
    {
        StringComparer paths = OperatingSystem.IsWindows() ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        return paths.Equals(service.ConfigPath, Config.FilePath) || paths.Equals(service.DataRoot, Config.DataDirectory);
    }
}
