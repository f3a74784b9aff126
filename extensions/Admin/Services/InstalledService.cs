using Wiber.Client.Configuration;
using Wiber.Protocol.Configuration;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Services;

/// <summary>
/// The install record of a service. It is read from the systemd unit or the Windows registry, so it cannot differ from what the
/// service manager runs, and it exists for the services of every release.
/// </summary>
/// <param name="Account">The account that runs the service, or null for that of the service manager.</param>
/// <param name="Command">The program and its arguments.</param>
internal sealed record InstalledService(string? Account, IReadOnlyList<string> Command)
{
    /// <summary>The executable, without the shell or the dotnet host that starts it.</summary>
    public string? Program => Command.TakeWhile(word => !word.StartsWith("--", StringComparison.Ordinal)).LastOrDefault();

    /// <summary>Whether the service is an instance of a manually installed systemd template.</summary>
    public bool IsManual { get; init; }

    public string? ConfigPath => FindOption("--config");

    public string? DataRoot => FindOption("--data-root");

    /// <summary>
    /// Returns the cluster.toml of this machine's nodes, for a command that specifies no cluster. Returns null if there is no
    /// service, or if the environment or the directory defines a cluster.
    /// </summary>
    /// <exception cref="ClusterConfigException">The services belong to several clusters.</exception>
    public static string? FindDefaultConfig(string currentFolder) =>
        Environment.GetEnvironmentVariable(ClusterConfig.PathVariable) is { Length: > 0 }
        || File.Exists(Path.Combine(currentFolder, ClusterConfig.DefaultFileName))
        || SettingVariable.DefineCluster(SettingVariable.OfThisProcess())
            ? null
            : SelectConfig(
                OperatingSystem.IsLinux() ? SystemdPlace.ListAll().SelectMany(place => place.ReadAll(ServiceManager.Prefix))
                : OperatingSystem.IsWindows() ? WindowsServiceRegistry.ReadAll(ServiceManager.Prefix)
                : []);

    /// <exception cref="ClusterConfigException">The services belong to several clusters.</exception>
    public static string? SelectConfig(IEnumerable<InstalledService> services)
    {
        string[] paths = [.. services.Select(service => service.ConfigPath).OfType<string>().Distinct().Where(File.Exists)];
        return paths.Length <= 1
            ? paths.FirstOrDefault()
            : throw new ClusterConfigException(
                ClusterConfig.DefaultFileName,
                null,
                null,
                "file not found in the current directory, and the services of this machine use several; specify one of "
                + string.Join(", ", paths.Order(StringComparer.Ordinal)));
    }

    /// <summary>The service keeps its data directory even if cluster.toml is edited.</summary>
    public string DataDirectoryOf(NodeConfig node) => DataRoot is { } root ? Path.Combine(root, node.Id) : node.DataDirectory;

    /// <summary>Returns the node's process, or null if it is down or the caller cannot read its data directory.</summary>
    public NodePidFile? FindProcess(NodeConfig node) => NodePidFile.FindCurrent(DataDirectoryOf(node));

    private string? FindOption(string name) => Command.SkipWhile(word => word != name).ElementAtOrDefault(1);
}
