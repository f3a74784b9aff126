using System.Diagnostics.CodeAnalysis;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// A command that says what a topic is to be.
/// <code>
/// configuration, see <see cref="TopicConfig"/>
/// name, ASCII
/// only with <see cref="TopicConfig.DeletesFinished"/>: the byte 2
/// only for a compacted topic: a zero byte and the <see cref="CompactionConfig"/>
/// only with <see cref="TopicConfig.HasOptions"/>: the byte 1, u8 key hash, the <see cref="KafkaConfigs"/> in ASCII
/// </code>
/// </summary>
/// <param name="Name">The topic's name, a valid one.</param>
/// <param name="Config">Within its limits.</param>
internal abstract record TopicConfigCommand(string Name, TopicConfig Config) : BrokerCommand
{
    private const byte OptionsMark = 1;
    private const byte FinishedMark = 2;

    public override bool IsValid => Config.IsValid && TopicName.TryValidate(Name, out _);

    private protected static bool TryRead(
        ReadOnlySpan<byte> fields, [NotNullWhen(true)] out string? name, [NotNullWhen(true)] out TopicConfig? config)
    {
        name = null;
        config = null;
        ReadOnlySpan<byte> rest = fields[Math.Min(TopicConfig.Bytes, fields.Length)..];
        int separator = rest.IndexOfAny((byte)0, OptionsMark, FinishedMark);
        ReadOnlySpan<byte> nameBytes = separator < 0 ? rest : rest[..separator];
        if (!TopicName.IsValid(nameBytes))
        {
            return false;
        }

        name = Encoding.ASCII.GetString(nameBytes);
        config = TopicConfig.Read(fields);
        rest = rest[nameBytes.Length..];
        if (rest is [FinishedMark, ..])
        {
            config = config with { DeletesFinished = true };
            rest = rest[1..];
        }

        if (rest is [0, ..] && rest.Length > CompactionConfig.Bytes
            && CompactionConfig.Read(rest.Slice(1, CompactionConfig.Bytes)) is { } compaction)
        {
            config = config with { Compaction = compaction };
            rest = rest[(1 + CompactionConfig.Bytes)..];
        }

        if (rest is [OptionsMark, var hash, .. var configs])
        {
            config = config with { KeyHash = (KeyHashKind)hash, Kafka = new KafkaConfigs(Encoding.Latin1.GetString(configs)) };
        }

        return config.IsValid && rest.IsEmpty != config.HasOptions;
    }

    private protected override void Write(ref FieldWriter writer)
    {
        Span<byte> config = stackalloc byte[TopicConfig.Bytes];
        Config.Write(config);
        writer.WriteRaw(config);
        writer.WriteRaw(Encoding.ASCII.GetBytes(Name));
        writer.WriteRaw(Config.DeletesFinished ? [FinishedMark] : []);
        if (Config.Compaction is { } compaction)
        {
            writer.Write((byte)0);
            compaction.Write(ref writer);
        }

        if (Config.HasOptions)
        {
            writer.WriteRaw([OptionsMark, (byte)Config.KeyHash, .. Encoding.ASCII.GetBytes(Config.Kafka.Text)]);
        }
    }
}

/// <summary>Makes a topic. One of that name may be there already: then nothing changes.</summary>
/// <param name="Name">The topic's name, a valid one.</param>
/// <param name="Config">What is decided about it, within its limits.</param>
internal sealed record CreateTopic(string Name, TopicConfig Config) : TopicConfigCommand(Name, Config)
{
    public override CommandInfo Info =>
        new(BrokerCommandType.CreateTopic, ClusterFeature.Baseline, ClientAction.CreateTopic, RunsOnFullDisk: false);

    public static CreateTopic? Read(ref FieldReader reader) =>
        TryRead(reader.ReadRemaining(), out string? name, out TopicConfig? config) ? new CreateTopic(name, config) : null;
}

/// <summary>Replaces what was decided about a topic. Partitions may be added; none may go.</summary>
/// <param name="Name">The topic's name, a valid one.</param>
/// <param name="Config">The whole new configuration, within its limits.</param>
internal sealed record AlterTopic(string Name, TopicConfig Config) : TopicConfigCommand(Name, Config)
{
    public override CommandInfo Info =>
        new(BrokerCommandType.AlterTopic, ClusterFeature.Baseline, ClientAction.ConfigureTopic, RunsOnFullDisk: true);

    public static AlterTopic? Read(ref FieldReader reader) =>
        TryRead(reader.ReadRemaining(), out string? name, out TopicConfig? config) ? new AlterTopic(name, config) : null;
}

/// <summary>
/// Deletes a topic with everything in it. Its body is the name in ASCII. A topic made later under the same name has nothing in
/// common with it.
/// </summary>
/// <param name="Name">The topic's name, a valid one.</param>
internal sealed record DeleteTopic(string Name) : BrokerCommand
{
    public override bool IsValid => TopicName.TryValidate(Name, out _);

    public override CommandInfo Info =>
        new(BrokerCommandType.DeleteTopic, ClusterFeature.Baseline, ClientAction.ManageTopic, RunsOnFullDisk: true);

    public static DeleteTopic Read(ref FieldReader reader) => new(Encoding.Latin1.GetString(reader.ReadRemaining()));

    private protected override void Write(ref FieldWriter writer) => writer.WriteRaw(Encoding.ASCII.GetBytes(Name));
}

/// <summary>
/// Deletes one message. Its offset stays a hole, and its id stays known as long as the message would have been there.
/// <code>
/// i32 topic, i32 partition, i64 offset
/// </code>
/// </summary>
/// <param name="Topic">The topic's number, so that a later topic of the same name is not meant.</param>
/// <param name="Partition">From 0.</param>
/// <param name="Offset">From 0.</param>
internal sealed record DeleteMessage(int Topic, int Partition, long Offset) : BrokerCommand
{
    public override CommandInfo Info =>
        new(BrokerCommandType.DeleteMessage, ClusterFeature.Baseline, ClientAction.ManageTopic, RunsOnFullDisk: true);

    public override bool IsValid => Topic >= 0 && Partition >= 0 && Offset >= 0;

    public static DeleteMessage Read(ref FieldReader reader) => new(reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt64());

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(Topic);
        writer.Write(Partition);
        writer.Write(Offset);
    }
}
