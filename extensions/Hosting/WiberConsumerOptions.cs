using Microsoft.Extensions.Configuration;
using Wiber.Client.Consuming;

namespace Wiber.Client.Hosting;

/// <summary>Specifies how a hosted consumer processes a topic.</summary>
/// <remarks>In a queue, the attempts, backoffs and time limit follow its policy unless you set them.</remarks>
public sealed record WiberConsumerOptions
{
    private const int ParallelMax = 256;
    private const int AttemptsMax = 1_000;

    private readonly Setting<int> _attempts;
    private readonly Setting<TimeSpan> _firstPause = new(TimeSpan.FromSeconds(1), Own: null);
    private readonly Setting<TimeSpan> _longestPause = new(TimeSpan.FromMinutes(1), Own: null);

    /// <inheritdoc cref="GroupConsumerOptions.KeepOutput"/>
    public bool? KeepOutput { get; init; }

    /// <summary>
    /// Gets the number of messages handled concurrently, from 1 to 256. With 1, each partition is handled in order. With more,
    /// order is kept among messages with the same key, and messages without a key are unordered.
    /// </summary>
    public int Parallel { get; init; } = 1;

    /// <summary>
    /// Gets the maximum number of attempts before a message is dead-lettered and the group moves past it. The default, 0,
    /// retries indefinitely.
    /// </summary>
    public int Attempts { get => _attempts.Value; init => _attempts = new(value, value); }

    /// <summary>Gets the backoff after the first failed attempt. It doubles after each further attempt.</summary>
    public TimeSpan FirstPause { get => _firstPause.Value; init => _firstPause = new(value, value); }

    /// <summary>Gets the maximum backoff.</summary>
    public TimeSpan LongestPause { get => _longestPause.Value; init => _longestPause = new(value, value); }

    /// <summary>Gets the dead-letter topic, or null to append <c>.dead</c> to the topic name.</summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary>Gets where a group without committed offsets starts: earliest or latest.</summary>
    public FetchStart Start { get; init; } = FetchStart.Earliest;

    /// <summary>Gets how long the service can go without a heartbeat before its partitions are reassigned.</summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets how long one attempt may take, or null for no limit. At the limit, the handler's token is canceled, and the attempt fails
    /// when the handler throws.
    /// </summary>
    public TimeSpan? TimeLimit { get; init; }

    /// <summary>
    /// Gets how long running handlers may continue when the host stops, up to seven days, before their token is canceled. It may exceed
    /// <c>HostOptions.ShutdownTimeout</c>, which applies if this is null.
    /// </summary>
    public TimeSpan? ShutdownGrace { get; init; }

    /// <summary>
    /// Gets whether the handler receives a null payload, such as a Kafka tombstone, or JSON null, as the default value of its type. If
    /// false, a worker fails such a job, and a consumer of a value type such a message, unless the type is a nullable value type. A
    /// consumer of a reference type always receives null.
    /// </summary>
    public bool ReceiveNull { get; init; }

    /// <summary>Reads options from a configuration section without reflection. A missing key keeps its default.</summary>
    /// <exception cref="InvalidOperationException">The section has an unknown key or an invalid value.</exception>
    public static WiberConsumerOptions FromConfiguration(IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        var settings = new SettingsReader(section);
        if (section["Queue"] is not null)
        {
            throw new InvalidOperationException(
                "the key Queue is not a consumer option; remove it, and for a queue call AddQueue and AddWiberWorker");
        }

        var defaults = new WiberConsumerOptions();
        var options = new WiberConsumerOptions
        {
            KeepOutput = settings.ReadBoolean(nameof(KeepOutput)),
            Parallel = settings.ReadInteger(nameof(Parallel)) ?? defaults.Parallel,
            DeadLetterTopic = settings.ReadText(nameof(DeadLetterTopic)),
            Start = settings.ReadStart(nameof(Start)) ?? defaults.Start,
            SessionTimeout = settings.ReadTime(nameof(SessionTimeout)) ?? defaults.SessionTimeout,
            TimeLimit = settings.ReadTime(nameof(TimeLimit)),
            ShutdownGrace = settings.ReadTime(nameof(ShutdownGrace)),
            ReceiveNull = settings.ReadBoolean(nameof(ReceiveNull)) ?? defaults.ReceiveNull,
        };
        options = settings.ReadInteger(nameof(Attempts)) is { } attempts ? options with { Attempts = attempts } : options;
        options = settings.ReadTime(nameof(FirstPause)) is { } first ? options with { FirstPause = first } : options;
        options = settings.ReadTime(nameof(LongestPause)) is { } longest ? options with { LongestPause = longest } : options;
        settings.RejectUnknownKeys();
        return options;
    }

    /// <exception cref="ArgumentException">No consumer can do so.</exception>
    internal void Require(bool isQueue)
    {
        string? fault = Parallel is < 1 or > ParallelMax
            ? $"Parallel must be between 1 and {ParallelMax}, but is {Parallel}"
            : isQueue && Start != FetchStart.Earliest && Start != FetchStart.Latest
            ? $"Start must be Earliest or Latest for a queue, but is {Start}"
            : KeepOutput == true && !isQueue
            ? "KeepOutput requires a queue; use AddWiberWorker"
            : Attempts is < 0 or > AttemptsMax
            ? $"Attempts must be between 1 and {AttemptsMax}, or 0 to retry indefinitely, but is {Attempts}"
            : FirstPause < TimeSpan.Zero || FirstPause > TimeSpan.FromDays(1) || LongestPause > TimeSpan.FromDays(1)
            ? $"FirstPause ({FirstPause}) and LongestPause ({LongestPause}) must be between 0 and 1 day"
            : (TimeLimit < TimeSpan.FromMilliseconds(1) && TimeLimit != Timeout.InfiniteTimeSpan) || TimeLimit > GroupConsumerOptions.TimeLimitMax
            ? $"TimeLimit must be between 1 ms and 7 days, but is {TimeLimit}"
            : ShutdownGrace < TimeSpan.Zero || ShutdownGrace > GroupConsumerOptions.TimeLimitMax
            ? $"ShutdownGrace must be between 0 and 7 days, but is {ShutdownGrace}"
            : SessionTimeout < TimeSpan.FromSeconds(1) || SessionTimeout > TimeSpan.FromMinutes(5)
            ? $"SessionTimeout must be between 1 second and 5 minutes, but is {SessionTimeout}" : null;
        if (fault is not null)
        {
            throw new ArgumentException(fault);
        }
    }

    internal GroupConsumerOptions OfGroup(string topic) => new()
    {
        Topics = [topic],
        KeepOutput = KeepOutput,
        Start = Start,
        SessionTimeout = SessionTimeout,
        Parallel = Parallel,
        TimeLimit = TimeLimit,
        Retry = new RetryOptions
        {
            Attempts = Attempts == 0 ? null : Attempts,
            FirstPause = FirstPause,
            LongestPause = LongestPause > FirstPause ? LongestPause : FirstPause,
            DeadLetterTopic = DeadLetterTopic,
            OwnAttempts = _attempts.Own,
            OwnFirstPause = _firstPause.Own,
            OwnLongestPause = _longestPause.Own < _firstPause.Own ? FirstPause : _longestPause.Own,
        },
    };

    /// <summary>A value, and the same value in <paramref name="Own"/> if the user has set it. Equality ignores that difference.</summary>
    private readonly record struct Setting<T>(T Value, T? Own)
        where T : struct, IEquatable<T>
    {
        public bool Equals(Setting<T> other) => Value.Equals(other.Value);

        public override int GetHashCode() => Value.GetHashCode();
    }
}
