namespace Wiber.Client.Configuration;

/// <summary>Timing of elections and heartbeats: section <c>[raft]</c>.</summary>
public sealed record RaftOptions
{
    /// <summary>
    /// Lower end of the random election timeout: a follower that hears from no leader that long asks for votes. Default 300.
    /// </summary>
    public int ElectionTimeoutMsMin { get; init; } = 300;

    /// <summary>Upper end of the random election timeout. Default 600.</summary>
    public int ElectionTimeoutMsMax { get; init; } = 600;

    /// <summary>How often a leader that has nothing to replicate says that it lives. Default 100.</summary>
    public int HeartbeatMs { get; init; } = 100;
}

/// <summary>How the log is kept on disk: section <c>[log]</c>.</summary>
public sealed record LogOptions
{
    /// <summary>The least <see cref="SegmentBytes"/>.</summary>
    public const int SegmentBytesMin = 64 * 1024;

    /// <summary>The length of a segment file; what retention removes, it removes by whole segments. Default 64 MiB.</summary>
    public int SegmentBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>The oldest segments go when those behind them have this many bytes; 0, the default, keeps everything.</summary>
    public long RetentionBytes { get; init; }

    /// <summary>A segment goes when its last entry is older than this; 0, the default, keeps everything.</summary>
    public long RetentionMs { get; init; }

    /// <summary>How the nodes write their own logs, which are another thing than the log of messages. Default text.</summary>
    public LogFormat Format { get; init; }
}

/// <summary>How a node writes its own log.</summary>
public enum LogFormat
{
    /// <summary>Lines for people.</summary>
    Text,

    /// <summary>A JSON object a line, for programs.</summary>
    Json,
}

/// <summary>How the nodes keep their clocks together: section <c>[clock]</c>. See docs/reference/time.md.</summary>
public sealed record ClockOptions
{
    /// <summary>The most that <see cref="NtpServers"/> can be.</summary>
    public const int NtpServersMax = 8;

    /// <summary>How often every node measures the clocks of the others. Default 30,000.</summary>
    public int SyncIntervalMs { get; init; } = 30_000;

    /// <summary>
    /// What is assumed of the machines: none of their monotonic clocks runs faster or slower than true time by more than so many
    /// millionths. Every error bound rests on it. Default 50, twice what a quartz is sold with.
    /// </summary>
    public int DriftPpmMax { get; init; } = 50;

    /// <summary>How far the wall clock of a machine that is well kept may be from true time. Default 100.</summary>
    public int WallErrorMs { get; init; } = 100;

    /// <summary>A node whose wall clock is further from cluster time is shown as out of bound, and warns. Default 100.</summary>
    public int SkewMsMax { get; init; } = 100;

    /// <summary>NTP servers that every node asks, and to whose time a leader moves cluster time. Default none.</summary>
    public IReadOnlyList<NtpServer> NtpServers { get; init; } = [];
}

/// <summary>Topics that nobody made on purpose: section <c>[topics]</c>.</summary>
public sealed record TopicOptions
{
    /// <summary>The most <see cref="Partitions"/>.</summary>
    public const int PartitionsMax = 256;

    /// <summary>A message to a topic that does not exist makes it. Default true.</summary>
    public bool AutoCreate { get; init; } = true;

    /// <summary>Partitions that such a topic gets. Default 1.</summary>
    public int Partitions { get; init; } = 1;
}

/// <summary>How much a node takes at a time, and how much the cluster holds: section <c>[limits]</c>.</summary>
public sealed record LimitOptions
{
    /// <summary>The least of any number of bytes here: one request of the largest size.</summary>
    public const long BytesMin = 8 * 1024 * 1024;

    /// <summary>The most topics that a cluster can have.</summary>
    public const int TopicsCeiling = 10_000;

    /// <summary>The most partitions that a cluster can have.</summary>
    public const int PartitionsCeiling = 50_000;

    /// <summary>The most consumer groups that a cluster can have.</summary>
    public const int GroupsCeiling = 1_000;

    /// <summary>The most connections and streams that can be allowed.</summary>
    public const int ConnectionsCeiling = 100_000;

    /// <summary>
    /// Open connections of clients to a node: so many by HTTP, and so many again of Kafka clients. Default 8,192.
    /// </summary>
    public int ConnectionsMax { get; init; } = 8_192;

    /// <summary>Open streams of messages of a node. Default 4,096.</summary>
    public int StreamsMax { get; init; } = 4_096;

    /// <summary>Bytes of request bodies that a node holds at a time. Default 256 MiB.</summary>
    public long RequestBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>Bytes of answers that a node holds at a time. Default 256 MiB.</summary>
    public long AnswerBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>Bytes that a node holds for slow readers of streams at a time. Default 256 MiB.</summary>
    public long StreamBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>Topics that the cluster gets. Default 10,000, which is the most.</summary>
    public int TopicsMax { get; init; } = TopicsCeiling;

    /// <summary>Partitions that all topics get together. Default 50,000, which is the most.</summary>
    public int PartitionsMax { get; init; } = PartitionsCeiling;

    /// <summary>Consumer groups that the cluster gets. Default 1,000, which is the most.</summary>
    public int GroupsMax { get; init; } = GroupsCeiling;
}

/// <summary>APIs of other systems that the nodes serve beside their own: section <c>[compatibility]</c>.</summary>
public sealed record CompatibilityOptions
{
    /// <summary>
    /// The HTTP API of ds_messaging (<c>/send</c>, <c>/messages</c>, <c>/status</c> and others) on the client port; see
    /// docs/reference/seeds-api.md. Default true.
    /// </summary>
    public bool SeedsApi { get; init; } = true;
}

/// <summary>Who may use the cluster: section <c>[security]</c>; see docs/guides/security.md.</summary>
public sealed record SecurityOptions
{
    /// <summary>
    /// Nodes without TLS may listen on addresses that other machines reach: whoever is on the way reads and changes everything.
    /// Default false.
    /// </summary>
    public bool AllowPlaintext { get; init; }

    /// <summary>
    /// File of the API's tokens. With it every request needs one. Absolute, or relative to cluster.toml; null for none.
    /// </summary>
    public string? Tokens { get; init; }

    /// <summary>
    /// File with a secret that nodes show each other, for clusters without TLS. Absolute, or relative to cluster.toml; null for
    /// none.
    /// </summary>
    public string? PeerSecret { get; init; }

    /// <summary>The most names in <see cref="AllowedHosts"/>.</summary>
    public const int AllowedHostsMax = 100;

    /// <summary>
    /// Names besides those of the nodes by which requests may call nodes and gateway, such as the public name that a proxy sends; see
    /// <see cref="Wiber.Client.Security.RequestHost"/>.
    /// </summary>
    public IReadOnlyList<string> AllowedHosts { get; init; } = [];

    /// <summary>The same with absolute paths.</summary>
    internal SecurityOptions Below(string folder) => this with
    {
        Tokens = Tokens is null ? null : Path.GetFullPath(Tokens, folder),
        PeerSecret = PeerSecret is null ? null : Path.GetFullPath(PeerSecret, folder),
    };
}

/// <summary>Where the certificates are: section <c>[tls]</c>. With it everything goes over TLS; see docs/guides/security.md.</summary>
public sealed record TlsOptions
{
    /// <summary>
    /// PEM file with the certificates of the authority, or authorities, that signed those of the nodes. Clients and nodes trust
    /// nobody else. Absolute, or relative to cluster.toml.
    /// </summary>
    public required string Authority { get; init; }

    /// <summary>
    /// Folder with <c>ID.pem</c> and <c>ID.key</c> of each node; null for the folder of <see cref="Authority"/>. Absolute, or
    /// relative to cluster.toml.
    /// </summary>
    public string? Directory { get; init; }

    /// <summary>
    /// The PEM files of a node, or of whoever has a name here: its certificate with those between, and its key.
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
