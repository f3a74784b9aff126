using System.Diagnostics;
using Wiber.Protocol.Configuration;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Configuration;

/// <summary>
/// Represents the contents of a cluster.toml. An instance returned by <see cref="Load"/> is complete and validated; an instance
/// created in code is validated when it is written.
/// </summary>
public sealed class ClusterConfig
{
    /// <summary>The default name of the configuration file.</summary>
    public const string DefaultFileName = "cluster.toml";

    /// <summary>The maximum number of nodes in a configuration file.</summary>
    public const int NodesMax = 9;

    /// <summary>The environment variable that specifies the configuration file if no path is given.</summary>
    public const string PathVariable = "WIBER_CONFIG";

    /// <summary>The name of every ephemeral cluster.</summary>
    internal const string EphemeralName = "ephemeral";

    /// <summary>The <see cref="Id"/> of an installed bundle: its node joins the cluster that lists it, and creates none.</summary>
    internal const string AnyId = "any";

    private readonly TlsOptions? _tls;
    private readonly SecurityOptions _security = new();

    /// <summary>Initializes a new instance of the cluster configuration.</summary>
    /// <param name="name">The cluster name, which follows the same rules as a node ID.</param>
    /// <param name="filePath">The path of the configuration file, which does not have to exist yet.</param>
    /// <param name="dataDirectory">The root data directory of all nodes, absolute or relative to the file.</param>
    /// <param name="raft">The Raft timing options.</param>
    /// <param name="nodes">The nodes. The constructor assigns their data directories.</param>
    public ClusterConfig(string name, string filePath, string dataDirectory, RaftOptions raft, IEnumerable<NodeConfig> nodes)
    {
        Name = name;
        FilePath = Path.GetFullPath(filePath);
        DataDirectory = Path.GetFullPath(dataDirectory, Folder);
        Raft = raft;
        Nodes = nodes.Select(node => node with
        {
            DataDirectory = Path.Combine(DataDirectory, node.Id),
            Certificate = ToAbsolute(node.Certificate),
            Key = ToAbsolute(node.Key),
        }).ToArray();
    }

    /// <summary>Gets the cluster name.</summary>
    public string Name { get; }

    /// <summary>Gets the absolute path of the configuration file, or the <see cref="Addresses"/> as text.</summary>
    public string FilePath { get; internal init; }

    /// <summary>
    /// Gets the addresses from which the cluster was discovered, or null if it is defined by a file.
    /// </summary>
    public IReadOnlyList<Uri>? Addresses { get; internal init; }

    /// <summary>The id of the cluster's history, or <see cref="AnyId"/>; null if the file records no cluster.</summary>
    internal string? Id { get; init; }

    /// <summary>The only cluster that clients accept, as nodes name it in their headers; null if the file does not restrict them.</summary>
    internal string? RequiredCluster => Id is null or AnyId ? null : $"{Uri.EscapeDataString(Name)}/{Id}";

    /// <summary>Whether every start requests a cluster. A developer's cluster has only loopback addresses, so no other host can have it.</summary>
    internal bool BootstrapsOnStart => Id is null && Nodes.All(node => node.ClientUri.IsLoopback);

    /// <summary>The cluster that responded at <see cref="Addresses"/>, if it identified itself.</summary>
    internal ClusterView? View { get; init; }

    /// <summary>
    /// Gets the absolute path of the root data directory. Each node uses a subdirectory named after its ID, such as <c>n1</c>.
    /// </summary>
    public string DataDirectory { get; }

    /// <summary>Gets the election and heartbeat timing.</summary>
    public RaftOptions Raft { get; }

    /// <summary>Gets the log storage options.</summary>
    public LogOptions Log { get; init; } = new();

    /// <summary>Gets the clock synchronization options.</summary>
    public ClockOptions Clock { get; init; } = new();

    /// <summary>Gets the options for automatically created topics.</summary>
    public TopicOptions Topics { get; init; } = new();

    /// <summary>Gets the resource limits.</summary>
    public LimitOptions Limits { get; init; } = new();

    /// <summary>Gets the options for the compatibility APIs.</summary>
    public CompatibilityOptions Compatibility { get; init; } = new();

    /// <summary>Gets the TLS options, or null if TLS is disabled.</summary>
    public TlsOptions? Tls
    {
        get => _tls;
        init
        {
            _tls = value?.Below(Folder);
            Nodes = Nodes.Select(node => node with
            {
                UsesTls = value is not null,
                CertificateFile = value is null ? null : CertificateFilesOf(node).Certificate,
            }).ToArray();
        }
    }

    /// <summary>Gets the access control options.</summary>
    public SecurityOptions Security
    {
        get => _security;
        init => _security = value.Below(Folder);
    }

    /// <summary>Gets the nodes in file order.</summary>
    public IReadOnlyList<NodeConfig> Nodes { get; private init; }

    /// <summary>Gets the names of the environment variables that this configuration was loaded with.</summary>
    public IReadOnlyList<string> VariableNames => [.. Variables.Select(each => each.Name)];

    internal IReadOnlyList<SettingVariable> Variables { get; init; } = [];

    private string Folder => Path.GetDirectoryName(FilePath) ?? FilePath;

    /// <summary>Reads and validates a configuration file.</summary>
    /// <param name="path">The path of the file. Error messages show it as given.</param>
    /// <exception cref="ClusterConfigException">The file cannot be read or is invalid.</exception>
    public static ClusterConfig Load(string path) => ClusterConfigReader.Load(path, []);

    /// <summary>
    /// Reads and validates a configuration file together with the environment variables <c>WIBER_TABLE__KEY</c> and
    /// <c>WIBER_NODE__ID__KEY</c>, which take precedence. If they define a cluster, <c>cluster.toml</c> in the current directory
    /// does
    /// not have to exist. They never apply to an ephemeral cluster.
    /// </summary>
    /// <param name="path">The path of the file. Error messages show it as given.</param>
    /// <exception cref="ClusterConfigException">The file cannot be read, or the settings are invalid.</exception>
    public static ClusterConfig LoadWithEnvironment(string path) => LoadWith(path, SettingVariable.OfThisProcess());

    /// <summary>
    /// Locates the configuration file: the specified path, otherwise the path in WIBER_CONFIG, otherwise <c>cluster.toml</c> in
    /// the current directory.
    /// </summary>
    /// <param name="explicitPath">The path that the user specified, or null.</param>
    /// <returns>The path, as it was specified.</returns>
    /// <exception cref="ClusterConfigException">The file does not exist, and environment variables do not replace it.</exception>
    public static string Locate(string? explicitPath = null) =>
        ClusterConfigLocator.Locate(explicitPath, Environment.GetEnvironmentVariable(PathVariable));

    /// <summary>Reads the file again, with the same environment variables as this configuration.</summary>
    /// <exception cref="ClusterConfigException">The file cannot be read or is invalid.</exception>
    public ClusterConfig Reload() => ClusterConfigReader.Load(FilePath, Variables);

    /// <summary>Returns a copy of this configuration with a different data directory.</summary>
    /// <param name="dataDirectory">The directory, absolute or relative to the current directory.</param>
    public ClusterConfig WithDataDirectory(string dataDirectory) => Copy(Path.GetFullPath(dataDirectory), Id);

    /// <summary>Returns the node with the specified ID, or null if there is none.</summary>
    public NodeConfig? FindNode(string id) => Nodes.FirstOrDefault(node => node.Id == id);

    /// <summary>Returns the paths of a node's PEM files: the certificate, including intermediates, and the private key.</summary>
    /// <exception cref="InvalidOperationException">The cluster does not use TLS.</exception>
    public (string Certificate, string Key) CertificateFilesOf(NodeConfig node)
    {
        ArgumentNullException.ThrowIfNull(node);
        TlsOptions tls = Tls ?? throw new InvalidOperationException(
            "the cluster has no certificates because its configuration has no [tls] table; run `wiber cert --write` to add one");
        (string certificate, string key) = tls.FilesOf(node.Id);
        return (node.Certificate ?? certificate, node.Key ?? key);
    }

    /// <summary>For a client that must reach the nodes even if a restore has changed the cluster's id, such as that of a node.</summary>
    internal ClusterConfig WithoutId() => Copy(DataDirectory, id: null);

    internal static ClusterConfig LoadWith(string path, IReadOnlyList<SettingVariable> variables) =>
        ClusterConfigReader.Load(path, variables.Count > 0 && IsEphemeral(path) ? [] : variables);

    /// <summary>
    /// Gives a node process the variables of this configuration, and no others: those are meant for another cluster.
    /// </summary>
    internal void PassVariablesTo(ProcessStartInfo start)
    {
        foreach (SettingVariable inherited in SettingVariable.Select(start.Environment))
        {
            start.Environment.Remove(inherited.Name);
        }

        foreach (SettingVariable own in Variables)
        {
            start.Environment[own.Name] = own.Value;
        }
    }

    private static bool IsEphemeral(string path)
    {
        try
        {
            return Load(path).Name == EphemeralName;
        }
        catch (ClusterConfigException)
        {
            // The variables may complete the file.
            return false;
        }
    }

    private ClusterConfig Copy(string dataDirectory, string? id) => new(Name, FilePath, dataDirectory, Raft, Nodes)
    {
        Id = id,
        Log = Log,
        Clock = Clock,
        Topics = Topics,
        Limits = Limits,
        Compatibility = Compatibility,
        Tls = Tls,
        Security = Security,
        Variables = Variables,
    };

    private string? ToAbsolute(string? path) => path is null ? null : Path.GetFullPath(path, Folder);
}

/// <summary>
/// The exception that is thrown when a cluster.toml is missing or invalid. The message is one line, <c>file:line: key:
/// detail</c>, with the path as the user specified it. Line and key are omitted if they do not apply. <c>[[node]]</c> tables
/// are numbered from 0.
/// </summary>
public sealed class ClusterConfigException : Exception
{
    /// <summary>Initializes a new instance that describes an error in a configuration file.</summary>
    /// <param name="file">The path as the user specified it.</param>
    /// <param name="line">The one-based line number, or null.</param>
    /// <param name="key">The full key, such as <c>node[1].port</c>, or null.</param>
    /// <param name="detail">The problem and its remedy.</param>
    /// <param name="innerException">The exception that caused this one, or null.</param>
    public ClusterConfigException(string file, int? line, string? key, string detail, Exception? innerException = null)
        : base(
            ToOneLine($"{file}:{(line is null ? "" : $"{line}:")} {(key is null ? "" : key + ": ")}{detail}"),
            innerException)
    {
        File = file;
        Line = line;
        Key = key;
        Detail = detail;
    }

    /// <summary>Gets the path of the file as the user specified it.</summary>
    public string File { get; }

    /// <summary>Gets the one-based line number, or null if the error has none.</summary>
    public int? Line { get; }

    /// <summary>Gets the full key, such as <c>node[1].port</c>, or null if the error has none.</summary>
    public string? Key { get; }

    /// <summary>Gets the description of the error, without its location.</summary>
    public string Detail { get; }

    private static string ToOneLine(string text) => string.Concat(text.Select(c => char.IsControl(c) ? $"\\u{(int)c:X4}" : c.ToString()));
}

/// <summary>Finds the configuration file.</summary>
internal static class ClusterConfigLocator
{
    /// <inheritdoc cref="ClusterConfig.Locate"/>
    public static string Locate(string? explicitPath, string? environmentPath)
    {
        (string path, string origin) = (explicitPath, environmentPath) switch
        {
            ({ Length: > 0 }, _) => (explicitPath, ""),
            (_, { Length: > 0 }) => (environmentPath, $" (the path comes from {ClusterConfig.PathVariable})"),
            _ => (
                ClusterConfig.DefaultFileName,
                " in the current directory; create one with `wiber init`, or specify another with --config or "
                    + $"{ClusterConfig.PathVariable}"),
        };
        return File.Exists(path) || IsReplacedBy(path, SettingVariable.OfThisProcess())
            ? path
            : throw new ClusterConfigException(path, null, null, $"file not found{origin}");
    }

    /// <summary>
    /// Only the default file is optional. Any other was specified on purpose, and may hold the security settings.
    /// </summary>
    public static bool IsReplacedBy(string path, IReadOnlyList<SettingVariable> variables) =>
        SettingVariable.DefineCluster(variables)
        && !File.Exists(path)
        && Path.GetFullPath(path) == Path.GetFullPath(ClusterConfig.DefaultFileName);
}
