using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// The steps that declare a queue or change its policy. The topics of its jobs, dead letters and records are created with it, so that
/// no job depends on automatic creation or on a free quota later.
/// </summary>
/// <param name="broker">The leader's state. No other change of topic settings may be in flight.</param>
/// <param name="queue">The queue.</param>
/// <param name="change">Applies the requested values to the current or default policy.</param>
internal sealed class QueueDeclaration(MessageBroker broker, string queue, Func<StoredPolicy, StoredPolicy> change)
{
    public const long RetentionMsMax = 36_500 * TimeSpan.MillisecondsPerDay;

    private const long RetentionMsDefault = 7 * TimeSpan.MillisecondsPerDay;

    /// <summary>The topic of a new queue. With null, it is that of the group's offsets, or has the queue's name.</summary>
    public string? Topic { get; init; }

    /// <summary>The requested retention. With null, an existing topic deletes no more than before.</summary>
    public long? RetentionMs { get; init; }

    /// <summary>The requested limit of running jobs, or null to keep it.</summary>
    public int? MaxRunning { get; init; }

    /// <summary>Whether a new queue runs the messages that its topic already has. With null, the topic must have none.</summary>
    public bool? RunsExisting { get; init; } = false;

    /// <summary>The outcome of a topic that could not be created or altered, or null.</summary>
    public ApplyOutcome? TopicFailure { get; private set; }

    /// <summary>Unless a topic has failed, <see cref="GroupStatus.Steered"/> or the reason for the rejection.</summary>
    public GroupStatus Status { get; private set; }

    public string? Warning { get; private set; }

    public IEnumerable<QueueStep> Run()
    {
        // A publisher can create a topic after the plan was made.
        do
        {
            TopicFailure = null;
            foreach (QueueStep step in Declare())
            {
                yield return step;
            }
        }
        while (TopicFailure?.Status == ApplyStatus.TopicExists);
    }

    /// <summary>Without any limit, <see cref="TopicConfig.DeletesFinished"/> would delete done jobs within minutes.</summary>
    private static TopicConfig KeepUnfinished(TopicConfig config, long? retentionMs)
    {
        config = config with { RetentionMs = retentionMs ?? config.RetentionMs };
        return config with { DeletesFinished = config.HasRetention || (config.DeletesFinished && retentionMs is null) };
    }

    private IEnumerable<QueueStep> Declare()
    {
        var group = broker.Groups.DescribeGroup(queue);
        if (group is { Jobs: null, Members.Count: > 0 })
        {
            Status = GroupStatus.PartitionsAssigned;
            yield break;
        }

        string[] read = group is null
            ? []
            : [.. group.Partitions.Select(each => each.Topic).Union(group.Members.SelectMany(each => each.Member.Topics))];
        StoredPolicy? known = broker.Jobs.FindPolicy(queue);
        StoredPolicy policy = change(known ?? StoredPolicy.CreateDefault(Topic ?? read.FirstOrDefault(queue)));
        if (known is null && read.Any(topic => topic != policy.Topic))
        {
            yield return new QueueStep.Reject(
                $"group \"{queue}\" already reads another topic, but a queue has only one; declare a queue of another name for each topic");
        }

        if (FindProblem(policy.Topic) is { } problem)
        {
            yield return new QueueStep.Reject($"cannot declare a queue on topic \"{policy.Topic}\": {problem}");
        }

        long existing = broker.FindTopic(policy.Topic)?.Partitions.Sum(partition => partition.MessageCount) ?? 0;
        if (RunsExisting is null && read.Length == 0 && existing > 0)
        {
            yield return new QueueStep.Reject($"topic \"{policy.Topic}\" already has messages ({existing}); {Remedies.ChooseExisting}");
        }

        // A topic that already deletes finished messages would delete the skipped ones because of this declaration.
        QueueStart start = RunsExisting != false || read.Length > 0 || broker.FindConfig(policy.Topic) is not { } config ? QueueStart.Earliest
            : config.DeletesFinished && RetentionMs is null ? QueueStart.LatestKeepingEarlier
            : QueueStart.Latest;
        var declare = new DeclareQueue(queue, policy, start);
        var propose = new QueueStep.Propose(declare with { Topics = PlanTopics(new QueueTopics(policy.Topic)) });
        yield return propose;
        if (propose.Outcome!.Group is { } declared)
        {
            Status = declared.Status;
        }
        else
        {
            TopicFailure = propose.Outcome;
        }

        if (TopicFailure is null && Status == GroupStatus.Steered && MaxRunning is { } count
            && count != broker.Jobs.FindMaxRunning(queue))
        {
            var limit = new QueueStep.Propose(new LimitQueue(queue, count));
            yield return limit;
            Status = limit.Outcome!.Group!.Status;
        }

        Warning = RunsExisting == true && read.Length > 0
            ? $"queue {queue} already existed and keeps its position; to run earlier messages, reset it to earliest"
            : DescribeSkipped(declare);
    }

    /// <summary>Returns only the commands that are still needed, so a request that was interrupted can be repeated.</summary>
    private TopicConfigCommand[] PlanTopics(QueueTopics topics)
    {
        TopicConfigCommand? Change(string name, Func<TopicConfig, TopicConfig> alter) =>
            broker.FindConfig(name) is not { } known ? new CreateTopic(name, alter(TopicDefaults.Of(name, partitions: 1)))
            : alter(known) != known ? new AlterTopic(name, alter(known))
            : null;

        // A limit that an operator puts on the dead letters of a queue is deliberate.
        bool hasQueue = broker.Jobs.ListDeclared().Any(each => each.Topic == topics.Jobs);
        TopicConfig KeepLetters(TopicConfig config) =>
            hasQueue ? config : config with { RetentionMs = 0, RetentionBytes = 0, RetentionMessages = 0, DeletesFinished = false };

        long? retentionMs = RetentionMs ?? (broker.FindConfig(topics.Jobs) is null ? RetentionMsDefault : null);
        TopicConfigCommand?[] commands =
        [
            Change(topics.Jobs, config => KeepUnfinished(config, retentionMs)),
            Change(topics.Dead, KeepLetters),
            broker.FindConfig(topics.Fallback) is null ? null : Change(topics.Fallback, KeepLetters),
            Change(topics.Records, config => config with { RetentionMs = retentionMs ?? config.RetentionMs }),
        ];
        return [.. commands.OfType<TopicConfigCommand>()];
    }

    private string? FindProblem(string topic) =>
        topic is PlannedDelivery.WaitingTopic or ReplyAddress.RepliesTopic
            || topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal)
            || topic.EndsWith(JobOutput.TopicSuffix, StringComparison.Ordinal) ? "Wiber uses that name itself; choose another one"
        : broker.FindConfig(topic)?.Compaction is not null ? "it is compacted, so jobs with the same key would replace each other"
        : !TopicName.TryValidate(topic, out string problem) ? problem
        : JobOutput.FindTopicProblem(topic) ?? FindConflict(new QueueTopics(topic));

    private string? FindConflict(QueueTopics topics) => (
        from name in new[] { topics.Dead, topics.Records }
        let config = broker.FindConfig(name)
        let problem = config is null ? null : topics.FindProblem(name, config)
        where problem is not null
        select $"alter or delete topic \"{name}\" first: {problem}").FirstOrDefault();

    private string? DescribeSkipped(DeclareQueue declared)
    {
        string topic = declared.Policy.Topic;
        long? skipped = broker.Groups.FindOffsets(queue)?.Sum(
            each => each.Value.Offset - broker.FindBounds(topic, each.Key.Partition)?.FirstOffset);
        return declared.Start == QueueStart.Earliest || !(skipped > 0) ? null
            : $"the existing messages of topic {topic} ({skipped}) will not run; to run them, reset the queue to earliest"
                + (declared.Start == QueueStart.Latest
                    ? ""
                    : ". Until you reset it to earliest or latest, they can keep done jobs from being deleted");
    }
}
