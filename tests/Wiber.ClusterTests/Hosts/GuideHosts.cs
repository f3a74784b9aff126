using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Reflection;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;
using Wiber.Protocol.Security;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests.Hosts;

/// <summary>
/// The machines of the production guide, each with its own network namespace and home directory. Their PATH has wiber and pwsh, and
/// scripts in place of ssh and scp.
/// </summary>
internal sealed class GuideHosts : IAsyncDisposable
{
    public const string Admin = "admin";

    private static readonly string[] Servers = ["a.example.org", "b.example.org", "c.example.org", "d.example.org", "e.example.org"];

    private readonly NodeNetwork _network = NodeNetwork.Create(Servers.Length);
    private readonly string _root = Directory.CreateTempSubdirectory("wiber-guide-").FullName;
    private readonly Dictionary<string, IPAddress> _addresses = [];

    private static string UserModules => Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
        "powershell/Modules");

    public GuideHosts()
    {
        Directory.CreateDirectory($"{_root}/bin");
        Directory.CreateDirectory($"{_root}/modules");
        Directory.CreateSymbolicLink($"{_root}/modules/Wiber", PlaceOf("Module"));
        ShellScript.Write($"{_root}/bin/wiber", $"exec '{ProgramRun.Locate("Wiber.Tui", "wiber")}' \"$@\"");
        ShellScript.Write(
            $"{_root}/bin/pwsh",
            Environment.GetEnvironmentVariable("WIBER_PWSH") is { Length: > 0 } pwsh
                ? $"exec '{pwsh}' \"$@\""
                : $"exec dotnet '{PlaceOf("PowerShell")}' \"$@\"");
        ShellScript.Write($"{_root}/bin/ssh", $"host=$1; shift; exec '{_root}'/\"$host.run\" \"$@\" </dev/null");
        ShellScript.Write(
            $"{_root}/bin/scp",
            $"for to; do :; done; while [ $# -gt 1 ]; do cp \"$1\" '{_root}'/\"${{to%:}}/\" || exit; shift; done");
        AddHost(Admin, NodeNetwork.ClientHost);
        foreach ((int index, string name) in Servers.Index())
        {
            AddHost(name, $"n{index + 1}");
            _network.Names.Set(name, _addresses[name]);
        }
    }

    /// <summary>The configuration in the admin directory, as it is now.</summary>
    public ClusterConfig Config => ClusterConfig.Load(PathOn(Admin, ClusterConfig.DefaultFileName));

    /// <summary>A program that runs its arguments as a command on a host.</summary>
    public string RunnerOf(string host) => $"{_root}/{host}.run";

    public string PathOn(string host, string file) => $"{_root}/{host}/{file}";

    /// <summary>The process of a node, as its own host sees it.</summary>
    public NodeProcess ProcessOf(NodeConfig node)
    {
        ClusterConfig config = ClusterConfig.Load(PathOn(node.Host, ClusterConfig.DefaultFileName));
        return new NodeProcess(config, config.FindNode(node.Id)!);
    }

    public string WriteScript(string code)
    {
        string path = $"{_root}/{Guid.NewGuid():N}.ps1";
        File.WriteAllText(path, code);
        return path;
    }

    /// <summary>Sends a GET request to one node, on a new connection, with a token from a file in the admin directory.</summary>
    public async Task<HttpResponseMessage> GetAsync(NodeConfig node, string path, string tokenFile)
    {
        using var http = new HttpClient(new SocketsHttpHandler
        {
            SslOptions = TrustedAuthority.Load(Config.Tls!.Authority).CreateClientOptions(),
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectCallback = async (_, cancellationToken) =>
            {
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
                try
                {
                    await socket.ConnectAsync(_addresses[node.Host], node.Port, cancellationToken);
                    return new NetworkStream(socket, ownsSocket: true);
                }
                catch
                {
                    socket.Dispose();
                    throw;
                }
            },
        });
        string token = (await File.ReadAllTextAsync(PathOn(Admin, tokenFile))).Trim();
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        return await http.GetAsync(new Uri(node.ClientUri, path));
    }

    /// <summary>The end of every node's log, for failure messages.</summary>
    public string ReadLogs() => string.Join(
        '\n',
        from node in FindInstalled()
        let log = NodeFiles.ConsoleLog(node.Node.DataDirectory)
        where File.Exists(log)
        from line in File.ReadLines(log).TakeLast(25).Prepend(log)
        select line);

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(FindInstalled().Select(process => process.KillAsync()));
        _network.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    /// <summary>A path that the project file provides.</summary>
    public static string PlaceOf(string key) =>
        typeof(GuideHosts).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(each => each.Key == key).Value!;

    private IEnumerable<NodeProcess> FindInstalled() =>
        from host in Servers
        let path = PathOn(host, ClusterConfig.DefaultFileName)
        where File.Exists(path)
        let config = ClusterConfig.Load(path)
        from node in config.Nodes
        where node.Host == host
        select new NodeProcess(config, node);

    private void AddHost(string name, string networkHost)
    {
        _addresses[name] = _network.AddressOf(networkHost);
        Directory.CreateDirectory($"{_root}/{name}");
        RaftOptions raft = TestTiming.Default.Raft;
        ShellScript.Write(RunnerOf(name), $"""
            export PATH='{_root}/bin':"$PATH" WIBER_NODE='{NodeExecutable.Locate()}'
            # PowerShell puts its own folders first unless they are listed, and would then load an installed Wiber.
            export PSModulePath='{_root}/modules':'{UserModules}':/usr/local/share/powershell/Modules
            export POWERSHELL_TELEMETRY_OPTOUT=1 POWERSHELL_UPDATECHECK=Off
            export WIBER_RAFT__ELECTION_TIMEOUT_MS='[{raft.ElectionTimeoutMsMin}, {raft.ElectionTimeoutMsMax}]'
            cd '{_root}/{name}' && exec '{_network.ProgramOn(networkHost, "env")}' "$@"
            """);
    }
}
