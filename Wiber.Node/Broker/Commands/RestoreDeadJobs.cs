using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Gives rows to dead jobs that a queue forgot before cluster version 8. The leader finds them by their letters.
/// <code>
/// text group, i32 topic, the end of the letters, i64 unclear count,
/// i32 count; per job: its position, i64 offset of the letter, i32 attempts, i64 timestamp, text error
/// </code>
/// </summary>
/// <param name="Group">The queue's name.</param>
/// <param name="Topic">The number of the jobs' topic.</param>
/// <param name="Letters">The partition of the letters, and the offset that they are before.</param>
internal sealed record RestoreDeadJobs(string Group, int Topic, JobId Letters) : GroupCommand(Group)
{
    public const int JobsMax = 500;

    public IReadOnlyList<ForgottenJob> Jobs { get; init; } = [];

    /// <summary>Without <see cref="Jobs"/>, the command ends the search: this many letters are left that may be of dead jobs.</summary>
    public long UnclearCount { get; init; }

    public override bool IsValid =>
        base.IsValid && UnclearCount >= 0 && Jobs.Count <= JobsMax
        && Jobs.All(job => job.Id.Partition.Topic == Topic && job.Id.Offset >= 0 && JobNote.IsError(job.Error));

    public override CommandInfo Info =>
        new(BrokerCommandType.RestoreDeadJobs, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: false);

    public static RestoreDeadJobs Read(ref FieldReader reader)
    {
        var command = new RestoreDeadJobs(reader.ReadText(), reader.ReadInt32(), JobId.Read(ref reader))
        {
            UnclearCount = reader.ReadInt64()
        };
        var jobs = new ForgottenJob[reader.ReadCount(JobsMax, JobId.Bytes)];
        for (int i = 0; i < jobs.Length; i++)
        {
            jobs[i] = new ForgottenJob(
                JobId.Read(ref reader), reader.ReadInt64(), reader.ReadInt32(), reader.ReadInt64(), reader.ReadText());
        }

        return command with { Jobs = jobs };
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Topic);
        Letters.Write(ref writer);
        writer.Write(UnclearCount);
        writer.Write(Jobs.Count);
        foreach (ForgottenJob job in Jobs)
        {
            job.Id.Write(ref writer);
            writer.Write(job.LetterOffset);
            writer.Write(job.Attempts);
            writer.Write(job.TimeUs);
            writer.Write(job.Error);
        }
    }
}

/// <summary>A job as its dead letter describes it.</summary>
internal readonly record struct ForgottenJob(JobId Id, long LetterOffset, int Attempts, long TimeUs, string Error);
