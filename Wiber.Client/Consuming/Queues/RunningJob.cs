using Wiber.Client.Api;
using Wiber.Client.Processes;

namespace Wiber.Client.Consuming.Queues;

/// <summary>A job that was delivered to the application.</summary>
internal sealed class RunningJob(LeasedJob job) : IRunningJob
{
    public const int PostponeDaysMax = 366;

    public LeasedJob Job => job;

    public long StartedAt { get; } = job.Session.Time.GetTimestamp();

    public TimeSpan Duration { get; set; }

    /// <summary>Whether the job has a result. With manual acknowledgements, it changes under their lock.</summary>
    public bool IsSettled { get; set; }

    public TimeSpan? Postponement { get; private set; }

    public TimeSpan StopNotice => job.IsHeld || job.Session.Margin > ProcessTree.Notice ? ProcessTree.Notice : job.Session.Margin;

    public void Postpone(TimeSpan delay) => Postponement =
        IsSettled ? throw new InvalidOperationException("cannot postpone the job, because its result was already reported")
        : delay < TimeSpan.Zero || delay.TotalDays > PostponeDaysMax
        ? throw new ArgumentException($"a job can be postponed by 0 to {PostponeDaysMax} days, but the delay is {delay}")
        : delay;
}
