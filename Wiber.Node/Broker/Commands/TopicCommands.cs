using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;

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

    private protected override int FieldBytes =>
        TopicConfig.Bytes + Name.Length + (Config.DeletesFinished ? 1 : 0) + CompactionBytes
        + (Config.HasOptions ? 2 + Config.Kafka.Text.Length : 0);

    private int CompactionBytes => Config.Compaction is null ? 0 : 1 + CompactionConfig.Bytes;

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

    private protected override void WriteFields(Span<byte> target)
    {
        Invariant.Require(IsValid);
        Config.Write(target);
        Encoding.ASCII.GetBytes(Name, target[TopicConfig.Bytes..]);
        target = target[(TopicConfig.Bytes + Name.Length)..];
        if (Config.DeletesFinished)
        {
            target[0] = FinishedMark;
            target = target[1..];
        }

        if (Config.Compaction is { } compaction)
        {
            target[0] = 0;
            compaction.Write(target[1..]);
        }

        if (Config.HasOptions)
        {
            target[CompactionBytes] = OptionsMark;
            target[CompactionBytes + 1] = (byte)Config.KeyHash;
            Encoding.ASCII.GetBytes(Config.Kafka.Text, target[(CompactionBytes + 2)..]);
        }
    }
}

/// <summary>Makes a topic. One of that name may be there already: then nothing changes.</summary>
/// <param name="Name">The topic's name, a valid one.</param>
/// <param name="Config">What is decided about it, within its limits.</param>
internal sealed record CreateTopic(string Name, TopicConfig Config) : TopicConfigCommand(Name, Config)
{
    private protected override BrokerCommandType Type => BrokerCommandType.CreateTopic;

    /// <summary>Reads the fields, or nothing if they are not whole and valid.</summary>
    public static CreateTopic? Read(ReadOnlySpan<byte> fields) =>
        TryRead(fields, out string? name, out TopicConfig? config) ? new CreateTopic(name, config) : null;
}

/// <summary>Replaces what was decided about a topic. Partitions may be added; none may go.</summary>
/// <param name="Name">The topic's name, a valid one.</param>
/// <param name="Config">The whole new configuration, within its limits.</param>
internal sealed record AlterTopic(string Name, TopicConfig Config) : TopicConfigCommand(Name, Config)
{
    private protected override BrokerCommandType Type => BrokerCommandType.AlterTopic;

    /// <summary>Reads the fields, or nothing if they are not whole and valid.</summary>
    public static AlterTopic? Read(ReadOnlySpan<byte> fields) =>
        TryRead(fields, out string? name, out TopicConfig? config) ? new AlterTopic(name, config) : null;
}

/// <summary>
/// Deletes a topic with everything in it. Its body is the name in ASCII. A topic made later under the same name has nothing in
/// common with it.
/// </summary>
/// <param name="Name">The topic's name, a valid one.</param>
internal sealed record DeleteTopic(string Name) : BrokerCommand
{
    public override bool IsValid => TopicName.TryValidate(Name, out _);

    private protected override BrokerCommandType Type => BrokerCommandType.DeleteTopic;

    private protected override int FieldBytes => Name.Length;

    /// <summary>Reads the fields, or nothing if they are not valid.</summary>
    public static DeleteTopic? Read(ReadOnlySpan<byte> fields) =>
        TopicName.IsValid(fields) ? new DeleteTopic(Encoding.ASCII.GetString(fields)) : null;

    private protected override void WriteFields(Span<byte> target)
    {
        Invariant.Require(IsValid);
        Encoding.ASCII.GetBytes(Name, target);
    }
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
    private const int Bytes = 16;

    private protected override BrokerCommandType Type => BrokerCommandType.DeleteMessage;

    private protected override int FieldBytes => Bytes;

    public override bool IsValid => Topic >= 0 && Partition >= 0 && Offset >= 0;

    /// <summary>Reads the fields, or nothing if they are not whole and valid.</summary>
    public static DeleteMessage? Read(ReadOnlySpan<byte> fields)
    {
        if (fields.Length != Bytes)
        {
            return null;
        }

        var command = new DeleteMessage(
            BinaryPrimitives.ReadInt32LittleEndian(fields),
            BinaryPrimitives.ReadInt32LittleEndian(fields[4..]),
            BinaryPrimitives.ReadInt64LittleEndian(fields[8..]));
        return command.IsValid ? command : null;
    }

    private protected override void WriteFields(Span<byte> target)
    {
        Invariant.Require(IsValid);
        BinaryPrimitives.WriteInt32LittleEndian(target, Topic);
        BinaryPrimitives.WriteInt32LittleEndian(target[4..], Partition);
        BinaryPrimitives.WriteInt64LittleEndian(target[8..], Offset);
    }
}
