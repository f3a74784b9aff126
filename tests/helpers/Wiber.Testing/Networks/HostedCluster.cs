using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Protocol.Api;
using Wiber.Protocol.Processes;

namespace Wiber.Testing.Networks;

/// <summary>
/// Three nodes as they run in production: each on a host of a <see cref="NodeNetwork"/>, under a DNS name, with TLS, tokens and
/// the <see cref="TestTiming"/>. Only programs on those hosts can resolve the names, so clients are processes on
/// <see cref="NodeNetwork.ClientHost"/>. For an in-process client, use <see cref="NodeNetwork.Surroundings"/> instead.
/// </summary>
public sealed class HostedCluster : IAsyncDisposable
{
    private const int Nodes = 3;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);

    private readonly ClusterFolders _folders = new(Directory.CreateTempSubdirectory("wiber-hosts-").FullName, TestProfile.Production);
    private readonly Dictionary<string, NodeProcess> _processes;
    private readonly HttpClient _http;

    /// <summary>Writes the files of each host. No node runs yet.</summary>
    /// <param name="network">A network of three nodes; it must outlive the cluster.</param>
    public HostedCluster(NodeNetwork network)
    {
        Network = network;
        TestSecurity security = TestSecurity.OfNetwork();
        IEnumerable<NodeConfig> nodes = network.Surroundings.Addresses!.Select(node => node with { Host = NodeNetwork.NameOf(node.Id) });
        new ClusterConfig("test", _folders.OriginalFile, "data", TestTiming.Default.Raft, nodes)
        {
            Tls = security.Tls,
            Security = security.Options,
        }.Save();
        security.WriteFiles(ClusterConfig.Load(_folders.OriginalFile));
        _folders.Distribute();
        _folders.WriteClientToken(security.AdminToken);
        _processes = _folders.LoadForClient().Nodes.ToDictionary(node => node.Id, node => CreateProcess(node.Id));
        _http = network.CreateHttpClient(_folders.LoadForClient().Tls!.Authority, security.AdminToken!);
    }

    public NodeNetwork Network { get; }

    public IEnumerable<string> NodeIds => _processes.Keys;

    /// <summary>The options that point the CLI on the client's host at this cluster, with the admin token.</summary>
    public string[] CliOptions => ["--config", _folders.LoadForClient().FilePath, "--token-file", _folders.ClientTokenFile!];

    internal NodeProcess Node(string id) => _processes[id];

    /// <summary>Starts all nodes and waits until they are healthy.</summary>
    /// <returns>The leader.</returns>
    public async Task<string> StartAsync()
    {
        await Task.WhenAll(_processes.Values.Select(process => process.StartAsync()));
        ClusterRequest.Submit(Node(NodeIds.First()).Node);
        return await WaitUntilHealthyAsync();
    }

    /// <summary>Waits until all nodes follow the same leader and report that all their links deliver.</summary>
    /// <returns>The leader.</returns>
    public async Task<string> WaitUntilHealthyAsync()
    {
        NodeStatus?[] statuses = [];
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                statuses = await Task.WhenAll(NodeIds.Select(GetStatusAsync));
                return statuses.All(
                    status => status?.Leader is { } leader && leader == statuses[0]!.Leader && ConnectedPeers(status).Count == Nodes - 1);
            },
            "a leader, and links between all nodes",
            () => Task.FromResult(string.Join("; ", statuses.Select(status => $"{status?.Node} {status?.Role} {status?.Peers}"))));
        return statuses[0]!.Leader!;
    }

    /// <summary>The peers that a status reports as connected.</summary>
    public static IReadOnlyList<string> ConnectedPeers(NodeStatus status) =>
    [
        .. status.Peers!.Value.EnumerateArray()
            .Where(peer => peer.GetProperty("connected").GetBoolean())
            .Select(peer => peer.GetProperty("id").GetString()!),
    ];

    /// <summary>Requests a node's status from the test process; null if the node does not respond.</summary>
    public async Task<NodeStatus?> GetStatusAsync(string id)
    {
        try
        {
            return await _http.GetFromJsonAsync(new Uri(Node(id).Node.ClientUri, "/v1/status"), WiberJsonContext.Default.NodeStatus);
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>The content of a node's log.</summary>
    public string ReadLog(string id)
    {
        string path = NodeFiles.ConsoleLog(Node(id).Node.DataDirectory);
        return File.Exists(path) ? File.ReadAllText(path) : "";
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await Task.WhenAll(_processes.Values.Select(process => process.KillAsync()));
        _folders.Delete();
    }

    private NodeProcess CreateProcess(string id)
    {
        ClusterConfig config = _folders.LoadFor(id);
        var options = new NodeProcessOptions { StartTimeout = StartTimeout, ExecutablePath = Network.ProgramOn(id, NodeExecutable.Locate()) };
        return new NodeProcess(config, config.FindNode(id)!, options);
    }
}
