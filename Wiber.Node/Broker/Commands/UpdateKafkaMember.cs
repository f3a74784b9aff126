using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// A KIP-848 heartbeat that changes the group.
/// <code>
/// text group, text member id, text instance id, text rack, text client id, text client host, text assignor, text pattern,
/// i32 rebalance timeout in ms, topic names, i32 epoch, i32 session timeout in ms, topics, u8 has owned, owned partitions
/// </code>
/// </summary>
/// <param name="Group">The group, which a join creates.</param>
/// <param name="Profile">The complete profile, including the fields that the heartbeat omitted.</param>
/// <param name="Epoch">The consumer's epoch, <see cref="KafkaMember.JoinEpoch"/> or <see cref="KafkaMember.AwayEpoch"/>.</param>
/// <param name="SessionTimeoutMs">The session timeout.</param>
/// <param name="Topics">
/// The named topics and the matches of the pattern, in ordinal order. The leader matches them, because that depends on the
/// consumer's rights and on the version of .NET.
/// </param>
/// <param name="Owned">The partitions that the consumer holds, or null if it does not report them.</param>
internal sealed record UpdateKafkaMember(
    string Group,
    KafkaProfile Profile,
    int Epoch,
    int SessionTimeoutMs,
    IReadOnlyList<string> Topics,
    IReadOnlyList<TopicPartition>? Owned) : GroupCommand(Group)
{
    private const int OwnedMax = 200_000;

    public override bool IsValid =>
        base.IsValid
        && Profile.IsValid
        && Epoch is >= KafkaMember.JoinEpoch or KafkaMember.AwayEpoch
        && SessionTimeoutMs > 0
        && KafkaProfile.AreValid(Topics)
        && Topics.Zip(Topics.Skip(1), string.CompareOrdinal).All(order => order < 0)
        && Owned is not { Count: > OwnedMax };

    public override CommandInfo Info =>
        new(BrokerCommandType.UpdateKafkaMember, ClusterFeature.Baseline, ClientAction.Consume, RunsOnFullDisk: false);

    public static UpdateKafkaMember Read(ref FieldReader reader) => new(
        reader.ReadText(),
        KafkaProfile.Read(ref reader),
        reader.ReadInt32(),
        reader.ReadInt32(),
        reader.ReadNames(KafkaProfile.TopicsMax),
        reader.ReadFlag() ? reader.ReadPartitions(OwnedMax) : null);

    private protected override void WriteRest(ref FieldWriter writer)
    {
        Profile.Write(ref writer);
        writer.Write(Epoch);
        writer.Write(SessionTimeoutMs);
        writer.WriteNames(Topics);
        writer.Write((byte)(Owned is null ? 0 : 1));
        if (Owned is not null)
        {
            writer.WritePartitions(Owned);
        }
    }
}
