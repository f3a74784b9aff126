using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>
/// A consumer group: its members and offsets as they must be, and its assignment as it was found after the last entry, since who
/// gets what is the node's to decide within the rules.
/// </summary>
internal sealed class ModelGroup
{
    private readonly Dictionary<(TopicPartition Partition, long Generation), string> _committers = [];

    public Dictionary<string, ModelMember> Members { get; } = new(StringComparer.Ordinal);

    /// <summary>Kafka clients by their ids, with what each got in the last rebalance.</summary>
    public Dictionary<string, IReadOnlyList<(string Topic, int Partition)>> KafkaMembers { get; } = new(StringComparer.Ordinal);

    public Dictionary<TopicPartition, CommittedOffset> Offsets { get; } = [];

    public GroupAssignment Assignment { get; set; } = GroupAssignment.None;

    /// <summary>Partitions that their owners let go of by the last entry.</summary>
    public HashSet<TopicPartition> Released { get; } = [];

    public KafkaMemberModel Heartbeats { get; } = new();

    /// <summary>
    /// For a group of Kafka clients, the time from which it expires, as found after the last entry; otherwise null.
    /// </summary>
    public long? UsedUs { get; set; }

    public bool IsActive => Members.Count + KafkaMembers.Count > 0;

    public bool IsVoid => !IsActive && Offsets.Count == 0;

    /// <summary>A commit counts: in one generation those for a partition come from one member.</summary>
    /// <param name="at">The entry.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="member">Who wrote it, as <see cref="Consumer"/> names it.</param>
    public void NoteCommit(LogIndex at, TopicPartition partition, string member)
    {
        bool isNew = _committers.TryAdd((partition, Assignment.Generation), member);
        string committer = _committers[(partition, Assignment.Generation)];
        Check.That(
            isNew || committer == member,
            $"entry {at}: {committer} and {member} committed for {partition} in generation {Assignment.Generation}");
    }

    /// <summary>How a consumer signs what it commits: as itself, whatever the command around it says.</summary>
    public static string Consumer(string member, LogIndex joinedAt) => $"{member}@{joinedAt}";
}
