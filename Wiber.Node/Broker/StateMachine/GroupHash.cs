using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>A consumer group's part of the <see cref="StateDigest"/>. Its collections have no order, so they share one slice.</summary>
internal static class GroupHash
{
    public static long CountRows(ConsumerGroup group) =>
        group.SubscriptionCount + group.Ownerships.Count + group.Offsets.Count + (group.Queue?.Count ?? 0)
        + (group.Queue?.EndedRecords.Count ?? 0)
        + ((group.MetadataBytes + (group.Classic?.DataBytes ?? 0)) / DigestSlice.BytesPerRow);

    public static DigestHash Of(ConsumerGroup group, DigestSlice slice)
    {
        DigestHash name = DigestHash.Of().Add(group.Name);
        DigestHash rows = group.Queue?.HashRows(name) ?? name;
        return !slice.Contains(name.Value) ? name : (group.Queue?.Policy is { } policy ? rows.AddBytes(policy.Encode()) : rows)
            .Add(group.Generation, group.IsPaused ? 1 : 0, group.Queue?.DeadCount ?? -1)
            .Add(group.Totals.Done, group.Totals.Cancelled, group.Totals.Expired, group.Totals.FailureStreak, group.Mode.MaxRunning)
            .AddBytes(group.Classic is { } classic ? ClassicGroupCodec.Encode(classic) : [])
            .Add(DigestHash.Sum(group.Members.Values, Of))
            .Add(DigestHash.Sum(
                group.Ownerships, each => Of(each.Key).Add(each.Value.RevokedGeneration).Add(each.Value.Owner).Add(each.Value.Target)))
            .Add(DigestHash.Sum(group.Offsets, each => Of(each.Key, each.Value)))
            .Add(DigestHash.Sum(group.Queue?.All ?? [], job => Of(job.Id, job.State)))
            .Add(DigestHash.Sum(group.Queue?.EndedRecords.AsEnumerable() ?? [], each => Of(each.Key, each.Value)));
    }

    private static DigestHash Of(TopicPartition partition) => DigestHash.Of(partition.Topic, partition.Partition);

    /// <summary>Without a start offset, the hash equals that of older nodes.</summary>
    private static DigestHash Of(TopicPartition partition, CommittedOffset committed)
    {
        DigestHash hash = Of(partition).Add(committed.Offset, committed.ScanOffset).Add(committed.Metadata);
        return committed.StartOffset == 0 ? hash : hash.Add(committed.StartOffset);
    }

    private static DigestHash Of(GroupMember member)
    {
        DigestHash hash = DigestHash.Of(member.SessionTimeoutMs, (long)member.JoinedAt.Value, member.AssignedGeneration)
            .Add(member.Name).Add(member.Client).Add(string.Join(' ', member.Topics));
        return member.Kafka is { } kafka ? hash.AddBytes(kafka.Encode()) : hash;
    }

    private static DigestHash Of(JobId id, JobState state) => Of(id.Partition)
        .Add(id.Offset, state.Sequence, state.Key, state.Kibibytes, (long)state.Phase, state.Attempts, state.IsSuspect ? 1 : 0)
        .Add((long)state.Lease.Value, state.TimeUs).Add(state.Holder).AddBytes(state.Note?.Encode());
}
