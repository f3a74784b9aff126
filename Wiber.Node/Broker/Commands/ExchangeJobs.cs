using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// A queue's member reports results and leases more jobs. The state machine chooses the jobs; the leader only supplies the keys
/// and sizes of further messages, because applying an entry never reads the log.
/// <code>
/// text group, text member, u64 joined at, u64 after, i32 max, u8 isolates suspects, i32 first backoff ms, i32 longest backoff
/// ms,
/// i32 count; per result: i32 topic, i32 partition, i64 offset, i32 count, u8 kind
/// i32 count; per failure: i32 topic, i32 partition, i64 offset, i32 attempts max
/// u8 has scan; the scan
/// only with details: per result: i64 delay ms, u8 has letter, its position, text error; per failure: text error; the scan's
/// only with row fields: u8 uses policy; per run of the scan: i64 due time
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
    /// <summary>The maximum number of jobs to lease.</summary>
    public int Max { get; init; }

    /// <summary>Whether the member limits attempts, and therefore runs suspects alone.</summary>
    public bool IsolatesSuspects { get; init; }

    public RetryBackoff Backoff { get; init; }

    /// <summary>Whether the queue's policy, if it has one, decides the attempts and the backoff of the failures.</summary>
    public bool UsesPolicy { get; init; }

    public IReadOnlyList<JobResult> Results { get; init; } = [];

    public IReadOnlyList<FailedAttempt> Failures { get; init; } = [];

    public JobScan? Scan { get; init; }

    /// <summary>Whether the encoding has the optional details.</summary>
    public bool HasDetails =>
        Results.Any(result => result.HasDetails) || Failures.Any(failure => failure.Error.Length > 0) || Scan?.HasDetails == true
        || HasRowFields;

    private bool HasRowFields => UsesPolicy || Scan?.HasDelays == true;

    public override bool IsValid =>
        base.IsValid
        && GroupName.IsPlain(Member)
        && Max is >= 0 and <= QueueLimits.JobsPerLease
        && Backoff.IsValid
        && Results.All(result => result.IsValid)
        && Failures.All(failure => JobNote.IsError(failure.Error))
        && Results.Sum(result => (long)result.Count) + Failures.Count <= QueueLimits.ResultsPerCommand
        && Scan?.IsValid != false;

    public override CommandInfo Info =>
        new(BrokerCommandType.ExchangeJobs, ClusterFeature.Baseline, ClientAction.Consume, RunsOnFullDisk: false);

    public static ExchangeJobs? Read(ref FieldReader reader)
    {
        var command = new ExchangeJobs(reader.ReadText(), reader.ReadText(), reader.ReadIndex(), reader.ReadIndex())
        {
            Max = reader.ReadInt32(),
            IsolatesSuspects = reader.ReadFlag(),
            Backoff = new RetryBackoff(reader.ReadInt32(), reader.ReadInt32()),
        };
        var results = new JobResult[reader.ReadCount(QueueLimits.ResultsPerCommand, JobId.Bytes)];
        for (int i = 0; i < results.Length; i++)
        {
            results[i] = new JobResult(JobId.Read(ref reader), reader.ReadInt32(), (JobResultKind)reader.ReadByte());
        }

        var failures = new FailedAttempt[reader.ReadCount(QueueLimits.ResultsPerCommand, JobId.Bytes)];
        for (int i = 0; i < failures.Length; i++)
        {
            failures[i] = new FailedAttempt(JobId.Read(ref reader), reader.ReadInt32());
        }

        JobScan? scan = reader.ReadFlag() ? JobScan.Read(ref reader) : null;
        bool hasDetails = !reader.IsWhole;
        if (hasDetails)
        {
            ReadDetails(ref reader, results, failures);
            scan = scan?.ReadDetails(ref reader);
        }

        bool hasRowFields = !reader.IsWhole;
        if (hasRowFields)
        {
            command = command with { UsesPolicy = reader.ReadFlag() };
            scan = scan?.ReadDelays(ref reader);
        }

        command = command with { Results = results, Failures = failures, Scan = scan };
        return command.HasDetails == hasDetails && command.HasRowFields == hasRowFields ? command : null;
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
            result.First.Write(ref writer);
            writer.Write(result.Count);
            writer.Write((byte)result.Kind);
        }

        writer.Write(Failures.Count);
        foreach (FailedAttempt failure in Failures)
        {
            failure.Job.Write(ref writer);
            writer.Write(failure.AttemptsMax);
        }

        writer.Write((byte)(Scan is null ? 0 : 1));
        Scan?.Write(ref writer);
        if (HasDetails)
        {
            WriteDetails(ref writer);
        }
    }

    private static void ReadDetails(ref FieldReader reader, JobResult[] results, FailedAttempt[] failures)
    {
        foreach (ref JobResult result in results.AsSpan())
        {
            result = result with { DelayMs = reader.ReadInt64(), Letter = JobId.ReadOptional(ref reader), Error = reader.ReadText() };
        }

        foreach (ref FailedAttempt failure in failures.AsSpan())
        {
            failure = failure with { Error = reader.ReadText() };
        }
    }

    private void WriteDetails(ref FieldWriter writer)
    {
        foreach (JobResult result in Results)
        {
            writer.Write(result.DelayMs);
            JobId.WriteOptional(ref writer, result.Letter);
            writer.Write(result.Error);
        }

        foreach (FailedAttempt failure in Failures)
        {
            writer.Write(failure.Error);
        }

        Scan?.WriteDetails(ref writer);
        if (HasRowFields)
        {
            writer.Write((byte)(UsesPolicy ? 1 : 0));
            Scan?.WriteDelays(ref writer);
        }
    }
}

/// <summary>The result of jobs at consecutive offsets.</summary>
internal readonly record struct JobResult(JobId First, int Count, JobResultKind Kind)
{
    /// <summary>How long a postponed job waits, or a job whose dead letter was rejected.</summary>
    public long DelayMs { get; init; }

    /// <summary>The position of the stored dead letter.</summary>
    public JobId? Letter { get; init; }

    /// <summary>Why the dead letter was rejected.</summary>
    public string Error { get; init; } = "";

    public bool IsValid => Count > 0 && Enum.IsDefined(Kind) && DelayMs is >= 0 and <= QueueLimits.DelayMsMax && JobNote.IsError(Error);

    public bool HasDetails => Kind > JobResultKind.DeadLettered || DelayMs > 0 || Letter is not null || Error.Length > 0;
}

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

    /// <summary>It returns to the queue after a delay, and no attempt is counted.</summary>
    Postponed = 5,

    /// <summary>Its message no longer exists.</summary>
    Removed = 6,

    /// <summary>Its dead letter was rejected. The lease after the delay tries to store it again.</summary>
    LetterRejected = 7,
}

/// <summary>A failed attempt at a job.</summary>
/// <param name="Job">The job.</param>
/// <param name="AttemptsMax">The number of attempts after which the job is dead-lettered, or 0 for no limit.</param>
internal readonly record struct FailedAttempt(JobId Job, int AttemptsMax)
{
    public string Error { get; init; } = "";
}
