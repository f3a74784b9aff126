using Wiber.Node.Api.Admission;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Groups;

/// <summary>Consumer groups as clients see them.</summary>
internal static class GroupDocuments
{
    public static GroupAssignment Of(string group, MemberAssignment assignment) => new()
    {
        Group = group,
        Member = assignment.Member.Name,
        JoinedAt = (long)assignment.Member.JoinedAt.Value,
        Generation = assignment.Generation,
        SessionTimeoutMs = assignment.Member.SessionTimeoutMs,
        Queue = assignment.Mode.IsQueue,
        Paused = assignment.Mode.IsPaused,
        Cancelled = assignment.Cancelled.Count == 0 ? null :
        [
            .. assignment.Cancelled.Select(each => new JobRange
            {
                Topic = each.Topic,
                TopicNumber = each.Id.Partition.Topic,
                Partition = each.Id.Partition.Partition,
                Offset = each.Id.Offset,
            }),
        ],
        Partitions =
        [
            .. assignment.Partitions.Select(each => new AssignedPartition
            {
                Topic = each.Topic,
                TopicNumber = each.Partition.Topic,
                Partition = each.Partition.Partition,
                Offset = each.Committed?.Offset,
                Metadata = each.Committed is { Text.Length: > 0 } committed ? committed.Text : null,
                Attempts = each.Committed?.Attempts ?? 0,
                Revoking = each.IsRevoking,
            }),
        ],
    };

    public static GroupSummary Of(GroupListing group) => new()
    {
        Group = group.Name,
        Kind = TextOf(group.Kind),
        State = TextOf(group.Phase),
        Generation = group.Generation,
        MemberCount = group.MemberCount,
        OffsetCount = group.OffsetCount,
        Failing = group.IsFailing,
        Paused = group.IsPaused,
    };

    public static GroupDescription Of(GroupMetadata group, QueuePolicy? policy) => new()
    {
        Group = group.Name,
        Kind = TextOf(group.Kind),
        State = TextOf(group.Phase),
        Generation = group.Generation,
        Expired = group.Expired,
        Lag = group.Partitions.Sum(partition => partition.Lag),
        Paused = group.IsPaused,
        Jobs = group.Jobs is not { } jobs ? null : new QueueJobs
        {
            Waiting = jobs.Waiting,
            Running = jobs.Running,
            Retrying = (int)Math.Min(jobs.Retrying, int.MaxValue),
            Postponed = jobs.Postponed,
            Dead = jobs.Dead,
            Policy = policy,
            Full = jobs.IsFull,
            Done = jobs.Totals.Done,
            Cancelled = jobs.Totals.Cancelled,
            Expired = jobs.Totals.Expired,
            MaxRunning = jobs.MaxRunning > 0 ? jobs.MaxRunning : null,
            Failing = jobs.IsFailing,
        },
        Members =
        [
            .. group.Members.Select(each => new GroupMemberDescription
            {
                Member = each.Member.Name,
                Client = each.Member.Client.Length > 0 ? each.Member.Client : null,
                Topics = each.Member.Topics,
                SessionTimeoutMs = each.Member.SessionTimeoutMs,
                PartitionCount = each.PartitionCount,
                RevokingCount = each.RevokingCount,
                Running = each.RunningCount,
            }),
        ],
        Partitions =
        [
            .. group.Partitions.Select(each => new GroupPartition
            {
                Topic = each.Topic,
                Partition = each.Partition.Partition,
                Offset = each.Committed?.Offset,
                EndOffset = each.EndOffset,
                Lag = each.Lag,
                Blocked = each.Blocked,
                Stuck = each is { Ownership: not null, Committed.IsStuck: true },
                Member = each.Ownership?.Owner,
                Revoking = each.Ownership?.IsRevoking ?? false,
            }),
        ],
    };

    /// <summary>Removes the topics that the caller may not see: tokens with different topics can share a group.</summary>
    public static GroupMetadata VisibleTo(Caller caller, GroupMetadata group)
    {
        bool IsVisible(string topic) => caller.May(ClientAction.DescribeTopic, topic);

        return group with
        {
            Members =
            [
                .. group.Members.Select(
                    each => each with { Member = each.Member with { Topics = [.. each.Member.Topics.Where(IsVisible)] } }),
            ],
            Partitions = [.. group.Partitions.Where(each => IsVisible(each.Topic))],
        };
    }

    private static string TextOf(GroupKind kind) => kind switch
    {
        GroupKind.Kafka => "kafka",
        GroupKind.Queue => "queue",
        _ => "wiber",
    };

    private static string TextOf(GroupPhase phase) => phase switch
    {
        GroupPhase.Empty => "empty",
        GroupPhase.Rebalancing => "rebalancing",
        _ => "stable",
    };
}

/// <summary>Partitions by the names of their topics, as clients know them, and by their numbers, as the log does.</summary>
internal sealed class GroupPartitions(MessageBroker broker, Caller caller)
{
    private readonly Dictionary<string, int> _numbers = [];
    private readonly Dictionary<int, string> _names = [];

    /// <summary>
    /// The partition, whether the topic has as many or not; nothing if there is no such topic, or it is not the one that is meant.
    /// </summary>
    /// <exception cref="Problems.ProblemException">The caller may not read the topic, whether or not it exists.</exception>
    public TopicPartition? Find(string topic, int? topicNumber, int partition)
    {
        if (!_numbers.TryGetValue(topic, out int number))
        {
            caller.Require(ClientAction.ReadTopic, topic);
            if (broker.FindTopic(topic) is not { } found)
            {
                return null;
            }

            number = found.Number;
            _numbers.Add(topic, number);
            _names.Add(number, topic);
        }

        return topicNumber is null || topicNumber == number ? new TopicPartition(number, partition) : null;
    }

    /// <inheritdoc cref="Find(string, int?, int)"/>
    public TopicPartition? Find(CommitOffset wanted) => Find(wanted.Topic, wanted.TopicNumber, wanted.Partition);

    /// <summary>The name of a topic that was found before.</summary>
    public string NameOf(TopicPartition partition) => _names[partition.Topic];
}
