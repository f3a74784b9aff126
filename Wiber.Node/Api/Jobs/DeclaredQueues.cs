using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>Describes declared queues to clients.</summary>
internal static class DeclaredQueues
{
    /// <summary>Null unless the group is a declared queue.</summary>
    public static QueueDescription? Describe(MessageBroker broker, string queue) => broker.Jobs.FindPolicy(queue) is not { } policy
        ? null
        : new QueueDescription
        {
            Queue = queue,
            Topic = policy.Topic,
            Paused = broker.Groups.IsPaused(queue),
            Policy = new QueuePolicy
            {
                Attempts = policy.Attempts,
                PauseMs = policy.Backoff.FirstMs,
                PauseMsMax = policy.Backoff.LongestMs,
                TimeLimitMs = policy.TimeLimitMs,
                RetentionMs = broker.FindConfig(policy.Topic)?.RetentionMs ?? 0,
                KeepOutput = policy.KeepsOutput,
                MaxRunning = broker.Jobs.FindMaxRunning(queue) is > 0 and int limit ? limit : null,
                RateLimit = policy.Rate.IsLimit ? policy.Rate.ToString() : null,
                StartWithinMs = policy.StartWithinMs > 0 ? policy.StartWithinMs : null,
            },
        };

    /// <inheritdoc cref="JobQueries.FindRateLimitEnd"/>
    public static DateTimeOffset? FindRateLimitEnd(MessageBroker broker, string queue, QueueCounts? jobs, ClockSynchronizer clocks) =>
        broker.Jobs.FindRateLimitEnd(queue, jobs, clocks.Timestamp) is { } end ? clocks.ToCalendar(end).Date : null;

    /// <summary>A worker that may not store output keeps none, because it could never acknowledge a job otherwise.</summary>
    public static QueuePolicy? FindWorkerPolicy(MessageBroker broker, Caller worker, string name) =>
        Describe(broker, name) is not { } queue ? null
        : worker.May(ClientAction.Publish, queue.Topic + JobOutput.TopicSuffix) ? queue.Policy
        : queue.Policy with { KeepOutput = false };

    /// <summary>The error for a name that is not declared. It suggests only a queue that the caller may see.</summary>
    public static ProblemException Unknown(MessageBroker broker, Caller caller, string queue)
    {
        string? nearest = Spelling.FindNearest(
            queue, broker.Jobs.ListDeclared().Select(each => each.Queue).Where(name => caller.May(ClientAction.DescribeGroup, name)));
        string detail = broker.Jobs.TryFindJobs(queue, _ => true, out _)
            ? $"queue \"{queue}\" has no policy; {Remedies.SetPolicy}"
            : nearest is null ? $"queue \"{queue}\" does not exist; {Remedies.DeclareQueue}"
            : $"queue \"{queue}\" does not exist; did you mean \"{nearest}\"?";
        return new ProblemException(GroupProblems.Of(GroupStatus.UnknownGroup, queue) with { Detail = detail });
    }

    /// <summary>
    /// Rejects a worker that would wait for jobs in another topic than that of its declared queue. Workers that an earlier release
    /// accepted keep the topics that the queue already reads.
    /// </summary>
    /// <exception cref="ProblemException">The queue does not read one of the topics.</exception>
    public static void RequireOwnTopic(MessageBroker broker, string queue, IReadOnlyList<string> topics)
    {
        if (broker.Jobs.FindPolicy(queue) is { Topic: var own } && topics.Any(topic => topic != own)
            && topics.Except(broker.Groups.DescribeGroup(queue)?.Partitions.Select(each => each.Topic) ?? [])
                .FirstOrDefault(topic => topic != own) is { } other)
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"the jobs of queue \"{queue}\" are in topic \"{own}\", not in \"{other}\"; {Remedies.JoinDeclared}"));
        }
    }

    /// <summary>The warning for a worker that has created a queue without a policy, or null if nothing suggests a mistake.</summary>
    public static string? DescribeCreation(MessageBroker broker, Caller caller, string queue, IReadOnlyList<string> topics)
    {
        var declared = broker.Jobs.ListDeclared().Where(each => caller.May(ClientAction.DescribeGroup, each.Queue)).ToArray();
        string? meant = Spelling.FindNearest(queue, declared.Select(each => each.Queue))
            ?? declared.Where(each => topics.Contains(each.Topic)).Select(each => each.Queue).FirstOrDefault();

        // After a deletion, or under a mistyped name, these include the jobs that are already done.
        long count = broker.Groups.DescribeGroup(queue)?.Partitions.Sum(each => each.Lag) ?? 0;
        string existing = count > 0 ? $", which will run all existing messages ({count})" : "";
        return meant is not null ? $"created queue {queue} without a policy (did you mean \"{meant}\"?){existing}; {Remedies.DeleteMistyped}"
            : count > 0 ? $"created queue {queue}{existing}"
            : null;
    }

    /// <summary>Applies the values of a request, other than the retention and the running limit.</summary>
    /// <exception cref="ProblemException">A value is out of range.</exception>
    public static StoredPolicy Merge(StoredPolicy policy, QueuePolicy changes)
    {
        GroupProblems.RequireRange(changes.TimeLimitMs, "timeLimitMs", 0, StoredPolicy.TimeLimitMsMax);
        if (changes.StartWithinMs is { } deadlineMs and not (0 or (>= StoredPolicy.StartWithinMsMin and <= StoredPolicy.StartWithinMsMax)))
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"invalid deadline to start of {deadlineMs} ms: expected 1s to 366d, such as 2h (7200000 ms), or 0 for none"));
        }

        var retry = RetrySettings.OfQueue(policy, changes.Attempts, changes.PauseMs, changes.PauseMsMax, deadTopic: null);
        return policy with
        {
            Attempts = retry.Attempts ?? 0,
            Backoff = retry.Backoff,
            TimeLimitMs = changes.TimeLimitMs ?? policy.TimeLimitMs,
            KeepsOutput = changes.KeepOutput ?? policy.KeepsOutput,
            StartWithinMs = changes.StartWithinMs ?? policy.StartWithinMs,
            Rate = changes.RateLimit is not { } text ? policy.Rate
                : JobRate.TryParse(text, out JobRate rate) ? rate
                : throw new ProblemException(GroupProblems.Invalid($"invalid rateLimit \"{text}\": {JobRate.Expected}")),
        };
    }
}
