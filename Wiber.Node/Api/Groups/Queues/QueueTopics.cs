using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Groups.Queues;

/// <summary>
/// Plans the topics of a declared queue: its jobs, its dead letters and its records. All three are created with the queue, so that no
/// job depends on automatic creation or on a free quota later.
/// </summary>
internal static class QueueTopics
{
    private const long RetentionMsDefault = 7 * TimeSpan.MillisecondsPerDay;
    private const long RetentionMsMax = 36_500 * TimeSpan.MillisecondsPerDay;

    /// <summary>Returns the commands that are still needed, so a request that was interrupted can be repeated.</summary>
    /// <param name="broker">The current topics.</param>
    /// <param name="topic">The topic of the jobs.</param>
    /// <param name="retentionMs">The requested retention. With null, an existing topic deletes no more than before.</param>
    /// <exception cref="ProblemException">The topic cannot hold a declared queue.</exception>
    public static TopicConfigCommand[] Plan(MessageBroker broker, string topic, long? retentionMs)
    {
        GroupProblems.RequireRange(retentionMs, "retentionMs", 0, RetentionMsMax);
        if (FindProblem(broker, topic) is { } problem)
        {
            throw new ProblemException(GroupProblems.Invalid($"cannot declare a queue on topic \"{topic}\": {problem}"));
        }

        TopicConfigCommand? Change(string name, Func<TopicConfig, TopicConfig> change) =>
            broker.FindConfig(name) is not { } known ? new CreateTopic(name, change(TopicDefaults.Of(name, partitions: 1)))
            : change(known) != known ? new AlterTopic(name, change(known))
            : null;

        // A limit that an operator puts on the dead letters of a declared queue is deliberate.
        bool isDeclared = broker.Groups.ListDeclared().Any(each => each.Topic == topic);
        retentionMs ??= broker.FindConfig(topic) is null ? RetentionMsDefault : null;
        TopicConfigCommand?[] commands =
        [
            Change(topic, config => KeepUnfinished(config, retentionMs)),
            Change(topic + DeadLetter.TopicSuffix, config => isDeclared
                ? config
                : config with { RetentionMs = 0, RetentionBytes = 0, RetentionMessages = 0, DeletesFinished = false }),
            Change(topic + JobOutput.TopicSuffix, config => config with { RetentionMs = retentionMs ?? config.RetentionMs }),
        ];
        return [.. commands.OfType<TopicConfigCommand>()];
    }

    /// <summary>Without any limit, <see cref="TopicConfig.DeletesFinished"/> would delete done jobs within minutes.</summary>
    private static TopicConfig KeepUnfinished(TopicConfig config, long? retentionMs)
    {
        config = config with { RetentionMs = retentionMs ?? config.RetentionMs };
        return config with { DeletesFinished = config.HasRetention || (config.DeletesFinished && retentionMs is null) };
    }

    private static string? FindProblem(MessageBroker broker, string topic) =>
        Authorization.IsShared(topic) || topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal)
            || topic.EndsWith(JobOutput.TopicSuffix, StringComparison.Ordinal) ? "Wiber uses that name itself; choose another one"
        : broker.FindConfig(topic)?.Compaction is not null ? "it is compacted, so jobs with the same key would replace each other"
        : !TopicName.TryValidate(topic, out string problem) ? problem
        : JobOutput.FindTopicProblem(topic);
}
