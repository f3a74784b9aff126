namespace Wiber.Node.Broker.Model;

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

    /// <summary>The epoch in which each partition was assigned, by default <see cref="Epoch"/>. Only announced partitions count.</summary>
    private Dictionary<TopicPartition, long>? AssignedIn { get; init; }

    public static KafkaMember Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var member = new KafkaMember(
            KafkaProfile.Read(ref reader), reader.ReadInt64(), reader.ReadInt64(),
            reader.ReadPartitions(int.MaxValue));
        if (!reader.IsWhole)
        {
            var epochs = new Dictionary<TopicPartition, long>();
            foreach (TopicPartition partition in member.Announced)
            {
                epochs[partition] = reader.ReadInt64();
            }

            member = member with { AssignedIn = epochs };
        }

        Invariant.Require(reader.IsWhole);
        return member;
    }

    /// <summary>Pins the epochs of the announced partitions before the next epoch. Requires <see cref="ClusterFeature.AssignmentEpochs"/>.</summary>
    public KafkaMember RecordAssignment() => this with { AssignedIn = Announced.ToDictionary(each => each, FindAssignmentEpoch) };

    /// <summary>The partitions that the member has had without interruption since an epoch.</summary>
    public IEnumerable<TopicPartition> KeptSince(long epoch) => Announced.Where(each => FindAssignmentEpoch(each) <= epoch);

    public byte[] Encode() => FieldWriter.Encode(Write);

    private long FindAssignmentEpoch(TopicPartition partition) => AssignedIn?.GetValueOrDefault(partition, Epoch) ?? Epoch;

    private void Write(ref FieldWriter writer)
    {
        Profile.Write(ref writer);
        writer.Write(Epoch);
        writer.Write(PreviousEpoch);
        writer.WritePartitions(Announced);
        foreach (TopicPartition partition in KeptSince(Epoch - 1).Any() ? Announced : [])
        {
            writer.Write(FindAssignmentEpoch(partition));
        }
    }
}
