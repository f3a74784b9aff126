using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Cancels jobs, retries them, or notes that they were sent back. A job in another state is left as it is, so the command
/// is idempotent.
/// <code>
/// text group
/// i32 count; per cancelled job: i32 topic, i32 partition, i64 offset
/// i32 count; per retried job: the same
/// i32 count; per job that was sent back: the same, i64 offset of the copy
/// only if it is not empty: text by
/// </code>
/// </summary>
internal sealed record SteerJobs(string Group) : GroupCommand(Group)
{
    public IReadOnlyList<JobId> Cancelled { get; init; } = [];

    public IReadOnlyList<JobId> Retried { get; init; } = [];

    public IReadOnlyList<SentBackJob> SentBack { get; init; } = [];

    /// <inheritdoc cref="JobNote.ChangedBy"/>
    public string By { get; init; } = "";

    public int JobCount => Cancelled.Count + Retried.Count + SentBack.Count;

    public override bool IsValid => base.IsValid && JobCount <= QueueLimits.ResultsPerCommand && SentBack.All(job => job.IsValid)
        && FieldWriter.IsText(By, GroupLimits.ClientBytesMax);

    public override CommandInfo Info =>
        new(BrokerCommandType.SteerJobs, ClusterFeature.Baseline, ClientAction.Consume, RunsOnFullDisk: false);

    public static SteerJobs Read(ref FieldReader reader) => new(reader.ReadText())
    {
        Cancelled = ReadIds(ref reader),
        Retried = ReadIds(ref reader),
        SentBack = SentBackJob.ReadAll(ref reader),
        By = reader.RemainingBytes > sizeof(ushort) ? reader.ReadText() : "",
    };

    private protected override void WriteRest(ref FieldWriter writer)
    {
        WriteIds(ref writer, Cancelled);
        WriteIds(ref writer, Retried);
        SentBackJob.WriteAll(ref writer, SentBack);
        if (By.Length > 0)
        {
            writer.Write(By);
        }
    }

    private static JobId[] ReadIds(ref FieldReader reader)
    {
        var ids = new JobId[reader.ReadCount(QueueLimits.ResultsPerCommand, JobId.Bytes)];
        for (int i = 0; i < ids.Length; i++)
        {
            ids[i] = JobId.Read(ref reader);
        }

        return ids;
    }

    private static void WriteIds(ref FieldWriter writer, IReadOnlyList<JobId> ids)
    {
        writer.Write(ids.Count);
        foreach (JobId id in ids)
        {
            id.Write(ref writer);
        }
    }
}

/// <summary>A dead job, and the offset in its partition to which its letter was sent back.</summary>
internal readonly record struct SentBackJob(JobId Original, long CopyOffset)
{
    /// <summary>A copy follows its original, so a chain of copies has an end.</summary>
    public bool IsValid => Original.Offset >= 0 && CopyOffset > Original.Offset;

    public static SentBackJob[] ReadAll(ref FieldReader reader)
    {
        var jobs = new SentBackJob[reader.ReadCount(QueueLimits.ResultsPerCommand, JobId.Bytes)];
        for (int i = 0; i < jobs.Length; i++)
        {
            jobs[i] = new SentBackJob(JobId.Read(ref reader), reader.ReadInt64());
        }

        return jobs;
    }

    public static void WriteAll(ref FieldWriter writer, IReadOnlyList<SentBackJob> jobs)
    {
        writer.Write(jobs.Count);
        foreach (SentBackJob job in jobs)
        {
            job.Original.Write(ref writer);
            writer.Write(job.CopyOffset);
        }
    }
}
