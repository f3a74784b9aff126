namespace Wiber.Client.Transport.Policy;

/// <summary>The transport's fixed durations. The configurable ones are in <see cref="WiberClientOptions"/>.</summary>
internal static class Timing
{
    /// <summary>A duration or a time that is never reached. A sum of a few of them does not overflow.</summary>
    public const long Forever = long.MaxValue / 8;

    /// <summary>The time of an event that has not happened.</summary>
    public const long Never = -Forever;

    /// <summary>The least time between two ticks, which is the resolution of all timeouts.</summary>
    public const int TickMs = 20;

    /// <summary>The interval between the samples of a request in flight, and between the stages of a health check.</summary>
    public const int StepMs = 250;

    /// <summary>How long a connection may take to open: a resolver waits 5 s before it asks its second name server.</summary>
    public const int SetupMsMax = 10_000;

    public const int HandshakeMs = 2_000;
    public const int ConnectionIdleMs = 60_000;
    public const int ConnectionLifetimeMs = 5 * ConnectionIdleMs;

    /// <summary>How long a response, a member list or a health check stays current.</summary>
    public const int RecentMs = 5_000;

    public const int QuietMsMin = 4 * StepMs;

    /// <summary>The long polls of readers and group members end a step earlier, so idle readers send no checks.</summary>
    public const int QuietMsMax = 9 * StepMs;

    /// <summary>Followers stop naming a dead leader sooner, so one that is still named is unreachable only from here.</summary>
    public const int ForwardAfterMs = 1_000;

    /// <summary>How long a request waits for the members, or for the verification of an address.</summary>
    public const int DiscoveryWaitMs = 1_000;

    public const int VerificationTimeoutMs = 3 * DiscoveryWaitMs;

    /// <summary>Verifications and log lines repeat at an interval that doubles between these limits.</summary>
    public const int RepeatMsMin = 1_000, RepeatMsMax = 60_000;

    /// <summary>A quiet write causes a request for a progress report at its third sample, and then at every second one.</summary>
    public const int ReportQuietMs = (3 * StepMs) - TickMs, ReportIntervalMs = (2 * StepMs) - TickMs;

    /// <summary>How much later than the client the leader may begin to count the age of a write.</summary>
    public const int ReportSlackMs = 2_000;

    /// <summary>How long the transfers of other requests keep a request waiting, whose own connection may be dead.</summary>
    public const int SharedLinkMsMax = 45_000;

    /// <summary>How long the writes of other clients, which the leader uploads or commits, keep a write waiting.</summary>
    public const int BackpressureMsMax = 600_000;

    public const int LeaderWaitMsMax = 500;

    /// <summary>A write that is known not to be stored is not resent with less time left, or a quarter of a short timeout.</summary>
    public const int ResponseMsMax = 1_000;

    public const int BackoffMsMin = 20, BackoffMsMax = 16 * BackoffMsMin;
    public const int RetryAfterMsMax = 60_000;
    public const int FailoverMs = 5_000;
    public const int OutageBackoffMsMax = 3_000;

    /// <summary>Failures that are further apart belong to different outages.</summary>
    public const int OutageGapMs = 5 * OutageBackoffMsMax;

    public static long ToMs(this TimeSpan time) => time == Timeout.InfiniteTimeSpan ? Forever : (long)time.TotalMilliseconds;

    /// <summary>
    /// Returns the wait of a consumer's next long poll. Silence shows only when a poll is overdue, so the poll after a delivery is
    /// short. That costs one request when the messages stop, while an earlier check would cost a second connection.
    /// </summary>
    public static TimeSpan LimitWait(TimeSpan wait, bool followsDelivery) =>
        followsDelivery && wait.TotalMilliseconds > QuietMsMin - StepMs ? TimeSpan.FromMilliseconds(QuietMsMin - StepMs) : wait;
}

/// <summary>The policy's time, in milliseconds. Its driver sets <see cref="Now"/>, and ticks at <see cref="NextTick"/>.</summary>
internal sealed class PolicyTime
{
    public long Now { get; set; }

    public long NextTick { get; private set; } = Timing.Forever;

    /// <summary>Returns whether a time has come, and otherwise requests a tick for it.</summary>
    public bool IsDue(long time)
    {
        if (time > Now)
        {
            RequestTick(time);
        }

        return time <= Now;
    }

    public void RequestTick(long time) => NextTick = Math.Min(NextTick, time);

    public void BeginTick() => NextTick = Timing.Forever;
}
