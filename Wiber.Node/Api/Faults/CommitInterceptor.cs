using Wiber.Client.Faults;
using Wiber.Node.Api.Admission;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Faults;

namespace Wiber.Node.Api.Faults;

/// <summary>Applies the faults at commits to Wiber's groups, Kafka's groups and queues.</summary>
internal sealed class CommitInterceptor(FaultTable table, FaultPoints points, MemberEviction eviction, MessageBroker broker)
{
    /// <summary>Runs a proposal, which is a commit if its command finishes messages of a watched topic.</summary>
    public async Task<T> ApplyAsync<T>(BrokerCommand command, LogProposer proposer, Func<Task<T>> propose, Func<T, ApplyOutcome?> outcomeOf)
    {
        if (ListFinished(command).FirstOrDefault(each => table.Watches(each.Topic)) is not { Topic: var topic, Group: { } group })
        {
            return await propose();
        }

        using FaultPoints.Turn turn = await points.EnterAsync(FaultPoint.Commit, topic, group);

        // An earlier commit may have finished some of the messages meanwhile.
        FaultEvent[] finished = [.. ListFinished(command).Where(each => each.Topic == topic)];
        FaultRule[] waiting = table.FindWaiting(FaultPoint.Commit, topic, group);
        long before = waiting.Length > 0 ? FaultPlanner.Count(broker, FaultPoint.Commit, topic, group) : 0;
        FaultRule[] due = Array.FindAll(waiting, rule => finished.Length > 0 && rule.Position <= before + finished.Sum(each => each.Count));

        // Only a member has a session. The state machine then rejects the commit by its usual rules.
        FaultRule? redelivery = Array.Find(due, rule => rule.Fault.Kind == FaultKind.Redeliver);
        if (redelivery is not null && eviction.Find(command) is { } end)
        {
            points.Fire(redelivery, finished, before);
            await points.HoldAsync(FaultPoint.Commit, topic, group);
            await end(proposer);
        }

        Task<T> proposing = propose();
        if (waiting.Length == 0)
        {
            turn.Dispose();
        }

        T result = await proposing;
        GroupOutcome? outcome = outcomeOf(result)?.Group;
        bool isCommitted = outcome?.Status is GroupStatus.Committed or GroupStatus.Exchanged or GroupStatus.Left or GroupStatus.Released;
        if (outcome is not null)
        {
            Array.ForEach(finished, each => table.Note(isCommitted ? each : each with { Kind = FaultEventKind.Rejected }));
        }

        foreach (FaultRule rule in due.Where(rule => isCommitted && rule.Fault.Kind != FaultKind.Redeliver))
        {
            points.Fire(rule, finished, before);
        }

        await points.HoldAsync(FaultPoint.Commit, topic, group);
        return result;
    }

    /// <summary>The messages that a command would finish.</summary>
    private IEnumerable<FaultEvent> ListFinished(BrokerCommand command)
    {
        IEnumerable<(TopicPartition Partition, long First, long Count)> ranges = command switch
        {
            ExchangeJobs exchange =>
                from result in exchange.Results
                where result.Kind is JobResultKind.Acknowledged or JobResultKind.DeadLettered
                select (result.First.Partition, result.First.Offset, (long)result.Count),
            OffsetsCommand commit and (CommitOffsets or CommitClassicOffsets) =>
                from offset in commit.Offsets
                let first = FindCommitted(commit.Group, offset.Partition)
                select (offset.Partition, first, offset.Offset - first),
            _ => [],
        };
        return ranges.Where(range => range.Count > 0).Select(range =>
            new FaultEvent(FaultEventKind.Committed, broker.FindTopicName(range.Partition.Topic) ?? "", range.Partition.Partition, range.First, range.Count)
            {
                Group = ((GroupCommand)command).Group,
            });
    }

    private long FindCommitted(string group, TopicPartition partition) =>
        broker.Groups.FindOffsets(group)?.TryGetValue(partition, out CommittedOffset committed) == true
            ? committed.Offset
            : broker.FindBounds(broker.FindTopicName(partition.Topic) ?? "", partition.Partition)?.FirstOffset ?? 0;
}
