using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.Compaction;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.Classic;
using Wiber.Node.Broker.Groups.KafkaMembers;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Broker.Owners;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.Retention.Legacy;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.Tokens;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker;

/// <summary>
/// What an entry of <see cref="EntryKind.Command"/> asks of the broker. Its body is a version byte, a byte for the
/// <see cref="BrokerCommandType"/>, and the fields, little-endian.
/// </summary>
internal abstract record BrokerCommand
{
    private const byte FormatVersion = 2;
    private const int PrefixBytes = 2;

    /// <summary>Whether every field is within its limits. A command that is not valid can be neither encoded nor applied.</summary>
    public virtual bool IsValid => true;

    private protected abstract BrokerCommandType Type { get; }

    private protected abstract int FieldBytes { get; }

    /// <summary>The body of the log entry.</summary>
    public byte[] Encode()
    {
        var body = new byte[PrefixBytes + FieldBytes];
        body[0] = FormatVersion;
        body[1] = (byte)Type;
        WriteFields(body.AsSpan(PrefixBytes));
        return body;
    }

    /// <summary>Reads what <see cref="Encode"/> wrote; false if it is anything else.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> body, [NotNullWhen(true)] out BrokerCommand? command)
    {
        command = body.Length >= PrefixBytes && body[0] == FormatVersion
            ? (BrokerCommandType)body[1] switch
            {
                BrokerCommandType.TrimLog => TrimLog.Read(body[PrefixBytes..]),
                BrokerCommandType.CreateTopic => CreateTopic.Read(body[PrefixBytes..]),
                BrokerCommandType.AlterTopic => AlterTopic.Read(body[PrefixBytes..]),
                BrokerCommandType.DeleteTopic => DeleteTopic.Read(body[PrefixBytes..]),
                BrokerCommandType.DeleteMessage => DeleteMessage.Read(body[PrefixBytes..]),
                BrokerCommandType.TrimPartitions => TrimPartitions.Read(body[PrefixBytes..]),
                BrokerCommandType.TrimFinished => TrimPartitions.Read(body[PrefixBytes..], keepsUnfinished: true),
                BrokerCommandType.TrimToLimits => TrimPartitions.Read(body[PrefixBytes..], isForLimits: true),
                BrokerCommandType.JoinGroup => JoinGroup.Read(body[PrefixBytes..]),
                BrokerCommandType.LeaveGroup => LeaveGroup.Read(body[PrefixBytes..]),
                BrokerCommandType.ReportSilence => ReportSilence.Read(body[PrefixBytes..]),
                BrokerCommandType.ReleasePartitions => ReleasePartitions.Read(body[PrefixBytes..]),
                BrokerCommandType.CommitOffsets => CommitOffsets.Read(body[PrefixBytes..]),
                BrokerCommandType.CommitWithStarts => CommitOffsets.Read(body[PrefixBytes..], hasStarts: true),
                BrokerCommandType.ResetOffsets => ResetOffsets.Read(body[PrefixBytes..]),
                BrokerCommandType.DeleteGroup => DeleteGroup.Read(body[PrefixBytes..]),
                BrokerCommandType.RaiseVersion => RaiseVersion.Read(body[PrefixBytes..]),
                BrokerCommandType.ReserveProducerIds => ReserveProducerIds.Read(body[PrefixBytes..]),
                BrokerCommandType.ExpireProducers => ExpireProducers.Read(body[PrefixBytes..]),
                BrokerCommandType.Reclaim => Reclaim.Read(body[PrefixBytes..]),
                BrokerCommandType.PutToken => PutToken.Read(body[PrefixBytes..]),
                BrokerCommandType.RevokeToken => RevokeToken.Read(body[PrefixBytes..]),
                BrokerCommandType.RotateToken => RotateToken.Read(body[PrefixBytes..]),
                >= BrokerCommandType.ClaimResource and <= BrokerCommandType.ReleaseTransactions =>
                    OwnerCommand.Read((BrokerCommandType)body[1], body[PrefixBytes..]),
                BrokerCommandType.CompactPartitions => CompactPartitions.Read(body[PrefixBytes..]),
                BrokerCommandType.IndexKeys => IndexKeys.Read(body[PrefixBytes..]),
                BrokerCommandType.CompleteRebalance => CompleteRebalance.Read(body[PrefixBytes..]),
                BrokerCommandType.RemoveClassicMembers => RemoveClassicMembers.Read(body[PrefixBytes..]),
                BrokerCommandType.ReplaceClassicMember => ReplaceClassicMember.Read(body[PrefixBytes..]),
                BrokerCommandType.CommitClassicOffsets => CommitClassicOffsets.Read(body[PrefixBytes..]),
                BrokerCommandType.CommitClassicWithStarts => CommitClassicOffsets.Read(body[PrefixBytes..], hasStarts: true),
                BrokerCommandType.ForgetOffsets => ForgetOffsets.Read(body[PrefixBytes..]),
                BrokerCommandType.ExpireGroup => ExpireGroup.Read(body[PrefixBytes..]),
                BrokerCommandType.UpdateKafkaMember => UpdateKafkaMember.Read(body[PrefixBytes..]),
                BrokerCommandType.JoinQueue => JoinGroup.Read(body[PrefixBytes..], isQueue: true),
                BrokerCommandType.ExchangeJobs => ExchangeJobs.Read(body[PrefixBytes..]),
                BrokerCommandType.SteerJobs => SteerJobs.Read(body[PrefixBytes..]),
                BrokerCommandType.DeclareQueue => DeclareQueue.Read(body[PrefixBytes..]),
                BrokerCommandType.LimitQueue => LimitQueue.Read(body[PrefixBytes..]),
                BrokerCommandType.PauseGroup => PauseGroup.Read(body[PrefixBytes..]),
                >= BrokerCommandType.InitTransactions and <= BrokerCommandType.AbortTransaction =>
                    TransactionCommand.Read((BrokerCommandType)body[1], body[PrefixBytes..]),
                >= BrokerCommandType.PutSchedule and <= BrokerCommandType.SkipOccurrence =>
                    ScheduleCommand.Read((BrokerCommandType)body[1], body[PrefixBytes..]),
                _ => null,
            }
            : null;
        return command is not null;
    }

    private protected abstract void WriteFields(Span<byte> target);
}

/// <summary>What a command does. The numbers are in the log: never change one.</summary>
internal enum BrokerCommandType : byte
{
    TrimLog = 1,
    CreateTopic = 2,
    AlterTopic = 3,
    DeleteTopic = 4,
    DeleteMessage = 5,
    TrimPartitions = 6,
    JoinGroup = 7,
    LeaveGroup = 8,
    ReleasePartitions = 9,
    CommitOffsets = 10,
    ResetOffsets = 11,
    DeleteGroup = 12,
    RaiseVersion = 13,
    ReserveProducerIds = 14,
    Reclaim = 15,
    CompactPartitions = 16,
    IndexKeys = 17,
    TrimFinished = 18,
    ReportSilence = 19,
    CompleteRebalance = 20,
    RemoveClassicMembers = 21,
    ReplaceClassicMember = 22,
    CommitClassicOffsets = 23,
    ForgetOffsets = 24,
    ExpireGroup = 25,
    UpdateKafkaMember = 26,
    TrimToLimits = 27,
    ExpireProducers = 28,
    JoinQueue = 30,
    ExchangeJobs = 31,
    PauseGroup = 32,
    SteerJobs = 33,
    LimitQueue = 34,
    CommitWithStarts = 35,
    CommitClassicWithStarts = 36,
    DeclareQueue = 38,
    PutToken = 60,
    RevokeToken = 61,
    RotateToken = 37,
    ClaimResource = 62,
    SetQuotas = 63,
    ReleaseTransactions = 64,
    PutSchedule = 70,
    PlanSchedule = 71,
    RemoveSchedule = 72,
    SkipOccurrence = 73,
    InitTransactions = 85,
    AddToTransaction = 86,
    StageOffsets = 87,
    EndTransaction = 88,
    AbortTransaction = 89,
}

/// <summary>Applies commands. For the applying thread.</summary>
internal sealed class CommandApplier(AppliedState state)
{
    private readonly TopicApplier _topics = new(state);
    private readonly TrimApplier _trims = new(state);

    /// <summary>Applies an entry of <see cref="EntryKind.Command"/>.</summary>
    /// <exception cref="InvariantException">This build cannot read it; it must not go on without.</exception>
    public ApplyOutcome Apply(LogEntry entry)
    {
        if (!BrokerCommand.TryDecode(entry.Body.Span, out BrokerCommand? command))
        {
            Invariant.Fail($"log entry {entry.Index} contains a command that this version of Wiber cannot decode; upgrade this node");
        }

        return command switch
        {
            TrimLog trim => _trims.Apply(entry, trim),
            TrimPartitions trim => _trims.Apply(entry, trim),
            IndexKeys keys => keys.Apply(entry, state),
            CompactPartitions compact => compact.Apply(entry, state),
            ExpireProducers expire => expire.Apply(entry, state),
            TokenCommand token => token.Apply(entry, state),
            OwnerCommand owner => owner.Apply(entry, state),
            ScheduleCommand schedule => schedule.Apply(entry, state),
            CreateTopic create => _topics.Apply(entry, create),
            AlterTopic alter => _topics.Apply(entry, alter),
            DeleteTopic delete => _topics.Apply(entry, delete),
            DeleteMessage delete => _topics.Apply(entry, delete),
            ReportSilence report => report.Apply(entry, state),
            GroupCommand group => ApplyOutcome.OfGroup(
                entry,
                state.Groups.Apply(group, entry.Index, state.Changes.Groups, entry.Header.TimestampUs)),
            TransactionCommand transaction => new TransactionApplier(state, entry).Apply(transaction),
            RaiseVersion raise => Apply(entry, raise),
            ReserveProducerIds => ApplyOutcome.OfCommand(entry, ApplyStatus.ProducerIdsReserved, ""),
            Reclaim => ApplyReclaim(entry),
            _ => throw new InvariantException($"internal error: no handler applies the command {command.GetType().Name}"),
        };
    }

    private ApplyOutcome ApplyReclaim(LogEntry entry)
    {
        CompactPartitions.ApplyToAll(entry, state);
        state.ReclaimRequestedAt = entry.Index;
        return ApplyOutcome.Advanced(entry);
    }

    private ApplyOutcome Apply(LogEntry entry, RaiseVersion raise)
    {
        state.Raise(raise, entry);
        ClusterHistory history = state.Horizon.History;
        bool isRestore = state.Horizon.RaisedAt == entry.Index && history.RestoredTo > LogIndex.Zero;
        if (isRestore)
        {
            new TransactionApplier(state, entry).RemoveRestored();
        }

        return ApplyOutcome.OfCommand(
            entry, ApplyStatus.VersionRaised, "", groupDigest: isRestore ? history.RemoveRestoredMembers(state, entry) : 0);
    }
}

/// <summary>
/// Reads what <see cref="FieldWriter"/> wrote. When something is missing or wrong it goes on with zeros and says so at the end.
/// </summary>
internal ref struct FieldReader(ReadOnlySpan<byte> fields)
{
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    private ReadOnlySpan<byte> _left = fields;
    private bool _isDamaged;

    /// <summary>Everything was there and right, and nothing is left.</summary>
    public readonly bool IsWhole => !_isDamaged && _left.IsEmpty;

    public byte ReadByte() => Take(sizeof(byte)) is { IsEmpty: false } bytes ? bytes[0] : default;

    public int ReadInt32() =>
        Take(sizeof(int)) is { IsEmpty: false } bytes ? BinaryPrimitives.ReadInt32LittleEndian(bytes) : default;

    /// <summary>Reads a 16-bit value that is stored as i32. A value out of range is corrupt.</summary>
    public short ReadWidenedInt16()
    {
        int value = ReadInt32();
        _isDamaged |= value is < short.MinValue or > short.MaxValue;
        return unchecked((short)value);
    }

    public long ReadInt64() =>
        Take(sizeof(long)) is { IsEmpty: false } bytes ? BinaryPrimitives.ReadInt64LittleEndian(bytes) : default;

    /// <summary>A byte that is 0 or 1.</summary>
    public bool ReadFlag()
    {
        byte value = ReadByte();
        _isDamaged |= value > 1;
        return value == 1;
    }

    /// <summary>Bytes behind their number in four bytes.</summary>
    public byte[] ReadBytes()
    {
        int count = ReadCount(int.MaxValue, sizeof(byte));
        return count == 0 ? [] : Take(count).ToArray();
    }

    public LogIndex ReadIndex() => new(unchecked((ulong)ReadInt64()));

    public string ReadText()
    {
        ReadOnlySpan<byte> length = Take(sizeof(ushort));
        ReadOnlySpan<byte> text = length.IsEmpty ? [] : Take(BinaryPrimitives.ReadUInt16LittleEndian(length));
        try
        {
            return StrictUtf8.GetString(text);
        }
        catch (DecoderFallbackException)
        {
            _isDamaged = true;
            return "";
        }
    }

    /// <summary>A number of things that follow: as many as may be, each of so many bytes at least.</summary>
    public int ReadCount(int max, int itemBytesMin)
    {
        int count = ReadInt32();
        if (count >= 0 && count <= max && (long)count * itemBytesMin <= _left.Length)
        {
            return count;
        }

        _isDamaged = true;
        return 0;
    }

    private ReadOnlySpan<byte> Take(int bytes)
    {
        if (bytes > _left.Length)
        {
            _isDamaged = true;
            _left = [];
            return [];
        }

        ReadOnlySpan<byte> taken = _left[..bytes];
        _left = _left[bytes..];
        return taken;
    }
}

/// <summary>
/// Writes the fields of a command, little-endian, one behind the other; text as its UTF-8 length in two bytes and the bytes. Or
/// it only counts, so that what is written and how long it is are said in one place.
/// </summary>
internal ref struct FieldWriter(Span<byte> target)
{
    private readonly Span<byte> _target = target;
    private bool _isCounting;

    /// <summary>Bytes so far.</summary>
    public int Bytes { get; private set; }

    /// <summary>A writer that writes nothing.</summary>
    public static FieldWriter Counting() => new([]) { _isCounting = true };

    /// <summary>How long a text is, without its length.</summary>
    public static int TextBytes(string text) => Encoding.UTF8.GetByteCount(text);

    public void Write(byte value)
    {
        if (TryAdvance(sizeof(byte), out Span<byte> place))
        {
            place[0] = value;
        }
    }

    public void Write(int value)
    {
        if (TryAdvance(sizeof(int), out Span<byte> place))
        {
            BinaryPrimitives.WriteInt32LittleEndian(place, value);
        }
    }

    public void Write(long value)
    {
        if (TryAdvance(sizeof(long), out Span<byte> place))
        {
            BinaryPrimitives.WriteInt64LittleEndian(place, value);
        }
    }

    /// <summary>Bytes behind their number in four bytes.</summary>
    public void Write(ReadOnlySpan<byte> value)
    {
        Write(value.Length);
        if (TryAdvance(value.Length, out Span<byte> place))
        {
            value.CopyTo(place);
        }
    }

    public void Write(LogIndex value) => Write(unchecked((long)value.Value));

    public void Write(string value)
    {
        int bytes = TextBytes(value);
        if (TryAdvance(sizeof(ushort), out Span<byte> length))
        {
            BinaryPrimitives.WriteUInt16LittleEndian(length, checked((ushort)bytes));
        }

        if (TryAdvance(bytes, out Span<byte> place))
        {
            Encoding.UTF8.GetBytes(value, place);
        }
    }

    private bool TryAdvance(int bytes, out Span<byte> place)
    {
        place = _isCounting ? default : _target.Slice(Bytes, bytes);
        Bytes += bytes;
        return !_isCounting;
    }
}
