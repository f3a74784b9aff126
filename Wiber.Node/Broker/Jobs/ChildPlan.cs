using System.Runtime.InteropServices;
using System.Text;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Runs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Jobs;

/// <summary>
/// Decides which jobs of a batch with a <see cref="RunLink"/> are new, and whether their run has space. It changes nothing.
/// </summary>
internal sealed class ChildPlan
{
    private readonly RunTable _runs;
    private readonly LogIndex _at;

    /// <param name="groups">The groups.</param>
    /// <param name="topics">The topics.</param>
    /// <param name="link">The parent.</param>
    /// <param name="first">The position of the batch's first new message.</param>
    /// <param name="children">The messages.</param>
    /// <param name="at">The batch's entry; for a retry, that of the original.</param>
    public ChildPlan(
        GroupTable groups, ITopicPartitions topics, RunLink link, JobId first, IReadOnlyList<Child> children, LogIndex at)
    {
        (_runs, _at, Link) = (groups.Runs, at, link);
        string topic = topics.FindName(first.Partition.Topic)!;
        Queues =
        [
            .. groups.Queues.Where(each => each.Queue!.Policy?.Topic == topic && each.FindOffset(first.Partition) is not null)
                .OrderBy(each => each.Name, StringComparer.Ordinal),
        ];
        if (Queues.Length == 0 || groups.Find(link.Queue) is not { Queue: { Policy: { } policy } queue } group
            || topics.FindTopic(policy.Topic) is not { } parentTopic)
        {
            Rejection = ApplyStatus.UnknownParent;
            return;
        }

        var position = new JobId(new TopicPartition(parentTopic.Topic, link.Partition), link.Offset);
        Parent = new JobFinder(group, queue).Find(position);
        Member = new RunFinder(groups).FindMember(link.Queue, Parent.Id);
        if (Member is null
            && (Parent.Status == JobStatus.Unknown || !(position.Offset < topics.FindBounds(position.Partition)?.EndOffset)))
        {
            Rejection = ApplyStatus.UnknownParent;
            return;
        }

        StoredRun[] runs = Member is null ? [] : [.. _runs.ListRunsOf(Member)];
        StoredRun? own = Member is { IsFirst: true } ? runs[0] : null;
        Outcomes = [.. children.Select(child => Place(own, first, child))];
        int added = Added.Count * Queues.Length;
        JobBounds bounds = groups.Bounds;

        // The program of a killed worker can continue, and would take the positions of the next attempt's children.
        bool isFenced = link.Lease > 0 && !(Parent.State is { Holder: not null } held && held.Lease.Value <= link.Lease);
        Rejection = isFenced ? ApplyStatus.ParentAttemptEnded
            : added == 0 ? null
            : Parent.Status is JobStatus.Cancelling or JobStatus.Cancelled ? ApplyStatus.ParentCancelled
            : (runs.LastOrDefault()?.Counts.Total ?? 1) + added > bounds.JobsPerRun ? ApplyStatus.RunTooLarge
            : runs.Length + (own is null ? 1 : 0) > bounds.RunDepth ? ApplyStatus.RunTooDeep
            : link.Waits && (own?.HeldCount ?? 0) + added > bounds.RowsPerEntry ? ApplyStatus.TooManyHeld
            : null;
    }

    public RunLink Link { get; }

    public ApplyStatus? Rejection { get; set; }

    /// <summary>The declared queues of the children's topic.</summary>
    public ConsumerGroup[] Queues { get; }

    public FoundJob Parent { get; }

    /// <summary>The parent in its run, or null if it has none yet.</summary>
    public RunMember? Member { get; }

    /// <summary>One for each message.</summary>
    public MessageOutcome[] Outcomes { get; } = [];

    /// <summary>The new children by their identity, in order.</summary>
    public OrderedDictionary<KeyHash, (JobId Id, Child Child)> Added { get; } = [];

    /// <summary>By lane.</summary>
    public SortedDictionary<long, SiblingCount> Siblings { get; } = [];

    /// <summary>The numbers of the type names that the run did not know.</summary>
    public OrderedDictionary<KeyHash, long> TypeNumbers { get; } = [];

    private MessageOutcome Place(StoredRun? run, JobId first, Child child)
    {
        KeyHash identity = child.Id ?? TakePosition(run, first.Partition, child);
        (JobId Id, uint Checksum)? known = Added.TryGetValue(identity, out var earlier) ? (earlier.Id, earlier.Child.Checksum)
            : run is null ? null
            : _runs.FindChild(run, identity);
        JobId id = known?.Id ?? first with { Offset = first.Offset + Added.Count };
        if (known is null)
        {
            Added.Add(identity, (id, child));
        }

        return new MessageOutcome(id.Partition.Partition, id.Offset, Duplicate: known is not null)
        {
            HasOtherBytes = known is { Checksum: var checksum } && checksum != child.Checksum,
        };
    }

    /// <summary>
    /// Counts the children without an id again for each attempt of the parent. A request has one entry for each partition, so
    /// only the children without a key, and those with a key in one partition, keep their order whatever the size of the
    /// requests.
    /// </summary>
    private KeyHash TakePosition(StoredRun? run, TopicPartition partition, Child child)
    {
        long lane =
            (JobRows.ScopeOf(child.Arrival.Key == 0 ? partition with { Partition = -1 } : partition) << 1) | (Link.Waits ? 1L : 0);

        // Each type has its own positions, so that a deploy can add or remove one. A run that has counted all types together
        // continues to.
        if (child.Type is { } type && (run is null || _runs.FindSiblings(run, lane, _at) is null))
        {
            lane = unchecked((long)RollingHash.Mix((ulong)NumberType(run, partition.Topic, type), (ulong)lane));
        }

        if (!Siblings.TryGetValue(lane, out SiblingCount count))
        {
            SiblingCount last = (run is null ? null : _runs.FindSiblings(run, lane, _at)) ?? default;
            LogIndex lease = Parent.State is { Holder: not null } state ? state.Lease : last.Lease;
            long start = last.Lease == LogIndex.Zero ? last.Next : last.Base;
            long next = last.At == _at ? last.First : lease == last.Lease ? last.Next : start;
            count = new SiblingCount(_at, lease, start, next, next);
        }

        Siblings[lane] = count with { Next = count.Next + 1 };

        // An id is text, so it cannot start with these bytes.
        return KeyHash.Of(partition.Topic, MemoryMarshal.AsBytes<long>([-1, lane, count.Next]));
    }

    /// <summary>All names of a type share a number, so a renamed type keeps its positions, also without its former name.</summary>
    private long NumberType(StoredRun? run, int topic, JobTypeNames type)
    {
        long? Find(KeyHash name) => TypeNumbers.TryGetValue(name, out long added) ? added
            : run is null ? null
            : _runs.FindTypeNumber(run, name);

        // Neither an id nor a position starts with this byte.
        KeyHash Hash(string name) => KeyHash.Of(topic, [0xfe, .. Encoding.UTF8.GetBytes(name)]);

        KeyHash[] hashes = Array.ConvertAll(type.StoredKeys, Hash);
        long number = type.MatchingKeys.Select(Hash).Select(Find).FirstOrDefault(each => each is not null)
            ?? unchecked((long)hashes[0].Low);
        foreach (KeyHash name in hashes.Where(each => Find(each) is null))
        {
            TypeNumbers.Add(name, number);
        }

        return number;
    }
}

/// <summary>A message of a batch with a <see cref="RunLink"/>.</summary>
/// <param name="Id">The hash of its id, or null if it has none.</param>
/// <param name="Arrival">Its job, without a position.</param>
/// <param name="Checksum">That of its payload.</param>
/// <param name="Type">Its type, or null if its position does not depend on that.</param>
internal readonly record struct Child(KeyHash? Id, JobArrival Arrival, uint Checksum, JobTypeNames? Type);
