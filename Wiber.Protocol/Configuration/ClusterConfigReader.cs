using Wiber.Client.Configuration;
using Wiber.Protocol.Text;

namespace Wiber.Protocol.Configuration;

/// <summary>Turns a TOML document into a checked <see cref="ClusterConfig"/>.</summary>
internal static class ClusterConfigReader
{
    private const int TimeoutMsMax = 600_000;
    private const int KafkaTimeoutMsMax = 24 * 3_600_000;
    private const int SyncIntervalMsMin = 100;
    private const int ClockMsMax = 3_600_000;
    private const int DriftPpmMax = 1_000;
    private const int SegmentBytesMax = 1024 * 1024 * 1024;
    private const long ReserveBytesMax = 1L << 50;

    private static readonly string[] LimitKeys =
    [
        "connections_max", "streams_max", "request_bytes_max", "answer_bytes_max", "stream_bytes_max", "topics_max",
        "partitions_max", "groups_max", "kafka_session_timeout_ms_min", "kafka_session_timeout_ms_max", "kafka_transaction_timeout_ms_max",
    ];

    public static ClusterConfig Load(string path, IReadOnlyList<SettingVariable> variables)
    {
        try
        {
            string toml = ClusterConfigLocator.IsReplacedBy(path, variables)
                ? ""
                : InputText.ReadFile(path, ConfigSyntax.FileBytesMax);
            return Parse(toml, path, path, variables);
        }
        catch (TextEncodingException error)
        {
            throw new ClusterConfigException(path, error.Line, null, error.Detail, error);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new ClusterConfigException(path, null, null, $"cannot read the file: {error.Message}", error);
        }
    }

    /// <summary>Reads a document that is not, or not yet, a file.</summary>
    /// <param name="toml">The document.</param>
    /// <param name="sourceName">The name that messages begin with.</param>
    /// <param name="filePath">Where the file is or will be.</param>
    /// <param name="variables">The environment variables that take precedence over the document.</param>
    public static ClusterConfig Parse(
        string toml, string sourceName, string filePath, IReadOnlyList<SettingVariable>? variables = null)
    {
        variables ??= [];
        var root = new ConfigSection(
            ConfigSyntax.Parse(toml, sourceName),
            line: 1,
            "",
            sourceName,
            ["cluster", "raft", "log", "clock", "topics", "limits", "compatibility", "tls", "security", "node"],
            variables);
        ConfigSection cluster = root.RequiredTable("cluster", ["name", "id", "data"]);
        string name = cluster.RequiredString("name");
        IdentityRule.Check(cluster, "name", name);
        string? id = cluster.OptionalString("id");
        if (id is not (null or ClusterConfig.AnyId) && (id.Length != 16 || !id.All(char.IsAsciiHexDigitLower)))
        {
            throw cluster.Error("id", $"\"{id}\" must be 16 lowercase hexadecimal digits, or \"any\"; `wiber up` writes this key");
        }

        string data = cluster.OptionalPath("data") ?? ".wiber";
        RaftOptions raft = ReadRaft(root.OptionalTable("raft", ["election_timeout_ms", "heartbeat_ms", "quorum_check_ms"]));
        LogOptions log = ReadLog(
            root.OptionalTable("log", ["segment_bytes", "retention_bytes", "retention_ms", "reserve_bytes", "format"]));
        ClockOptions clock = ReadClock(root.OptionalTable(
            "clock", ["sync_interval_ms", "drift_ppm_max", "wall_error_ms", "max_skew_ms", "ntp_servers"]));
        TopicOptions topics = ReadTopics(root.OptionalTable("topics", ["auto_create", "partitions"]));
        LimitOptions limits = ReadLimits(root.OptionalTable("limits", LimitKeys));
        CompatibilityOptions compatibility = ReadCompatibility(root.OptionalTable("compatibility", ["seeds_api"]));
        TlsOptions? tls = ReadTls(root.OptionalTable("tls", ["ca", "directory"]));
        SecurityOptions security = ReadSecurity(
            root.OptionalTable("security", ["allow_plaintext", "allow_local_accounts", "tokens", "peer_secret", "allowed_hosts"]));
        return new ClusterConfig(name, filePath, data, raft, NodeConfigReader.ReadAll(root, hasTls: tls is not null))
        {
            Id = id,
            Log = log,
            Clock = clock,
            Topics = topics,
            Limits = limits,
            Compatibility = compatibility,
            Tls = tls,
            Security = security,
            Variables = variables,
        };
    }

    private static TlsOptions? ReadTls(ConfigSection? section) => section is null ? null : new TlsOptions
    {
        Authority = section.RequiredPath("ca"),
        Directory = section.OptionalPath("directory"),
    };

    private static SecurityOptions ReadSecurity(ConfigSection? section)
    {
        var security = new SecurityOptions();
        return section is null ? security : security with
        {
            AllowPlaintext = section.OptionalBoolean("allow_plaintext") ?? security.AllowPlaintext,
            AllowLocalAccounts = section.OptionalBoolean("allow_local_accounts") ?? security.AllowLocalAccounts,
            Tokens = section.OptionalPath("tokens"),
            PeerSecret = section.OptionalPath("peer_secret"),
            AllowedHosts = section.OptionalStrings("allowed_hosts", SecurityOptions.AllowedHostsMax)?.Select(ReadHost).ToArray()
                ?? security.AllowedHosts,
        };

        string ReadHost(string host) => HostRule.FindProblem(host) is { } problem
            ? throw section.Error("allowed_hosts", $"\"{host}\" {problem}")
            : host;
    }

    private static LogOptions ReadLog(ConfigSection? section)
    {
        var log = new LogOptions();
        return section is null ? log : log with
        {
            SegmentBytes = section.OptionalInteger("segment_bytes", LogOptions.SegmentBytesMin, SegmentBytesMax)
                ?? log.SegmentBytes,
            RetentionBytes = section.OptionalLong("retention_bytes", 0, long.MaxValue) ?? log.RetentionBytes,
            RetentionMs = section.OptionalLong("retention_ms", 0, long.MaxValue / 1000) ?? log.RetentionMs,
            ReserveBytes = section.OptionalLong("reserve_bytes", 0, ReserveBytesMax),
            Format = section.OptionalString("format") switch
            {
                null => log.Format,
                "text" => LogFormat.Text,
                "json" => LogFormat.Json,
                string other => throw section.Error("format", $"must be \"text\" or \"json\", not \"{other}\""),
            },
        };
    }

    private static ClockOptions ReadClock(ConfigSection? section)
    {
        var clock = new ClockOptions();
        return section is null ? clock : clock with
        {
            SyncIntervalMs = section.OptionalInteger("sync_interval_ms", SyncIntervalMsMin, ClockMsMax) ?? clock.SyncIntervalMs,
            DriftPpmMax = section.OptionalInteger("drift_ppm_max", 1, DriftPpmMax) ?? clock.DriftPpmMax,
            WallErrorMs = section.OptionalInteger("wall_error_ms", 0, ClockMsMax) ?? clock.WallErrorMs,
            SkewMsMax = section.OptionalInteger("max_skew_ms", 1, ClockMsMax) ?? clock.SkewMsMax,
            NtpServers = section.OptionalStrings("ntp_servers", ClockOptions.NtpServersMax)?.Select(ReadServer).ToArray()
                ?? clock.NtpServers,
        };

        NtpServer ReadServer(string text) => NtpServer.TryParse(text, out NtpServer? server)
            ? server
            : throw section.Error("ntp_servers", $"\"{text}\" must be a host name or an IP address, with or without a port");
    }

    private static TopicOptions ReadTopics(ConfigSection? section)
    {
        var topics = new TopicOptions();
        return section is null ? topics : topics with
        {
            AutoCreate = section.OptionalBoolean("auto_create") ?? topics.AutoCreate,
            Partitions = section.OptionalInteger("partitions", 1, TopicOptions.PartitionsMax) ?? topics.Partitions,
        };
    }

    private static LimitOptions ReadLimits(ConfigSection? section)
    {
        var limits = new LimitOptions();
        if (section is null)
        {
            return limits;
        }

        limits = limits with
        {
            ConnectionsMax = Number("connections_max", LimitOptions.ConnectionsCeiling) ?? limits.ConnectionsMax,
            StreamsMax = Number("streams_max", LimitOptions.ConnectionsCeiling) ?? limits.StreamsMax,
            RequestBytesMax = Bytes("request_bytes_max") ?? limits.RequestBytesMax,
            AnswerBytesMax = Bytes("answer_bytes_max") ?? limits.AnswerBytesMax,
            StreamBytesMax = Bytes("stream_bytes_max") ?? limits.StreamBytesMax,
            KafkaSessionTimeoutMsMin = Timeout("kafka_session_timeout_ms_min") ?? limits.KafkaSessionTimeoutMsMin,
            KafkaSessionTimeoutMsMax = Timeout("kafka_session_timeout_ms_max") ?? limits.KafkaSessionTimeoutMsMax,
            KafkaTransactionTimeoutMsMax = Timeout("kafka_transaction_timeout_ms_max") ?? limits.KafkaTransactionTimeoutMsMax,
            TopicsMax = Number("topics_max", LimitOptions.TopicsCeiling) ?? limits.TopicsMax,
            PartitionsMax = Number("partitions_max", LimitOptions.PartitionsCeiling) ?? limits.PartitionsMax,
            GroupsMax = Number("groups_max", LimitOptions.ManyGroupsCeiling) ?? limits.GroupsMax,
        };
        return limits.KafkaSessionTimeoutMsMin <= limits.KafkaSessionTimeoutMsMax ? limits : throw section.Error(
            "kafka_session_timeout_ms_min",
            $"{limits.KafkaSessionTimeoutMsMin} exceeds kafka_session_timeout_ms_max ({limits.KafkaSessionTimeoutMsMax})");

        int? Timeout(string key) => Number(key, KafkaTimeoutMsMax);
        int? Number(string key, int ceiling) => section.OptionalInteger(key, 1, ceiling);
        long? Bytes(string key) => section.OptionalLong(key, LimitOptions.BytesMin, long.MaxValue);
    }

    private static CompatibilityOptions ReadCompatibility(ConfigSection? section)
    {
        var compatibility = new CompatibilityOptions();
        return section is null ? compatibility : compatibility with
        {
            SeedsApi = section.OptionalBoolean("seeds_api") ?? compatibility.SeedsApi,
        };
    }

    private static RaftOptions ReadRaft(ConfigSection? section)
    {
        var raft = new RaftOptions();
        if (section is null)
        {
            return raft;
        }

        if (section.OptionalIntegers("election_timeout_ms", count: 2, 1, TimeoutMsMax) is [int min, int max])
        {
            raft = raft with { ElectionTimeoutMsMin = min, ElectionTimeoutMsMax = max };
        }

        raft = raft with { HeartbeatMs = section.OptionalInteger("heartbeat_ms", 1, TimeoutMsMax) ?? raft.HeartbeatMs };
        if (raft.ElectionTimeoutMsMin > raft.ElectionTimeoutMsMax)
        {
            throw section.Error(
                "election_timeout_ms",
                $"the minimum timeout (first value, {raft.ElectionTimeoutMsMin}) must not exceed the maximum (second value, "
                    + $"{raft.ElectionTimeoutMsMax})");
        }

        if (raft.HeartbeatMs * 2 >= raft.ElectionTimeoutMsMin)
        {
            throw section.Error(
                section.Has("heartbeat_ms") ? "heartbeat_ms" : "election_timeout_ms",
                $"the heartbeat interval ({raft.HeartbeatMs} ms) must be less than half of the minimum election timeout "
                    + $"({raft.ElectionTimeoutMsMin} ms); otherwise one late heartbeat starts an election");
        }

        return raft with { QuorumCheckMs = section.OptionalInteger("quorum_check_ms", raft.ElectionTimeoutMsMin, TimeoutMsMax) };
    }
}
