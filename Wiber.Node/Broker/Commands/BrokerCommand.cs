using System.Diagnostics.CodeAnalysis;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// A change to the replicated state other than a batch of messages. It is the body of an <see cref="EntryKind.Command"/> entry:
/// a format byte, the <see cref="BrokerCommandType"/>, and the fields in little-endian order.
/// </summary>
/// <remarks>
/// A node stops at a command that it cannot decode, so a released encoding never changes. To add a command, or a field:
/// <list type="number">
/// <item>Add a <see cref="ClusterFeature"/> with an unreleased <see cref="ClusterVersion"/>. A new version also needs a
/// <c>MessageVersion</c>, a row in <c>VersionRaiser.AllowedBy</c>, and a higher <see cref="ClusterVersion.Newest"/>.</item>
/// <item>Add a type number, and a sealed record with <see cref="Info"/>, <see cref="IsValid"/>, <see cref="Write"/> and a row in
/// <see cref="ReadFields"/>. Write a new field only if it is used, and declare its feature in that case.</item>
/// <item>If its right is on a topic, name the topic in <c>CommandRules.OperationOf</c>. Until then clients are denied. Name any further
/// topics in <c>CommandRules.FindDeniedTopic</c>, and count new resources in <c>ClusterLimits</c> and <c>QuotaControl</c>.</item>
/// <item>Apply it in <c>CommandApplier</c> or <c>GroupApplier</c>, from the entry and the state alone: no clock, randomness or
/// log read. The state may have changed since the proposal, and a retry may apply it twice.</item>
/// <item>Add new state to <c>AppliedState</c>, <c>BrokerState</c>, <c>BrokerDelta</c>, <c>StateDigest</c>, the schema, loader and
/// writer in StateStore/Sqlite, and the simulator's <c>MemoryBrokerStore</c>.</item>
/// <item>Propose it with <c>LogProposer</c> for a client, or with <c>ProposalBatch</c> in a background job. A job first checks
/// <c>MessageBroker.Supports</c>, because the replica rejects an unsupported command without logging it.</item>
/// <item>Add it to <c>SampleCommands</c> and <c>CommandInfoTests</c>, which fail without it.</item>
/// </list>
/// </remarks>
internal abstract record BrokerCommand
{
    private const byte FormatVersion = 2;
    private const int PrefixBytes = 2;

    /// <summary>Only concrete commands override this, so that a new one cannot inherit an older version.</summary>
    public abstract CommandInfo Info { get; }

    /// <summary>Whether every field is within its limits. An invalid command can be neither encoded nor decoded.</summary>
    public virtual bool IsValid => true;

    public byte[] Encode()
    {
        Invariant.Require(IsValid);
        var body = new byte[PrefixBytes + CountFieldBytes()];
        var writer = new FieldWriter(body);
        writer.WriteRaw([FormatVersion, (byte)Info.Type]);
        Write(ref writer);
        return body;
    }

    /// <summary>Returns false if the body is unknown, truncated or invalid, or has trailing bytes.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> body, [NotNullWhen(true)] out BrokerCommand? command)
    {
        var reader = new FieldReader(body);
        try
        {
            command = reader.ReadByte() == FormatVersion ? ReadFields((BrokerCommandType)reader.ReadByte(), ref reader) : null;
        }
        catch (FormatException)
        {
            command = null;
        }

        command = reader.IsWhole && command is { IsValid: true } ? command : null;
        return command is not null;
    }

    private protected abstract void Write(ref FieldWriter writer);

    private protected int CountFieldBytes()
    {
        var counter = FieldWriter.Counting();
        Write(ref counter);
        return counter.Bytes;
    }

    private static BrokerCommand? ReadFields(BrokerCommandType type, ref FieldReader reader) => type switch
    {
        BrokerCommandType.TrimLog => TrimLog.Read(ref reader),
        BrokerCommandType.CreateTopic => CreateTopic.Read(ref reader),
        BrokerCommandType.AlterTopic => AlterTopic.Read(ref reader),
        BrokerCommandType.DeleteTopic => DeleteTopic.Read(ref reader),
        BrokerCommandType.DeleteMessage => DeleteMessage.Read(ref reader),
        BrokerCommandType.TrimPartitions => TrimPartitions.Read(ref reader),
        BrokerCommandType.TrimFinished => TrimPartitions.Read(ref reader) with { KeepsUnfinished = true },
        BrokerCommandType.TrimToLimits => TrimPartitions.Read(ref reader) with { IsForLimits = true },
        BrokerCommandType.JoinGroup => JoinGroup.Read(ref reader),
        BrokerCommandType.LeaveGroup => LeaveGroup.Read(ref reader),
        BrokerCommandType.ReportSilence => ReportSilence.Read(ref reader),
        BrokerCommandType.ReleasePartitions => ReleasePartitions.Read(ref reader),
        BrokerCommandType.CommitOffsets => CommitOffsets.Read(ref reader),
        BrokerCommandType.CommitWithStarts => CommitOffsets.Read(ref reader, hasStarts: true),
        BrokerCommandType.ResetOffsets => ResetOffsets.Read(ref reader),
        BrokerCommandType.SkipJobs => ResetOffsets.Read(ref reader) with { SkipsJobs = true },
        BrokerCommandType.DeleteGroup => DeleteGroup.Read(ref reader),
        BrokerCommandType.RaiseVersion => RaiseVersion.Read(ref reader),
        BrokerCommandType.ReserveProducerIds => new ReserveProducerIds(),
        BrokerCommandType.ExpireProducers => ExpireProducers.Read(ref reader),
        BrokerCommandType.Reclaim => new Reclaim(),
        BrokerCommandType.RewindTime => new RewindTime(reader.ReadInt64()),
        BrokerCommandType.PutToken => PutToken.Read(ref reader),
        BrokerCommandType.RevokeToken => RevokeToken.Read(ref reader),
        BrokerCommandType.RotateToken => RotateToken.Read(ref reader),
        >= BrokerCommandType.ClaimResource and <= BrokerCommandType.ReleaseTransactions => OwnerCommand.Read(type, ref reader),
        BrokerCommandType.CompactPartitions => CompactPartitions.Read(ref reader),
        BrokerCommandType.IndexKeys => IndexKeys.Read(ref reader),
        BrokerCommandType.CompleteRebalance => CompleteRebalance.Read(ref reader),
        BrokerCommandType.RemoveClassicMembers => RemoveClassicMembers.Read(ref reader),
        BrokerCommandType.ReplaceClassicMember => ReplaceClassicMember.Read(ref reader),
        BrokerCommandType.CommitClassicOffsets => CommitClassicOffsets.Read(ref reader),
        BrokerCommandType.CommitClassicWithStarts => CommitClassicOffsets.Read(ref reader, hasStarts: true),
        BrokerCommandType.ForgetOffsets => ForgetOffsets.Read(ref reader),
        BrokerCommandType.ExpireGroup => ExpireGroup.Read(ref reader),
        BrokerCommandType.UpdateKafkaMember => UpdateKafkaMember.Read(ref reader),
        BrokerCommandType.JoinQueue => JoinGroup.Read(ref reader, isQueue: true),
        BrokerCommandType.ExchangeJobs => ExchangeJobs.Read(ref reader),
        BrokerCommandType.DeclareWithTopics => DeclareQueue.ReadWithTopics(ref reader),
        BrokerCommandType.SteerJobs => SteerJobs.Read(ref reader),
        BrokerCommandType.DeclareQueue => DeclareQueue.Read(ref reader),
        BrokerCommandType.MaintainQueue => MaintainQueue.Read(ref reader),
        BrokerCommandType.EnforceDeadline => EnforceDeadline.Read(ref reader),
        BrokerCommandType.MaintainRuns => new MaintainRuns(reader.ReadInt64()),
        BrokerCommandType.RestoreDeadJobs => RestoreDeadJobs.Read(ref reader),
        BrokerCommandType.LimitQueue => LimitQueue.Read(ref reader),
        BrokerCommandType.PauseGroup => PauseGroup.Read(ref reader),
        >= BrokerCommandType.InitTransactions and <= BrokerCommandType.AbortTransaction =>
            TransactionCommand.Read(type, ref reader),
        >= BrokerCommandType.PutSchedule and <= BrokerCommandType.SkipOccurrence => ScheduleCommand.Read(type, ref reader),
        _ => null,
    };
}

/// <summary>
/// The declaration of a command, which may depend on its fields. <c>Replica.Propose</c> checks the feature of every proposal.
/// <c>AdmissionControl.RequireCommand</c> checks the rest for clients; a background job needs neither a right nor free space.
/// </summary>
/// <param name="Type">Its number in the log.</param>
/// <param name="Feature">The newest feature that it uses.</param>
/// <param name="Right">The action that a client's token must allow; <see cref="ClientAction.None"/> denies every client.</param>
/// <param name="RunsOnFullDisk">Whether it is admitted after the disk reserve is depleted, to free space or stop work.</param>
internal readonly record struct CommandInfo(
    BrokerCommandType Type, ClusterFeature Feature, ClientAction Right, bool RunsOnFullDisk);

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
    MaintainQueue = 45,
    SkipJobs = 46,
    RestoreDeadJobs = 47,
    MaintainRuns = 48,
    RewindTime = 49,
    EnforceDeadline = 50,
    PutToken = 60,
    RevokeToken = 61,
    RotateToken = 37,
    DeclareWithTopics = 39,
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
