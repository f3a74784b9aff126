namespace Wiber.Node.Broker.Model;

/// <summary>
/// A job without a holder, or consecutive jobs with one outcome.
/// <code>
/// i64 first offset, i64 sequence, i64 key, i32 KiB, u8 phase, i32 attempts, i64 time, the note if there is one
/// </code>
/// </summary>
/// <param name="Id">The first job.</param>
/// <param name="State">Their state.</param>
internal readonly record struct JobSpan(JobId Id, JobState State)
{
    /// <summary>The due time under which a held job is stored.</summary>
    public const long HeldUs = long.MaxValue;

    /// <summary>The offset after the last job.</summary>
    public long End => Math.Max(Id.Offset + 1, State.Details.End);

    /// <summary>The state in the row and its indexes, where a held job is a delayed job that is never due.</summary>
    public JobState Stored => State.IsHeld ? State with { Phase = JobPhase.Delayed, TimeUs = HeldUs } : State;

    public static JobSpan Decode(TopicPartition partition, byte[] value)
    {
        var reader = new FieldReader(value);
        var id = new JobId(partition, reader.ReadInt64());
        var state = new JobState(reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt32())
        {
            Phase = (JobPhase)reader.ReadByte(),
            Attempts = reader.ReadInt32(),
            TimeUs = reader.ReadInt64(),
            Note = JobNote.Decode(reader.ReadRemaining()),
        };
        bool isHeld = state is { Phase: JobPhase.Delayed, TimeUs: HeldUs };
        return new JobSpan(id, isHeld ? state with { Phase = JobPhase.Held, TimeUs = 0 } : state);
    }

    /// <summary>The number of its offsets from one up to, but not including, another.</summary>
    public long CountBetween(long from, long to) => Math.Max(0, Math.Min(End, to) - Math.Max(Id.Offset, from));

    public byte[] Encode() => FieldWriter.Encode(Write);

    private void Write(ref FieldWriter writer)
    {
        writer.Write(Id.Offset);
        writer.Write(State.Sequence);
        writer.Write(State.Key);
        writer.Write(State.Kibibytes);
        writer.Write((byte)Stored.Phase);
        writer.Write(State.Attempts);
        writer.Write(Stored.TimeUs);
        State.Note?.Write(ref writer);
    }
}
