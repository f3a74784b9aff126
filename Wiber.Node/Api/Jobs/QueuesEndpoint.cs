using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// <c>PUT</c>, <c>PATCH</c> and <c>GET /v1/queues/{group}</c> declare, change and describe a queue. <c>POST .../jobs</c> publishes to
/// its topic. All run on the leader. Workers and jobs use the routes of groups.
/// </summary>
internal sealed class QueuesEndpoint(
    MessageBroker broker, Leadership leadership, QueueStepRunner steps, ReadGate gate, TopicChanges topics,
    QueueResolver queues, PublishEndpoint publish, ClockSynchronizer clocks)
{
    public async Task HandleDescribeAsync(HttpContext context) => await WriteAsync(context, await FindAsync(context));

    public async Task HandleStartAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "parent", "after", "partition", "keepFirst");

        // The response to an error is cleared first.
        context.Response.OnStarting(() => Task.FromResult(context.Response.Headers.TryAdd(WiberHeaders.AllRules, "true")));
        string queue = GroupPath.Group(context);
        await leadership.RequireAsync(context.Request);
        string topic = await queues.FindTopicAsync(Caller.Of(context.Request), queue, context.RequestAborted);
        await publish.StartJobsAsync(context, queue, topic, FindParent(context));
    }

    public Task HandleDeclareAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "from", "replace");
        bool replaces = Query.Choice(context.Request, "replace", "false", "true") == "true";
        bool? runsExisting = Query.Text(context.Request, "from") is null
            ? null
            : Query.Choice(context.Request, "from", "latest", "earliest") == "earliest";
        return ChangeAsync(context, async (caller, queue, wanted) =>
        {
            int? limit = wanted.MaxRunning ?? (replaces ? 0 : null);
            if (broker.Jobs.FindPolicy(queue) is { } known)
            {
                // A replacement resets only the values that every client knows. An older one cannot repeat the others.
                StoredPolicy basis = replaces
                    ? StoredPolicy.CreateDefault(known.Topic) with { Rate = known.Rate, StartWithinMs = known.StartWithinMs }
                    : known;
                bool differs = QueueDocuments.Merge(basis, wanted) != known
                    || (wanted.RetentionMs is { } ms && ms != broker.FindConfig(known.Topic)?.RetentionMs)
                    || (limit is not null && limit != broker.Jobs.FindMaxRunning(queue));
                if (differs && !replaces)
                {
                    throw new ProblemException(
                        GroupProblems.Invalid($"queue {queue} already exists with another policy; {Remedies.ReplacePolicy}"));
                }

                if (differs)
                {
                    await DeclareAsync(caller, queue, wanted with { MaxRunning = limit }, runsExisting: false, basis);
                }

                return runsExisting == true
                    ? $"queue {queue} already exists and keeps its position; to run earlier messages, reset the queue"
                    : null;
            }

            string? warning = await DeclareAsync(caller, queue, wanted with { MaxRunning = limit }, runsExisting);
            context.Response.StatusCode = StatusCodes.Status201Created;
            return warning;
        });
    }

    public Task HandleAlterAsync(HttpContext context) => ChangeAsync(context, (caller, queue, wanted) =>
        broker.Jobs.ListTopics(queue) is [_, ..]
            ? DeclareAsync(caller, queue, wanted, runsExisting: null)
            : throw new ProblemException(QueueRules.Unknown(broker, caller, queue, wanted.Topic)));

    private static Task WriteAsync(HttpContext context, QueueDescription queue) =>
        context.Response.WriteAsJsonAsync(queue, WiberJsonContext.Default.QueueDescription, cancellationToken: context.RequestAborted);

    private async Task<QueueDescription> FindAsync(HttpContext context)
    {
        (Caller caller, string name) = (Caller.Of(context.Request), GroupPath.Group(context));
        await leadership.RequireAsync(context.Request);
        await gate.ConfirmQueueAsync(name, context.RequestAborted);
        QueueDescription queue = QueueDocuments.Describe(broker, caller, name)
            ?? throw new ProblemException(QueueRules.Unknown(broker, caller, name));
        caller.Require(ClientAction.DescribeTopic, queue.Topic);
        return queue;
    }

    private JobParent? FindParent(HttpContext context)
    {
        (string? parent, string? after) = (Query.Text(context.Request, "parent"), Query.Text(context.Request, "after"));
        if ((parent ?? after) is not { } name)
        {
            return null;
        }

        if (parent is not null && after is not null)
        {
            throw new ProblemException(
                GroupProblems.Invalid("parent and after cannot be used together; after also names the parent"));
        }

        return new RunReader(broker, clocks, Caller.Of(context.Request)).FindParent(name, waits: after is not null);
    }

    /// <summary>Runs a change that returns a warning or null, and responds with the queue.</summary>
    private async Task ChangeAsync(HttpContext context, Func<Caller, string, QueuePolicy, Task<string?>> change)
    {
        QueuePolicy wanted = await SmallBody.ReadAsync(context.Request, RequestJsonContext.Default.QueuePolicy, GroupProblems.Invalid);
        leadership.Require(context.Request);

        // A new leader may not have applied the policy that the request is compared with.
        await gate.ConfirmTermAsync(context.RequestAborted);
        (Caller caller, string queue) = (Caller.Of(context.Request), GroupPath.Group(context));
        string? warning = await topics.RunExclusiveAsync(ChangeOwnTopicAsync, context.RequestAborted);
        await WriteAsync(context, await FindAsync(context) with { Warning = warning });

        Task<string?> ChangeOwnTopicAsync()
        {
            if (wanted.Topic is { } topic)
            {
                caller.Require(ClientAction.ReadTopic, topic);
                if (broker.Jobs.ListTopics(queue) is [var own, ..] && own != topic)
                {
                    throw new ProblemException(GroupProblems.Invalid(
                        $"queue {queue} already exists on another topic than \"{topic}\"; delete it first, or choose another name"));
                }
            }

            return change(caller, queue, wanted);
        }
    }

    /// <summary>The omitted values are those of <paramref name="basis"/>, or without it the queue's current ones.</summary>
    private async Task<string?> DeclareAsync(
        Caller caller, string queue, QueuePolicy wanted, bool? runsExisting, StoredPolicy? basis = null)
    {
        GroupProblems.RequireRange(wanted.MaxRunning, "maxRunning", 0, QueueLimits.JobsPerQueue);
        GroupProblems.RequireRange(wanted.RetentionMs, "retentionMs", 0, QueueDeclaration.RetentionMsMax);
        var declaration = new QueueDeclaration(broker, queue, policy => QueueDocuments.Merge(basis ?? policy, wanted))
        {
            Topic = wanted.Topic,
            MaxRunning = wanted.MaxRunning,
            RetentionMs = wanted.RetentionMs,
            RunsExisting = runsExisting,
        };
        await steps.RunAsync(declaration.Run(), caller.Request!);
        return declaration.TopicFailure is { } failure ? throw new ProblemException(TopicProblems.Of(failure, failure.Topic))
            : declaration.Status != GroupStatus.Steered ? throw new ProblemException(GroupProblems.Of(declaration.Status, queue))
            : declaration.Warning;
    }
}
