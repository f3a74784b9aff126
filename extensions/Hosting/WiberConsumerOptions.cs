using Wiber.Client.Api;
using Wiber.Client.Consuming;

namespace Wiber.Client.Hosting;

/// <summary>How a service consumes a topic.</summary>
public sealed record WiberConsumerOptions
{
    private const int ParallelMax = 256;
    private const int AttemptsMax = 1_000;

    /// <summary>
    /// How many messages are handled at a time, 1 to 256. With 1, messages of a partition are handled in their order. With more, that holds
    /// for messages with the same key; those without a key have no order.
    /// </summary>
    public int Parallel { get; init; } = 1;

    /// <summary>
    /// How often a message is tried before it goes to the dead-letter topic, and the group goes on. 0, the default, tries it again
    /// without end.
    /// </summary>
    public int Attempts { get; init; }

    /// <summary>The pause behind the first attempt that fails; each one after that is twice as long.</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The longest pause.</summary>
    public TimeSpan LongestPause { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Where messages go that fail for good; null for the topic's name with <c>.dead</c>.</summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary>Where a group begins that has never committed: earliest or latest.</summary>
    public FetchStart Start { get; init; } = FetchStart.Earliest;

    /// <summary>How long the service may be silent before its partitions go to others.</summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <exception cref="ArgumentException">No consumer can do so.</exception>
    internal void Require()
    {
        string? fault = Parallel is < 1 or > ParallelMax
            ? $"a service handles 1 to {ParallelMax} messages of a topic at a time, not {Parallel}"
            : Attempts is < 0 or > AttemptsMax ? $"a message has up to {AttemptsMax} attempts, or 0 for no end, not {Attempts}"
            : FirstPause < TimeSpan.Zero || FirstPause > TimeSpan.FromDays(1) || LongestPause > TimeSpan.FromDays(1)
            ? "a pause between attempts is up to a day"
            : SessionTimeout < TimeSpan.FromSeconds(1) || SessionTimeout > TimeSpan.FromMinutes(5)
            ? $"a session timeout is 1 s to 5 min, not {SessionTimeout}" : null;
        if (fault is not null)
        {
            throw new ArgumentException(fault);
        }
    }

    internal GroupConsumerOptions OfGroup(string topic) => new()
    {
        Topics = [topic],
        Start = Start,
        SessionTimeout = SessionTimeout,
        Parallel = Parallel,
        Retry = new RetryOptions
        {
            Attempts = Attempts == 0 ? null : Attempts,
            FirstPause = FirstPause,
            LongestPause = LongestPause > FirstPause ? LongestPause : FirstPause,
            DeadLetterTopic = DeadLetterTopic,
        },
    };
}
