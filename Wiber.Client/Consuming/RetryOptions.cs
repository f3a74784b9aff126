namespace Wiber.Client.Consuming;

/// <summary>
/// Specifies how failed messages are retried. To preserve order, a partition pauses while one of its messages waits for a
/// retry; with <see cref="GroupConsumerOptions.Parallel"/>, only messages with the same key wait. In a queue, the
/// properties that you do not set follow its policy.
/// </summary>
public sealed record RetryOptions
{
    /// <summary>After so many, a pause of a millisecond is longer than the longest one may be.</summary>
    private const int DoublingsMax = 30;

    private readonly int? _attempts = 5;
    private readonly TimeSpan _longestPause = TimeSpan.FromMinutes(1);
    private readonly TimeSpan _firstPause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets the maximum number of attempts, from 1 to 1,000, before a message is dead-lettered and the group moves past it, or
    /// null to retry indefinitely. The cluster keeps the count, so it survives restarts and includes consumers that crashed
    /// while processing the message.
    /// </summary>
    public int? Attempts
    {
        get => _attempts;
        init => (_attempts, OwnAttempts) = (value, value ?? 0);
    }

    /// <summary>Gets the backoff after the first attempt. It doubles after each further attempt.</summary>
    public TimeSpan FirstPause { get => _firstPause; init => OwnFirstPause = _firstPause = value; }

    /// <summary>Gets the maximum backoff, which is at most one day.</summary>
    public TimeSpan LongestPause { get => _longestPause; init => OwnLongestPause = _longestPause = value; }

    /// <summary>
    /// Gets the dead-letter topic, or null to append <c>.dead</c> to the topic name. With null, messages of a topic whose name
    /// already has that suffix are retried indefinitely.
    /// </summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary>
    /// The attempts that override a queue's policy, 0 for no limit, or null. A front end that sets a default of its own resets this
    /// and the following properties afterward.
    /// </summary>
    internal int? OwnAttempts { get; init; }

    internal TimeSpan? OwnFirstPause { get; init; }

    internal TimeSpan? OwnLongestPause { get; init; }

    /// <summary>Compares the values, whether they were set or are defaults.</summary>
    public bool Equals(RetryOptions? other) => other is not null
        && (Attempts, FirstPause, LongestPause, DeadLetterTopic) == (other.Attempts, other.FirstPause, other.LongestPause, other.DeadLetterTopic);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Attempts, FirstPause, LongestPause, DeadLetterTopic);

    /// <summary>How long to wait after an attempt.</summary>
    internal TimeSpan PauseAfter(int attempt) => TimeSpan.FromMilliseconds(
        Math.Min(FirstPause.TotalMilliseconds * Math.Pow(2, Math.Min(attempt - 1, DoublingsMax)), LongestPause.TotalMilliseconds));

    /// <summary>Says why a consumer cannot count attempts so, or nothing.</summary>
    internal string? FindFault(GroupConsumerOptions options) =>
        Attempts is < 1 or > 1_000 ? $"the number of attempts must be between 1 and 1,000, but is {Attempts}"
        : FirstPause < TimeSpan.Zero || LongestPause < FirstPause || LongestPause > TimeSpan.FromDays(1)
        ? $"the retry backoff must satisfy 0 <= initial <= maximum <= 1 day, but the initial backoff is {FirstPause} and the "
            + $"maximum is {LongestPause}"
        : options.Delivery == Delivery.AtMostOnce
            ? "at-most-once delivery never redelivers a message, so it cannot be combined with retries"
        : Attempts is not null && options.CommitInterval is null
        ? "a limit on attempts requires auto-commit, because attempts are stored with commits; set a commit interval or remove "
            + "the limit" : null;
}

/// <summary>Describes a failed attempt to process a message, and its outcome.</summary>
/// <param name="Message">The message.</param>
/// <param name="Reason">The reason for the failure.</param>
/// <param name="Attempt">The attempt number, starting at 1.</param>
public sealed record MessageFailure(Message Message, string Reason, int Attempt)
{
    /// <summary>Gets the backoff before redelivery, or null if the group has moved past the message.</summary>
    public TimeSpan? Pause { get; init; }

    /// <summary>Gets the location of the dead letter, or null if the message was not dead-lettered.</summary>
    public DeadLetterPlace? DeadLetter { get; init; }

    /// <summary>
    /// Gets the exception that the handler threw, or null if the failure was reported with <see cref="GroupConsumer.FailAsync"/> or
    /// the message crashed its consumers.
    /// </summary>
    public Exception? Exception { get; init; }
}

/// <summary>
/// The exception that a handler throws to fail a message with an exact reason. Unlike other exceptions, its type name is not
/// prefixed to the reason.
/// </summary>
/// <param name="reason">The reason for the failure.</param>
public sealed class MessageFailedException(string reason) : Exception(reason)
{
    /// <summary>Why a message failed, by what was thrown.</summary>
    internal static string ReasonOf(Exception error) =>
        error is MessageFailedException ? error.Message : $"{error.GetType().Name}: {error.Message}{DescribeCause(error)}";

    /// <summary>Libraries wrap the cause in an exception whose own message only refers to it.</summary>
    private static string DescribeCause(Exception error)
    {
        Exception cause = error;
        while (cause.InnerException is { } inner)
        {
            cause = inner;
        }

        return error.Message.Contains(cause.Message, StringComparison.Ordinal)
            ? ""
            : $" ---> {cause.GetType().Name}: {cause.Message}";
    }
}
