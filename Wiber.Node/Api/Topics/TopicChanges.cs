using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Api.Topics;

/// <summary>Makes, alters and deletes topics and deletes messages; on the leader, each answered when it is committed.</summary>
internal sealed class TopicChanges(
    MessageBroker broker,
    Leadership leadership,
    LiveSettings settings,
    LogProposer proposer,
    ReadGate gate,
    DelayedDelivery delays,
    ILogger logger,
    CancellationToken stopping) : IDisposable
{
    // What an alteration leaves out is taken from the topic as it is, so they come one after the other.
    private readonly SemaphoreSlim _altering = new(1);

    /// <summary>Makes a topic; gives it, and whether it is new.</summary>
    /// <exception cref="ProblemException">Refused, or not known.</exception>
    public async Task<(TopicMetadata Topic, bool IsNew)> CreateAsync(Caller caller, NewTopic wanted)
    {
        leadership.Require(caller.Request);
        TopicConfig config = TopicConfigReader.Merge(TopicDefaults.Of(wanted.Topic, settings.Topics.Partitions), wanted);
        (TopicMetadata? topic, bool isNew) =
            await CreateAsync(caller, new CreateTopic(wanted.Topic, config), isDryRun: false, CancellationToken.None);
        return isNew || topic!.Config with { Kafka = config.Kafka } == config
            ? (topic!, isNew)
            : throw new ProblemException(TopicProblems.Exists(wanted.Topic));
    }

    /// <summary>Creates a topic unless it exists. A dry run performs the same checks, and returns null for a new topic.</summary>
    /// <exception cref="ProblemException">The command was rejected, or its outcome is unknown.</exception>
    public async Task<(TopicMetadata? Topic, bool IsNew)> CreateAsync(
        Caller caller, CreateTopic command, bool isDryRun, CancellationToken aborted)
    {
        leadership.Require(caller.Request);
        if (isDryRun)
        {
            await gate.ConfirmAsync(aborted);
            proposer.Validate(command, caller);
            TopicMetadata? known = broker.FindTopic(command.Name);
            return (known, known is null);
        }

        ApplyOutcome outcome = await proposer.ProposeAsync(command, caller);
        return outcome.Status is ApplyStatus.TopicCreated or ApplyStatus.TopicExists
            ? (outcome.TopicDescription, outcome.Status == ApplyStatus.TopicCreated)
            : throw new ProblemException(TopicProblems.Of(outcome, command.Name));
    }

    /// <summary>Alters a topic; what is null in the changes stays as it is.</summary>
    /// <exception cref="ProblemException">Refused, or not known.</exception>
    public Task<TopicMetadata> AlterAsync(Caller caller, string topic, TopicSettings changes, CancellationToken aborted) =>
        AlterAsync(caller, topic, config => TopicConfigReader.Merge(config, changes), isDryRun: false, aborted);

    /// <summary>Alters a topic. A dry run performs the same checks, and returns the unchanged topic.</summary>
    /// <exception cref="ProblemException">The command was rejected, or its outcome is unknown.</exception>
    public Task<TopicMetadata> AlterAsync(
        Caller caller, string topic, Func<TopicConfig, TopicConfig> change, bool isDryRun, CancellationToken aborted)
    {
        leadership.Require(caller.Request);
        return RunExclusiveAsync(ApplyAsync, aborted);

        async Task<TopicMetadata> ApplyAsync()
        {
            TopicMetadata known = broker.FindTopic(topic) ?? throw new ProblemException(Problem.UnknownTopic(topic));
            var command = new AlterTopic(topic, change(known.Config));
            if (isDryRun)
            {
                proposer.Validate(command, caller);
                return known;
            }

            ApplyOutcome outcome = await proposer.ProposeAsync(command, caller);
            return outcome.Status == ApplyStatus.TopicAltered
                ? outcome.TopicDescription!
                : throw new ProblemException(TopicProblems.Of(outcome, topic));
        }
    }

    /// <summary>Runs a change that reads settings and writes them back, after all earlier changes are applied.</summary>
    public async Task<T> RunExclusiveAsync<T>(Func<Task<T>> change, CancellationToken aborted)
    {
        await _altering.WaitAsync(aborted);
        try
        {
            gate.RequireState();
            await gate.ConfirmAsync(aborted);
            return await change();
        }
        finally
        {
            _altering.Release();
        }
    }

    /// <summary>Deletes a topic with all its messages.</summary>
    /// <exception cref="ProblemException">There is none of that name, or it is not known what came of it.</exception>
    public async Task DeleteAsync(Caller caller, string topic)
    {
        leadership.Require(caller.Request);

        // A delivery in flight names its topic only by name, and must not reach a recreated one.
        using IDisposable held = await delays.HoldAsync(stopping);
        string[] losses = TopicLoss.Describe(broker.Jobs.ListDeclared(), topic);
        ApplyOutcome outcome = await proposer.ProposeAsync(new DeleteTopic(topic), caller);
        if (outcome.Status != ApplyStatus.TopicDeleted)
        {
            throw new ProblemException(TopicProblems.Of(outcome, topic));
        }

        LogLosses("deleted topic", topic, losses);
    }

    /// <summary>Deletes the messages that a topic has now; those that come meanwhile stay.</summary>
    /// <exception cref="ProblemException">There is none of that name, or it is not known what came of it.</exception>
    public async Task EmptyAsync(Caller caller, string topic, CancellationToken aborted)
    {
        leadership.Require(caller.Request);
        using IDisposable? held = await HoldDelaysAsync(topic, aborted);
        TopicMetadata known = await FindAsync(topic, aborted);
        if (known.Partitions.Any(partition => partition.UnstableCount > 0))
        {
            throw new ProblemException(Problem.NotReady(
                $"topic \"{topic}\" has an open transaction, so nothing was deleted; retry, or abort it with wiber transactions"));
        }

        await TrimAsync(
            caller, topic,
            [.. known.Partitions.Select(
                partition => new PartitionBeginning(known.Number, partition.Partition, partition.EndOffset))]);
    }

    /// <summary>Deletes the first messages of some partitions of a topic.</summary>
    /// <exception cref="ProblemException">The command was rejected, or its outcome is unknown.</exception>
    public async Task TrimAsync(Caller caller, string topic, PartitionBeginning[] beginnings)
    {
        foreach (TrimPartitions part in broker.Jobs.Split(new TrimPartitions(beginnings)))
        {
            await proposer.ProposeAsync(part, caller);
        }

        LogLosses("deleted messages of topic", topic, TopicLoss.Describe(broker.Jobs.ListDeclared(), topic, isDeleted: false));
    }

    /// <summary>Deletes a message.</summary>
    /// <exception cref="ProblemException">There is no such message, or it is not known what came of it.</exception>
    public async Task DeleteMessageAsync(HttpContext context, string topic, int partition, long offset)
    {
        leadership.Require(context.Request);
        TopicMetadata known = await FindAsync(topic, context.RequestAborted);

        using IDisposable? held = await HoldDelaysAsync(topic, context.RequestAborted);
        if (held is not null && !Exists(topic, partition, offset))
        {
            throw new ProblemException(TopicProblems.UnknownMessage(topic, partition, offset));
        }

        ApplyOutcome outcome = await proposer.ProposeAsync(
            new DeleteMessage(known.Number, partition, offset), context.Request);
        if (outcome.Status != ApplyStatus.MessageDeleted)
        {
            throw new ProblemException(TopicProblems.Of(outcome, topic, partition, offset));
        }
    }

    public void Dispose() => _altering.Dispose();

    private void LogLosses(string action, string topic, string[] losses) =>
        Array.ForEach(losses, loss => logger.LogWarning("JOBS -> {Action} {Topic}; {Loss}", action, topic, loss));

    private bool Exists(string topic, int partition, long offset)
    {
        try
        {
            return broker.FindMessage(topic, partition, offset) is not null;
        }
        catch (ArchiveCorruptException)
        {
            // Deleting a corrupt message is how an operator accepts its loss.
            return true;
        }
    }

    /// <summary>
    /// Where delayed messages are cancelled: what is on its way cannot be cancelled any more, and nothing goes that is.
    /// </summary>
    private async Task<IDisposable?> HoldDelaysAsync(string topic, CancellationToken aborted) =>
        topic == PlannedDelivery.WaitingTopic ? await delays.HoldAsync(aborted) : null;

    /// <summary>The topic as of everything that was acknowledged so far.</summary>
    private async Task<TopicMetadata> FindAsync(string topic, CancellationToken aborted)
    {
        gate.RequireState();
        await gate.ConfirmAsync(aborted);
        return broker.FindTopic(topic) ?? throw new ProblemException(Problem.UnknownTopic(topic));
    }
}

/// <summary>Why a topic was not made, altered or deleted.</summary>
internal static class TopicProblems
{
    public static Problem Exists(string topic) => new(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.TopicExists,
        $"topic \"{topic}\" already exists with different settings; alter the topic to change them");

    public static Problem InvalidSettings(string detail) => new(
        StatusCodes.Status400BadRequest, WiberErrorCodes.InvalidTopic, detail);

    public static Problem TooManyTopics(int max) => new(
        StatusCodes.Status409Conflict, WiberErrorCodes.TooManyTopics,
        $"the cluster has reached its limit of {max} topics; delete unused topics");

    public static Problem TooManyPartitions(int max) => new(
        StatusCodes.Status409Conflict,
        WiberErrorCodes.TooManyPartitions,
        $"the cluster would exceed its limit of {max} partitions in all topics; use fewer partitions, or delete unused topics");

    public static Problem UnknownMessage(string topic, int partition, long offset) => new(
        StatusCodes.Status404NotFound,
        WiberErrorCodes.UnknownMessage,
        $"there is no message at offset {offset} of partition {partition} of topic \"{topic}\"");

    /// <summary>Why a command came to nothing.</summary>
    public static Problem Of(ApplyOutcome outcome, string topic, int partition = 0, long offset = 0) => outcome.Status switch
    {
        ApplyStatus.UnknownTopic => Problem.UnknownTopic(topic),
        ApplyStatus.UnknownPartition => Problem.UnknownPartition(topic, partition),
        ApplyStatus.UnknownOffset => UnknownMessage(topic, partition, offset),
        ApplyStatus.TooManyTopics => TooManyTopics(BrokerLimits.TopicsMax),
        ApplyStatus.TooManyPartitions => TooManyPartitions(BrokerLimits.PartitionsMax),
        ApplyStatus.TooManyDeleted => new Problem(
            StatusCodes.Status409Conflict,
            WiberErrorCodes.TooManyDeleted,
            "the cluster has reached its limit of individually deleted messages; retry after retention has removed some of them"),
        ApplyStatus.FewerPartitions => InvalidSettings("the partition count of a topic can only be increased"),
        _ => throw new InvariantException($"internal error: unexpected result of a topic change: {outcome.Status}"),
    };
}
