using System.Text;
using Tomlyn.Syntax;
using Wiber.Client.Configuration;
using Wiber.Platform.Files;
using Wiber.Protocol.Configuration;

namespace Wiber.Admin.Configuration;

/// <summary>Serializes a cluster configuration as cluster.toml.</summary>
internal static class ClusterConfigWriter
{
    /// <summary>
    /// Returns the configuration as TOML. The data directory is written as a relative path if it is under the file's directory.
    /// </summary>
    /// <exception cref="ClusterConfigException">The configuration is invalid.</exception>
    public static string ToToml(this ClusterConfig config)
    {
        string text = string.Concat(FormatTables(config)).TrimStart();
        ClusterConfigReader.Parse(text, Path.GetFileName(config.FilePath), config.FilePath);
        return text;
    }

    /// <summary>Writes the configuration to <see cref="ClusterConfig.FilePath"/>, creating directories as needed.</summary>
    /// <param name="config">The configuration.</param>
    /// <param name="overwrite">
    /// True to replace an existing file; false to throw an <see cref="IOException"/> if the file exists.
    /// </param>
    /// <exception cref="ClusterConfigException">The configuration is invalid. Nothing is written.</exception>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static void Save(this ClusterConfig config, bool overwrite = false)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(config.ToToml());
        Directory.CreateDirectory(Path.GetDirectoryName(config.FilePath)!);
        if (overwrite)
        {
            DurableFile.Replace(config.FilePath, bytes);
        }
        else
        {
            DurableFile.Create(config.FilePath, bytes);
        }
    }

    internal static string FormatNode(NodeConfig node) => FormatTable(
        "[[node]]",
        ("id", node.Id),
        ("host", node.Host),
        ("listen", node.Listen),
        ("port", node.Port),
        ("peer_port", node.PeerPort == node.Port + NodeConfig.PeerPortOffset ? null : node.PeerPort),
        ("line_port", node.LinePort),
        ("chat_port", node.ChatPort),
        ("kafka_port", node.KafkaPort),
        ("kafka_advertised", node.KafkaAdvertised),
        ("kafka_node_id", node.KafkaNodeId == KafkaRule.NumberIn(node.Id) ? null : node.KafkaNodeId),
        ("certificate", node.Certificate),
        ("key", node.Key));

    /// <summary>Returns a blank line, the header, and the settings that are not null.</summary>
    internal static string FormatTable(string header, params (string Key, object? Value)[] settings) =>
        $"\n{header}\n" + string.Concat(settings.Where(each => each.Value is not null).Select(each => FormatSetting(each.Key, each.Value!)));

    /// <summary>Returns the line of a setting, with its line feed.</summary>
    internal static string FormatSetting(string key, object value) => new KeyValueSyntax(key, ToSyntax(value)).ToString();

    internal static ValueSyntax ToSyntax(object value) => value switch
    {
        string text => new StringValueSyntax(text),
        bool flag => new BooleanValueSyntax(flag),
        int number => new IntegerValueSyntax(number),
        long number => new IntegerValueSyntax(number),
        int[] numbers => new ArraySyntax(numbers),
        _ => new ArraySyntax((string[])value),
    };

    /// <summary>Omits the optional tables that have only default values.</summary>
    private static IEnumerable<string> FormatTables(ClusterConfig config)
    {
        yield return FormatTable("[cluster]", ("name", config.Name), ("id", config.Id), ("data", PathIn(config, config.DataDirectory)));
        yield return FormatTable(
            "[raft]",
            ("election_timeout_ms", new[] { config.Raft.ElectionTimeoutMsMin, config.Raft.ElectionTimeoutMsMax }),
            ("heartbeat_ms", config.Raft.HeartbeatMs),
            ("quorum_check_ms", config.Raft.QuorumCheckMs));
        if (config.Log != new LogOptions())
        {
            yield return FormatTable(
                "[log]",
                ("segment_bytes", config.Log.SegmentBytes),
                ("retention_bytes", config.Log.RetentionBytes),
                ("retention_ms", config.Log.RetentionMs),
                ("reserve_bytes", config.Log.ReserveBytes),
                ("format", config.Log.Format == LogFormat.Json ? "json" : "text"));
        }

        if (config.Clock != new ClockOptions())
        {
            yield return FormatTable(
                "[clock]",
                ("sync_interval_ms", config.Clock.SyncIntervalMs),
                ("drift_ppm_max", config.Clock.DriftPpmMax),
                ("wall_error_ms", config.Clock.WallErrorMs),
                ("max_skew_ms", config.Clock.SkewMsMax),
                ("ntp_servers", config.Clock.NtpServers.Select(server => server.ToString()).ToArray()));
        }

        if (config.Topics != new TopicOptions())
        {
            yield return FormatTable("[topics]", ("auto_create", config.Topics.AutoCreate), ("partitions", config.Topics.Partitions));
        }

        if (config.Limits != new LimitOptions())
        {
            yield return FormatTable(
                "[limits]",
                ("connections_max", config.Limits.ConnectionsMax),
                ("streams_max", config.Limits.StreamsMax),
                ("request_bytes_max", config.Limits.RequestBytesMax),
                ("answer_bytes_max", config.Limits.AnswerBytesMax),
                ("stream_bytes_max", config.Limits.StreamBytesMax),
                ("topics_max", config.Limits.TopicsMax),
                ("partitions_max", config.Limits.PartitionsMax),
                ("groups_max", config.Limits.GroupsMax),
                ("kafka_session_timeout_ms_min", config.Limits.KafkaSessionTimeoutMsMin),
                ("kafka_session_timeout_ms_max", config.Limits.KafkaSessionTimeoutMsMax),
                ("kafka_transaction_timeout_ms_max", config.Limits.KafkaTransactionTimeoutMsMax));
        }

        if (config.Compatibility != new CompatibilityOptions())
        {
            yield return FormatTable("[compatibility]", ("seeds_api", config.Compatibility.SeedsApi));
        }

        if (config.Tls is { } tls)
        {
            yield return FormatTable("[tls]", ("ca", PathIn(config, tls.Authority)), ("directory", PathIn(config, tls.Directory)));
        }

        if (config.Security != new SecurityOptions())
        {
            yield return FormatTable(
                "[security]",
                ("allow_plaintext", config.Security.AllowPlaintext),
                ("allow_local_accounts", config.Security.AllowLocalAccounts ? true : null),
                ("tokens", PathIn(config, config.Security.Tokens)),
                ("peer_secret", PathIn(config, config.Security.PeerSecret)),
                ("allowed_hosts", config.Security.AllowedHosts.Count > 0 ? config.Security.AllowedHosts.ToArray() : null));
        }

        foreach (NodeConfig node in config.Nodes)
        {
            yield return FormatNode(node with { Certificate = PathIn(config, node.Certificate), Key = PathIn(config, node.Key) });
        }
    }

    /// <summary>A path as the file has it: relative if it is below the file's directory.</summary>
    private static string? PathIn(ClusterConfig config, string? path)
    {
        if (path is null)
        {
            return null;
        }

        string relative = Path.GetRelativePath(Path.GetDirectoryName(config.FilePath)!, path);
        bool isBelow = relative != ".." && !relative.StartsWith(".." + Path.DirectorySeparatorChar, StringComparison.Ordinal)
            && !Path.IsPathRooted(relative);
        return isBelow ? relative.Replace(Path.DirectorySeparatorChar, '/') : path;
    }
}
