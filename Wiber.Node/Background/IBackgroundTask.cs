namespace Wiber.Node.Background;

/// <summary>
/// Background work that has no timer or thread of its own, so that both <see cref="JobRunner"/> and the simulator can run it.
/// </summary>
internal interface IBackgroundTask
{
    /// <summary>The name in logs and metrics.</summary>
    public string Name { get; }

    /// <summary>The time from the start of one round to the start of the next. It is read at startup and after each round.</summary>
    public int IntervalMs => 1_000;

    /// <summary>Whether a part of the work keeps failing although rounds complete. Any thread may read it.</summary>
    public bool KeepsFailing => false;

    /// <summary>Runs one round. Each yielded batch ends a step, and the next step can read the batch's results.</summary>
    /// <param name="nowMs">Monotonic time at the start of the round.</param>
    public IEnumerable<ProposalBatch> Run(long nowMs);
}
