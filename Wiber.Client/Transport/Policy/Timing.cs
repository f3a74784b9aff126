namespace Wiber.Client.Transport.Policy;

/// <summary>The transport's fixed durations. The configurable ones are in <see cref="WiberClientOptions"/>.</summary>
internal static class Timing
{
    // Connections

    /// <summary>How long a connection may take to open at most: a resolver waits 5 s before it asks its second name server.</summary>
    public static readonly TimeSpan SetupTimeMax = TimeSpan.FromSeconds(10);

    public static readonly TimeSpan ConnectionIdleMax = TimeSpan.FromMinutes(1);
    public static readonly TimeSpan HandshakeTime = TimeSpan.FromSeconds(2);

    /// <summary>When to ask again for a publish connection that a node has declined.</summary>
    public static readonly TimeSpan UpgradeRetryInterval = TimeSpan.FromSeconds(10);

    /// <summary>The resolution of the timeouts on a publish connection.</summary>
    public static readonly TimeSpan PublishWatchInterval = TimeSpan.FromMilliseconds(20);

    public static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(5);

    // Routes

    /// <summary>How long a request that could not be forwarded waits for the verification of its node's own address.</summary>
    public const int VerificationWaitMs = 1_000;

    public const int MembersRefreshMs = 5_000;
    public const int VerificationIntervalMsMin = 1_000;
    public const int VerificationIntervalMsMax = 60_000;

    /// <summary>Followers stop naming a dead leader sooner, so one that is still named after this time is unreachable only from here.</summary>
    public static readonly TimeSpan ForwardAfter = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan MembersTimeout = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan VerificationTimeout = TimeSpan.FromSeconds(3);

    // Health checks

    /// <summary>A node that has not responded to anything for this long may be gone, so it is checked early.</summary>
    public const int RecentResponseMs = 5_000;

    /// <summary>The delay before the first check of a node without a recent response, and before other nodes are checked.</summary>
    public static readonly TimeSpan CheckStep = TimeSpan.FromMilliseconds(250);

    public static readonly TimeSpan QuietMin = TimeSpan.FromSeconds(1);

    /// <summary>The long polls of readers and group members end before this time, so idle readers send no checks.</summary>
    public static readonly TimeSpan QuietMax = TimeSpan.FromSeconds(2) + CheckStep;

    public static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    // Progress

    public const int ProgressPollMs = 250;

    /// <summary>How long a request may be quiet before the node is asked about it.</summary>
    public const int ProgressQuietMs = 700;

    /// <summary>How long the transfers of other requests keep a request waiting, whose own connection may be dead.</summary>
    public const int IndirectProgressMsMax = 45_000;

    public const int ProgressRefreshMs = 400;

    /// <summary>How much later than the client the leader may begin to count the age of a write.</summary>
    public const int ProgressSlackMs = 2_000;

    /// <summary>How long a proxy may take to pass on a body that it has buffered. The upload may also be another client's.</summary>
    public const int UploadMsMax = 600_000;

    /// <summary>How long a node may reject a write as overloaded while it commits those of others.</summary>
    public const int OverloadMsMax = 600_000;

    public const int QueueCheckMs = 500;

    // Retries

    public static readonly TimeSpan LeaderWaitMax = TimeSpan.FromMilliseconds(500);

    /// <summary>A write that is known not to be stored is not resent with less time left, or a quarter of a short timeout.</summary>
    public static readonly TimeSpan ResponseTimeMax = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan BackoffMin = TimeSpan.FromMilliseconds(20);
    public static readonly TimeSpan BackoffMax = TimeSpan.FromMilliseconds(320);

    /// <summary>A longer Retry-After is reduced to this.</summary>
    public static readonly TimeSpan RetryAfterMax = TimeSpan.FromSeconds(60);

    public static readonly TimeSpan FailoverTime = TimeSpan.FromSeconds(5);
    public static readonly TimeSpan OutageBackoffMax = TimeSpan.FromSeconds(3);

    /// <summary>Failures that are further apart belong to different outages.</summary>
    public static readonly TimeSpan OutageGapMax = TimeSpan.FromSeconds(15);

    public static readonly TimeSpan LogIntervalMin = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan LogIntervalMax = TimeSpan.FromMinutes(1);
}
