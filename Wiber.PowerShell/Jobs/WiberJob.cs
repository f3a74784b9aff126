using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;

namespace Wiber.PowerShell.Jobs;

/// <summary>A job of a queue.</summary>
public sealed class WiberJob
{
    private readonly QueueJob _job;

    internal WiberJob(QueueJob job, string config) => (_job, Config) = (job, config);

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
    public string? Preview => _job.Preview;

    /// <summary>The number of attempts, including a running one. Null for a job that is done, which keeps no record.</summary>
    public int? Attempts => _job.RecordedAttempts;

    /// <summary>The member that holds the job, or else the one whose attempt failed last, or null.</summary>
    public string? Worker => _job.Worker;

    /// <summary>When a waiting job was published, a running job was leased, or an unsuccessful job ended.</summary>
    public DateTimeOffset? Since => _job.Since;

    /// <summary>When a retrying or postponed job can run again.</summary>
    public DateTimeOffset? NextRetry => _job.NextRetry;

    /// <summary>The last failure with its script, line and the end of standard error, or null.</summary>
    public string? LastError => _job.LastError;

    /// <summary>The cluster, as -Config takes it.</summary>
    public string Config { get; }

    /// <summary>Returns the position, such as videos[0]@41.</summary>
    public override string ToString() => JobControl.PositionOf(_job);

    internal static WiberJobState StateOf(QueueJob job) =>
        Enum.TryParse(job.State, ignoreCase: true, out WiberJobState state) ? state : WiberJobState.Unknown;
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

    /// <summary>Its handler postponed the job.</summary>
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
