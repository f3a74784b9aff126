using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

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
