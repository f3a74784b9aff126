using System.CommandLine;
using System.CommandLine.Parsing;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The options of <c>wiber topics create|alter</c> that say how a topic is kept.</summary>
internal sealed class TopicSettingOptions
{
    private readonly Option<long?> _partitions = Number(
        "--partitions", "The number of partitions, 1 to 256. Messages are distributed by key.", min: 1);

    private readonly Option<long?> _age = NumberOption.Time(
        "--retention-age", long.MaxValue, "Delete messages older than this, such as 90s, 12h or 7d. 0 means no limit.");

    private readonly Option<long?> _bytes = NumberOption.Bytes(
        "--retention-bytes", long.MaxValue,
        "Delete the oldest messages of a partition once the newer ones reach this size, such as 512M or 10G. 0 means no limit.");

    private readonly Option<long?> _messages = Number(
        "--retention-messages", "Keep the last N messages of each partition. 0 means no limit.", min: 0);

    private readonly Option<long?> _messageBytesMax = NumberOption.Bytes(
        "--max-message-bytes", long.MaxValue, "The maximum payload size, up to 1M.");

    private readonly Option<string?> _acks = AcksOption.Create("The acknowledgement level for publishes that do not specify one.");

    private readonly Option<bool?> _compact = new("--compact")
    {
        Description = "Keep the latest message of each key. Retention limits apply only if you specify them with this option. "
            + "--compact false disables compaction.",
    };

    private readonly Option<bool?> _deleteFinished = new("--delete-finished")
    {
        Description = "Delete messages once every queue and group has finished them, and not before. Retention limits then keep "
            + "finished messages. --delete-finished false disables this.",
    };

    private readonly Option<long?> _tombstoneRetention = NumberOption.Time(
        "--tombstone-retention", long.MaxValue, "In a compacted topic, keep tombstones for at least this long. Default: 1d.");

    private readonly Option<long?> _compactionLag = NumberOption.Time(
        "--compaction-lag", long.MaxValue, "In a compacted topic, keep every message for at least this long. Default: 0.");

    private readonly Option<string?> _keyHash = new("--key-hash")
    {
        Description =
            "The hash that maps keys to partitions. Java's Kafka producer uses murmur2, librdkafka crc32. Default: crc32c.",
        HelpName = "crc32c|murmur2|crc32",
    };

    public TopicSettingOptions() => _keyHash.AcceptOnlyFromAmong("crc32c", "murmur2", "crc32");

    public void AddTo(Command command) => command.AddOptions(
        _partitions, _age, _bytes, _messages, _messageBytesMax, _acks, _compact, _tombstoneRetention, _compactionLag,
        _keyHash, _deleteFinished);

    public TopicSettings Read(ParseResult arguments)
    {
        var settings = new TopicSettings
        {
            Partitions = (int?)arguments.GetValue(_partitions),
            RetentionMs = arguments.GetValue(_age),
            RetentionBytes = arguments.GetValue(_bytes),
            RetentionMessages = arguments.GetValue(_messages),
            MessageBytesMax = (int?)arguments.GetValue(_messageBytesMax),
            Acks = arguments.GetValue(_acks),
            TombstoneRetentionMs = arguments.GetValue(_tombstoneRetention),
            CompactionLagMs = arguments.GetValue(_compactionLag),
            KeyHash = arguments.GetValue(_keyHash),
            DeleteFinished = arguments.GetValue(_deleteFinished),
        };
        return arguments.GetValue(_compact) is { } isCompact
            ? settings with { CleanupPolicy = isCompact ? CleanupPolicies.CompactWith(settings) : CleanupPolicies.Delete }
            : settings;
    }

    private static Option<long?> Number(string name, string description, long min)
    {
        Func<ArgumentResult, long> parse = NumberRule.Whole(name, min);
        return new Option<long?>(name)
        {
            Description = description,
            HelpName = "N",
            CustomParser = result => Math.Min(parse(result), int.MaxValue),
        };
    }
}
