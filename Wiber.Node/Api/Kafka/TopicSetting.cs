using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Compaction;
using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Api.Kafka;

/// <summary>What kind of value a setting has, as the protocol numbers them.</summary>
internal enum SettingType : sbyte
{
    Boolean = 1,
    Text = 2,
    Int = 3,
    Long = 5,
    List = 7,
}

/// <summary>A setting of a topic under the name that it has in Kafka.</summary>
/// <param name="Name">Kafka's name.</param>
/// <param name="Type">The kind of its value.</param>
/// <param name="Read">Its value for a topic.</param>
/// <param name="Change">
/// Takes a new value; nothing for what is the same for all topics, and then only that value is taken.
/// </param>
internal sealed record TopicSetting(
    string Name, SettingType Type, Func<TopicConfig, string> Read, Func<TopicSettings, long, TopicSettings>? Change = null)
{
    /// <summary>Kafka's limit is for a batch of one message, with what the batch adds to it.</summary>
    private const long BatchHeadBytes = 12 + 61 + 15;

    private const string CleanupPolicy = "cleanup.policy";

    /// <summary>What can be changed, and what programs look for or set everywhere.</summary>
    public static readonly IReadOnlyList<TopicSetting> All =
    [
        new(CleanupPolicy, SettingType.List, CompactionSettings.PolicyOf),
        new("compression.type", SettingType.Text, _ => "producer"),
        new(
            "delete.retention.ms",
            SettingType.Long,
            config => Text((config.Compaction ?? CompactionConfig.Default).TombstoneRetentionMs),
            (settings, value) => settings with { TombstoneRetentionMs = Math.Min(value, TopicConfig.RetentionMsMax) }),
        new(
            "max.message.bytes",
            SettingType.Int,
            config => Text(config.MessageBytesMax),
            (settings, value) => settings with
            {
                MessageBytesMax = (int)Math.Clamp(
                    value is > MessageBatchLimits.PayloadBytesMax and <= MessageBatchLimits.PayloadBytesMax + BatchHeadBytes
                        ? MessageBatchLimits.PayloadBytesMax
                        : value,
                    int.MinValue,
                    int.MaxValue),
            }),
        new("message.timestamp.type", SettingType.Text, _ => "CreateTime"),
        new(
            "min.compaction.lag.ms",
            SettingType.Long,
            config => Text((config.Compaction ?? CompactionConfig.Default).LagMs),
            (settings, value) => settings with { CompactionLagMs = Math.Min(value, TopicConfig.RetentionMsMax) }),
        new(
            "retention.bytes",
            SettingType.Long,
            config => Unlimited(config.RetentionBytes),
            (settings, value) => settings with { RetentionBytes = Limit(value) }),
        new(
            "retention.messages",
            SettingType.Long,
            config => Unlimited(config.RetentionMessages),
            (settings, value) => settings with { RetentionMessages = Limit(value) }),
        new(
            "retention.ms",
            SettingType.Long,
            config => Unlimited(config.RetentionMs),
            (settings, value) => settings with { RetentionMs = Limit(value) }),
        new("unclean.leader.election.enable", SettingType.Boolean, _ => "false"),
    ];

    /// <summary>Settings of Kafka's files and of its compaction: there is nothing that they would change here.</summary>
    private static readonly HashSet<string> Harmless = new(StringComparer.Ordinal)
    {
        "compression.gzip.level",
        "compression.lz4.level",
        "compression.zstd.level",
        "file.delete.delay.ms",
        "flush.messages",
        "flush.ms",
        "index.interval.bytes",
        "max.compaction.lag.ms",
        "message.downconversion.enable",
        "message.format.version",
        "message.timestamp.after.max.ms",
        "message.timestamp.before.max.ms",
        "message.timestamp.difference.max.ms",
        "min.cleanable.dirty.ratio",
        "preallocate",
        "segment.bytes",
        "segment.index.bytes",
        "segment.jitter.ms",
        "segment.ms",
    };

    public bool IsReadOnly => Change is null && Name != CleanupPolicy;

    /// <summary>Takes over a value that a client gives.</summary>
    /// <param name="settings">What it changes so far.</param>
    /// <param name="name">Kafka's name of the setting.</param>
    /// <param name="value">The value; null sets it back to what it is without.</param>
    /// <exception cref="KafkaException">Wiber has no such setting, or not this value.</exception>
    public static TopicSettings Merge(TopicSettings settings, string name, string? value)
    {
        TopicSetting? setting = All.FirstOrDefault(each => each.Name == name);
        if (setting is null)
        {
            return Harmless.Contains(name) ? settings : throw Refuse($"Wiber does not support the topic config {name}");
        }

        string otherwise = setting.Read(TopicConfig.Default);
        value ??= otherwise;
        if (name == CleanupPolicy)
        {
            return settings with { CleanupPolicy = value };
        }

        if (setting.Change is null)
        {
            return value == otherwise ? settings : throw Refuse($"{name} cannot be set to {value}: Wiber supports only {otherwise}");
        }

        return long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? setting.Change(settings, number)
            : throw Refuse($"{name} must be an integer, not {value}");
    }

    private static KafkaException Refuse(string problem) => new(KafkaError.InvalidConfig, problem);

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);

    /// <summary>No limit is 0 here and -1 in Kafka.</summary>
    private static string Unlimited(long value) => Text(value == 0 ? -1 : value);

    private static long Limit(long value) => value == -1 ? 0 : value == 0 ? 1 : value;
}
