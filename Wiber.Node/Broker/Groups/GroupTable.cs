using Wiber.Client.Configuration;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Broker.Lookups;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

/// <summary>The groups by name, and how much of everything there is in all of them.</summary>
internal sealed class GroupTable
{
    private readonly Dictionary<string, ConsumerGroup> _groups = new(StringComparer.Ordinal);

    /// <summary>In no particular order.</summary>
    public IReadOnlyCollection<ConsumerGroup> Groups => _groups.Values;

    public int MemberCount => _groups.Values.Sum(group => group.Members.Count + (group.Classic?.Members.Count ?? 0));

    /// <summary>Bytes of what Kafka clients say of themselves and get.</summary>
    public long ClassicBytes => _groups.Values.Sum(group => group.Classic?.DataBytes ?? 0);

    public long OwnershipCount => _groups.Values.Sum(group => (long)group.Ownerships.Count);

    public int OffsetCount => _groups.Values.Sum(group => group.Offsets.Count);

    /// <summary>Topics of each member of each group, added up.</summary>
    public int SubscriptionCount => _groups.Values.Sum(group => group.SubscriptionCount);

    /// <summary>Bytes of what is kept with the offsets.</summary>
    public long MetadataBytes => _groups.Values.Sum(group => group.MetadataBytes);

    /// <summary>The number of further jobs that a queue can track.</summary>
    public int FindJobCapacity(JobQueue queue)
    {
        int shared = QueueLimits.JobsMax - _groups.Values.Sum(group => group.Queue?.Count ?? 0);
        return Math.Clamp(Math.Max(shared, QueueLimits.JobsPerQueueMin - queue.Count), 0, QueueLimits.JobsPerQueue - queue.Count);
    }

    /// <summary>Why nothing can be done for a member; nothing if it can.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="member">The member's name.</param>
    /// <param name="joinedAt">Which member of that name; zero for whichever it is.</param>
    public GroupStatus? FindMemberProblem(string group, string member, LogIndex joinedAt) =>
        Find(group) is not { } found ? GroupStatus.UnknownGroup
        : found.FindMember(member) is not { } foundMember ? GroupStatus.UnknownMember
        : joinedAt != LogIndex.Zero && joinedAt != foundMember.JoinedAt ? GroupStatus.Fenced
        : null;

    public ConsumerGroup? Find(string group) => _groups.GetValueOrDefault(group);

    public void Add(ConsumerGroup group) => _groups.Add(group.Name, group);

    public void Remove(ConsumerGroup group) => _groups.Remove(group.Name);

    /// <summary>Puts a stored state back in place.</summary>
    public static GroupTable Restore(GroupRows rows)
    {
        var table = new GroupTable();
        foreach (GroupRow row in rows.Groups)
        {
            table.Add(new ConsumerGroup(row.Group)
            {
                Generation = row.Generation,
                Classic = row.Classic,
                IsPaused = row.Mode.IsPaused,
                Queue = row.Mode.IsQueue ? new JobQueue { DeadCount = row.Mode.DeadCount } : null,
            });
        }

        foreach (MemberRow row in rows.Members)
        {
            table.Get(row.Group).Put(row.Member);
        }

        foreach (OwnershipRow row in rows.Ownerships)
        {
            ConsumerGroup group = table.Get(row.Group);
            Invariant.Require(group.FindMember(row.Ownership.Owner) is not null);
            group.SetOwnership(row.Partition, row.Ownership);
        }

        foreach (CommittedOffsetRow row in rows.Offsets)
        {
            table.Get(row.Group).SetOffset(row.Partition, row.Committed);
        }

        foreach (IGrouping<string, JobRow> jobs in rows.Jobs.GroupBy(row => row.Group, StringComparer.Ordinal))
        {
            JobQueue? queue = table.Get(jobs.Key).Queue;
            Invariant.Require(queue is not null);
            queue.Restore(jobs.Select(row => (row.Id, row.State)));
        }

        return table;
    }

    private ConsumerGroup Get(string name)
    {
        ConsumerGroup? group = Find(name);
        Invariant.Require(group is not null);
        return group;
    }
}

/// <summary>The bounds of consumer groups. All are replicated: they must be the same on every node.</summary>
internal static class GroupLimits
{
    /// <summary>Groups in the cluster.</summary>
    public const int GroupsMax = LimitOptions.GroupsCeiling;

    /// <summary>Members of one group.</summary>
    public const int MembersPerGroup = 1_000;

    /// <summary>Members of all groups together.</summary>
    public const int MembersMax = 20_000;

    /// <summary>Topics that one member subscribes to.</summary>
    public const int TopicsPerMember = 256;

    /// <summary>Topics of each member of a group, added up: what one computation of its assignment goes through.</summary>
    public const int SubscriptionsPerGroup = 25_000;

    /// <summary>Topics of each member of all groups, added up.</summary>
    public const int SubscriptionsMax = 500_000;

    /// <summary>Partitions owned in all groups together, beyond which nobody joins; topics may grow over it.</summary>
    public const int OwnershipsMax = 1_000_000;

    /// <summary>Committed offsets of all groups together.</summary>
    public const int OffsetsMax = 1_000_000;

    /// <summary>Partitions that one command names.</summary>
    public const int PartitionsPerCommand = 10_000;

    /// <summary>The name that a member gives itself for people, in UTF-8.</summary>
    public const int ClientBytesMax = 256;

    /// <summary>What a consumer keeps with an offset, in UTF-8.</summary>
    public const int MetadataBytesMax = 256;

    /// <summary>What consumers of all groups together keep with their offsets.</summary>
    public const long MetadataBytesOfAllMax = 32 * 1024 * 1024;

    public const int SessionTimeoutMsMin = 1_000;

    public const int SessionTimeoutMsMax = 5 * 60_000;
}
