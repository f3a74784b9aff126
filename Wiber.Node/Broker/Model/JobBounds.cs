namespace Wiber.Node.Broker.Model;

/// <summary>
/// Bounds the memory of a queue and the work of one entry. None limits the jobs of a queue. All are replicated: only tests, which
/// give every node the same values, change them.
/// </summary>
internal sealed record JobBounds
{
    public static JobBounds Default { get; } = new();

    /// <summary>The jobs in memory at which a queue scans no further. All of them can run.</summary>
    public int WorkingSet { get; init; } = QueueLimits.JobsPerQueue;

    /// <summary>The rows that an entry changes without naming them. A later entry continues with the others.</summary>
    /// <remarks>It also limits the jobs that wait for one run, because one entry ends all their waits.</remarks>
    public int RowsPerEntry { get; init; } = 1_000;

    /// <summary>The rows that an entry only reads, which costs a fraction of changing them.</summary>
    public int RowsReadPerEntry => 16 * RowsPerEntry;

    /// <summary>The outcomes that a queue keeps in each topic after retention has removed their messages.</summary>
    public int OutcomesKept { get; init; } = 3 * QueueLimits.RecordsPerOutcome;

    /// <summary>The jobs of a run, at any depth.</summary>
    public int JobsPerRun { get; init; } = 1_000_000;

    /// <summary>The ancestors of a job. A change of its outcome updates the run of each.</summary>
    public int RunDepth { get; init; } = 32;
}
