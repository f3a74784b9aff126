namespace Wiber.Simulation.Runs;

/// <summary>What decides a simulation, wholly.</summary>
/// <param name="Seed">Source of everything that looks like chance.</param>
/// <param name="Ticks">Length of the phase with faults, in ticks of 10 ms.</param>
/// <param name="Nodes">Voting nodes; 0 lets the seed choose 3 or 5.</param>
/// <param name="Mutant">A bug to put in.</param>
public sealed record SimulationOptions(int Seed, int Ticks, int Nodes = 0, Mutant Mutant = Mutant.None)
{
    /// <summary>Whether to run the clock drill instead of the other faults and clients.</summary>
    public bool IsClockDrill
    {
        get => field || Mutant is Mutant.TimestampsStopWhileAhead or Mutant.CalendarIgnoresSteps or Mutant.CalendarFollowsOneClock
            or Mutant.RetentionFollowsSteps or Mutant.TimestampsIgnoreSleep or Mutant.RewindsNotStored;
        init;
    }

    /// <summary>
    /// Whether to add the faults that no cluster can survive, which often end a run early: corruption of the last copy of a
    /// committed entry, and reverts that leave acknowledged entries on a minority. Some mutants need them.
    /// </summary>
    public bool HasDisasters { get => field || Mutant != Mutant.None; init; }

    /// <summary>Whether to run the bootstrap drill instead of the other faults. It ignores <see cref="Ticks"/>.</summary>
    public bool IsBootstrapDrill { get; init; }

    /// <summary>Whether the clients are those that attack the rules about ids and keys. The faults are the usual ones.</summary>
    public bool IsWriteDrill { get => field || Mutant is Mutant.WriteBeforeTermApplied or Mutant.WriteCleanUpSkipped; init; }

    /// <summary>Replaces the other faults with power cuts of all nodes, until this many have torn a write of a returning node.</summary>
    public int PowerCuts { get; init; }

    /// <summary>Whether to run the quota drill instead of a cluster.</summary>
    public bool IsQuotaDrill
    {
        get => field || Mutant is Mutant.AddedPartitionsCountAsOne or Mutant.ReservationsForgotten or Mutant.ProducersShareOneDebt
            or Mutant.MemoryIgnoresOwners;
        init;
    }

    /// <summary>
    /// Whether a new leader sends its first entry without waiting for a response, as Raft allows. Only then can a follower truncate
    /// entries that it is still writing, because its first response in a term waits for all earlier writes.
    /// </summary>
    public bool ProbesHaveEntries { get => field || Mutant is Mutant.CountsReplacedWrites; init; }

    /// <summary>The name of a background job that no node runs, which the run should notice.</summary>
    public string? OmittedJob { get; init; }
}
