using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.UnitTests.Broker.Topics;

namespace Wiber.UnitTests.Broker.Groups;

/// <summary>
/// Draws entries as a leader would propose them for groups that come and go, among all that happens to topics meanwhile.
/// </summary>
internal sealed class GroupWorkload(TestLog log, int seed)
{
    private static readonly string[] Groups = ["workers", "audit", "g"];
    private static readonly string[] Members = ["m0", "m1", "m2", "m3"];

    private readonly Random _random = new(seed);
    private readonly TopicWorkload _topics = new(log, seed);
    private readonly List<BrokerCommand> _said = [];
    private readonly List<JobId> _scanned = [];

    /// <summary>Appends the next entry.</summary>
    /// <param name="leader">A broker that has applied all entries so far.</param>
    public LogEntry Append(MessageBroker leader)
    {
        if (_random.Next(2) == 0)
        {
            return _topics.Append(leader);
        }

        // Some are said twice, and the copy comes late.
        bool isCopy = _said.Count > 0 && _random.Next(5) == 0;
        BrokerCommand command = isCopy ? _said[^_random.Next(1, Math.Min(_said.Count, 60) + 1)] : Draw(leader);
        _said.Add(command);
        return log.AppendCommand(command);
    }

    private GroupCommand Draw(MessageBroker leader)
    {
        string group = _random.GetItems(Groups, 1)[0];
        if (_random.Next(3) == 0)
        {
            return DrawQueue(leader, _random.Next(10) == 0 ? group : "queue");
        }

        if (_random.Next(5) == 0)
        {
            return DrawClassic(leader, group);
        }

        string member = _random.GetItems(Members, 1)[0];
        MemberAssignment? assignment = leader.Groups.FindAssignment(group, member);
        bool isOther = _random.Next(12) == 0;
        LogIndex joinedAt = isOther ? new LogIndex(1) : assignment?.Member.JoinedAt ?? LogIndex.Zero;

        // For a while more come, then for a while they go, until groups are empty.
        bool isComing = log.Count / 80 % 2 == 0;
        switch (_random.Next(16))
        {
            case < 3 when isComing || _random.Next(10) == 0:
                string[] topics = [.. _random.GetItems(["a", "b", "c", "d"], _random.Next(1, 4))];
                return new JoinGroup(group, member, $"client ü of {member}", _random.Next(1_000, 300_000), topics);
            case < 6 when assignment is not null && (!isComing || _random.Next(4) == 0):
                return new LeaveGroup(group, member, joinedAt, _random.Next(2) == 0 ? LeaveReason.Left : LeaveReason.Expired);
            case < 8 when assignment is not null && assignment.Partitions.Any(partition => partition.IsRevoking):
                TopicPartition[] revoked =
                [
                    .. assignment.Partitions.Where(partition => partition.IsRevoking).Select(partition => partition.Partition),
                ];
                return new ReleasePartitions(group, member, joinedAt, assignment.Generation, revoked);
            case < 13 when assignment is { Partitions.Count: > 0 }:
                PartitionOffset[] own = [.. assignment.Partitions.Select(each => At(leader, each.Topic, each.Partition))];
                return new CommitOffsets(
                    group, member, joinedAt, _random.Next(5) == 0 ? [.. own, .. Anywhere(leader)] : own);
            case 13:
                return new DeleteGroup(_random.Next(4) == 0 ? "unknown" : group);
            case 14:
                return new CommitOffsets(group, null, LogIndex.Zero, Anywhere(leader));
            default:
                return new ResetOffsets(group, Anywhere(leader));
        }
    }

    /// <summary>
    /// A command of a queue's worker, whether the group is a queue or not. Some of its results are for others' jobs.
    /// </summary>
    private GroupCommand DrawQueue(MessageBroker leader, string group)
    {
        string member = Members[_random.Next(2)];
        var command = new ExchangeJobs(group, member, LogIndex.Zero, new LogIndex(leader.AppliedIndex.Value))
        {
            Max = _random.Next(6),
            IsolatesSuspects = _random.Next(2) == 0,
            Backoff = new RetryBackoff(_random.Next(2) * 1_000, 1_000),
        };
        QueueOutlook? outlook = leader.Groups.Jobs.Foresee(command, new(log.TimestampUs), out _);
        bool hasJobControl = ClusterFeature.JobControl.IsIn(log.InitialVersion);
        switch (_random.Next(20))
        {
            case 0:
                return new LeaveGroup(group, member, LogIndex.Zero, LeaveReason.Expired);
            case 6 when log.InitialVersion >= ClusterVersion.JobRecords && outlook is not null:
                return new DeclareQueue(group, StoredPolicy.CreateDefault("a") with { Attempts = _random.Next(8) });
            case 3 when hasJobControl && outlook is not null:
                return new LimitQueue(group, _random.Next(8));
            case 4 or 5 when hasJobControl && outlook is not null:
                return new SteerJobs(group)
                {
                    Cancelled = [.. _scanned.TakeLast(4).Select(id => id with { Offset = id.Offset + _random.Next(6) })],
                };
            case 1 or 2 when outlook?.IsPaused == true || _random.Next(4) == 0:
                return new PauseGroup(group, outlook?.IsPaused == false);
            case < 15 when outlook is null:
                return new JoinGroup(group, member, "", 10_000, ["a", "b", "c"])
                {
                    IsQueue = true,
                    StartsAtLatest = member == "m1",
                };
        }

        JobId[] reported = _scanned.Count > 0 ? _random.GetItems([.. _scanned.TakeLast(40)], 12) : [];
        JobScan? scan = outlook?.Backlogs is [var backlog, ..] ? leader.ScanJobs(group, backlog, _random.Next(1, 8)) : null;
        _scanned.AddRange(
            from run in scan?.Runs ?? []
            from i in Enumerable.Range(0, run.Count)
            select new JobId(new TopicPartition(scan!.Topic, run.Partition), run.Offset + i));
        return command with
        {
            Results = [.. reported.Skip(3).Select(id => new JobResult(id, 1, (JobResultKind)_random.Next(1, hasJobControl ? 8 : 5)))],
            Failures = [.. reported.Take(3).Select(id => new FailedAttempt(id, _random.Next(3)) { Error = hasJobControl ? "é" : "" })],
            Scan = scan,
        };
    }

    /// <summary>Something of Kafka clients, whether the group is theirs or not.</summary>
    private GroupCommand DrawClassic(MessageBroker leader, string group)
    {
        ClassicView? view = leader.Groups.FindClassic(group);
        int generation = (int)(view?.Generation ?? 0);
        ClassicMember[] members = [.. view?.State.Members ?? []];
        string member = members.Length > 0 && _random.Next(6) > 0 ? _random.GetItems(members, 1)[0].Id : "k0";
        return _random.Next(10) switch
        {
            < 3 => new CompleteRebalance(
                group,
                generation + _random.Next(1, 3),
                new ClassicGroup(
                    ConsumerProtocol.Type, "range", "k0", true, [.. Enumerable.Range(0, _random.Next(1, 4)).Select(DrawClassicMember)])),
            < 5 => new RemoveClassicMembers(group, [member]),
            5 => new ReplaceClassicMember(group, member, DrawClassicMember(_random.Next(4, 9))),
            < 8 => new CommitClassicOffsets(group, member, generation, Anywhere(leader)),
            8 => new CommitClassicOffsets(group, null, -1, Anywhere(leader)),
            9 when leader.Groups.ListUnused(long.MaxValue) is { Count: > 0 } unused => _random.GetItems([.. unused], 1)[0],
            _ => new ForgetOffsets(group, [.. Anywhere(leader).Select(offset => offset.Partition)]),
        };
    }

    private ClassicMember DrawClassicMember(int number) => new(
        $"k{number}",
        number % 2 == 0 ? $"static ü {number}" : null,
        "client",
        "10.0.0.1",
        _random.Next(1_000, 30_000),
        _random.Next(1_000, 300_000),
        ConsumerProtocol.WriteTopics(_random.GetItems(["a", "b", "c", "d"], _random.Next(1, 3))),
        ConsumerProtocol.WritePartitions([("a", _random.Next(3)), ("b", number)]));

    private PartitionOffset[] Anywhere(MessageBroker leader) => leader.ListTopics() is { Count: > 0 } topics
        ? [.. topics.Select(topic => At(leader, topic.Name, new TopicPartition(topic.Number, _random.Next(3))))]
        : [new PartitionOffset(new TopicPartition(_random.Next(50), 0), 0)];

    private PartitionOffset At(MessageBroker leader, string topic, TopicPartition partition)
    {
        IReadOnlyList<PartitionMetadata> partitions = leader.FindTopic(topic)?.Partitions ?? [];
        long end = partition.Partition < partitions.Count ? partitions[partition.Partition].EndOffset : 3;
        return new PartitionOffset(
            partition, _random.NextInt64(-1, end + 2), _random.Next(3) == 0 ? $"note ✓ {_random.Next()}" : "");
    }
}
