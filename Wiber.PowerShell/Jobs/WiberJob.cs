using System.Globalization;
using Wiber.Client.Consuming.Queues;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Jobs;

/// <summary>
/// A job of a queue. Control characters are escaped, except in the names that select jobs, such as Queue and Id.
/// </summary>
public sealed class WiberJob
{
    private const int StatusCharsMax = 100;

    private readonly QueueJob _job;

    internal WiberJob(QueueJob job, string config) => (_job, Config) = (job, config);

    /// <summary>
    /// The name that all front ends show and accept: the ID that the producer assigned, or else a handle such as videos@41.
    /// </summary>
    public string Job => JobNames.Of(_job);

    /// <summary>The names of the jobs on its page. A view formats one row at a time, so it cannot compare the rows itself.</summary>
    internal string[]? ListedNames { get; init; }

    /// <summary>The state of the job.</summary>
    public WiberJobState State => StateOf(_job);

    /// <summary>The queue.</summary>
    public string Queue => _job.Queue;

    /// <summary>The topic of its message.</summary>
    public string Topic => _job.Topic;

    /// <summary>Distinguishes the topic from a later one with the same name.</summary>
    public int TopicNumber => _job.TopicNumber;

    /// <summary>The partition of its message.</summary>
    public int Partition => _job.Partition;

    /// <summary>The offset of its message.</summary>
    public long Offset => _job.Offset;

    /// <summary>The ID that the producer assigned, or null.</summary>
    public string? Id => _job.Id;

    /// <summary>The message key, or null.</summary>
    public string? Key => _job.Key;

    /// <summary>The first 200 bytes of the payload, or null if the message was removed.</summary>
    public string? Preview => Escape(_job.Preview);

    /// <summary>Up to 4 KiB of the payload if the job has an error; otherwise the preview. Its alias is Payload.</summary>
    public string? LongPreview => Escape(_job.LongPreview ?? _job.Preview);

    /// <summary>The number of attempts, including a running one. A job that is done has it only with kept output.</summary>
    public int? Attempts => _job.RecordedAttempts;

    /// <summary>The member that holds the job, or else the one whose attempt failed last, or null.</summary>
    public string? Worker => Escape(_job.Worker);

    /// <summary>The current or last worker for display, by default HOST/PID, or null.</summary>
    public string? WorkerName => Escape(_job.WorkerLabel);

    /// <summary>The host of that worker, or null if it is unknown.</summary>
    public string? Host => Escape(Process?.Host);

    /// <summary>The process ID of that worker, or null if it is unknown.</summary>
    public int? ProcessId => Process?.Id;

    /// <summary>The local time of the job's latest known event: its publication, start or failure.</summary>
    public DateTimeOffset? Time => _job.Time?.ToLocalTime();

    /// <summary>The local time at which the latest attempt started. Null unless that attempt has ended and its output was kept.</summary>
    public DateTimeOffset? StartedAt => LatestAttempt?.StartedAt.ToLocalTime();

    /// <summary>The duration of that attempt, or null.</summary>
    public TimeSpan? Duration => LatestAttempt is { } attempt ? TimeSpan.FromMilliseconds(attempt.DurationMs) : null;

    /// <summary>The latest Write-Progress or line of output of a running job, or null.</summary>
    public string? Progress => Escape(_job.Progress);

    /// <summary>The progress, the last error in one line, or the run that the job waits for; or null.</summary>
    public string? StatusMessage => Escape(_job.DescribeLatest(StatusCharsMax));

    /// <summary>The run that the job was started in, as -Run takes it, or null.</summary>
    public string? Parent => _job.Parent;

    /// <summary>The run that a postponed job waits for, or null.</summary>
    public string? WaitsFor => _job.WaitsFor;

    /// <summary>If the rate limit is holding this job, when the queue's last waiting job can start; otherwise null.</summary>
    public DateTimeOffset? RateLimitedUntil => _job.RateLimitedUntil;

    /// <summary>
    /// The outcome and counts of the run that begins with this job, or null if it has no children and no schedule.
    /// </summary>
    public RunSummary? Run => _job.Run;

    /// <summary>When a waiting job was published, a running job was leased, or an unsuccessful job ended.</summary>
    public DateTimeOffset? Since => _job.Since;

    /// <summary>When a retrying, postponed or delayed job can run.</summary>
    public DateTimeOffset? NextRetry => _job.NextRetry;

    /// <summary>The last failure with its script, line and the end of its output, or null.</summary>
    public string? LastError => Escape(_job.LastError);

    /// <summary>The caller that last cancelled or retried the job by hand, or null.</summary>
    public string? ChangedBy => Escape(_job.ChangedBy);

    /// <summary>The local time of that change, or null.</summary>
    public DateTimeOffset? ChangedAt => _job.ChangedAt?.ToLocalTime();

    /// <summary>The cluster, as -Config takes it.</summary>
    public string Config { get; }

    /// <summary>Whether Start-WiberJob has returned the job for -Parent or -After.</summary>
    internal bool IsNewChild { get; init; }

    /// <summary>The record describes an earlier attempt while the job runs again, or if its last worker was killed.</summary>
    private JobAttempt? LatestAttempt => _job.LastAttempt is { } last && last.Number >= _job.Attempts ? last : null;

    private (string Host, int Id)? Process => LatestAttempt is { } attempt ? (attempt.Host, attempt.ProcessId)
        : _job.Client?.Split('/') is [var host, var number] && int.TryParse(number, CultureInfo.InvariantCulture, out int id) ? (host, id)
        : null;

    /// <summary>Returns the position, such as videos[0]@41.</summary>
    public override string ToString() => JobControl.PositionOf(_job);

    /// <summary>Creates the rows of a table. Comparing the names in pages keeps the cost of a row bounded.</summary>
    internal static IEnumerable<WiberJob> List(IEnumerable<QueueJob> jobs, string config) =>
        from page in jobs.Chunk(JobPage.JobsMax)
        let names = page.Select(JobNames.Of).ToArray()
        from job in page
        select new WiberJob(job, config) { ListedNames = names };

    internal static WiberJobState StateOf(QueueJob job) =>
        Enum.TryParse(job.State, ignoreCase: true, out WiberJobState state) ? state : WiberJobState.Unknown;

    private static string? Escape(string? text) => text is null ? null : TerminalText.EscapeLines(text);
}

/// <summary>The state of a job.</summary>
public enum WiberJobState
{
    /// <summary>The queue will not run the message, and has no record of its outcome.</summary>
    Unknown,

    /// <summary>The job waits for a worker or for its key.</summary>
    Waiting,

    /// <summary>A worker has leased the job.</summary>
    Running,

    /// <summary>The job was cancelled, and its worker has not stopped it yet.</summary>
    Cancelling,

    /// <summary>The job failed, and waits for its next attempt.</summary>
    Retrying,

    /// <summary>The job was started with a delay, waits for a run, or was postponed by its handler.</summary>
    Postponed,

    /// <summary>The job succeeded.</summary>
    Done,

    /// <summary>The job was dead-lettered.</summary>
    Dead,

    /// <summary>The job was cancelled, or its message was deleted.</summary>
    Cancelled,

    /// <summary>Retention removed the message before the job finished.</summary>
    Expired,
}
