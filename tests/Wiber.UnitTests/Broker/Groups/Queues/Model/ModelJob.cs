using Wiber.Node.Broker.Model;

namespace Wiber.UnitTests.Broker.Groups.Queues.Model;

/// <summary>A job as <see cref="ModelQueue"/> expects it.</summary>
internal sealed class ModelJob(JobId position, TestMessage message, long startedUs)
{
    public JobId Position => position;

    public TestMessage Message => message;

    public long StartedUs => startedUs;

    public JobStatus State { get; set; } = JobStatus.Waiting;

    public bool IsUnfinished => State < JobStatus.Done;

    /// <summary>Whether a user can still cancel it.</summary>
    public bool IsOpen => IsUnfinished || State == JobStatus.Dead;

    /// <summary>The number of failed attempts.</summary>
    public int Attempts { get; set; }

    public string? Worker { get; set; }

    /// <summary>Whether its worker has reported the start, so that a crash can count as an attempt.</summary>
    public bool IsStarted { get; set; }

    /// <summary>Whether it has no attempts left, and its worker has yet to store the dead letter.</summary>
    public bool AwaitsLetter { get; set; }

    public bool IsLetterRejected { get; set; }

    /// <summary>Whether it was retried by hand, and so runs even without attempts left.</summary>
    public bool MustRun { get; set; }

    /// <summary>When a retrying or postponed job is due. It is a range, because a backoff has jitter.</summary>
    public (long EarliestUs, long LatestUs) Due { get; set; }

    /// <summary>How its message was removed, or null if it exists.</summary>
    public Removal? Removal { get; set; }

    public JobId? Letter { get; set; }

    /// <summary>The copy as which the job continues after its letter was sent back.</summary>
    public ModelJob? Copy { get; set; }

    /// <summary>The job that this one is the copy of.</summary>
    public ModelJob? Original { get; init; }

    public ModelJob Current => Copy?.Current ?? this;

    /// <summary>The output of its last recorded attempt.</summary>
    public (string Output, long StoredUs)? Record { get; set; }

    public override string ToString() => $"{Describe(position)} {State}";

    public static string Describe(JobId position) => $"{position.Partition.Partition}/{position.Offset}";
}

/// <summary>How a message was removed.</summary>
internal enum Removal
{
    Deleted,
    Trimmed,
}
