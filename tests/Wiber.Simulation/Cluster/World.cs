using Wiber.Node.Broker;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Clients;
using Wiber.Simulation.Events;
using Wiber.Simulation.Faults;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

/// <summary>What every part of one simulation shares: its time, its chance, its faults and its record.</summary>
internal sealed record World(
    EventQueue Events,
    Random Random,
    Trace Trace,
    FaultPlan Plan,
    LoadPlan Load,
    Tally Tally,
    Mutant Mutant,
    ClientOracle Oracle)
{
    public const int TickUs = 10_000;

    /// <inheritdoc cref="SimulationOptions.OmittedJob"/>
    public string? OmittedJob { get; init; }

    /// <inheritdoc cref="SimulationOptions.ProbesHaveEntries"/>
    public bool ProbesHaveEntries { get; init; }

    /// <summary>Nothing bad happens any more: the cluster has to show that it recovers.</summary>
    public bool IsHealed { get; set; }

    /// <summary>
    /// Whether leaders admit joins as those of release 0.8.0 did. In a seed with a stored queue, they do for its first join, and as long
    /// as a node of that release can be in the cluster.
    /// </summary>
    public bool JoinsCreateQueue =>
        Load.StoredQueueTopics > 0 && (!Oracle.Queue.WasJoined || Load.VersionAt(Events.NowUs) == ClusterVersion.Baseline);

    /// <summary>Whether the nodes may have different state digests.</summary>
    public bool WasStateAltered { get; set; }

    /// <summary>The digest of the whole state at each checked index.</summary>
    public Dictionary<LogIndex, long> Digests { get; } = [];

    /// <summary>Runs the next tick. An event that stands for a slow thread calls it to let time pass.</summary>
    public required Action RunTick { get; init; }

    public void RunTicks(int count)
    {
        for (int i = 0; i < count; i++)
        {
            RunTick();
        }
    }

    /// <summary>An id that no other one is, as long as the seed is the same.</summary>
    public Guid NextGuid()
    {
        Span<byte> bytes = stackalloc byte[16];
        Random.NextBytes(bytes);
        return new Guid(bytes);
    }

    public bool Chance(int perMille) => perMille > 0 && !IsHealed && Random.Next(1000) < perMille;
}
