using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Groups.Queues;

/// <summary>
/// <c>PUT</c>, <c>PATCH</c> and <c>GET /v1/queues/{group}</c> declare, change and describe a queue. <c>POST .../jobs</c> publishes to
/// its topic. All run on the leader. Workers and jobs use the routes of groups.
/// </summary>
internal sealed class QueuesEndpoint(
    MessageBroker broker, Leadership leadership, LogProposer proposer, ReadGate gate, TopicChanges topics, PublishEndpoint publish)
{
    public async Task HandleDescribeAsync(HttpContext context) => await WriteAsync(context, await FindAsync(context));

    public async Task HandleStartAsync(HttpContext context)
    {
        Caller.Of(context.Request).Require(ClientAction.DescribeGroup, GroupPath.Group(context));
        await publish.PublishAsync(context, (await FindAsync(context)).Topic);
    }

    public Task HandleDeclareAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "from");
        bool runsExisting = Query.Text(context.Request, "from") is not null && Query.Choice(context.Request, "from", "latest", "earliest") == "earliest";
        return ChangeAsync(context, async (caller, queue, wanted) =>
        {
            if (broker.Groups.FindPolicy(queue) is { } known)
            {
                bool differs = DeclaredQueues.Merge(known, wanted) != known
                    || (wanted.RetentionMs is { } ms && ms != broker.FindConfig(known.Topic)?.RetentionMs);
                return differs ? $"queue {queue} already exists and keeps its policy; change it with wiber queue set or Set-WiberQueue"
                    : runsExisting ? $"queue {queue} already exists and keeps its position; to run earlier messages, reset the queue"
                    : null;
            }

            string? warning = await DeclareAsync(caller, queue, wanted, runsExisting);
            context.Response.StatusCode = StatusCodes.Status201Created;
            return warning;
        });
    }

    public Task HandleAlterAsync(HttpContext context) => ChangeAsync(context, (caller, queue, wanted) =>
        broker.Groups.TryFindJobs(queue, _ => true, out _)
            ? DeclareAsync(caller, queue, wanted, runsExisting: false)
            : throw DeclaredQueues.Unknown(broker, caller, queue));

    private static Task WriteAsync(HttpContext context, QueueDescription queue) =>
        context.Response.WriteAsJsonAsync(queue, WiberJsonContext.Default.QueueDescription, cancellationToken: context.RequestAborted);

    private async Task<QueueDescription> FindAsync(HttpContext context)
    {
        (Caller caller, string name) = (Caller.Of(context.Request), GroupPath.Group(context));
        await leadership.RequireAsync(context.Request);
        if (broker.Groups.FindPolicy(name) is null)
        {
            // A new leader may not have applied the declaration yet.
            await gate.ConfirmAsync(context.RequestAborted);
        }

        QueueDescription queue = DeclaredQueues.Describe(broker, name) ?? throw DeclaredQueues.Unknown(broker, caller, name);
        caller.Require(ClientAction.DescribeTopic, queue.Topic);
        return queue;
    }

    /// <summary>Runs a change that returns a warning or null, and responds with the queue.</summary>
    private async Task ChangeAsync(HttpContext context, Func<Caller, string, QueuePolicy, Task<string?>> change)
    {
        QueuePolicy wanted = await SmallBody.ReadAsync(context.Request, GroupsJsonContext.Default.QueuePolicy, GroupProblems.Invalid);
        leadership.Require(context.Request);
        string? warning = await topics.RunExclusiveAsync(
            () => change(Caller.Of(context.Request), GroupPath.Group(context), wanted), context.RequestAborted);
        await WriteAsync(context, await FindAsync(context) with { Warning = warning });
    }

    private async Task<string?> DeclareAsync(Caller caller, string queue, QueuePolicy wanted, bool runsExisting)
    {
        var group = broker.Groups.DescribeGroup(queue);
        if (group is { Jobs: null, Members.Count: > 0 })
        {
            throw new ProblemException(GroupProblems.Of(GroupStatus.PartitionsAssigned, queue));
        }

        string[] read = group is null
            ? []
            : [.. group.Partitions.Select(each => each.Topic).Union(group.Members.SelectMany(each => each.Member.Topics))];
        StoredPolicy policy = DeclaredQueues.Merge(broker.Groups.FindPolicy(queue) ?? StoredPolicy.CreateDefault(ChooseTopic(queue, read)), wanted);

        // A topic that already deletes finished messages would delete the skipped ones because of this declaration.
        QueueStart start = runsExisting || read.Length > 0 || broker.FindConfig(policy.Topic) is not { } config ? QueueStart.Earliest
            : config.DeletesFinished && wanted.RetentionMs is null ? QueueStart.LatestKeepingEarlier
            : QueueStart.Latest;
        var declare = new DeclareQueue(queue, policy, start);
        TopicConfigCommand[] changes = QueueTopics.Plan(broker, policy.Topic, wanted.RetentionMs);

        // A missing right or an unfinished upgrade must not leave topics behind.
        Array.ForEach<BrokerCommand>([declare, .. changes], command => proposer.Validate(command, caller));
        foreach (TopicConfigCommand change in changes)
        {
            await ProposeAsync(caller, change);
        }

        GroupStatus status = (await proposer.ProposeAsync(declare, caller)).Group!.Status;
        return status != GroupStatus.Steered ? throw new ProblemException(GroupProblems.Of(status, queue))
            : runsExisting && read.Length > 0 ? $"queue {queue} already existed and keeps its position; to run earlier messages, reset it to earliest"
            : DescribeSkipped(declare);
    }

    private string? DescribeSkipped(DeclareQueue declared)
    {
        string topic = declared.Policy.Topic;
        long? skipped = broker.Groups.FindOffsets(declared.Group)?.Sum(
            each => each.Value.Offset - broker.FindBounds(topic, each.Key.Partition)?.FirstOffset);
        return declared.Start == QueueStart.Earliest || !(skipped > 0) ? null
            : $"the existing messages of topic {topic} ({skipped}) will not run; to run them, reset the queue to earliest"
                + (declared.Start == QueueStart.Latest ? "" : ". Until you reset it to earliest or latest, they can keep done jobs from being deleted");
    }

    private async Task ProposeAsync(Caller caller, TopicConfigCommand change)
    {
        ApplyOutcome outcome = await proposer.ProposeAsync(change, caller);
        if (outcome.Status is not (ApplyStatus.TopicCreated or ApplyStatus.TopicExists or ApplyStatus.TopicAltered))
        {
            throw new ProblemException(TopicProblems.Of(outcome, change.Name));
        }
    }

    private static string ChooseTopic(string queue, string[] read) => read switch
    {
        [] => queue,
        [var only] => only,
        _ => throw new ProblemException(GroupProblems.Invalid(
            $"queue \"{queue}\" reads {read.Length} topics, but a declared queue has one; declare a queue for each topic")),
    };
}
