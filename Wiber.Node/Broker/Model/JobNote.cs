namespace Wiber.Node.Broker.Model;

/// <summary>The part of a job's state that most jobs never need. Requires <see cref="ClusterFeature.JobControl"/>.</summary>
internal sealed record JobNote
{
    public const string CrashError = "the consumer stopped while it was processing this message";

    private const string WorkerLostError = "the worker was killed, crashed or lost its connection while it held this job";
    private const string Omission = " [...] ";

    public static JobNote None { get; } = new();

    /// <summary>The number of workers that crashed while they held the job, since its handler last reported a result.</summary>
    public int Crashes { get; init; }

    /// <summary>The member that last failed or crashed with the job, or empty.</summary>
    public string Worker { get; init; } = "";

    /// <summary>The reason for the last failure, or empty.</summary>
    public string Error { get; init; } = "";

    /// <summary>The reason why its dead letter was rejected, or empty.</summary>
    public string LetterError { get; init; } = "";

    /// <summary>For an outcome that keeps no message, the offset after the last one that it covers; otherwise 0.</summary>
    public long End { get; init; }

    /// <summary>The letter of a dead job, or the copy of a job that was sent back.</summary>
    public JobId? Link { get; init; }

    /// <summary>The display name of <see cref="Worker"/>, or empty. Requires <see cref="ClusterFeature.FailureDetails"/>.</summary>
    public string Client { get; init; } = "";

    /// <summary>The timestamp of the last failure or crash, or 0. Requires <see cref="ClusterFeature.FailureDetails"/>.</summary>
    public long FailedUs { get; init; }

    /// <summary>Whether the job was retried by hand, so that it runs even if it has no attempts left.</summary>
    public bool MustRun { get; init; }

    /// <summary>
    /// Whether the job has failed for good, so that a lease only stores its letter. Requires
    /// <see cref="ClusterFeature.JobRows"/>.
    /// </summary>
    public bool IsFinal { get; init; }

    /// <summary>Who last cancelled or retried the job by hand, or empty. Requires <see cref="ClusterFeature.JobRows"/>.</summary>
    public string ChangedBy { get; init; } = "";

    /// <summary>The timestamp of that change, or 0.</summary>
    public long ChangedUs { get; init; }

    /// <summary>
    /// The record of the last attempt, which retention keeps for this job. Requires <see cref="ClusterFeature.JobRows"/>.
    /// </summary>
    public JobId? Record { get; init; }

    /// <summary>The error for users, or empty. It includes a crash that did not count as an attempt.</summary>
    public string LastError => StoredError.Replace(JobFailure.DetailSeparator, "\n", StringComparison.Ordinal);

    /// <summary><see cref="LastError"/> with the separator that ends its reason.</summary>
    public string StoredError => LetterError.Length == 0 && Crashes == 0 ? Error : string.Join(
        '\n', ((string[])[LetterError, Crashes > 0 && Error != CrashError ? WorkerLostError : "", Error]).Where(
            part => part.Length > 0));

    public int ErrorChars => Error.Length + LetterError.Length;

    public static bool IsError(string text) => text.Length <= QueueLimits.ErrorChars && FieldWriter.IsText(text, int.MaxValue);

    /// <summary>Keeps the start, which names the script, and the end, which has the last output.</summary>
    public static string Shorten(string error, int charsMax = QueueLimits.ErrorChars)
    {
        if (error.Length > charsMax)
        {
            int half = (charsMax - Omission.Length) / 2;
            int head = char.IsLowSurrogate(error[half]) ? half - 1 : half;
            int tail = char.IsLowSurrogate(error[^half]) ? half - 1 : half;
            error = string.Concat(error.AsSpan(0, head), Omission, error.AsSpan(error.Length - tail));
        }

        // SQLite ends a text at a zero.
        return error.Replace('\0', ' ');
    }

    /// <summary>Reads the result of <see cref="Encode"/>; null for no bytes.</summary>
    public static JobNote? Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return null;
        }

        var reader = new FieldReader(bytes);
        var note = new JobNote
        {
            Crashes = reader.ReadInt32(),
            Worker = reader.ReadText(),
            Error = reader.ReadText(),
            LetterError = reader.ReadText(),
            End = reader.ReadInt64(),
            Link = JobId.ReadOptional(ref reader),
        };
        if (!reader.IsWhole)
        {
            note = note with { Client = reader.ReadText(), FailedUs = reader.ReadInt64(), MustRun = reader.ReadFlag() };
        }

        if (!reader.IsWhole)
        {
            note = note with
            {
                IsFinal = reader.ReadFlag(),
                ChangedBy = reader.ReadText(),
                ChangedUs = reader.ReadInt64(),
                Record = JobId.ReadOptional(ref reader),
            };
        }

        Invariant.Require(reader.IsWhole);
        return note;
    }

    public byte[] Encode() => FieldWriter.Encode(Write);

    /// <summary>A note with only the last change by hand, which outlasts the attempts.</summary>
    public JobNote KeepChange() => ChangedUs == 0 ? None : new JobNote { ChangedBy = ChangedBy, ChangedUs = ChangedUs };

    public void Write(ref FieldWriter writer)
    {
        writer.Write(Crashes);
        writer.Write(Worker);
        writer.Write(Error);
        writer.Write(LetterError);
        writer.Write(End);
        JobId.WriteOptional(ref writer, Link);

        // Without these fields, the bytes equal those of older nodes, as the state digest requires.
        bool hasRowFields = IsFinal || ChangedUs != 0 || Record is not null;
        if (Client.Length > 0 || FailedUs != 0 || MustRun || hasRowFields)
        {
            writer.Write(Client);
            writer.Write(FailedUs);
            writer.Write((byte)(MustRun ? 1 : 0));
        }

        if (hasRowFields)
        {
            writer.Write((byte)(IsFinal ? 1 : 0));
            writer.Write(ChangedBy);
            writer.Write(ChangedUs);
            JobId.WriteOptional(ref writer, Record);
        }
    }
}
