namespace Wiber.Node.Broker.Model;

/// <summary>
/// A message that a schedule has published. The queues know how its job ended.
/// <code>
/// u8 count, count * (text id, i64 timestamp, i32 topic, i32 partition, i64 offset)
/// </code>
/// </summary>
internal readonly record struct RecentRun(string Id, long TimestampUs, JobId Job)
{
    /// <summary>Replicated: it must be the same on every node.</summary>
    public const int CountMax = 10;

    public static RecentRun[] ReadAll(ref FieldReader reader)
    {
        var runs = new RecentRun[reader.ReadByte()];
        foreach (ref RecentRun run in runs.AsSpan())
        {
            run = new RecentRun(reader.ReadText(), reader.ReadInt64(), JobId.Read(ref reader));
        }

        return runs;
    }

    public static void WriteAll(ref FieldWriter writer, RecentRun[] runs)
    {
        writer.Write((byte)runs.Length);
        foreach (RecentRun run in runs)
        {
            writer.Write(run.Id);
            writer.Write(run.TimestampUs);
            run.Job.Write(ref writer);
        }
    }
}
