namespace Wiber.Node.Broker.Groups.KafkaMembers;

/// <summary>The additional state of a <see cref="GroupMember"/> that uses Kafka's consumer protocol (KIP-848).</summary>
/// <param name="Profile">The consumer's identity and settings.</param>
/// <param name="Epoch">The member epoch: the generation in which the member last caught up with its assignment.</param>
/// <param name="PreviousEpoch">The epoch that the consumer still has if the last response was lost.</param>
/// <param name="Announced">
/// The partitions that the consumer may have been sent, and has not released. It only acknowledges changes that it sees, so any
/// other partition must move without an acknowledgement.
/// </param>
internal sealed record KafkaMember(KafkaProfile Profile, long Epoch, long PreviousEpoch, IReadOnlyList<TopicPartition> Announced)
{
    public const int JoinEpoch = 0;
    public const int LeaveEpoch = -1;

    /// <summary>The epoch of a static member that has closed, and keeps its partitions until its session expires.</summary>
    public const int AwayEpoch = -2;

    public static KafkaMember Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var member = new KafkaMember(
            KafkaProfile.Read(ref reader), reader.ReadInt64(), reader.ReadInt64(),
            GroupCommand.ReadPartitions(ref reader, int.MaxValue));
        Invariant.Require(reader.IsWhole);
        return member;
    }

    public byte[] Encode()
    {
        FieldWriter counter = FieldWriter.Counting();
        Write(ref counter);
        var bytes = new byte[counter.Bytes];
        var writer = new FieldWriter(bytes);
        Write(ref writer);
        return bytes;
    }

    private void Write(ref FieldWriter writer)
    {
        Profile.Write(ref writer);
        writer.Write(Epoch);
        writer.Write(PreviousEpoch);
        GroupCommand.WritePartitions(ref writer, Announced);
    }
}
