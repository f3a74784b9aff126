using Wiber.Client.Backups;
using Wiber.Client.Kafka;
using Wiber.Platform.Backups;
using Wiber.PowerShell.Nodes;

namespace Wiber.PowerShell.Cluster;

/// <summary>A cluster as its nodes see it.</summary>
public sealed class WiberCluster
{
    /// <summary>The cluster's name; null if no node answered and there is no file.</summary>
    public string? Name { get; init; }

    /// <summary>Whether it takes messages.</summary>
    public ClusterState State { get; init; }

    /// <summary>Id of the leader; null if there is none.</summary>
    public string? Leader { get; init; }

    /// <summary>The leader's term; without a leader the highest of any node.</summary>
    public long? Term { get; init; }

    /// <summary>How many nodes answer.</summary>
    public int UpCount { get; init; }

    /// <summary>How many nodes there are.</summary>
    public int NodeCount => Nodes.Count;

    /// <summary>Last log index that is known to be committed.</summary>
    public long? CommitIndex { get; init; }

    /// <summary>True if its nodes and files end with this session.</summary>
    public bool IsEphemeral { get; init; }

    /// <summary>
    /// Where Kafka clients begin, as they take it: <c>host:port,host:port</c>; null if no node has a kafka_port.
    /// </summary>
    public string? Kafka { get; init; }

    /// <summary>The nodes.</summary>
    public required IReadOnlyList<WiberNode> Nodes { get; init; }

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public required string Config { get; init; }

    /// <summary>The cluster's name.</summary>
    public override string ToString() => Name ?? "?";

    /// <summary>A Kafka cluster with its live brokers.</summary>
    internal static WiberCluster OfKafka(ClusterStatus status, KafkaPlace kafka) => new()
    {
        Name = status.Cluster,
        State = ClusterState.Ready,
        UpCount = status.Nodes.Count,
        Kafka = kafka.Brokers,
        Nodes = WiberNode.ListOf(status, kafka.ToString()),
        Config = kafka.ToString(),
    };

    internal static WiberCluster Of(ClusterStatus status, string config)
    {
        IReadOnlyList<WiberNode> nodes = WiberNode.ListOf(status, config);
        int up = nodes.Count(node => node.Role != NodeRole.Unknown);
        return new WiberCluster
        {
            Name = status.Cluster,
            State = status.Leader is not null ? ClusterState.Ready
                : nodes.All(node => node.State == NodeState.Down) ? ClusterState.Down
                : ClusterState.NoLeader,
            Leader = status.Leader,
            Term = status.Term,
            UpCount = up,
            CommitIndex = nodes.Max(node => node.CommitIndex),
            IsEphemeral = EphemeralClusters.Contains(config),
            Kafka = status.Kafka,
            Nodes = nodes,
            Config = config,
        };
    }
}

/// <summary>Whether a cluster takes messages.</summary>
public enum ClusterState
{
    /// <summary>No node runs, or none can be reached.</summary>
    Down,

    /// <summary>Nodes run and have no leader: an election is under way, or no majority is up.</summary>
    NoLeader,

    /// <summary>A leader takes messages.</summary>
    Ready,
}

/// <summary>A backup whose checksums are all right.</summary>
public sealed class WiberBackup
{
    internal WiberBackup(BackupSummary backup)
    {
        Path = backup.Path;
        Bytes = backup.Bytes;
        Cluster = backup.Manifest.Cluster;
        Node = backup.Manifest.Node;
        CreatedAt = backup.Manifest.CreatedAt;
        LastIndex = backup.Manifest.LastIndex;
        LastTerm = backup.Manifest.LastTerm;
        Lost = backup.Manifest.Lost ?? [];
    }

    /// <summary>The file.</summary>
    public string Path { get; }

    /// <summary>Its size.</summary>
    public long Bytes { get; }

    /// <summary>The name of the cluster that it is of.</summary>
    public string Cluster { get; }

    /// <summary>The node that it was taken from.</summary>
    public string Node { get; }

    /// <summary>When it was taken.</summary>
    public DateTimeOffset CreatedAt { get; }

    /// <summary>The log index up to which everything is in it.</summary>
    public ulong LastIndex { get; }

    /// <summary>The term of that entry.</summary>
    public ulong LastTerm { get; }

    /// <summary>The offsets that a salvage could not recover.</summary>
    public IReadOnlyList<LostOffsets> Lost { get; }

    /// <summary>Whether the cmdlet has restored the backup, and not only verified its checksums.</summary>
    public bool RestoreTested { get; internal init; }
}
