namespace Wiber.Node.Broker.Model;

/// <summary>
/// A job, the jobs that name it as their parent, and theirs. The run of a child is nested in that of its parent.
/// </summary>
/// <param name="Root">The number of the outermost run that contains it.</param>
/// <param name="Number">Never reused.</param>
/// <param name="Kind">How it began.</param>
/// <param name="Id">Its name for users.</param>
/// <param name="Queue">The queue of its first job.</param>
/// <param name="First">The position of that job.</param>
internal sealed record StoredRun(long Root, long Number, RunKind Kind, string Id, string Queue, JobId First)
{
    /// <summary>The run that contains it, or 0.</summary>
    public long Parent { get; init; }

    /// <summary>Of all its members, at any depth.</summary>
    public RunCounts Counts { get; init; }

    /// <summary>
    /// The unfinished members that wait for this run, or descend from one that does. The wait ends when no other is left.
    /// </summary>
    public long HeldCount { get; init; }

    /// <summary>Whether its first job waits for <see cref="Parent"/>.</summary>
    public bool IsHeld { get; init; }

    public long StartedUs { get; init; }

    /// <summary>The timestamp at which its last member ended, or 0 while one is unfinished.</summary>
    public long EndedUs { get; init; }

    /// <summary>For a root without unfinished and dead members, when to check whether it can be removed; otherwise 0.</summary>
    public long CheckUs { get; init; }

    /// <summary>Whether a root no longer counts, and its members are being removed.</summary>
    public bool IsRemoved { get; init; }

    /// <summary>For <see cref="RunKind.Prefixed"/>, the number of the schedule's run.</summary>
    public long Principal { get; init; }

    /// <summary>
    /// How often a member that had ended became unfinished again. The counts that a follow-up has received are of one generation.
    /// </summary>
    public long Generation { get; init; }

    /// <summary>The members that have been dead, and are not now.</summary>
    public long FormerlyDead { get; init; }

    /// <summary>The members that have ever been dead.</summary>
    public long Died => Counts.Dead + FormerlyDead;

    /// <summary>Whether only jobs that wait for it are unfinished.</summary>
    public bool CanRelease => HeldCount > 0 && HeldCount == Counts.Unfinished;

    /// <summary>The name of the schedule, unless the kind is <see cref="RunKind.Job"/>.</summary>
    public string Schedule => Id.Split('@')[0];

    public static StoredRun Decode(byte[] value)
    {
        var reader = new FieldReader(value);
        return new StoredRun(
            reader.ReadInt64(), reader.ReadInt64(), (RunKind)reader.ReadByte(), reader.ReadText(), reader.ReadText(),
            JobId.Read(ref reader))
        {
            Parent = reader.ReadInt64(),
            Counts = RunCounts.Read(ref reader),
            HeldCount = reader.ReadInt64(),
            IsHeld = reader.ReadFlag(),
            StartedUs = reader.ReadInt64(),
            EndedUs = reader.ReadInt64(),
            CheckUs = reader.ReadInt64(),
            IsRemoved = reader.ReadFlag(),
            Principal = reader.ReadInt64(),
            Generation = reader.IsWhole ? 0 : reader.ReadInt64(),
            FormerlyDead = reader.IsWhole ? 0 : reader.ReadInt64(),
        };
    }

    public byte[] Encode() => FieldWriter.Encode((ref writer) =>
    {
        writer.Write(Root);
        writer.Write(Number);
        writer.Write((byte)Kind);
        writer.Write(Id);
        writer.Write(Queue);
        First.Write(ref writer);
        writer.Write(Parent);
        Counts.Write(ref writer);
        writer.Write(HeldCount);
        writer.Write((byte)(IsHeld ? 1 : 0));
        writer.Write(StartedUs);
        writer.Write(EndedUs);
        writer.Write(CheckUs);
        writer.Write((byte)(IsRemoved ? 1 : 0));
        writer.Write(Principal);

        // Without these fields, the bytes equal those of older nodes, as the state digest requires.
        if (Generation > 0 || FormerlyDead > 0)
        {
            writer.Write(Generation);
            writer.Write(FormerlyDead);
        }
    });
}

/// <summary>How a run began. The numbers are stored: never change one.</summary>
internal enum RunKind : byte
{
    /// <summary>A job became a parent.</summary>
    Job = 0,

    /// <summary>A schedule published its first job.</summary>
    Scheduled = 1,

    /// <summary>
    /// The jobs of one queue whose ids start with that of a schedule's run. Any producer can choose such an id, so they are
    /// counted separately, and nothing waits for them.
    /// </summary>
    Prefixed = 2,
}

/// <summary>The members of a run by outcome.</summary>
internal readonly record struct RunCounts(long Unfinished, long Done, long Dead, long Cancelled)
{
    public const int Bytes = 4 * sizeof(long);

    public long Total => Unfinished + Done + Dead + Cancelled;

    public static RunCounts Read(ref FieldReader reader) =>
        new(reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64());

    public RunCounts Add(RunOutcome outcome, int count) => outcome switch
    {
        RunOutcome.Unfinished => this with { Unfinished = Unfinished + count },
        RunOutcome.Done => this with { Done = Done + count },
        RunOutcome.Dead => this with { Dead = Dead + count },
        _ => this with { Cancelled = Cancelled + count },
    };

    public void Write(ref FieldWriter writer)
    {
        writer.Write(Unfinished);
        writer.Write(Done);
        writer.Write(Dead);
        writer.Write(Cancelled);
    }
}
