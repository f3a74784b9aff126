using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.Queues;

/// <summary>
/// A queue's member reports results and leases more jobs. The state machine chooses the jobs; the leader only supplies the keys
/// and sizes of further messages, because applying an entry never reads the log.
/// <code>
/// text group, text member, u64 joined at, u64 after, i32 max, u8 isolates suspects, i32 first backoff ms, i32 longest backoff
/// ms,
/// i32 count; per result: i32 topic, i32 partition, i64 offset, i32 count, u8 kind
/// i32 count; per failure: i32 topic, i32 partition, i64 offset, i32 attempts max
/// u8 has scan; the scan
/// </code>
/// </summary>
/// <param name="Group">The queue's name.</param>
/// <param name="Member">The member's name.</param>
/// <param name="JoinedAt">The entry of the member's join.</param>
/// <param name="After">
/// The last lease that the member has received. Results apply only to jobs leased up to it, and a later lease is returned again
/// instead of a new one, so the command is idempotent.
/// </param>
internal sealed record ExchangeJobs(string Group, string Member, LogIndex JoinedAt, LogIndex After) : GroupCommand(Group)
{
    private const int IdBytes = (2 * sizeof(int)) + sizeof(long);

    /// <summary>The maximum number of jobs to lease.</summary>
    public int Max { get; init; }

    /// <summary>Whether the member limits attempts, and therefore runs suspects alone.</summary>
    public bool IsolatesSuspects { get; init; }

    public RetryBackoff Backoff { get; init; }

    public IReadOnlyList<JobResult> Results { get; init; } = [];

    public IReadOnlyList<FailedAttempt> Failures { get; init; } = [];

    public JobScan? Scan { get; init; }

    public override bool IsValid =>
        base.IsValid
        && GroupName.IsPlain(Member)
        && Max is >= 0 and <= QueueLimits.JobsPerLease
        && Backoff.IsValid
        && Results.All(result => result.Count > 0 && Enum.IsDefined(result.Kind))
        && Results.Sum(result => (long)result.Count) + Failures.Count <= QueueLimits.ResultsPerCommand
        && Scan?.IsValid != false;

    private protected override BrokerCommandType Type => BrokerCommandType.ExchangeJobs;

    /// <summary>Reads the fields, or returns null if they are not valid.</summary>
    public static ExchangeJobs? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        var command = new ExchangeJobs(reader.ReadText(), reader.ReadText(), reader.ReadIndex(), reader.ReadIndex())
        {
            Max = reader.ReadInt32(),
            IsolatesSuspects = reader.ReadFlag(),
            Backoff = new RetryBackoff(reader.ReadInt32(), reader.ReadInt32()),
        };
        var results = new JobResult[reader.ReadCount(QueueLimits.ResultsPerCommand, IdBytes)];
        for (int i = 0; i < results.Length; i++)
        {
            results[i] = new JobResult(ReadId(ref reader), reader.ReadInt32(), (JobResultKind)reader.ReadByte());
        }

        var failures = new FailedAttempt[reader.ReadCount(QueueLimits.ResultsPerCommand, IdBytes)];
        for (int i = 0; i < failures.Length; i++)
        {
            failures[i] = new FailedAttempt(ReadId(ref reader), reader.ReadInt32());
        }

        JobScan? scan = reader.ReadFlag() ? JobScan.Read(ref reader) : null;
        return Accept(command with { Results = results, Failures = failures, Scan = scan }, reader);
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Member);
        writer.Write(JoinedAt);
        writer.Write(After);
        writer.Write(Max);
        writer.Write((byte)(IsolatesSuspects ? 1 : 0));
        writer.Write(Backoff.FirstMs);
        writer.Write(Backoff.LongestMs);
        writer.Write(Results.Count);
        foreach (JobResult result in Results)
        {
            WriteId(ref writer, result.First);
            writer.Write(result.Count);
            writer.Write((byte)result.Kind);
        }

        writer.Write(Failures.Count);
        foreach (FailedAttempt failure in Failures)
        {
            WriteId(ref writer, failure.Job);
            writer.Write(failure.AttemptsMax);
        }

        writer.Write((byte)(Scan is null ? 0 : 1));
        Scan?.Write(ref writer);
    }

    private static JobId ReadId(ref FieldReader reader) =>
        new(new TopicPartition(reader.ReadInt32(), reader.ReadInt32()), reader.ReadInt64());

    private static void WriteId(ref FieldWriter writer, JobId id)
    {
        writer.Write(id.Partition.Topic);
        writer.Write(id.Partition.Partition);
        writer.Write(id.Offset);
    }
}

/// <summary>The result of jobs at consecutive offsets.</summary>
internal readonly record struct JobResult(JobId First, int Count, JobResultKind Kind);

/// <summary>What a member reports of a job, other than a failure. The numbers are in the log: never change one.</summary>
internal enum JobResultKind : byte
{
    Acknowledged = 1,

    /// <summary>It returns to the queue, and no attempt is counted.</summary>
    Released = 2,

    /// <summary>A suspect is about to run.</summary>
    Started = 3,

    /// <summary>Its dead letter is stored.</summary>
    DeadLettered = 4,
}

/// <summary>A failed attempt at a job.</summary>
/// <param name="Job">The job.</param>
/// <param name="AttemptsMax">The number of attempts after which the job is dead-lettered, or 0 for no limit.</param>
internal readonly record struct FailedAttempt(JobId Job, int AttemptsMax);
