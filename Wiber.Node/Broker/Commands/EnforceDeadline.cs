using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Does for a queue with a deadline to start what its workers would do, because it may have none. A job that is overdue first fails
/// for good, so that it cannot start while its letter is stored, and is dead in a later entry.
/// <code>
/// text group, i64 waited ms or -1, u8 has scan, the scan with its details and delays,
/// i32 count; per overdue job: its position; i32 count; per dead job: its position, and optionally that of its letter
/// </code>
/// </summary>
internal sealed record EnforceDeadline(string Group) : GroupCommand(Group)
{
    public const int JobsMax = 256;

    /// <summary>For a tick of the queue's wait clock, the time that counts since the last tick; otherwise null.</summary>
    public long? WaitedMs { get; init; }

    public JobScan? Scan { get; init; }

    /// <summary>Jobs whose messages are older than the deadline. The state machine checks everything else.</summary>
    public IReadOnlyList<JobId> Overdue { get; init; } = [];

    /// <summary>Jobs that an earlier entry had as <see cref="Overdue"/>. A letter is null if it was rejected.</summary>
    public IReadOnlyList<(JobId Job, JobId? Letter)> Dead { get; init; } = [];

    public override bool IsValid => base.IsValid && WaitedMs is null or (>= 0 and <= StoredPolicy.StartWithinMsMax)
        && Scan?.IsValid != false && Math.Max(Overdue.Count, Dead.Count) <= JobsMax;

    public override CommandInfo Info =>
        new(BrokerCommandType.EnforceDeadline, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    public static EnforceDeadline Read(ref FieldReader reader)
    {
        (string group, long waitedMs) = (reader.ReadText(), reader.ReadInt64());
        JobScan? scan = reader.ReadFlag() ? JobScan.Read(ref reader).ReadDetails(ref reader).ReadDelays(ref reader) : null;
        var overdue = new JobId[reader.ReadCount(JobsMax, JobId.Bytes)];
        for (int i = 0; i < overdue.Length; i++)
        {
            overdue[i] = JobId.Read(ref reader);
        }

        var dead = new (JobId, JobId?)[reader.ReadCount(JobsMax, JobId.Bytes)];
        for (int i = 0; i < dead.Length; i++)
        {
            dead[i] = (JobId.Read(ref reader), JobId.ReadOptional(ref reader));
        }

        return new EnforceDeadline(group) { WaitedMs = waitedMs == -1 ? null : waitedMs, Scan = scan, Overdue = overdue, Dead = dead };
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(WaitedMs ?? -1);
        writer.Write((byte)(Scan is null ? 0 : 1));
        Scan?.Write(ref writer);
        Scan?.WriteDetails(ref writer);
        Scan?.WriteDelays(ref writer);
        writer.Write(Overdue.Count);
        foreach (JobId job in Overdue)
        {
            job.Write(ref writer);
        }

        writer.Write(Dead.Count);
        foreach ((JobId job, JobId? letter) in Dead)
        {
            job.Write(ref writer);
            JobId.WriteOptional(ref writer, letter);
        }
    }
}
