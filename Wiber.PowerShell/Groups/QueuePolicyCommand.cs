using System.Management.Automation;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Groups;

/// <summary>The base class of the cmdlets that specify the policy of a queue.</summary>
public abstract class QueuePolicyCommand : ClusterCommand
{
    /// <summary>Specifies the number of attempts before a job is dead, or 0 for no limit. A new policy has 10.</summary>
    [Parameter]
    [ValidateRange(0, 1_000)]
    [NotBlank]
    public int? Attempts { get; set; }

    /// <summary>Specifies the first backoff, such as 5s, which doubles after each attempt. A new policy has 30s.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object? Pause { get; set; }

    /// <summary>Specifies the maximum backoff, up to 1d. A new policy has 2h.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object? LongestPause { get; set; }

    /// <summary>Specifies how long one attempt may take, up to 7d, or 0 for no limit. A new policy has 1h.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 604_800_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object? TimeLimit { get; set; }

    /// <summary>
    /// Specifies how long done jobs, their IDs and their output are kept, with a unit such as 30d, or 0 for no limit. Unfinished and
    /// dead jobs never expire. A new topic has 7d, and an existing one keeps its retention.
    /// </summary>
    [Parameter]
    [AgeTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? Retention { get; set; }

    /// <summary>Stores each job's output for Receive-WiberJob. A new policy does, unless you specify -KeepOutput:$false.</summary>
    [Parameter]
    public SwitchParameter KeepOutput { get; set; }

    /// <summary>
    /// Specifies the maximum number of running jobs across all workers, or 0 for no limit. A new queue has none.
    /// </summary>
    [Parameter]
    [ValidateRange(0, int.MaxValue)]
    [NotBlank]
    public int MaxRunning { get; set; }

    /// <summary>
    /// Specifies how many jobs all workers together may start, such as 5/s, 30/m or 100/15m, or 0 for no limit. Starts are spaced
    /// evenly, and retries count. A new policy has none.
    /// </summary>
    [Parameter]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    public string? RateLimit { get; set; }

    /// <summary>
    /// Specifies how long a job may wait for a worker before it is dead, such as 2h, or 0 for no deadline. A pause and an outage of
    /// the cluster do not count. A new policy has none.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 31_622_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object? StartWithin { get; set; }

    /// <summary>The values that the user specified.</summary>
    private protected QueuePolicy Policy { get; private set; } = new();

    internal override void Begin()
    {
        RejectTimeout();
        Policy = new()
        {
            Attempts = Attempts,
            PauseMs = (int?)ToMilliseconds(Pause),
            PauseMsMax = (int?)ToMilliseconds(LongestPause),
            TimeLimitMs = ToMilliseconds(TimeLimit),
            RetentionMs = ToMilliseconds(Retention),
            KeepOutput = IsSpecified(nameof(KeepOutput)) ? KeepOutput.IsPresent : null,
            MaxRunning = IsSpecified(nameof(MaxRunning)) ? MaxRunning : null,
            RateLimit = RateLimit is null || JobRate.TryParse(RateLimit, out _) ? RateLimit : throw CommandException.InvalidArgument(
                $"invalid -RateLimit {RateLimit}: {JobRate.Expected}", "Specify a number, a slash and a period.", RateLimit),
            StartWithinMs = ToMilliseconds(StartWithin),
        };
    }

    private protected QueueDescription Apply(Func<CancellationToken, Task<QueueDescription>> request)
    {
        QueueDescription queue = Await(request);
        if (queue.Warning is { } warning)
        {
            WriteWarning(warning);
        }

        return queue;
    }

    /// <summary>Rounds up, because 0 means no limit.</summary>
    private static long? ToMilliseconds(object? value) => value is TimeSpan time ? (long)Math.Ceiling(time.TotalMilliseconds) : null;
}
