using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Model;

/// <summary>An unfinished job in memory. <see cref="Jobs.Rows.JobQueue"/> maintains the links.</summary>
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
internal readonly record struct JobId(TopicPartition Partition, long Offset)
{
    public const int Bytes = (2 * sizeof(int)) + sizeof(long);

    /// <summary>By topic number, partition and offset.</summary>
    public static Comparer<JobId> Order { get; } = Comparer<JobId>.Create(
        static (x, y) => x.Partition != y.Partition ? x.Partition.CompareTo(y.Partition) : x.Offset.CompareTo(y.Offset));

    public static Comparer<(long TimeUs, JobId Id)> ByTime { get; } = Comparer<(long TimeUs, JobId Id)>.Create(
        static (x, y) => x.TimeUs != y.TimeUs ? x.TimeUs.CompareTo(y.TimeUs) : Order.Compare(x.Id, y.Id));

    public static JobId Read(ref FieldReader reader) =>
        new(new TopicPartition(reader.ReadInt32(), reader.ReadInt32()), reader.ReadInt64());

    public static JobId? ReadOptional(ref FieldReader reader) => reader.ReadFlag() ? Read(ref reader) : null;

    public static void WriteOptional(ref FieldWriter writer, JobId? id)
    {
        writer.Write((byte)(id is null ? 0 : 1));
        id?.Write(ref writer);
    }

    public void Write(ref FieldWriter writer)
    {
        writer.Write(Partition.Topic);
        writer.Write(Partition.Partition);
        writer.Write(Offset);
    }

    public JobId StartOfNextPartition() => new(Partition with { Partition = Partition.Partition + 1 }, 0);
}

/// <summary>The replicated state of a job.</summary>
/// <param name="Sequence">Orders the jobs of a topic as the log does, across partitions.</param>
/// <param name="Key">A hash of the message's key, or 0 without a key. Keys that collide only lose parallelism.</param>
/// <param name="Kibibytes">The size of the message, rounded up.</param>
internal readonly record struct JobState(long Sequence, long Key, int Kibibytes)
{
    /// <summary>The time of a delay that is over whatever the clocks say, as after the wait for a run.</summary>
    public const long ElapsedUs = 1;

    public JobPhase Phase { get; init; }

    /// <summary>The number of failed attempts.</summary>
    public int Attempts { get; init; }

    /// <summary>Whether the job must be the only one of its holder, so that a crash can be attributed to it.</summary>
    public bool IsSuspect { get; init; }

    /// <summary>The member that has leased the job, or null.</summary>
    public string? Holder { get; init; }

    /// <summary>The entry that leased the job to <see cref="Holder"/>.</summary>
    public LogIndex Lease { get; init; }

    /// <summary>When a retrying or postponed job is due; otherwise when the job was last leased or released, or ended.</summary>
    public long TimeUs { get; init; }

    public Timestamp Time => new(TimeUs);

    public bool IsHeld => Phase == JobPhase.Held;

    /// <summary>Whether it waits for a condition of its start, outside the line of its key.</summary>
    public bool IsDeferred => Phase is JobPhase.Delayed or JobPhase.Held;

    public JobNote? Note { get; init; }

    public JobNote Details => Note ?? JobNote.None;

    /// <summary>When the job last failed, or null if that is not known.</summary>
    public long? FailedUs => Phase == JobPhase.Dead ? TimeUs : Details.FailedUs > 0 ? Details.FailedUs : null;

    /// <summary>Whether the job has ended.</summary>
    public bool IsRecord => Phase >= JobPhase.Dead;

    /// <summary>Whether it waits only for its dead letter to be stored.</summary>
    public bool HasFailedForGood => Details is { IsFinal: true, MustRun: false };

    /// <summary>Whether only a worker has been missing since a timestamp, as far as its state shows.</summary>
    public bool CanRunSince(long timeUs) => Phase is JobPhase.Waiting or JobPhase.Retrying or JobPhase.Postponed && TimeUs <= timeUs;
}

/// <summary>The phase of a job. The numbers are stored: never change one.</summary>
internal enum JobPhase : byte
{
    /// <summary>It waits for a worker, or for an earlier job with its key.</summary>
    Waiting = 0,

    /// <summary>It failed, and can be leased again when its backoff ends.</summary>
    Retrying = 1,

    Leased = 2,

    /// <summary>It is the only job of its holder that is suspected of crashing workers.</summary>
    Alone = 3,

    /// <summary>It is <see cref="Alone"/>, and its holder has reported the start.</summary>
    Started = 4,

    /// <summary>Its last attempt failed. It stays with its holder until the dead letter is stored.</summary>
    Exhausted = 5,

    /// <summary>Its handler asked to run it later.</summary>
    Postponed = 6,

    /// <summary>It was cancelled while leased. It blocks its key until its holder has stopped it.</summary>
    Cancelling = 7,

    /// <summary>It was started with a delay. Its time is calendar time, and it joins the line of its key when it is due.</summary>
    Delayed = 8,

    /// <summary>It has a row, because an earlier job with its key is unfinished.</summary>
    Blocked = 9,

    /// <summary>It waits past the scan offset, and has a row only for its note or its deadline.</summary>
    Unscanned = 10,

    /// <summary>It waits for the other jobs of its run. See <see cref="JobSpan.Stored"/>.</summary>
    Held = 11,

    Dead = 16,

    /// <summary>It was dead, and continues as a copy.</summary>
    SentBack = 17,

    Cancelled = 18,

    /// <summary>It was cancelled past the scan offset.</summary>
    CancelledAhead = 19,

    Expired = 20,

    /// <summary>Not a job: the outcomes from its offset to <see cref="JobNote.End"/> were not recorded, or were dropped.</summary>
    Horizon = 21,

    /// <summary>It succeeded, and has a row because it was retried by hand or is older than the retention.</summary>
    Done = 22,

    /// <summary>A reset skipped it. It counts as cancelled, but runs if another reset rewinds the queue.</summary>
    Skipped = 23,
}

/// <summary>The limits of queues. All are replicated: they must be the same on every node.</summary>
internal static class QueueLimits
{
    /// <summary>The jobs that one queue holds in memory. At the limit it scans no further.</summary>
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

    /// <summary>Before cluster version 8, the records that a queue keeps of dead, of cancelled and of expired jobs.</summary>
    public const int RecordsPerOutcome = 10_000;

    public const int ErrorChars = JobError.CharsMax;

    /// <summary>The errors of a queue's unfinished jobs together, and those of each outcome.</summary>
    public const int ErrorCharsPerQueue = 4 << 20;

    /// <summary>The length of further errors at <see cref="ErrorCharsPerQueue"/>.</summary>
    public const int ShortErrorChars = 100;

    public const long DelayMsMax = 366L * RetryBackoff.MsMax;

    public const int CrashesToIsolate = 2;
}
