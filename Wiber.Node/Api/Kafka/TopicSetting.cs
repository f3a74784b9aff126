using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Api.Kafka;

/// <summary>The type of a config, with its number in the protocol.</summary>
internal enum SettingType : sbyte
{
    Boolean = 1,
    Text = 2,
    Int = 3,
    Long = 5,
    Double = 6,
    List = 7,
}

/// <summary>A topic config of Kafka. One without <see cref="Change"/> exists only in <see cref="KafkaConfigs"/>.</summary>
/// <param name="Name">Kafka's name.</param>
/// <param name="Type">The type of its value.</param>
/// <param name="Default">Its value unless it is set.</param>
internal sealed record TopicSetting(string Name, SettingType Type, string Default)
{
    public const string CleanupPolicy = "cleanup.policy";
    public const string DeleteFinished = "delete.finished";
    public const string KeyHash = "key.hash";
    public const string MinInSync = "min.insync.replicas";

    private const string MessageBytes = "max.message.bytes";
    private const string TimestampType = "message.timestamp.type";
    private const string Unlimited = "9223372036854775807";

    /// <summary>Kafka's limit is for a batch of one message, including the batch's overhead.</summary>
    private const long BatchHeadBytes = 12 + 61 + 15;

    /// <summary>The configs of Kafka 4, three that it has removed, and three of Wiber.</summary>
    public static readonly IReadOnlyList<TopicSetting> All =
    [
        new(CleanupPolicy, SettingType.List, CleanupPolicies.Delete)
        {
            Read = CompactionSettings.PolicyOf, Change = (settings, value) => settings with { CleanupPolicy = value },
        },
        new("compression.gzip.level", SettingType.Int, "-1") { Min = -1 },
        new("compression.lz4.level", SettingType.Int, "9"),
        new("compression.type", SettingType.Text, "producer")
        {
            Values = ["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"],
        },
        new("compression.zstd.level", SettingType.Int, "3") { Min = int.MinValue },
        new(DeleteFinished, SettingType.Boolean, "false")
        {
            Read = config => config.DeletesFinished ? "true" : "false",
            Change = (settings, value) => settings with { DeleteFinished = value == "true" },
        },
        new("delete.retention.ms", SettingType.Long, Text(CompactionConfig.Default.TombstoneRetentionMs))
        {
            Read = config => Text((config.Compaction ?? CompactionConfig.Default).TombstoneRetentionMs),
            Change = (settings, value) => settings with { TombstoneRetentionMs = Duration(value) },
        },
        new("file.delete.delay.ms", SettingType.Long, "60000"),
        new("flush.messages", SettingType.Long, Unlimited),
        new("flush.ms", SettingType.Long, Unlimited),
        new("follower.replication.throttled.replicas", SettingType.List, ""),
        new("index.interval.bytes", SettingType.Int, "4096"),
        new(KeyHash, SettingType.Text, KeyHashText.Of(KeyHashKind.Crc32C))
        {
            Read = config => KeyHashText.Of(config.KeyHash), Change = (settings, value) => settings with { KeyHash = value },
        },
        new("leader.replication.throttled.replicas", SettingType.List, ""),
        new("local.retention.bytes", SettingType.Long, "-2") { Min = -2 },
        new("local.retention.ms", SettingType.Long, "-2") { Min = -2 },
        new("max.compaction.lag.ms", SettingType.Long, Unlimited) { Min = 1 },
        new(MessageBytes, SettingType.Int, Text(MessageBatchLimits.PayloadBytesMax))
        {
            Min = 1,
            Max = MessageBatchLimits.PayloadBytesMax + BatchHeadBytes,
            Read = config => Text(config.MessageBytesMax),
            Change = (settings, value) =>
                settings with { MessageBytesMax = (int)Math.Min(Number(value), MessageBatchLimits.PayloadBytesMax) },
        },
        new("message.downconversion.enable", SettingType.Boolean, "true"),
        new("message.format.version", SettingType.Text, "3.0-IV1"),
        new("message.timestamp.after.max.ms", SettingType.Long, Unlimited),
        new("message.timestamp.before.max.ms", SettingType.Long, Unlimited),
        new("message.timestamp.difference.max.ms", SettingType.Long, Unlimited),
        new(TimestampType, SettingType.Text, "CreateTime") { Values = ["CreateTime", "LogAppendTime"] },
        new("min.cleanable.dirty.ratio", SettingType.Double, "0.5") { Max = 1 },
        new("min.compaction.lag.ms", SettingType.Long, "0")
        {
            Read = config => Text((config.Compaction ?? CompactionConfig.Default).LagMs),
            Change = (settings, value) => settings with { CompactionLagMs = Duration(value) },
        },
        new(MinInSync, SettingType.Int, "1") { Min = 1 },
        new("preallocate", SettingType.Boolean, "false"),
        new("remote.log.copy.disable", SettingType.Boolean, "false"),
        new("remote.log.delete.on.disable", SettingType.Boolean, "false"),
        new("remote.storage.enable", SettingType.Boolean, "false") { Values = ["false"] },
        new("retention.bytes", SettingType.Long, "-1")
        {
            Min = -1,
            Read = config => LimitText(config.RetentionBytes),
            Change = (settings, value) => settings with { RetentionBytes = Limit(value) },
        },
        new("retention.messages", SettingType.Long, "-1")
        {
            Min = -1,
            Read = config => LimitText(config.RetentionMessages),
            Change = (settings, value) => settings with { RetentionMessages = Limit(value) },
        },
        new("retention.ms", SettingType.Long, "-1")
        {
            Min = -1,
            Read = config => LimitText(config.RetentionMs),
            Change =
                (settings, value) => settings with { RetentionMs = Limit(value) > TopicConfig.RetentionMsMax ? 0 : Limit(value) },
        },
        new("segment.bytes", SettingType.Int, "1073741824"),
        new("segment.index.bytes", SettingType.Int, "10485760"),
        new("segment.jitter.ms", SettingType.Long, "0"),
        new("segment.ms", SettingType.Long, "604800000"),
        new("unclean.leader.election.enable", SettingType.Boolean, "false"),
    ];

    /// <summary>Reads the corresponding setting of Wiber.</summary>
    public Func<TopicConfig, string>? Read { get; private init; }

    /// <summary>Changes the corresponding setting of Wiber to a normalized value.</summary>
    public Func<TopicSettings, string, TopicSettings>? Change { get; private init; }

    private long Min { get; init; }

    private long Max { get; init; } = Type == SettingType.Int ? int.MaxValue : long.MaxValue;

    private string[]? Values { get; init; }

    /// <exception cref="KafkaException">The config is unknown.</exception>
    public static TopicSetting Find(string name) =>
        All.FirstOrDefault(each => each.Name == name) ?? throw Invalid($"Unknown topic config name: {name}");

    /// <summary>Whether a config corresponds to a setting of Wiber.</summary>
    public static bool IsNative(string name) => All.Any(each => each.Name == name && each.Change is not null);

    /// <summary>
    /// The limit on whole records that a Kafka client has set, unless Wiber's own API has replaced it. Wiber's limit and the default
    /// apply only to payloads, which released programs rely on.
    /// </summary>
    public static int? FindRecordBytesMax(TopicConfig config) =>
        int.TryParse(config.Kafka.Find(MessageBytes), CultureInfo.InvariantCulture, out int bytes)
        && Math.Min(bytes, MessageBatchLimits.PayloadBytesMax) == config.MessageBytesMax
            ? bytes
            : null;

    public static string[] Split(string list) =>
        list.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    public static KafkaException Invalid(string problem) => new(KafkaError.InvalidConfig, problem);

    /// <summary>Validates a value, and returns it in the form in which it is stored and reported.</summary>
    /// <exception cref="KafkaException">The value is invalid.</exception>
    public string Normalize(string value)
    {
        string text = Type == SettingType.Boolean ? value.Trim().ToLowerInvariant() : value.Trim();
        string[]? values = Values ?? (Type == SettingType.Boolean ? ["true", "false"] : null);
        string? expected = Type switch
        {
            _ when values is not null => values.Contains(text) ? null : string.Join(" or ", values),
            SettingType.Int or SettingType.Long =>
                long.TryParse(text, CultureInfo.InvariantCulture, out long number) && number >= Min && number <= Max
                    ? null
                    : $"an integer between {Min} and {Max}",
            SettingType.Double =>
                double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double ratio) && ratio >= Min
                    && ratio <= Max
                    ? null
                    : $"a number between {Min} and {Max}",
            _ => text.AsSpan().ContainsAnyExceptInRange(' ', '~') ? "printable ASCII" : null,
        };
        return expected is not null ? throw Invalid($"{Name} must be {expected}, not \"{value}\"")
            : Type is SettingType.Int or SettingType.Long ? Text(Number(text))
            : text;
    }

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);

    private static long Number(string value) => long.Parse(value, CultureInfo.InvariantCulture);

    private static long Duration(string value) => Math.Min(Number(value), TopicConfig.RetentionMsMax);

    /// <summary>No limit is 0 in Wiber and -1 in Kafka.</summary>
    private static string LimitText(long value) => Text(value == 0 ? -1 : value);

    private static long Limit(string value) => Number(value) switch
    {
        -1 => 0,
        0 => 1,
        var limit => limit,
    };
}
