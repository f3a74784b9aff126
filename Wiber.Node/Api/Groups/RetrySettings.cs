using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Groups;

/// <summary>The retry settings that a consumer sends with its attempts or leases.</summary>
/// <param name="Attempts">The maximum number of attempts, or null for no limit.</param>
/// <param name="Backoff">The backoff between attempts.</param>
/// <param name="DeadTopic">The dead-letter topic, or null for the default.</param>
internal sealed record RetrySettings(int? Attempts, RetryBackoff Backoff, string? DeadTopic)
{
    public static readonly RetryBackoff DefaultBackoff = new(FirstMs: 1_000, LongestMs: 60_000);

    /// <summary>Validates the fields of a request and applies the defaults.</summary>
    /// <exception cref="ProblemException">A field is out of range.</exception>
    public static RetrySettings Of(int? attempts, int? pauseMs, int? pauseMsMax, string? deadTopic)
    {
        GroupProblems.RequireRange(attempts, "attempts", 1, AttemptCount.Max);
        GroupProblems.RequireRange(pauseMs, "pauseMs", 0, RetryBackoff.MsMax);
        GroupProblems.RequireRange(pauseMsMax, "pauseMsMax", pauseMs ?? 0, RetryBackoff.MsMax);
        var backoff = new RetryBackoff(pauseMs ?? DefaultBackoff.FirstMs, pauseMsMax ?? Math.Max(DefaultBackoff.LongestMs, pauseMs ?? 0));
        return new RetrySettings(attempts, backoff, deadTopic);
    }

    /// <summary>Like <see cref="Of"/>, but a policy replaces the defaults, and 0 attempts mean no limit.</summary>
    /// <exception cref="ProblemException">A field is out of range.</exception>
    public static RetrySettings OfQueue(StoredPolicy? policy, int? attempts, int? pauseMs, int? pauseMsMax, string? deadTopic)
    {
        if (policy is not null)
        {
            attempts ??= policy.Attempts;
            pauseMs ??= Math.Clamp(pauseMsMax ?? int.MaxValue, 0, policy.Backoff.FirstMs);
            pauseMsMax ??= Math.Max(policy.Backoff.LongestMs, pauseMs.Value);
        }

        return Of(attempts == 0 ? null : attempts, pauseMs, pauseMsMax, deadTopic);
    }

    /// <summary>The dead-letter topic for the messages of a topic, or null if they are retried indefinitely.</summary>
    /// <exception cref="ProblemException">The name is not valid, or is that of the topic itself.</exception>
    public string? FindDeadTopic(string topic)
    {
        if (DeadTopic == topic)
        {
            throw new ProblemException(GroupProblems.Invalid(
                "the dead-letter topic must differ from the topic being consumed; specify another name in deadTopic"));
        }

        if (Attempts is null)
        {
            return null;
        }

        bool isDead = topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal);
        string? name = DeadTopic ?? (isDead ? null : topic + DeadLetter.TopicSuffix);
        return name is null || TopicName.TryValidate(name, out _)
            ? name
            : throw new ProblemException(GroupProblems.Invalid(
                $"\"{name}\" is not a valid name for the dead-letter topic; specify another name in "
                + $"deadTopic. {TopicName.Rule}"));
    }
}
