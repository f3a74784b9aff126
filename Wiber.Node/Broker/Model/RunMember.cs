namespace Wiber.Node.Broker.Model;

/// <summary>A job of a run. It outlasts the job's message, its row and its queue.</summary>
/// <param name="Root">See <see cref="StoredRun.Root"/>.</param>
/// <param name="Run">The innermost run that contains it.</param>
/// <param name="Queue">Its queue.</param>
/// <param name="Owner">The number of that queue's rows in the topic, which a recreated queue does not share.</param>
/// <param name="Job">Its position.</param>
internal sealed record RunMember(long Root, long Run, string Queue, long Owner, JobId Job)
{
    public RunOutcome Outcome { get; init; } = RunOutcome.Unfinished;

    /// <summary>Whether <see cref="Run"/> begins with it.</summary>
    public bool IsFirst { get; init; }

    /// <summary>Whether it waits for the run in which it was started.</summary>
    public bool IsHeld { get; init; }

    /// <summary>The counts of that run when its last wait ended, or null.</summary>
    public RunCounts? Awaited { get; init; }

    /// <summary>The <see cref="StoredRun.Generation"/> of that run at the same moment.</summary>
    public long AwaitedGeneration { get; init; }

    /// <summary>Whether it has been dead, and was then retried or cancelled.</summary>
    public bool WasDead { get; init; }

    /// <summary>Whether it was started after a run.</summary>
    public bool IsFollowUp => IsHeld || Awaited is not null;

    public static RunMember Decode(byte[] value)
    {
        var reader = new FieldReader(value);
        return new RunMember(
            reader.ReadInt64(), reader.ReadInt64(), reader.ReadText(), reader.ReadInt64(), JobId.Read(ref reader))
        {
            Outcome = (RunOutcome)reader.ReadByte(),
            IsFirst = reader.ReadFlag(),
            IsHeld = reader.ReadFlag(),
            Awaited = reader.RemainingBytes < RunCounts.Bytes ? null : RunCounts.Read(ref reader),
            AwaitedGeneration = reader.IsWhole ? 0 : reader.ReadInt64(),
            WasDead = !reader.IsWhole && reader.ReadFlag(),
        };
    }

    public byte[] Encode() => FieldWriter.Encode((ref writer) =>
    {
        writer.Write(Root);
        writer.Write(Run);
        writer.Write(Queue);
        writer.Write(Owner);
        Job.Write(ref writer);
        writer.Write((byte)Outcome);
        writer.Write((byte)(IsFirst ? 1 : 0));
        writer.Write((byte)(IsHeld ? 1 : 0));
        Awaited?.Write(ref writer);

        // Without these fields, the bytes equal those of older nodes, as the state digest requires.
        if (AwaitedGeneration > 0 || WasDead)
        {
            writer.Write(AwaitedGeneration);
            writer.Write((byte)(WasDead ? 1 : 0));
        }
    });
}

/// <summary>
/// How a job counts in its run, in the order in which a run is listed. The numbers are stored: never change one.
/// </summary>
internal enum RunOutcome : byte
{
    Dead = 0,

    /// <summary>It was cancelled, has expired, or was deleted with its queue.</summary>
    Cancelled = 1,

    Unfinished = 2,
    Done = 3,
}
