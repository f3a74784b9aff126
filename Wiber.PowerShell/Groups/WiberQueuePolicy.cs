using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Groups;

/// <summary>The policy of a queue. A worker's own parameter overrides it.</summary>
public sealed class WiberQueuePolicy
{
    private readonly QueuePolicy _policy;

    internal WiberQueuePolicy(string queue, QueuePolicy policy, string config) => (Queue, _policy, Config) = (queue, policy, config);

    /// <summary>The queue.</summary>
    public string Queue { get; }

    /// <summary>The number of attempts before a job is dead, or 0 for no limit.</summary>
    public int Attempts => _policy.Attempts ?? 0;

    /// <summary>The first backoff, which doubles after each attempt.</summary>
    public TimeSpan Pause => TimeSpan.FromMilliseconds(_policy.PauseMs ?? 0);

    /// <summary>The maximum backoff.</summary>
    public TimeSpan LongestPause => TimeSpan.FromMilliseconds(_policy.PauseMsMax ?? 0);

    /// <summary>How long one attempt may take, or zero for no limit.</summary>
    public TimeSpan TimeLimit => TimeSpan.FromMilliseconds(_policy.TimeLimitMs ?? 0);

    /// <summary>How long done jobs are kept, or zero for no limit. Unfinished and dead jobs never expire.</summary>
    public TimeSpan Retention => TimeSpan.FromMilliseconds(_policy.RetentionMs ?? 0);

    /// <summary>Whether workers store each job's output.</summary>
    public bool KeepOutput => _policy.KeepOutput is true;

    /// <summary>The maximum number of running jobs across all workers, or 0 for no limit.</summary>
    public int MaxRunning => _policy.MaxRunning ?? 0;

    /// <summary>The maximum rate of starts across all workers, such as 30/m, or 0 for no limit.</summary>
    public string RateLimit => _policy.RateLimit ?? "0";

    /// <summary>How long a job may wait for a worker before it is dead, or zero for no deadline.</summary>
    public TimeSpan StartWithin => _policy.StartWithin ?? TimeSpan.Zero;

    /// <summary>The cluster, as -Config takes it.</summary>
    public string Config { get; }

    /// <summary>Returns the policy in one line.</summary>
    public override string ToString() => string.Join(
        ", ",
        Attempts switch { 0 => "unlimited attempts", 1 => "1 attempt", _ => $"{Attempts} attempts" },
        _policy.TimeLimitMs is > 0 and long limit ? $"time limit {Quantity.Time(limit)}" : "no time limit",
        $"backoff {Quantity.Time(_policy.PauseMs ?? 0)} to {Quantity.Time(_policy.PauseMsMax ?? 0)}",
        _policy.RetentionMs is > 0 and long age ? $"done jobs kept for {Quantity.Time(age)}" : "done jobs kept indefinitely",
        KeepOutput ? "output kept" : "output not kept")
        + (_policy.RateLimit is { } rate ? $", rate limit {rate}" : "")
        + (_policy.StartWithinMs is { } deadline ? $", start within {Quantity.Time(deadline)}" : "");
}
