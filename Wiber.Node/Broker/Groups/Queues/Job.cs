using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.Queues;

/// <summary>An unfinished message that a queue has scanned. <see cref="JobQueue"/> maintains the links.</summary>
internal sealed class Job
{
    public Job(JobId id, JobState state)
    {
        Id = id;
        State = state;
        InPartition = new LinkedListNode<Job>(this);
    }

    public JobId Id { get; }

    public JobState State { get; set; }

    /// <summary>The unfinished job with the same key that must finish first.</summary>
    public Job? PreviousOfKey { get; set; }

    public Job? NextOfKey { get; set; }

    public LinkedListNode<Job> InPartition { get; }

    public LinkedListNode<Job>? InHolder { get; set; }
}

/// <summary>The position of a job's message.</summary>
internal readonly record struct JobId(TopicPartition Partition, long Offset);

/// <summary>The replicated state of a job.</summary>
/// <param name="Sequence">Orders the jobs of a topic as the log does, across partitions.</param>
/// <param name="Key">A hash of the message's key, or 0 without a key. Keys that collide only lose parallelism.</param>
/// <param name="Kibibytes">The size of the message, rounded up.</param>
internal readonly record struct JobState(long Sequence, long Key, int Kibibytes)
{
    public JobPhase Phase { get; init; }

    /// <summary>The number of failed attempts.</summary>
    public int Attempts { get; init; }

    /// <summary>Whether a worker crashed while it held the job, and no attempt has ended since.</summary>
    public bool IsSuspect { get; init; }

    /// <summary>The member that has leased the job, or null.</summary>
    public string? Holder { get; init; }

    /// <summary>The entry that leased the job to <see cref="Holder"/>.</summary>
    public LogIndex Lease { get; init; }

    /// <summary>When the backoff of a retrying job ends; otherwise when the job was last leased or released.</summary>
    public long TimeUs { get; init; }
}

/// <summary>The phase of a job. The numbers are stored: never change one.</summary>
internal enum JobPhase : byte
{
    /// <summary>It waits for a worker, or for an earlier job with its key.</summary>
    Waiting = 0,

    /// <summary>It failed, and can be leased again when its backoff ends.</summary>
    Retrying = 1,

    Leased = 2,

    /// <summary>It is a suspect, and the only job of its holder.</summary>
    Alone = 3,

    /// <summary>It is <see cref="Alone"/>, and its holder has reported the start: a crash counts as an attempt.</summary>
    Started = 4,

    /// <summary>Its last attempt failed. It stays with its holder until the dead letter is stored.</summary>
    Exhausted = 5,
}

/// <summary>The limits of queues. All are replicated: they must be the same on every node.</summary>
internal static class QueueLimits
{
    /// <summary>Unfinished jobs that one queue tracks. At the limit it scans no further.</summary>
    public const int JobsPerQueue = 100_000;

    /// <summary>Unfinished jobs that all queues together track.</summary>
    public const int JobsMax = 1_000_000;

    /// <summary>Jobs that a queue can track even at <see cref="JobsMax"/>, so that other queues cannot stop it.</summary>
    public const int JobsPerQueueMin = 1_000;

    public const int JobsPerLease = 1_000;

    /// <summary>A lease takes no further job once its messages have this size.</summary>
    public const int KibibytesPerLease = 4 * 1024;

    public const int JobsPerScan = 4_096;

    /// <summary>Jobs whose results one command reports.</summary>
    public const int ResultsPerCommand = 10_000;
}
