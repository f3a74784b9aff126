namespace Wiber.Node.Broker.Model;

/// <summary>
/// Bounds the memory of a queue and the work of one entry. None limits the number of jobs. All are replicated: only tests, which
/// give every node the same values, change them.
/// </summary>
internal sealed record JobBounds
{
    public static JobBounds Default { get; } = new();

    /// <summary>The jobs in memory at which a queue scans no further. All of them can run.</summary>
    public int WorkingSet { get; init; } = QueueLimits.JobsPerQueue;

    /// <summary>The rows that an entry changes without naming them. A later entry continues with the others.</summary>
    public int RowsPerEntry { get; init; } = 1_000;

    /// <summary>The outcomes that a queue keeps in each topic after retention has removed their messages.</summary>
    public int OutcomesKept { get; init; } = 3 * QueueLimits.RecordsPerOutcome;
}
