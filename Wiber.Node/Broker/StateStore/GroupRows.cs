using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore;

/// <summary>All rows of groups, or those that changed, in no particular order.</summary>
internal sealed record GroupRows(
    IReadOnlyList<GroupRow> Groups,
    IReadOnlyList<MemberRow> Members,
    IReadOnlyList<OwnershipRow> Ownerships,
    IReadOnlyList<CommittedOffsetRow> Offsets)
{
    public static readonly GroupRows Empty = new([], [], [], []);

    public IReadOnlyList<JobRow> Jobs { get; init; } = [];
}

/// <summary>A group, as stored.</summary>
/// <param name="Group">Its name.</param>
/// <param name="Generation">Its generation.</param>
/// <param name="Classic">What Kafka clients made of it, if it is one of theirs.</param>
/// <param name="Mode">Whether it is paused or a queue.</param>
internal readonly record struct GroupRow(string Group, long Generation, ClassicGroup? Classic = null, GroupMode Mode = default);

/// <summary>An unfinished job of a queue or a record of ended ones, as stored.</summary>
internal readonly record struct JobRow(string Group, JobId Id, JobState State);

/// <summary>A member of a group, as stored.</summary>
internal readonly record struct MemberRow(string Group, GroupMember Member);

/// <summary>Whose a partition is in a group, as stored.</summary>
internal readonly record struct OwnershipRow(string Group, TopicPartition Partition, PartitionOwnership Ownership);

/// <summary>Where a group goes on in a partition, as stored.</summary>
internal readonly record struct CommittedOffsetRow(string Group, TopicPartition Partition, CommittedOffset Committed);

/// <summary>The keys of rows of groups.</summary>
internal sealed record GroupKeys(
    IReadOnlyList<string> Groups,
    IReadOnlyList<(string Group, string Member)> Members,
    IReadOnlyList<(string Group, TopicPartition Partition)> Ownerships,
    IReadOnlyList<(string Group, TopicPartition Partition)> Offsets,
    IReadOnlyList<(string Group, JobId Id)> Jobs);

/// <summary>What changed in the groups from one checkpoint to the next.</summary>
/// <param name="Changed">The rows that are new or other than before.</param>
/// <param name="Removed">The rows that are not there any more; some never were in the store. None of them is in
/// <paramref name="Changed"/>.</param>
internal sealed record GroupDelta(GroupRows Changed, GroupKeys Removed);
