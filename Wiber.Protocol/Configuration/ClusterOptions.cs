namespace Wiber.Client.Configuration;

/// <summary>Specifies election and heartbeat timing (the <c>[raft]</c> table).</summary>
public sealed record RaftOptions
{
    /// <summary>
    /// Gets the lower bound of the randomized election timeout, after which a follower without a leader requests votes. The
    /// default is 300.
    /// </summary>
    public int ElectionTimeoutMsMin { get; init; } = 300;

    /// <summary>Gets the upper bound of the randomized election timeout. The default is 600.</summary>
    public int ElectionTimeoutMsMax { get; init; } = 600;

    /// <summary>Gets the interval at which an idle leader sends heartbeats. The default is 100.</summary>
    public int HeartbeatMs { get; init; } = 100;

    /// <summary>How long a leader remains one without responses from a majority; null for <see cref="ElectionTimeoutMsMin"/>.</summary>
    internal int? QuorumCheckMs { get; init; }
}

/// <summary>Specifies how the log is stored on disk (the <c>[log]</c> table).</summary>
public sealed record LogOptions
{
    /// <summary>The minimum value of <see cref="SegmentBytes"/>.</summary>
    public const int SegmentBytesMin = 64 * 1024;

    /// <summary>Gets the size of a segment file. Retention deletes whole segments. The default is 64 MiB.</summary>
    public int SegmentBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets the size limit: the oldest messages are removed while all topics together have more bytes. The default, 0, is
    /// unlimited.
    /// </summary>
    public long RetentionBytes { get; init; }

    /// <summary>
    /// Gets the age limit: messages of any topic are removed once they are older than this. The default, 0, is unlimited.
    /// </summary>
    public long RetentionMs { get; init; }

    /// <summary>
    /// The disk space per node that producers cannot use; 0 turns the reserve off. The default, null, is 256 MiB, or on a small
    /// disk a tenth of its capacity for all nodes on it together.
    /// </summary>
    public long? ReserveBytes { get; init; }

    /// <summary>Gets the format of the nodes' diagnostic logs, as opposed to the message log. The default is text.</summary>
    public LogFormat Format { get; init; }
}

/// <summary>Specifies the format of a node's diagnostic log.</summary>
public enum LogFormat
{
    /// <summary>Human-readable lines.</summary>
    Text,

    /// <summary>One JSON object per line.</summary>
    Json,
}

/// <summary>Specifies clock synchronization (the <c>[clock]</c> table). See docs/reference/time.md.</summary>
public sealed record ClockOptions
{
    /// <summary>The maximum number of <see cref="NtpServers"/>.</summary>
    public const int NtpServersMax = 8;

    /// <summary>Gets the interval at which each node measures the clocks of the other nodes. The default is 30,000.</summary>
    public int SyncIntervalMs { get; init; } = 30_000;

    /// <summary>
    /// Gets the assumed maximum drift of any monotonic clock from true time, in parts per million. All error bounds depend on
    /// it. The default is 50, twice the rated tolerance of a quartz oscillator.
    /// </summary>
    public int DriftPpmMax { get; init; } = 50;

    /// <summary>Gets the assumed maximum error of a well-maintained wall clock. The default is 100.</summary>
    public int WallErrorMs { get; init; } = 100;

    /// <summary>
    /// Gets the maximum skew between a wall clock and cluster time. A node that exceeds it is reported as out of bound and logs
    /// a warning. The default is 100.
    /// </summary>
    public int SkewMsMax { get; init; } = 100;

    /// <summary>
    /// Gets the NTP servers that each node queries and that the leader steers cluster time toward. The default is none.
    /// </summary>
    public IReadOnlyList<NtpServer> NtpServers { get; init; } = [];
}

/// <summary>Specifies automatic topic creation (the <c>[topics]</c> table).</summary>
public sealed record TopicOptions
{
    /// <summary>The maximum value of <see cref="Partitions"/>.</summary>
    public const int PartitionsMax = 256;

    /// <summary>Gets a value indicating whether publishing to a nonexistent topic creates it. The default is true.</summary>
    public bool AutoCreate { get; init; } = true;

    /// <summary>Gets the number of partitions of an automatically created topic. The default is 1.</summary>
    public int Partitions { get; init; } = 1;
}

/// <summary>Specifies the resource limits of each node and of the cluster (the <c>[limits]</c> table).</summary>
public sealed record LimitOptions
{
    /// <summary>The minimum value of every byte limit, which equals the maximum size of one request.</summary>
    public const long BytesMin = 8 * 1024 * 1024;

    /// <summary>The highest allowed limit on topics.</summary>
    public const int TopicsCeiling = 10_000;

    /// <summary>The highest allowed limit on partitions.</summary>
    public const int PartitionsCeiling = 50_000;

    /// <summary>The highest limit on consumer groups that release 0.3.0 allows. For later releases, see <see cref="GroupsMax"/>.</summary>
    public const int GroupsCeiling = 1_000;

    internal const int ManyGroupsCeiling = 100_000;

    /// <summary>The highest allowed limit on connections and on streams.</summary>
    public const int ConnectionsCeiling = 100_000;

    /// <summary>
    /// Gets the maximum number of client connections per node, applied separately to HTTP and Kafka. The default is 8,192.
    /// </summary>
    public int ConnectionsMax { get; init; } = 8_192;

    /// <summary>Gets the maximum number of open message streams per node. The default is 4,096.</summary>
    public int StreamsMax { get; init; } = 4_096;

    /// <summary>Gets the maximum total size of the request bodies that a node buffers. The default is 256 MiB.</summary>
    public long RequestBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>Gets the maximum total size of the responses that a node buffers. The default is 256 MiB.</summary>
    public long AnswerBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>Gets the maximum total size that a node buffers for slow stream readers. The default is 256 MiB.</summary>
    public long StreamBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>Gets the lowest session timeout that a Kafka consumer may request. The default is one second.</summary>
    public int KafkaSessionTimeoutMsMin { get; init; } = 1_000;

    /// <summary>Gets the highest session timeout that a Kafka consumer may request. The default is 30 minutes.</summary>
    public int KafkaSessionTimeoutMsMax { get; init; } = 30 * 60_000;

    /// <summary>Gets the highest transaction timeout that a Kafka producer may request. The default is 15 minutes.</summary>
    public int KafkaTransactionTimeoutMsMax { get; init; } = 15 * 60_000;

    /// <summary>Gets the maximum number of topics. The default and highest value is 10,000.</summary>
    public int TopicsMax { get; init; } = TopicsCeiling;

    /// <summary>Gets the maximum number of partitions across all topics. The default and highest value is 50,000.</summary>
    public int PartitionsMax { get; init; } = PartitionsCeiling;

    /// <summary>Gets the maximum number of consumer groups. The default and highest value is 100,000.</summary>
    public int GroupsMax { get; init; } = ManyGroupsCeiling;
}

/// <summary>Specifies which APIs of other systems the nodes also serve (the <c>[compatibility]</c> table).</summary>
public sealed record CompatibilityOptions
{
    /// <summary>
    /// Gets a value indicating whether the client port serves the ds_messaging HTTP API (<c>/send</c>, <c>/messages</c>,
    /// <c>/status</c> and others). The default is true. See docs/reference/compatibility-protocols.md.
    /// </summary>
    public bool SeedsApi { get; init; } = true;
}

/// <summary>Specifies access control (the <c>[security]</c> table). See docs/guides/security.md.</summary>
public sealed record SecurityOptions
{
    /// <summary>
    /// Gets a value indicating whether nodes without TLS may listen on addresses that other machines can reach. Anyone on the
    /// network path can then read and modify all traffic. The default is false.
    /// </summary>
    public bool AllowPlaintext { get; init; }

    /// <summary>
    /// Gets a value indicating whether a cluster without tokens serves every account of its machines. The default is false: a node
    /// or gateway serves only the account that started it, and administrators.
    /// </summary>
    public bool AllowLocalAccounts { get; init; }

    /// <summary>
    /// Gets the path of the API token file, absolute or relative to cluster.toml, or null. If it is set, every request requires
    /// a token.
    /// </summary>
    public string? Tokens { get; init; }

    /// <summary>
    /// Gets the path of the shared secret that authenticates nodes to each other without TLS, absolute or relative to
    /// cluster.toml, or null.
    /// </summary>
    public string? PeerSecret { get; init; }

    /// <summary>The maximum number of <see cref="AllowedHosts"/>.</summary>
    public const int AllowedHostsMax = 100;

    /// <summary>
    /// Gets the host names, in addition to those of the nodes, that the nodes and the gateway accept in requests, such as the
    /// public name of a proxy.
    /// </summary>
    public IReadOnlyList<string> AllowedHosts { get; init; } = [];

    /// <summary>The same with absolute paths.</summary>
    internal SecurityOptions Below(string folder) => this with
    {
        Tokens = Tokens is null ? null : Path.GetFullPath(Tokens, folder),
        PeerSecret = PeerSecret is null ? null : Path.GetFullPath(PeerSecret, folder),
    };
}

/// <summary>
/// Specifies the certificate files (the <c>[tls]</c> table), and enables TLS for all traffic. See docs/guides/security.md.
/// </summary>
public sealed record TlsOptions
{
    /// <summary>
    /// Gets the path of the PEM file with the certificate authorities (CAs) that signed the node certificates, absolute or
    /// relative to cluster.toml. Clients and nodes trust no other CA.
    /// </summary>
    public required string Authority { get; init; }

    /// <summary>
    /// Gets the directory that contains each node's <c>ID.pem</c> and <c>ID.key</c>, absolute or relative to cluster.toml, or
    /// null to use the directory of <see cref="Authority"/>.
    /// </summary>
    public string? Directory { get; init; }

    /// <summary>
    /// Returns the paths of the PEM files for a node ID or other name: the certificate, including intermediates, and the
    /// private key.
    /// </summary>
    public (string Certificate, string Key) FilesOf(string name)
    {
        string folder = Directory ?? Path.GetDirectoryName(Authority) ?? "";
        return (Path.Combine(folder, $"{name}.pem"), Path.Combine(folder, $"{name}.key"));
    }

    /// <summary>The same with absolute paths.</summary>
    internal TlsOptions Below(string folder) => this with
    {
        Authority = Path.GetFullPath(Authority, folder),
        Directory = Directory is null ? null : Path.GetFullPath(Directory, folder),
    };
}
