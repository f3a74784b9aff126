using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Text;

namespace Wiber.Node.Api.Admission;

/// <summary>
/// Only a declaration creates a queue or gives it a topic. The state machine accepts more, because the entries of earlier releases
/// must keep their results.
/// </summary>
internal static class QueueRules
{
    /// <summary>The reason to reject a command, or null.</summary>
    public static Problem? Check(MessageBroker broker, Caller caller, BrokerCommand command) => command switch
    {
        JoinGroup { IsQueue: true } join => broker.Jobs.ListTopics(join.Group) is [_, ..] own
            ? CheckTopics(caller, join.Group, own, join.Topics)
            : Unknown(broker, caller, join.Group, join.Topics[0]),
        LimitQueue limit when broker.Jobs.ListTopics(limit.Group) is [] => Unknown(broker, caller, limit.Group),
        _ => null,
    };

    /// <summary>The reason to reject the reset of a group in one topic, or null.</summary>
    public static Problem? CheckReset(MessageBroker broker, Caller caller, ResetOffsets reset, string topic)
    {
        if (broker.Groups.DescribeGroup(reset.Group) is not { Jobs: not null } queue)
        {
            return null;
        }

        if (broker.Jobs.ListTopics(reset.Group) is not [_, ..] own)
        {
            return Unknown(broker, caller, reset.Group, topic);
        }

        var targets = reset.Offsets.ToDictionary(each => each.Partition, each => each.Offset);
        bool passesJobs = !reset.SkipsJobs && queue.Partitions.Any(each =>
            each.Lag > 0 && targets.TryGetValue(each.Partition, out long target) && each.Committed?.Offset < target
            && broker.FindBounds(topic, each.Partition.Partition)?.FirstOffset < target);
        return passesJobs
            ? GroupProblems.Invalid(
                $"queue {reset.Group} has unfinished jobs before the new position, which would still run; cancel them, let them finish, "
                + "or reset to an earlier position or to latest")
            : CheckTopics(caller, reset.Group, own, [topic]);
    }

    /// <summary>The error for a queue that does not exist. It suggests only queues that the caller may see.</summary>
    /// <param name="broker">The state.</param>
    /// <param name="caller">The caller.</param>
    /// <param name="queue">The name in the request, which is often mistyped or that of a topic.</param>
    /// <param name="topic">The topic that the request names, or null.</param>
    public static Problem Unknown(MessageBroker broker, Caller caller, string queue, string? topic = null)
    {
        topic ??= queue;
        string[] visible = [.. broker.Jobs.ListQueues().Where(name => name != queue && caller.May(ClientAction.DescribeGroup, name))];
        IEnumerable<string> readers = caller.May(ClientAction.DescribeTopic, topic) ? broker.Jobs.ListQueues(topic).Intersect(visible) : [];
        string? meant = Spelling.FindNearest(queue, visible) ?? readers.Order(StringComparer.Ordinal).FirstOrDefault();
        string suggestion = meant is null ? "" : $"did you mean \"{meant}\"? Otherwise, ";
        return GroupProblems.Of(GroupStatus.UnknownGroup, queue) with
        {
            Detail = $"queue \"{queue}\" does not exist; {suggestion}{Remedies.Declare(queue, topic)}",
        };
    }

    /// <summary>The error for a route of jobs whose group is missing, or is a consumer group.</summary>
    public static Problem NotQueue(MessageBroker broker, Caller caller, string name) =>
        broker.Groups.HasGroup(name) ? GroupProblems.Of(GroupStatus.NotQueue, name) : Unknown(broker, caller, name);

    /// <summary>The error for a request that needs a policy, which a queue of an earlier release can lack.</summary>
    public static Problem NoPolicy(MessageBroker broker, Caller caller, string queue) => broker.Jobs.ListTopics(queue) is []
        ? Unknown(broker, caller, queue)
        : GroupProblems.Of(GroupStatus.UnknownGroup, queue) with { Detail = $"queue \"{queue}\" has no policy; {Remedies.SetPolicy}" };

    private static Problem? CheckTopics(Caller caller, string queue, string[] own, IReadOnlyList<string> topics)
    {
        if (topics.Except(own).FirstOrDefault() is not { } other)
        {
            return null;
        }

        string place = caller.May(ClientAction.DescribeTopic, own[0]) ? $"topic \"{own[0]}\"" : "another topic";
        return GroupProblems.Invalid($"the jobs of queue \"{queue}\" are in {place}, not in \"{other}\"; specify the queue's topic");
    }
}
