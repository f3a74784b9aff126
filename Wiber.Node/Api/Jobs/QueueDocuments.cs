using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>Translates between the policies of queues and the documents of the API.</summary>
internal static class QueueDocuments
{
    /// <summary>Null unless the queue exists. A queue that an earlier release stored without a policy shows the values that apply.</summary>
    public static QueueDescription? Describe(MessageBroker broker, Caller caller, string queue)
    {
        if (broker.Jobs.ListTopics(queue) is not [var topic, .. var others])
        {
            return null;
        }

        StoredPolicy? policy = broker.Jobs.FindPolicy(queue);
        string[] readable = policy is null ? Array.FindAll(others, each => caller.May(ClientAction.ReadTopic, each)) : [];
        return new QueueDescription
        {
            Queue = queue,
            Topic = topic,
            OtherTopics = readable.Length > 0 ? readable : null,
            Paused = broker.Groups.IsPaused(queue),
            Policy = Of(broker, queue, policy ?? new(topic, Attempts: 0, RetrySettings.DefaultBackoff, TimeLimitMs: 0, KeepsOutput: false)),
            Warning = policy is null ? QueueRules.NoPolicy(broker, caller, queue).Detail : null,
        };
    }

    /// <summary>Null unless the group is a queue with a policy.</summary>
    public static QueuePolicy? FindPolicy(MessageBroker broker, string queue) =>
        broker.Jobs.FindPolicy(queue) is { } policy ? Of(broker, queue, policy) : null;

    /// <inheritdoc cref="JobQueries.FindRateLimitEnd"/>
    public static DateTimeOffset? FindRateLimitEnd(MessageBroker broker, string queue, QueueCounts? jobs, ClockSynchronizer clocks) =>
        broker.Jobs.FindRateLimitEnd(queue, jobs, clocks.Timestamp) is { } end ? clocks.ToCalendar(end).Date : null;

    /// <summary>A worker that may not store output keeps none, because it could never acknowledge a job otherwise.</summary>
    public static QueuePolicy? FindWorkerPolicy(MessageBroker broker, Caller worker, string name) =>
        broker.Jobs.FindPolicy(name) is { } policy
            ? Of(broker, name, policy) with
            {
                KeepOutput = policy.KeepsOutput && worker.May(ClientAction.Publish, new QueueTopics(policy.Topic).Records),
            }
            : null;

    /// <summary>Applies the values of a request, other than the topic, the retention and the running limit.</summary>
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

    private static QueuePolicy Of(MessageBroker broker, string queue, StoredPolicy policy) => new()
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
    };
}
