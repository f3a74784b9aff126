using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;

namespace Wiber.Client.Services;

/// <summary>Runs the nodes of one cluster as system services, which start with the machine and restart after a failure.</summary>
public abstract class ServiceManager
{
    private const string Prefix = "wiber@";

    private protected ServiceManager(ClusterConfig config) => Config = config;

    /// <summary>Where a system service has its cluster.toml, unless the user specifies another place.</summary>
    internal static string SystemConfigPath => Path.Combine(
        OperatingSystem.IsWindows()
            ? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData), "Wiber")
            : "/etc/wiber",
        ClusterConfig.DefaultFileName);

    /// <summary>The data directory for a first installation: the configured one, if services can use it.</summary>
    internal virtual string DataDirectory => Config.DataDirectory;

    private protected ClusterConfig Config { get; }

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
    public IReadOnlyList<NodeConfig> FindLocalNodes() => Config.Nodes.Where(LocalCluster.IsLocal).ToArray() is { Length: > 0 } nodes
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

    /// <exception cref="SetupException">The caller lacks the privileges, or the service could not reach its files.</exception>
    internal virtual void RequireInstallable(NodeConfig node)
    {
        if (Config.VariableNames is [var variable, ..])
        {
            throw SetupException.InvalidInput(
                $"a service does not inherit {variable}; move the setting to {Config.FilePath}, and unset the variable");
        }
    }

    /// <summary>Sets the owners and modes of the files that a bundle installed, where <see cref="InstallAsync"/> does not.</summary>
    internal virtual Task AssignBundleFilesAsync(NodeConfig node, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Returns the command line of an installed service, or null if there is no service of that name.</summary>
    private protected abstract string? FindCommandLine(string service);

    /// <summary>Returns the ways in which this or an earlier release writes a word of a command line.</summary>
    private protected abstract IEnumerable<string> SpellingsOf(string word);

    private protected static string DescribeCopy(string folder) => $"the service runs a copy of {NodeExecutable.Locate()} in {folder}";

    /// <summary>The part of the service name after the @. Node IDs are unique only within a cluster.</summary>
    private protected string InstanceOf(NodeConfig node)
    {
        ArgumentNullException.ThrowIfNull(node);
        string path = OperatingSystem.IsWindows() ? Config.FilePath.ToUpperInvariant() : Config.FilePath;
        string qualified = $"{node.Id}-{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(path)), 0, 4).ToLowerInvariant()}";
        return FindCommandLine(Prefix + qualified) is null && (FindCommandLine(Prefix + node.Id) is not { } command || IsOwn(command))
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
    private bool IsOwn(string command) => SpellingsOf(Config.FilePath).Select(word => $" --config {word} ")
        .Concat(SpellingsOf(Config.DataDirectory).Select(word => $" --data-root {word} "))
        .Any(option => $"{command} ".Contains(
            option, OperatingSystem.IsWindows() ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal));
}
