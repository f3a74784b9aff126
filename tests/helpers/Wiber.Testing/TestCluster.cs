using System.Net.Http.Headers;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Protocol.Processes;
using Wiber.Protocol.Security;

namespace Wiber.Testing;

/// <summary>
/// Node processes on free loopback ports and in a temporary folder, by default with <see cref="TestProfile.Production"/> and
/// <see cref="TestTiming.Stable"/>. Whatever happens, none is left running.
/// </summary>
public sealed class TestCluster : IAsyncDisposable
{
    /// <summary>Only a broken system needs so long, or a machine that has other things to do.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>Several nodes may start at once, on a machine that does other things too.</summary>
    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(60);

    private const int LogLinesShown = 20;

    private readonly ClusterFolders _folders;
    private readonly Func<string, string[]>? _argumentsOf;
    private readonly NodeSurroundings? _surroundings;

    private Dictionary<string, NodeProcess> _processes;

    private TestCluster(
        ClusterFolders folders, Func<string, string[]>? argumentsOf, string? token, NodeSurroundings? surroundings)
    {
        _folders = folders;
        _argumentsOf = argumentsOf;
        _surroundings = surroundings;
        AdminToken = token ?? "";
        Config = folders.LoadForClient();
        _processes = CreateProcesses();
        Client = CreateClient(Patience);
    }

    /// <summary>A token that opens everything; empty if the cluster has none.</summary>
    public string AdminToken { get; }

    /// <summary>The client's cluster.toml. A node's files are in <see cref="ConfigOf"/> and <see cref="Address"/>.</summary>
    public ClusterConfig Config { get; private set; }

    /// <summary>A client that waits long enough for any election.</summary>
    public WiberClient Client { get; }

    public IEnumerable<string> NodeIds => _processes.Keys;

    /// <summary>
    /// Starts nodes, with further arguments of each if any are given, and waits for a leader that all of them know.
    /// <paramref name="prepare"/> is called with the first node's cluster.toml before any node starts.
    /// </summary>
    public static async Task<TestCluster> StartAsync(
        int nodes = 3,
        RaftOptions? raft = null,
        LogOptions? log = null,
        bool hasLinePorts = false,
        bool hasChatPorts = false,
        CompatibilityOptions? compatibility = null,
        TopicOptions? topics = null,
        ClockOptions? clock = null,
        LimitOptions? limits = null,
        TestSecurity? security = null,
        Func<string, string[]>? argumentsOf = null,
        string name = "test",
        Func<ClusterConfig, Task>? prepare = null,
        NodeSurroundings? surroundings = null,
        bool hasKafkaPorts = false,
        TestProfile profile = TestProfile.Production)
    {
        var folders = new ClusterFolders(Directory.CreateTempSubdirectory("wiber-test-").FullName, profile);
        string file = folders.OriginalFile;
        security ??= profile == TestProfile.Production ? TestSecurity.OfNetwork() : null;
        NodeConfig[] addresses = surroundings?.Addresses is { } given ? [.. given] : FreePorts.PickNodes(nodes);
        if (hasLinePorts)
        {
            addresses = [.. addresses.Zip(FreePorts.Pick(nodes), (address, port) => address with { LinePort = port })];
        }

        if (hasChatPorts)
        {
            addresses = [.. addresses.Zip(FreePorts.Pick(nodes), (address, port) => address with { ChatPort = port })];
        }

        if (hasKafkaPorts)
        {
            addresses = [.. addresses.Zip(FreePorts.Pick(nodes), (address, port) => address with { KafkaPort = port })];
        }

        // A single node stays the leader anyway, and a longer timeout would only delay its restarts.
        raft ??= (nodes == 1 ? TestTiming.Product : TestTiming.Default).Raft;
        var config = new ClusterConfig(name, file, "data", raft, addresses)
        {
            Log = log ?? new LogOptions(),
            Compatibility = compatibility ?? new CompatibilityOptions(),
            Topics = topics ?? new TopicOptions(),
            Clock = clock ?? new ClockOptions(),
            Limits = limits ?? new LimitOptions(),
            Tls = security?.Tls,

            // Networks of their own are as private as loopback.
            Security = security?.Options ?? new SecurityOptions { AllowPlaintext = surroundings is not null },
        };
        ClusterConfigWriter.Save(config);
        security?.WriteFiles(ClusterConfig.Load(file));
        folders.Distribute();
        folders.WriteClientToken(security?.AdminToken);
        var cluster = new TestCluster(folders, argumentsOf, security?.AdminToken, surroundings);
        try
        {
            surroundings?.Prepare?.Invoke(cluster);
            await (prepare?.Invoke(cluster.ConfigOf(addresses[0].Id)) ?? Task.CompletedTask);
            await cluster.StartAllAsync();
            if (!addresses.All(node => node.ClientUri.IsLoopback))
            {
                ClusterRequest.Submit(cluster.Address(addresses[0].Id));
            }

            await cluster.WaitForAllToFollowAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    internal NodeProcess Node(string id) => _processes[id];

    /// <summary>A node's addresses and data folder, from its own cluster.toml.</summary>
    public NodeConfig Address(string id) => Node(id).Node;

    /// <summary>The cluster.toml that a node reads.</summary>
    public ClusterConfig ConfigOf(string id) => _folders.LoadFor(id);

    public Task StartAllAsync() => Task.WhenAll(_processes.Values.Select(process => process.StartAsync()));

    /// <summary>
    /// Starts a node of this cluster with a file of its own and without the arguments of the others. It ends with the cluster.
    /// </summary>
    public static Task StartAsync(ClusterConfig config, NodeConfig node) =>
        new NodeProcess(config, node, new NodeProcessOptions { StartTimeout = StartPatience }).StartAsync();

    public Task KillAllAsync() => Task.WhenAll(_processes.Values.Select(process => process.KillAsync()));

    /// <summary>Writes a node into cluster.toml, starts it, takes it into the cluster, and waits until it has the log.</summary>
    public async Task AddNodeAsync(string id, bool isLearner = false)
    {
        int[] ports = FreePorts.Pick(2);
        var node = new NodeConfig { Id = id, Host = "127.0.0.1", Port = ports[0], PeerPort = ports[1] };
        ClusterConfigEditor.AddNode(_folders.OriginalFile, node);
        Reload();
        await Node(id).StartAsync();
        await TakeInAsync(node, isLearner);
        await WaitForRoleAsync(id, isLearner ? "learner" : "voter");
        await WaitForCatchUpAsync();
    }

    /// <summary>Has the cluster take a node in that was started a moment ago, and may be too slow for the leader's question.</summary>
    public Task TakeInAsync(NodeConfig node, bool isLearner = false) => WaitUntilAsync(
        async () =>
        {
            try
            {
                await Client.AddNodeAsync(new NewNode
                {
                    Id = node.Id,
                    Host = node.Host,
                    Port = node.Port,
                    PeerPort = node.PeerPort,
                    Learner = isLearner,
                });
                return true;
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.NodeUnreachable)
            {
                return false;
            }
        },
        $"{node.Id} to be taken in");

    /// <summary>Takes a node out of the cluster, stops it, and takes it out of cluster.toml.</summary>
    public async Task RemoveNodeAsync(string id)
    {
        await Client.RemoveNodeAsync(id);
        await Node(id).StopAsync();
        ClusterConfigEditor.RemoveNode(_folders.OriginalFile, id);
        Reload();
    }

    /// <summary>Kills a node and deletes its folder.</summary>
    public async Task WipeAsync(string id)
    {
        await Node(id).KillAsync();
        Directory.Delete(Address(id).DataDirectory, recursive: true);
    }

    /// <summary>Waits until a node is a member with this role.</summary>
    public Task WaitForRoleAsync(string id, string role) => WaitUntilAsync(
        async () => (await Client.GetMembersAsync()).Nodes.Any(member => member.Id == id && member.Role == role),
        $"{id} to be a {role}");

    /// <summary>The id of the node that leads, as it says itself.</summary>
    public async Task<string> WaitForLeaderAsync()
    {
        string? leader = null;
        await WaitUntilAsync(
            async () =>
            {
                NodeStatus[] statuses = await GetStatusesAsync();
                leader = statuses.Where(status => status.Role == "leader").MaxBy(status => status.Term)?.Node;
                return leader is not null;
            },
            "a leader");
        return leader!;
    }

    /// <summary>Waits until every node knows the same leader.</summary>
    public Task WaitForAllToFollowAsync() => WaitUntilAsync(
        async () => await GetStatusesAsync() is [{ Leader: { } leader }, ..] statuses
            && statuses.Count(status => status.Leader == leader) == Config.Nodes.Count,
        "a leader that all nodes know",
        DescribeAsync);

    /// <summary>The status of every node that answers.</summary>
    public async Task<NodeStatus[]> GetStatusesAsync()
    {
        NodeStatus?[] answers = await Task.WhenAll(Config.Nodes.Select(async node =>
        {
            try
            {
                bool isSuspended = _processes.GetValueOrDefault(node.Id)?.GetState().State == NodeRunState.Suspended;
                return isSuspended ? null : await Client.GetStatusAsync(node.ClientUri);
            }
            catch (WiberApiException)
            {
                return null;
            }
        }));
        return [.. answers.OfType<NodeStatus>()];
    }

    /// <summary>Waits until every node has applied the same entries, and returns the hash that all of them have.</summary>
    public async Task<LogHash> WaitForEqualHashesAsync()
    {
        LogHash? agreed = null;
        await WaitUntilAsync(
            async () =>
            {
                // Until a leader has committed its log, restarted nodes can agree on a part of it.
                NodeStatus[] statuses = await GetStatusesAsync();
                if (statuses.Length < Config.Nodes.Count
                    || !statuses.Any(status => status.Role == "leader" && status.CommitIndex == status.LastLogIndex)
                    || statuses.Any(status => status.AppliedIndex < statuses.Max(other => other.CommitIndex)))
                {
                    return false;
                }

                LogHash[] hashes = [.. statuses.Select(status => status.LogHash!).Distinct()];
                bool isSplit = hashes.Length > 1 && hashes.Select(hash => hash.Index).Distinct().Count() == 1;
                if (isSplit)
                {
                    throw new InvalidOperationException(
                        $"the nodes' states went apart: {string.Join(", ", hashes.Select(hash => hash.ToString()))}");
                }

                agreed = hashes is [var only] ? only : null;
                return agreed is not null;
            },
            "equal hashes on all nodes",
            DescribeAsync);
        return agreed!;
    }

    /// <summary>Waits until every node has applied what was committed when the wait began; meanwhile more may come.</summary>
    public async Task WaitForCatchUpAsync()
    {
        // Nodes that were started a moment ago do not know how much of their log is committed; a leader's log will be.
        string leader = await WaitForLeaderAsync();
        long goal = (await GetStatusesAsync())
            .Max(status => status.Node == leader ? status.LastLogIndex : status.CommitIndex);
        await WaitUntilAsync(
            async () =>
            {
                NodeStatus[] statuses = await GetStatusesAsync();
                return statuses.Length == Config.Nodes.Count && statuses.All(status => status.AppliedIndex >= goal);
            },
            $"index {goal} on all nodes",
            DescribeAsync);
    }

    /// <summary>Waits until every node is connected to every other.</summary>
    public Task WaitForConnectionsAsync() => WaitUntilAsync(
        async () =>
        {
            NodeStatus[] statuses = await GetStatusesAsync();
            return statuses.Length == Config.Nodes.Count
                && statuses.All(
                    status => status.Peers!.Value.EnumerateArray().All(peer => peer.GetProperty("connected").GetBoolean()));
        },
        "every node to be connected to every other");

    /// <summary>The options that point the CLI at this cluster, with the admin token.</summary>
    public string[] CliOptions => _folders.ClientTokenFile is { } token
        ? ["--config", Config.FilePath, "--token-file", token]
        : ["--config", Config.FilePath];

    /// <summary>Another client of all nodes, with the rights of <see cref="Client"/>.</summary>
    public WiberClient CreateClient(TimeSpan callTimeout) =>
        new(Config, new WiberClientOptions { CallTimeout = callTimeout, StatusTimeout = TestTiming.Default.StatusTimeout, Token = AdminToken });

    /// <summary>An HTTP client that trusts the cluster's CA and sends the admin token.</summary>
    public HttpClient CreateHttpClient(bool followsRedirects = true)
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = followsRedirects, UseProxy = false };
        if (Config.Tls is { } tls)
        {
            handler.SslOptions = TrustedAuthority.Load(tls.Authority).CreateClientOptions();
        }

        var http = new HttpClient(handler);
        http.DefaultRequestHeaders.Authorization = AdminToken.Length > 0 ? new AuthenticationHeaderValue("Bearer", AdminToken) : null;
        return http;
    }

    /// <summary>A client that knows one node only, and describes topics and groups as that node has them. It has the rights of <see cref="Client"/>.</summary>
    public WiberClient ClientOf(string node, TimeSpan? callTimeout = null) => new([Address(node).ClientUri], new WiberClientOptions
    {
        CallTimeout = callTimeout ?? Patience,
        StatusTimeout = TestTiming.Default.StatusTimeout,
        Token = AdminToken,
        CertificateAuthority = Config.Tls?.Authority,
        MetadataConsistency = ReadConsistency.Local,
    });

    /// <summary>All messages of a topic's partition as one node has them.</summary>
    public async Task<IReadOnlyList<Message>> ReadAllAsync(string node, string topic)
    {
        using var client = ClientOf(node);
        var messages = new List<Message>();
        while (true)
        {
            long next = messages.Count == 0 ? 0 : messages[^1].Offset + 1;
            FetchAnswer answer = await client.FetchAsync(topic, FetchStart.At(next), limit: 10_000, consistency: ReadConsistency.Local);
            messages.AddRange(answer.Messages);
            if (answer.Messages.Count == 0 || messages[^1].Offset + 1 >= answer.EndOffset)
            {
                return messages;
            }
        }
    }

    /// <summary>Lines of a node's log that contain a text.</summary>
    public IEnumerable<string> LogLines(string node, string text)
    {
        using var file = new FileStream(
            NodeFiles.ConsoleLog(Address(node).DataDirectory),
            FileMode.Open,
            FileAccess.Read,
            FileShare.ReadWrite | FileShare.Delete);
        using var reader = new StreamReader(file);
        return [.. reader.ReadToEnd().Split('\n').Where(line => line.Contains(text, StringComparison.Ordinal))];
    }

    /// <summary>Waits for such lines, which a node writes some time after it has responded, and returns them.</summary>
    public async Task<IEnumerable<string>> WaitForLogAsync(string node, string text)
    {
        await WaitUntilAsync(() => Task.FromResult(LogLines(node, text).Any()), $"{node} to log: {text}");
        return LogLines(node, text);
    }

    /// <summary>Waits for a condition with a deadline that only a broken system reaches.</summary>
    /// <param name="condition">The condition.</param>
    /// <param name="what">Its name.</param>
    /// <param name="describe">How things stand when it was waited for in vain.</param>
    public static async Task WaitUntilAsync(
        Func<Task<bool>> condition, string what, Func<Task<string>>? describe = null)
    {
        long deadline = Environment.TickCount64 + (long)Patience.TotalMilliseconds;
        while (!await condition())
        {
            if (Environment.TickCount64 > deadline)
            {
                string stand = describe is null ? "" : $"; {await describe()}";
                throw new TimeoutException($"waited {Patience.TotalSeconds:F0} s for {what}{stand}");
            }

            await Task.Delay(20);
        }
    }

    private async Task<string> DescribeAsync()
    {
        NodeStatus[] statuses = await GetStatusesAsync();
        IEnumerable<string> answering = statuses.Select(status =>
            $"{status.Node} {status.Role} of term {status.Term}, led by {status.Leader}, committed {status.CommitIndex}, "
            + $"applied {status.AppliedIndex}, peers {status.Peers}");
        IEnumerable<string> silent = Config.Nodes.Select(node => node.Id).Except(statuses.Select(status => status.Node)).Select(id =>
        {
            IEnumerable<string> lines = LogLines(id, "").TakeLast(LogLinesShown);
            return $"{id} does not answer, {Node(id).GetState().State}; its log ends with:\n{string.Join('\n', lines)}";
        });
        return string.Join("; ", answering.Concat(silent));
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await KillAllAsync();
        _folders.Delete();
    }

    private Dictionary<string, NodeProcess> CreateProcesses() => Config.Nodes.ToDictionary(node => node.Id, node => CreateProcess(node.Id));

    private NodeProcess CreateProcess(string id)
    {
        ClusterConfig config = ConfigOf(id);
        return new NodeProcess(
            config,
            config.FindNode(id)!,
            new NodeProcessOptions
            {
                StartTimeout = StartPatience,
                Arguments = _argumentsOf?.Invoke(id) ?? [],
                ExecutablePath = _surroundings?.ExecutableOf?.Invoke(id),
            });
    }

    private void Reload()
    {
        _folders.Distribute();
        Config = _folders.LoadForClient();
        _processes = CreateProcesses();
    }
}
