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
    /// <summary>The offset after the last job.</summary>
    public long End => Math.Max(Id.Offset + 1, State.Details.End);

    public static JobSpan Decode(TopicPartition partition, byte[] value)
    {
        var reader = new FieldReader(value);
        return new JobSpan(
            new JobId(partition, reader.ReadInt64()),
            new JobState(reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt32())
            {
                Phase = (JobPhase)reader.ReadByte(),
                Attempts = reader.ReadInt32(),
                TimeUs = reader.ReadInt64(),
                Note = JobNote.Decode(reader.ReadRemaining()),
            });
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
        writer.Write((byte)State.Phase);
        writer.Write(State.Attempts);
        writer.Write(State.TimeUs);
        State.Note?.Write(ref writer);
    }
}
