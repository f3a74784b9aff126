using Wiber.Admin.Processes;
using Wiber.Testing.Networks;
using YamlDotNet.Core;
using YamlDotNet.Serialization;

namespace Wiber.ClusterTests.Deploy;

/// <summary>
/// Runs the services of compose.yaml without a container engine. A container is a network namespace, a volume is a folder, and
/// the
/// image is the programs of this build with the settings of the Containerfile.
/// </summary>
internal sealed class ComposeProject : IDisposable
{
    private const string SettingPrefix = "ENV WIBER_";

    private readonly NodeNetwork _network;
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-compose-").FullName;
    private readonly List<HostProcess> _processes = [];

    public ComposeProject(NodeNetwork network)
    {
        _network = network;
        var parser = new MergingParser(new Parser(new StringReader(File.ReadAllText(DeployFiles.PathOf("compose.yaml")))));
        object services = new DeserializerBuilder().Build().Deserialize<Dictionary<string, object>>(parser)["services"];
        Services = Map(services).ToDictionary(service => service.Key, service => Map(service.Value));
        foreach (string name in Services.Keys)
        {
            network.Names.Set(name, network.AddressOf(HostOf(name)));
        }

        Directory.CreateDirectory(Path.Combine(_folder, "bin"));
        File.CreateSymbolicLink(Path.Combine(_folder, "bin", "wiber"), ProgramRun.Locate("Wiber.Tui", "wiber"));
        File.CreateSymbolicLink(Path.Combine(_folder, "bin", "wiber-node"), NodeExecutable.Locate());
    }

    public Dictionary<string, Dictionary<string, object>> Services { get; }

    /// <summary>The output of all containers.</summary>
    public string Output => string.Join("\n\n", _processes.Select(process => process.Output));

    public IEnumerable<string> ListOf(string service, string key) =>
        ((List<object>?)Services[service].GetValueOrDefault(key) ?? []).Cast<string>();

    /// <summary>The address at which the test process reaches the container port of a service's first published port.</summary>
    public Uri UrlOf(string service) =>
        new($"http://{_network.AddressOf(HostOf(service))}:{ListOf(service, "ports").First().Split(':')[^1]}");

    public string VolumeFolder(string volume) => Directory.CreateDirectory(Path.Combine(_folder, volume)).FullName;

    /// <summary>Starts the service's own command, or another one in its environment.</summary>
    public HostProcess Start(string service, params string[] command)
    {
        Dictionary<string, string> mounts = ListOf(service, "volumes").Select(volume => volume.Split(':'))
            .ToDictionary(parts => parts[1], parts => VolumeFolder(parts[0]));
        mounts.TryAdd("/var/lib/wiber", VolumeFolder($"anonymous-{service}"));
        string[] image = File.ReadAllLines(DeployFiles.PathOf("Containerfile"));
        Dictionary<string, string> variables = image.Where(line => line.StartsWith(SettingPrefix, StringComparison.Ordinal))
            .Distinct().Select(line => line.Split(' ', '=')).ToDictionary(parts => parts[1], parts => Mount(parts[2]));
        foreach ((string name, object value) in Map(Services[service]["environment"]))
        {
            variables[name] = Mount((string)value);
        }

        variables["PATH"] = $"{Path.Combine(_folder, "bin")}:{Environment.GetEnvironmentVariable("PATH")}";
        string folder = Mount(image.Last(line => line.StartsWith("WORKDIR ", StringComparison.Ordinal)).Split(' ')[1]);
        IEnumerable<string> own = ListOf(service, "command").Select(word => word.Replace("$$", "$", StringComparison.Ordinal));
        _processes.Add(new HostProcess(_network, HostOf(service), folder, command.Length > 0 ? command : own, variables));
        return _processes[^1];

        string Mount(string path) =>
            mounts.Aggregate(path, (text, mount) => text.Replace(mount.Key, mount.Value, StringComparison.Ordinal));
    }

    public void Dispose()
    {
        _processes.ForEach(process => process.Dispose());
        Directory.Delete(_folder, recursive: true);
    }

    private static Dictionary<string, object> Map(object node) =>
        ((Dictionary<object, object>)node).ToDictionary(entry => (string)entry.Key, entry => entry.Value);

    private static string HostOf(string service) => service is ['n', >= '1' and <= '9'] ? service : NodeNetwork.ClientHost;
}
