using System.Text;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Model;

/// <summary>A consumer in a group.</summary>
/// <param name="Name">Unique in its group.</param>
/// <param name="Client">What it calls itself for people; may be empty.</param>
/// <param name="SessionTimeoutMs">How long it may be silent.</param>
/// <param name="Topics">The names it subscribes to, each once, in ordinal order; topics of these names need not exist.</param>
/// <param name="JoinedAt">
/// The entry of its last join. It tells this member from an earlier one of the same name, which may still be running.
/// </param>
/// <param name="AssignedGeneration">The generation in which its partitions last changed.</param>
internal sealed record GroupMember(
    string Name,
    string Client,
    int SessionTimeoutMs,
    IReadOnlyList<string> Topics,
    LogIndex JoinedAt,
    long AssignedGeneration)
{
    /// <summary>Null unless the member is a KIP-848 consumer.</summary>
    public KafkaMember? Kafka { get; init; }

    /// <summary>Whether its session has ended, and it stays, without a subscription, only until its jobs are returned.</summary>
    public bool IsLeaving => Topics.Count == 0 && Kafka is null;

    /// <summary>Whether the partitions of a KIP-848 consumer have changed since its epoch began.</summary>
    public bool IsReconciling => Kafka is { Epoch: > 0 } && Kafka.Epoch != AssignedGeneration;
}

/// <summary>Whose a partition is.</summary>
/// <param name="Owner">The member that consumes it and commits for it.</param>
/// <param name="Target">
/// The member that is to have it: the owner, or another one that gets it as soon as the owner lets go of it. Nobody, if no member
/// subscribes to the topic any more.
/// </param>
/// <param name="RevokedGeneration">The generation in which it was asked back from the owner; 0 if the owner keeps it.</param>
internal readonly record struct PartitionOwnership(string Owner, string? Target, long RevokedGeneration)
{
    public bool IsRevoking => Target != Owner;
}

/// <summary>Where a group goes on in a partition.</summary>
/// <param name="Offset">The first message that is not done.</param>
/// <param name="Metadata">What is kept with it: the consumer's text, and how often the message was tried.</param>
internal readonly record struct CommittedOffset(long Offset, string Metadata)
{
    /// <summary>
    /// In a queue, the offset before which every message is either finished or in <c>ConsumerGroup.Queue</c>; 0 if the
    /// queue has not scanned the partition since the offset was set.
    /// </summary>
    public long ScanOffset { get; init; }

    /// <summary>The group has not received the messages before this offset, because it started there. A reset clears it.</summary>
    public long StartOffset { get; init; }

    /// <summary>The offset at which a queue continues to scan.</summary>
    public long NextToScan => Math.Max(Offset, ScanOffset);

    /// <summary>How often the message at the offset was tried; 0 if nobody counts, or none was.</summary>
    public int Attempts => AttemptCount.Read(Metadata).Attempts;

    public bool IsStuck => AttemptCount.IsStuck(Metadata);

    /// <summary>What the consumer keeps with it; may be empty.</summary>
    public string Text => Kafka.Text;

    /// <summary>The commit as a Kafka client sees it. Its offset may be a <see cref="NegativeOffset"/>.</summary>
    public KafkaCommit Kafka => KafkaCommit.Read(Offset, Metadata);

    /// <summary>Bytes of the metadata in UTF-8.</summary>
    public int MetadataBytes => Encoding.UTF8.GetByteCount(Metadata);
}

/// <summary>An offset that a group is to go on at.</summary>
/// <param name="Partition">Of which partition.</param>
/// <param name="Offset">The first message that is not done.</param>
/// <param name="Metadata">What the consumer keeps with it; may be empty.</param>
internal readonly record struct PartitionOffset(TopicPartition Partition, long Offset, string Metadata = "")
{
    /// <summary>See <see cref="CommittedOffset.StartOffset"/>. Requires <see cref="ClusterFeature.StartOffsets"/>.</summary>
    public long StartOffset { get; init; }
}

/// <summary>
/// The part of a group's state that only queues and paused groups have; otherwise the default.
/// </summary>
internal readonly record struct GroupMode(
    bool IsPaused, bool IsQueue, long DeadCount, int MaxRunning, OutcomeTotals Totals, StoredPolicy? Policy);

/// <summary>Counts since the last reset. They require <see cref="ClusterFeature.JobControl"/>.</summary>
/// <param name="Done">Jobs that succeeded.</param>
/// <param name="Cancelled">Jobs that were cancelled, or whose messages were deleted or compacted away.</param>
/// <param name="Expired">Messages that retention removed before the group, of any kind, had finished them.</param>
/// <param name="FailureStreak">Failed attempts since a job last succeeded. Only older nodes use it, but it is in the state digest.</param>
internal readonly record struct OutcomeTotals(long Done, long Cancelled, long Expired, long FailureStreak);
