using System.Text;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Simulation.StateStore;

/// <summary>Encodes the types that are not stored member by member. <see cref="RowCodec"/> finds the methods by type.</summary>
internal static class ColumnCodec
{
    public static void Write(BinaryWriter writer, string? text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text ?? "");
        writer.Write7BitEncodedInt(text is null ? 0 : bytes.Length + 1);
        writer.Write(bytes);
    }

    public static string? ReadText(BinaryReader reader) =>
        reader.Read7BitEncodedInt() is not 0 and var count ? Encoding.UTF8.GetString(ReadExactly(reader, count - 1)) : null;

    public static void Write(BinaryWriter writer, byte[] bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    public static byte[] ReadBytes(BinaryReader reader) => reader.ReadBytes(reader.ReadInt32());

    public static void Write(BinaryWriter writer, TopicConfig config)
    {
        Span<byte> bytes = stackalloc byte[TopicConfig.Bytes];
        config.Write(bytes);
        writer.Write(bytes);
    }

    public static TopicConfig ReadConfig(BinaryReader reader) => TopicConfig.Read(ReadExactly(reader, TopicConfig.Bytes));

    public static void Write(BinaryWriter writer, SkippedPositions skipped) => Write(writer, skipped.ToBytes());

    public static SkippedPositions ReadSkipped(BinaryReader reader) => SkippedPositions.FromBytes(ReadBytes(reader));

    public static void Write(BinaryWriter writer, DeletedTopics deleted) => Write(writer, deleted.Bytes.ToArray());

    public static DeletedTopics ReadDeleted(BinaryReader reader) => new(ReadBytes(reader));

    public static void Write(BinaryWriter writer, StoredSchedule schedule) => Write(writer, schedule.Encode());

    public static StoredSchedule ReadSchedule(BinaryReader reader) => StoredSchedule.Decode(ReadBytes(reader))!;

    public static void Write(BinaryWriter writer, StoredPolicy? policy) => Write(writer, policy?.Encode() ?? []);

    public static StoredPolicy? ReadPolicy(BinaryReader reader) => StoredPolicy.Decode(ReadBytes(reader));

    public static void Write(BinaryWriter writer, JobNote? note) => Write(writer, note?.Encode() ?? []);

    public static JobNote? ReadNote(BinaryReader reader) => JobNote.Decode(ReadBytes(reader));

    public static void Write(BinaryWriter writer, KafkaMember? member) => Write(writer, member?.Encode() ?? []);

    public static KafkaMember? ReadMember(BinaryReader reader) =>
        ReadBytes(reader) is { Length: > 0 } bytes ? KafkaMember.Decode(bytes) : null;

    public static void Write(BinaryWriter writer, ClassicGroup? group) =>
        Write(writer, group is null ? [] : ClassicGroupCodec.Encode(group));

    public static ClassicGroup? ReadClassic(BinaryReader reader) =>
        ReadBytes(reader) is { Length: > 0 } bytes ? ClassicGroupCodec.Decode(bytes) : null;

    public static void Write(BinaryWriter writer, LiveBlock block) => writer.WriteRow(
        (block.Number, block.Visible, block.Latest, block.Tombstones, block.PackedLatestBytes, block.SupersededBytes));

    public static LiveBlock ReadLiveBlock(BinaryReader reader) => LiveBlock.Unpack(
        reader.ReadInt64(), reader.ReadUInt64(), reader.ReadUInt64(), reader.ReadUInt64(),
        reader.ReadInt64(), reader.ReadInt32());

    public static void Write(BinaryWriter writer, ProducerRow row)
    {
        writer.WriteRow((row.Key, row.LastUsed));
        writer.WriteRows(row.Batches.OrderBy(batch => batch.Sequence));
    }

    public static ProducerRow ReadProducer(BinaryReader reader) =>
        new(reader.ReadRow<ProducerKey>(), reader.ReadRow<LogIndex>(), 0, reader.ReadRows<ProducedBatch>());

    public static void Write(BinaryWriter writer, OpenBlockRow row)
    {
        writer.WriteRow((row.Topic, row.Partition, row.Block, row.TimestampUsMin, row.TimestampUsMax));
        writer.WriteRows(row.Values);
    }

    public static OpenBlockRow ReadOpenBlock(BinaryReader reader) => new(
        reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt64(), false, reader.ReadInt64(), reader.ReadInt64(),
        [.. reader.ReadRows<uint>()]);

    private static byte[] ReadExactly(BinaryReader reader, int count)
    {
        byte[] bytes = reader.ReadBytes(count);
        return bytes.Length == count ? bytes : throw new EndOfStreamException();
    }
}
