using Wiber.Client.Configuration;
using Wiber.Platform.Security;

namespace Wiber.Node.Background;

/// <summary>
/// The settings of cluster.toml that a running node takes over when it is told to read the file again. All others are read once,
/// at the start: nodes build on them, and a half of them changed would be worse than none.
/// </summary>
internal sealed class LiveSettings
{
    private readonly Lock _gate = new();
    private readonly ClusterConfig _started;
    private readonly NodeConfig _node;
    private readonly Func<ClusterConfig> _load;
    private volatile ClusterConfig _current;
    private volatile IReadOnlyList<NodeConfig> _nodes;

    /// <param name="started">The configuration that the node started with.</param>
    /// <param name="node">The node.</param>
    /// <param name="load">Reads the file.</param>
    public LiveSettings(ClusterConfig started, NodeConfig node, Func<ClusterConfig> load)
    {
        _started = started;
        _node = node;
        _load = load;
        _current = started;
        _nodes = started.Nodes;
    }

    /// <summary>The configuration at startup.</summary>
    public ClusterConfig Cluster => _started;

    public NodeConfig Node => _node;

    /// <summary>How topics are made by themselves.</summary>
    public TopicOptions Topics => _current.Topics;

    /// <summary>How long the log is kept; the size of its segments is not for a running node.</summary>
    public LogOptions Log => _current.Log;

    /// <summary>Whether requests may call this node so, see <see cref="RequestHost"/>.</summary>
    /// <param name="host">The name, without a port.</param>
    public bool AnswersTo(string host) => RequestHost.IsAllowed(host, _current);

    /// <summary>Where nodes are. This one stays where it is; only what it tells Kafka clients of that may change.</summary>
    public IReadOnlyList<NodeConfig> Nodes => _nodes;

    /// <summary>Reads the file again and takes over what can be.</summary>
    /// <returns>What was changed, and what differs from the start and was not.</returns>
    /// <exception cref="ClusterConfigException">The file cannot be used; nothing was changed.</exception>
    public ReloadAnswer Reload()
    {
        lock (_gate)
        {
            (ClusterConfig read, NodeConfig self) = Read();
            string[] applied = [.. FindDifferences(LiveValues(_current), LiveValues(read)), .. TakeNodes(read)];
            string[] waiting = FindDifferences(FixedValues(_started, _node), FixedValues(read, self));
            _current = read;
            return new ReloadAnswer { Node = _node.Id, Applied = applied, NeedsRestart = waiting };
        }
    }

    /// <summary>
    /// Reads the file again and takes over where nodes are, and nothing else: a node was added, and what its owner may have
    /// changed besides is none of that.
    /// </summary>
    /// <returns>What was changed.</returns>
    /// <exception cref="ClusterConfigException">The file cannot be used; nothing was changed.</exception>
    public ReloadAnswer ReloadNodes()
    {
        lock (_gate)
        {
            return new ReloadAnswer { Node = _node.Id, Applied = TakeNodes(Read().Config), NeedsRestart = [] };
        }
    }

    private (ClusterConfig Config, NodeConfig Self) Read()
    {
        ClusterConfig read = _load();
        return (read, read.FindNode(_node.Id) ?? throw new ClusterConfigException(
            read.FilePath, null, "node", $"the running node \"{_node.Id}\" is missing from the file; add its [[node]] section again"));
    }

    /// <summary>Takes over where nodes are, and says what that changed.</summary>
    private string[] TakeNodes(ClusterConfig read)
    {
        NodeConfig[] nodes =
        [
            .. read.Nodes.Select(node => node.Id == _node.Id ? _node with { KafkaAdvertised = node.KafkaAdvertised } : node),
        ];
        string[] changed = FindDifferences(AddressesOf(_nodes, nodes), AddressesOf(nodes, _nodes));
        _nodes = nodes;
        return changed;
    }

    private static string[] FindDifferences((string Name, object? Value)[] one, (string Name, object? Value)[] other) =>
        [.. one.Except(other).Select(each => each.Name)];

    private static (string Name, object? Value)[] LiveValues(ClusterConfig config) =>
    [
        ("log.retention_bytes", config.Log.RetentionBytes),
        ("log.retention_ms", config.Log.RetentionMs),
        ("log.reserve_bytes", config.Log.ReserveBytes),
        ("topics.auto_create", config.Topics.AutoCreate),
        ("topics.partitions", config.Topics.Partitions),
        ("security.allowed_hosts", string.Join(", ", config.Security.AllowedHosts)),
    ];

    /// <summary>Where the nodes are that both files name.</summary>
    private static (string Name, object? Value)[] AddressesOf(IEnumerable<NodeConfig> nodes, IEnumerable<NodeConfig> others) =>
    [
        .. nodes.Where(node => others.Any(other => other.Id == node.Id))
            .SelectMany(node => AddressOf(node).Append(($"node.{node.Id}.kafka_advertised", node.KafkaAdvertised))),
    ];

    private static (string Name, object? Value)[] AddressOf(NodeConfig node) =>
    [
        ($"node.{node.Id}.host", node.Host),
        ($"node.{node.Id}.port", node.Port),
        ($"node.{node.Id}.peer_port", node.PeerPort),
        ($"node.{node.Id}.kafka_port", node.KafkaPort),
        ($"node.{node.Id}.kafka_node_id", node.KafkaNodeId),
    ];

    private static (string Name, object? Value)[] FixedValues(ClusterConfig config, NodeConfig self) =>
    [
        ("cluster.name", config.Name),
        ("cluster.data", config.DataDirectory),
        ("raft.election_timeout_ms", (config.Raft.ElectionTimeoutMsMin, config.Raft.ElectionTimeoutMsMax)),
        ("raft.heartbeat_ms", config.Raft.HeartbeatMs),
        ("raft.quorum_check_ms", config.Raft.QuorumCheckMs ?? 0),
        ("log.segment_bytes", config.Log.SegmentBytes),
        ("log.format", config.Log.Format),
        ("clock.sync_interval_ms", config.Clock.SyncIntervalMs),
        ("clock.drift_ppm_max", config.Clock.DriftPpmMax),
        ("clock.wall_error_ms", config.Clock.WallErrorMs),
        ("clock.max_skew_ms", config.Clock.SkewMsMax),
        ("clock.ntp_servers", string.Join(", ", config.Clock.NtpServers)),
        ("limits", config.Limits),
        ("compatibility.seeds_api", config.Compatibility.SeedsApi),
        ("tls", config.Tls),
        ("security", config.Security with { AllowedHosts = [] }),
        .. AddressOf(self),
        ($"node.{self.Id}.listen", self.Listen),
        ($"node.{self.Id}.line_port", self.LinePort),
        ($"node.{self.Id}.chat_port", self.ChatPort),
    ];
}
