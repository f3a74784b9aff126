using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.State;

/// <summary>What applying a group's command came to.</summary>
/// <param name="Status">
/// If some partitions were refused, what was wrong with the first of them. A commit counts for the others, a reset for none.
/// </param>
/// <param name="Group">The group's name.</param>
internal sealed record GroupOutcome(GroupStatus Status, string Group)
{
    /// <summary>The group's generation afterwards; 0 if there is no such group.</summary>
    public long Generation { get; init; }

    /// <summary>After a join, what the member proves itself by from now on.</summary>
    public LogIndex JoinedAt { get; init; }

    /// <summary>The partitions for which the command did not count.</summary>
    public IReadOnlyList<RefusedPartition> Refused { get; init; } = [];

    /// <summary>The partitions in which a commit lay behind what is committed, and where the group is there.</summary>
    public IReadOnlyList<PartitionOffset> Behind { get; init; } = [];

    /// <summary>The outcome of <see cref="Commands.ExchangeJobs"/>, unless the command was rejected.</summary>
    public QueueOutcome? Queue { get; init; }

    /// <summary>The jobs that <see cref="Commands.SteerJobs"/> has changed, as they were afterward.</summary>
    public IReadOnlyList<JobSpan> Steered { get; init; } = [];

    /// <summary>A number made from the answer and from everything that changed.</summary>
    public ulong Digest { get; init; }

    /// <summary>The number of the answer and of what changed.</summary>
    /// <param name="changes">The number of what changed.</param>
    public ulong DigestWith(ulong changes)
    {
        var digest = default(GroupDigest);
        digest.Add((long)Status);
        digest.Add(Generation);
        digest.Add(JoinedAt);
        foreach (RefusedPartition refused in Refused)
        {
            digest.Add(refused.Partition);
            digest.Add((long)refused.Status);
        }

        foreach (PartitionOffset behind in Behind)
        {
            digest.Add(behind.Partition);
            digest.Add(behind.Offset);
        }

        digest.Add(unchecked((long)changes));
        return digest.Value;
    }
}

/// <summary>
/// What became of a group's command, or of one partition in it. The numbers go into <see cref="RollingHash"/>: never change one.
/// </summary>
internal enum GroupStatus
{
    /// <summary>The member is in the group, new or again.</summary>
    Joined = 1,

    /// <summary>The member is no longer in the group.</summary>
    Left = 2,

    /// <summary>What the member was asked to let go of, and did, is its no more.</summary>
    Released = 3,

    /// <summary>Every offset counts; one behind what was committed before leaves that as it is.</summary>
    Committed = 4,

    /// <summary>The group goes on at the offsets given.</summary>
    Reset = 5,

    /// <summary>The group and its offsets are gone.</summary>
    Deleted = 6,

    /// <summary>The group is paused or resumed, as requested.</summary>
    PauseSet = 7,

    /// <summary>See <see cref="GroupOutcome.Queue"/>.</summary>
    Exchanged = 8,

    /// <summary><c>SteerJobs</c>, <c>DeclareQueue</c> or <c>LimitQueue</c> was applied.</summary>
    Steered = 9,

    /// <summary>A reset, leave or join has changed as many jobs as one entry may. Repeat it.</summary>
    Incomplete = 10,

    /// <summary>There is no such group.</summary>
    UnknownGroup = 20,

    /// <summary>The group has no such member: it left or was removed. It may join again.</summary>
    UnknownMember = 21,

    /// <summary>Another member joined by the same name since.</summary>
    Fenced = 22,

    /// <summary>The partition is not the member's.</summary>
    NotOwner = 23,

    /// <summary>There is no such partition.</summary>
    UnknownPartition = 24,

    /// <summary>The offset is before 0 or behind the partition's end.</summary>
    OffsetOutOfRange = 25,

    /// <summary>The group has members.</summary>
    GroupActive = 26,

    /// <summary>There are <see cref="GroupLimits.GroupsMax"/> groups.</summary>
    TooManyGroups = 27,

    /// <summary>
    /// There are <see cref="GroupLimits.MembersPerGroup"/> members in the group or <see cref="GroupLimits.MembersMax"/> in all.
    /// </summary>
    TooManyMembers = 28,

    /// <summary>
    /// The members' topics added up would be over <see cref="GroupLimits.SubscriptionsPerGroup"/>, or those of all groups over
    /// <see cref="GroupLimits.SubscriptionsMax"/>.
    /// </summary>
    TooManySubscriptions = 29,

    /// <summary>All groups together would own more than <see cref="GroupLimits.OwnershipsMax"/> partitions.</summary>
    TooManyPartitions = 30,

    /// <summary>There are <see cref="GroupLimits.OffsetsMax"/> committed offsets.</summary>
    TooManyOffsets = 31,

    /// <summary>
    /// What is kept with the offsets of all groups would be over <see cref="GroupLimits.MetadataBytesOfAllMax"/>, or what Kafka clients
    /// say of themselves and get over <see cref="ClassicLimits.DataBytesOfAllMax"/>.
    /// </summary>
    TooMuchMetadata = 32,

    /// <summary>The group has members of the other kind: Kafka clients, or consumers of Wiber.</summary>
    OtherKind = 33,

    /// <summary>The group's generation is another one, or as high as one that was to come.</summary>
    OtherGeneration = 34,

    /// <summary>The group is a queue that has members or jobs, and the command is for groups that assign partitions.</summary>
    QueueInUse = 35,

    /// <summary>A queue's worker tried to join a group whose members own partitions.</summary>
    PartitionsAssigned = 36,

    /// <summary>A member that owns partitions tried to lease jobs.</summary>
    NotQueue = 37,

    /// <summary>The group belongs to Kafka clients.</summary>
    NotPausable = 38,

    /// <summary>Before cluster version 8, the queue has too many records of <see cref="JobPhase.CancelledAhead"/>.</summary>
    TooManyCancelled = 39,

    /// <summary>A KIP-848 consumer tried to join with the instance id of a member that has not closed.</summary>
    InstanceInUse = 60,

    /// <summary>The epoch of a KIP-848 consumer is not its current one.</summary>
    StaleEpoch = 61,
}

/// <summary>A partition of a command for which it did not count, and why.</summary>
internal readonly record struct RefusedPartition(TopicPartition Partition, GroupStatus Status);
