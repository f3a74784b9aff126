using System.Text;
using Wiber.Node;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Simulation.StateStore;

/// <summary>Writes the rows of a store in memory as bytes; equal rows give equal bytes.</summary>
internal static class MemoryBrokerCodec
{
    public static byte[] Encode(MemoryBrokerContents contents)
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream, Encoding.UTF8);
        Write(writer, contents.Applied);
        writer.Write(contents.ClusterVersion);
        writer.Write(contents.LogBytes);
        writer.Write(contents.Trim.LastRemoved.Value);
        writer.Write(contents.Trim.AppliedAt.Value);
        writer.Write(contents.NextTopic);
        writer.WriteAll(contents.Topics.Values, row => Write(writer, row));
        writer.WriteAll(contents.Partitions.Values, row => Write(writer, row));
        writer.WriteAll(contents.OffsetIndex.Values, row => Write(writer, row));
        writer.WriteAll(contents.Skipped.Values, row => Write(writer, row));
        writer.WriteAll(contents.Holes, key => Write(writer, key));
        writer.WriteAll([.. contents.MessageIds.OrderBy(each => each.Key, KeyOrder)], row => Write(writer, row));
        writer.WriteAll(contents.Producers.Values, row => Write(writer, row));
        MemoryRecordProducerCodec.Write(writer, contents);
        MemoryOwnerCodec.Write(writer, contents);
        MemoryTransactionCodec.Write(writer, contents);
        contents.Schedules.Write(writer);
        writer.WriteAll(contents.FieldFilters.Values, row => Write(writer, row));
        writer.WriteAll(contents.OpenBlocks.Values, row => Write(writer, row));
        MemoryCompactionCodec.Write(writer, contents);
        MemoryGroupCodec.Write(writer, contents.Groups.ToRows());
        return stream.ToArray();
    }

    /// <exception cref="InvalidSnapshotException">The bytes are not what <see cref="Encode"/> wrote.</exception>
    public static MemoryBrokerContents Decode(byte[] bytes)
    {
        try
        {
            using var stream = new MemoryStream(bytes);
            using var reader = new BinaryReader(stream, Encoding.UTF8);
            MemoryBrokerContents contents = Read(reader);
            return stream.Position == stream.Length
                ? contents
                : throw new InvalidSnapshotException("the snapshot holds more than a broker's state");
        }
        catch (Exception exception) when (exception is IOException or ArgumentException or InvariantException)
        {
            throw new InvalidSnapshotException($"the snapshot is not of a store in memory: {exception.Message}", exception);
        }
    }

    public static readonly Comparer<MessageIdKey> KeyOrder = Comparer<MessageIdKey>.Create(static (x, y) =>
        x.Topic != y.Topic ? x.Topic.CompareTo(y.Topic) : x.Id.AsSpan().SequenceCompareTo(y.Id));

    private static MemoryBrokerContents Read(BinaryReader reader)
    {
        var contents = new MemoryBrokerContents
        {
            Applied = new LogHash(ReadIndex(reader), reader.ReadUInt64()),
            ClusterVersion = reader.ReadInt32(),
            LogBytes = reader.ReadInt64(),
            Trim = new LogTrim(ReadIndex(reader), ReadIndex(reader)),
            NextTopic = reader.ReadInt32(),
        };
        ReadAll(reader, () =>
        {
            TopicRow row = ReadTopic(reader);
            contents.Topics.Add(row.Topic, row);
        });
        ReadAll(reader, () =>
        {
            PartitionRow row = ReadPartition(reader);
            contents.Partitions.Add((row.Topic, row.Partition), row);
        });
        ReadAll(reader, () =>
        {
            var item = new OffsetIndexItem(reader.ReadInt64(), ReadIndex(reader), reader.ReadInt64(), reader.ReadInt64());
            var row = new OffsetIndexRow(reader.ReadInt32(), reader.ReadInt32(), item);
            contents.OffsetIndex.Add((row.Topic, row.Partition, item.Index), row);
        });
        ReadAll(reader, () =>
        {
            var row = new SkippedRow(
                reader.ReadInt32(), reader.ReadInt32(), ReadIndex(reader), SkippedPositions.FromBytes(ReadBytes(reader)));
            contents.Skipped.Add((row.Topic, row.Partition, row.Index), row);
        });
        ReadAll(reader, () => contents.Holes.Add((reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt64())));
        ReadAll(reader, () => contents.MessageIds.Add(
            new MessageIdKey(reader.ReadInt32(), ReadBytes(reader)), new MessagePlace(reader.ReadInt32(), reader.ReadInt64())));
        ReadAll(reader, () =>
        {
            ProducerRow row = ReadProducer(reader);
            contents.Producers.Add((row.Key.Topic, row.Key.Partition, row.Key.ProducerId), row);
        });
        MemoryRecordProducerCodec.Read(reader, contents);
        MemoryOwnerCodec.Read(reader, contents);
        MemoryTransactionCodec.Read(reader, contents);
        contents.Schedules.Read(reader);
        ReadAll(reader, () =>
        {
            var row = new FieldFilterRow(
                reader.ReadInt32(),
                reader.ReadInt32(),
                reader.ReadInt64(),
                reader.ReadInt64(),
                reader.ReadInt64(),
                ReadBytes(reader));
            contents.FieldFilters.Add((row.Topic, row.Partition, row.Block), row);
        });
        ReadAll(reader, () =>
        {
            OpenBlockRow row = ReadOpenBlock(reader);
            contents.OpenBlocks.Add((row.Topic, row.Partition), row);
        });
        MemoryCompactionCodec.Read(reader, contents);
        contents.Groups.Put(MemoryGroupCodec.Read(reader));
        return contents;
    }

    private static void ReadAll(BinaryReader reader, Action read)
    {
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            read();
        }
    }

    private static void Write(BinaryWriter writer, LogHash applied)
    {
        writer.Write(applied.Index.Value);
        writer.Write(applied.Hash);
    }

    private static void Write(BinaryWriter writer, TopicRow row)
    {
        Span<byte> config = stackalloc byte[TopicConfig.Bytes];
        row.Config.Write(config);
        writer.Write(row.Topic);
        writer.Write(row.Name);
        writer.Write(config);
        writer.Write(row.PartitionsAddedAt.Value);
    }

    private static TopicRow ReadTopic(BinaryReader reader) => new(
        reader.ReadInt32(), reader.ReadString(), TopicConfig.Read(ReadExactly(reader, TopicConfig.Bytes)), ReadIndex(reader));

    private static void Write(BinaryWriter writer, (int Topic, int Partition, long Offset) hole)
    {
        writer.Write(hole.Topic);
        writer.Write(hole.Partition);
        writer.Write(hole.Offset);
    }

    private static void Write(BinaryWriter writer, PartitionRow row)
    {
        writer.Write(row.Topic);
        writer.Write(row.Partition);
        writer.Write(row.CreatedAt.Value);
        writer.Write(row.FirstOffset);
        writer.Write(row.EndOffset);
        writer.Write(row.LastIndex.Value);
        writer.Write(row.TimestampUsMax);
        writer.Write(row.RecordBytes);
        writer.Write(row.EntriesSinceItem);
        writer.Write(row.BytesSinceItem);
        writer.Write(row.LogBytesAtItem);
        writer.Write(row.ProducersForgottenTo);
    }

    private static PartitionRow ReadPartition(BinaryReader reader) => new(
        reader.ReadInt32(),
        reader.ReadInt32(),
        ReadIndex(reader),
        reader.ReadInt64(),
        reader.ReadInt64(),
        ReadIndex(reader),
        reader.ReadInt64(),
        reader.ReadInt64(),
        reader.ReadInt32(),
        reader.ReadInt64(),
        reader.ReadInt64(),
        reader.ReadUInt64());

    private static void Write(BinaryWriter writer, OffsetIndexRow row)
    {
        writer.Write(row.Item.BaseOffset);
        writer.Write(row.Item.Index.Value);
        writer.Write(row.Item.TimestampUsBefore);
        writer.Write(row.Item.RecordBytesBefore);
        writer.Write(row.Topic);
        writer.Write(row.Partition);
    }

    private static void Write(BinaryWriter writer, SkippedRow row)
    {
        writer.Write(row.Topic);
        writer.Write(row.Partition);
        writer.Write(row.Index.Value);
        WriteBytes(writer, row.Skipped.ToBytes());
    }

    private static void Write(BinaryWriter writer, KeyValuePair<MessageIdKey, MessagePlace> row)
    {
        writer.Write(row.Key.Topic);
        WriteBytes(writer, row.Key.Id);
        writer.Write(row.Value.Partition);
        writer.Write(row.Value.Offset);
    }

    private static void Write(BinaryWriter writer, ProducerRow row)
    {
        writer.Write(row.Key.Topic);
        writer.Write(row.Key.Partition);
        writer.Write(row.Key.ProducerId);
        writer.Write(row.LastUsed.Value);
        writer.WriteAll([.. row.Batches.OrderBy(batch => batch.Sequence)], batch =>
        {
            writer.Write(batch.Sequence);
            writer.Write(batch.Index.Value);
            writer.Write(batch.BaseOffset);
            writer.Write(batch.Count);
            writer.Write(batch.StoredCount);
            writer.Write(batch.Fingerprint);
        });
    }

    private static ProducerRow ReadProducer(BinaryReader reader)
    {
        var key = new ProducerKey(reader.ReadInt32(), reader.ReadInt32(), reader.ReadUInt64());
        LogIndex lastUsed = ReadIndex(reader);
        var batches = new List<ProducedBatch>();
        ReadAll(reader, () => batches.Add(new ProducedBatch(
            reader.ReadUInt64(),
            ReadIndex(reader),
            reader.ReadInt64(),
            reader.ReadInt32(),
            reader.ReadInt32(),
            reader.ReadUInt32())));
        return new ProducerRow(key, lastUsed, 0, batches);
    }

    private static void Write(BinaryWriter writer, FieldFilterRow row)
    {
        writer.Write(row.Topic);
        writer.Write(row.Partition);
        writer.Write(row.Block);
        writer.Write(row.TimestampUsMin);
        writer.Write(row.TimestampUsMax);
        WriteBytes(writer, row.Bits);
    }

    private static void Write(BinaryWriter writer, OpenBlockRow row)
    {
        writer.Write(row.Topic);
        writer.Write(row.Partition);
        writer.Write(row.Block);
        writer.Write(row.TimestampUsMin);
        writer.Write(row.TimestampUsMax);
        writer.WriteAll(row.Values, writer.Write);
    }

    private static OpenBlockRow ReadOpenBlock(BinaryReader reader)
    {
        (int topic, int partition, long block) = (reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt64());
        (long timestampUsMin, long timestampUsMax) = (reader.ReadInt64(), reader.ReadInt64());
        var values = new List<uint>();
        ReadAll(reader, () => values.Add(reader.ReadUInt32()));
        return new OpenBlockRow(topic, partition, block, false, timestampUsMin, timestampUsMax, [.. values]);
    }

    private static void WriteBytes(BinaryWriter writer, byte[] bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    private static byte[] ReadBytes(BinaryReader reader) => reader.ReadBytes(reader.ReadInt32());

    private static byte[] ReadExactly(BinaryReader reader, int count)
    {
        byte[] bytes = reader.ReadBytes(count);
        return bytes.Length == count ? bytes : throw new EndOfStreamException();
    }

    private static LogIndex ReadIndex(BinaryReader reader) => new(reader.ReadUInt64());
}

/// <summary>Writes the rows of groups of a store in memory as bytes; a part of <see cref="MemoryBrokerCodec"/>.</summary>
internal static class MemoryGroupCodec
{
    public static void Write(BinaryWriter writer, GroupRows rows)
    {
        writer.WriteAll(rows.Groups, row =>
        {
            writer.Write(row.Group);
            writer.Write(row.Generation);
            byte[] classic = row.Classic is null ? [] : ClassicGroupCodec.Encode(row.Classic);
            writer.Write(classic.Length);
            writer.Write(classic);
            writer.Write(row.Mode.IsPaused);
            writer.Write(row.Mode.IsQueue);
            writer.Write(row.Mode.DeadCount);
            writer.Write(row.Mode.MaxRunning);
            writer.Write(row.Mode.Totals.Done);
            writer.Write(row.Mode.Totals.Cancelled);
            writer.Write(row.Mode.Totals.Expired);
            writer.Write(row.Mode.Totals.FailureStreak);
            byte[] policy = row.Mode.Policy?.Encode() ?? [];
            writer.Write(policy.Length);
            writer.Write(policy);
        });
        writer.WriteAll(rows.Members, row => Write(writer, row));
        writer.WriteAll(rows.Ownerships, row =>
        {
            writer.Write(row.Group);
            Write(writer, row.Partition);
            writer.Write(row.Ownership.Owner);
            writer.Write(row.Ownership.Target ?? "");
            writer.Write(row.Ownership.RevokedGeneration);
        });
        writer.WriteAll(rows.Offsets, row =>
        {
            writer.Write(row.Group);
            Write(writer, row.Partition);
            writer.Write(row.Committed.Offset);
            writer.Write(row.Committed.Metadata);
            writer.Write(row.Committed.ScanOffset);
            writer.Write(row.Committed.StartOffset);
        });
        writer.WriteAll(rows.Jobs, row => Write(writer, row));
    }

    public static GroupRows Read(BinaryReader reader) => new(
        reader.ReadAll(() => new GroupRow(
            reader.ReadString(),
            reader.ReadInt64(),
            ReadClassic(reader),
            new GroupMode(
                reader.ReadBoolean(),
                reader.ReadBoolean(),
                reader.ReadInt64(),
                reader.ReadInt32(),
                new OutcomeTotals(reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64()),
                StoredPolicy.Decode(reader.ReadBytes(reader.ReadInt32()))))),
        reader.ReadAll(() => ReadMember(reader)),
        reader.ReadAll(() => new OwnershipRow(
            reader.ReadString(),
            ReadPartition(reader),
            new PartitionOwnership(reader.ReadString(), ReadTarget(reader), reader.ReadInt64()))),
        reader.ReadAll(() => new CommittedOffsetRow(
            reader.ReadString(),
            ReadPartition(reader),
            new CommittedOffset(reader.ReadInt64(), reader.ReadString()) { ScanOffset = reader.ReadInt64(), StartOffset = reader.ReadInt64() })))
    {
        Jobs = reader.ReadAll(() => ReadJob(reader)),
    };

    private static void Write(BinaryWriter writer, JobRow row)
    {
        JobState state = row.State;
        writer.Write(row.Group);
        Write(writer, row.Id.Partition);
        writer.Write(row.Id.Offset);
        writer.Write(state.Sequence);
        writer.Write(state.Key);
        writer.Write(state.Kibibytes);
        writer.Write((byte)state.Phase);
        writer.Write(state.Attempts);
        writer.Write(state.IsSuspect);
        writer.Write(state.Holder ?? "");
        writer.Write(state.Lease.Value);
        writer.Write(state.TimeUs);
        byte[] note = state.Note?.Encode() ?? [];
        writer.Write(note.Length);
        writer.Write(note);
    }

    private static JobRow ReadJob(BinaryReader reader) => new(
        reader.ReadString(),
        new JobId(ReadPartition(reader), reader.ReadInt64()),
        new JobState(reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt32())
        {
            Phase = (JobPhase)reader.ReadByte(),
            Attempts = reader.ReadInt32(),
            IsSuspect = reader.ReadBoolean(),
            Holder = ReadTarget(reader),
            Lease = new LogIndex(reader.ReadUInt64()),
            TimeUs = reader.ReadInt64(),
            Note = JobNote.Decode(reader.ReadBytes(reader.ReadInt32())),
        });

    private static ClassicGroup? ReadClassic(BinaryReader reader) =>
        reader.ReadBytes(reader.ReadInt32()) is { Length: > 0 } classic ? ClassicGroupCodec.Decode(classic) : null;

    private static void Write(BinaryWriter writer, MemberRow row)
    {
        GroupMember member = row.Member;
        writer.Write(row.Group);
        writer.Write(member.Name);
        writer.Write(member.Client);
        writer.Write(member.SessionTimeoutMs);
        writer.WriteAll(member.Topics, writer.Write);
        writer.Write(member.JoinedAt.Value);
        writer.Write(member.AssignedGeneration);
        byte[] kafka = member.Kafka?.Encode() ?? [];
        writer.Write(kafka.Length);
        writer.Write(kafka);
    }

    private static MemberRow ReadMember(BinaryReader reader) => new(
        reader.ReadString(),
        new GroupMember(
            reader.ReadString(),
            reader.ReadString(),
            reader.ReadInt32(),
            reader.ReadAll(reader.ReadString),
            new LogIndex(reader.ReadUInt64()),
            reader.ReadInt64())
        {
            Kafka = reader.ReadBytes(reader.ReadInt32()) is { Length: > 0 } kafka ? KafkaMember.Decode(kafka) : null,
        });

    private static string? ReadTarget(BinaryReader reader) => reader.ReadString() is { Length: > 0 } target ? target : null;

    private static void Write(BinaryWriter writer, TopicPartition partition)
    {
        writer.Write(partition.Topic);
        writer.Write(partition.Partition);
    }

    private static TopicPartition ReadPartition(BinaryReader reader) => new(reader.ReadInt32(), reader.ReadInt32());
}

/// <summary>Lists of rows as their number and the rows.</summary>
internal static class RowLists
{
    public static void WriteAll<T>(this BinaryWriter writer, IReadOnlyCollection<T> rows, Action<T> write)
    {
        writer.Write(rows.Count);
        foreach (T row in rows)
        {
            write(row);
        }
    }

    public static List<T> ReadAll<T>(this BinaryReader reader, Func<T> read)
    {
        var rows = new List<T>();
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            rows.Add(read());
        }

        return rows;
    }
}
