using Wiber.Node.Broker.Model;

namespace Wiber.Simulation.Checks.Jobs;

/// <summary>A job with what <see cref="QueueChecker"/> has observed about it.</summary>
internal sealed class LoggedJob(JobId position, string? key, long startedUs) : ModelJob(position, new JobContent("", null, key), startedUs)
{
    /// <summary>Whether it joins the line by a retry or at the end of its delay, instead of by a scan.</summary>
    public bool IsRequeued { get; set; }

    /// <summary>Since when it has had neither a worker nor a delay, at the latest; or null.</summary>
    public long? WaitingSinceUs { get; set; }

    /// <summary>The timestamp and the total of the tick since which it has certainly lacked only a worker, or null.</summary>
    public (long TimeUs, long TotalMs)? RunnableSince { get; set; }

    /// <summary>Whether a cancellation named it. That has no effect while its dead letter is being stored.</summary>
    public bool WasSelected { get; set; }

    /// <summary>When a cancellation ended it at once, or null.</summary>
    public long? CancelledUs { get; set; }

    /// <summary>The position of its latest record.</summary>
    public JobId? RecordPosition { get; set; }
}
