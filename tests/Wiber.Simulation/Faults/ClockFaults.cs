using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Faults;

/// <summary>The faults of the <see cref="ClockDrill"/>. Each affects one machine, a majority or all.</summary>
internal sealed class ClockFaults(World world, IReadOnlyList<SimulatedNode> nodes, long[] stepsUs)
{
    /// <summary>The time for which the latest fault keeps machines suspended.</summary>
    public long SuspendedUs { get; private set; }

    /// <summary>Whether the latest fault restarted all synchronized nodes, which sets cluster time to the wall clocks.</summary>
    public bool HasReset { get; private set; }

    /// <summary>How far the synchronized clocks can be apart, because only some machines were suspended.</summary>
    public long SpreadUs { get; private set; }

    public void Inject(SimulatedNode? leader)
    {
        SimulatedNode[] victims = [.. nodes];
        world.Random.Shuffle(victims);
        (string scope, int count) = world.Random.Next(3) switch
        {
            0 => ("one", 1),
            1 => ("a majority", Quorum.Size(nodes.Count)),
            _ => ("all", nodes.Count),
        };
        victims = victims[..count];
        long stepUs = stepsUs[world.Random.Next(stepsUs.Length)];
        int choice = world.Random.Next(5);
        (string kind, Action<SimulatedNode> fault) = choice switch
        {
            0 => ("step forward", node => node.Clock.Jump(stepUs)),
            1 => ("step back", node => node.Clock.Jump(-stepUs)),
            2 => ("correction", node => node.Clock.Jump(node.Clock.TrueUs - node.Clock.WallUs)),
            4 => ("no step", node => node.Clock.Jump(0)),
            _ => ("suspension", (Action<SimulatedNode>)(node => Suspend(node, count == nodes.Count ? stepUs : 0))),
        };
        SuspendedUs = choice == 3 ? world.Random.Next(1_000_000, count < Quorum.Size(nodes.Count) ? 45_000_000 : 5_000_000) : 0;
        bool restarts = choice == 4 || (SuspendedUs == 0 && world.Random.Next(3) == 0);
        HasReset = restarts && count >= Quorum.Size(nodes.Count) && nodes.Except(victims).All(node => node.Synchronizer.Clock.Setting is null);
        SpreadUs = HasReset ? 0 : SpreadUs + (count == nodes.Count ? 0 : SuspendedUs);

        string name = $"clocks: {kind} of {scope}{(restarts ? ", with a restart" : "")}";
        world.Tally.Add(name);
        world.Trace.Line("", $"{name}: {string.Join(' ', victims.Select(node => node.Name))}, {stepUs} us");
        Array.ForEach(victims, fault);
        if (restarts)
        {
            Array.ForEach(victims, node => node.Kill());
        }
        else if (world.Random.Next(4) == 0)
        {
            leader?.Offer(new ReplicaEvent.TransferRequested(victims[0].Id));
        }
    }

    /// <summary>While all machines sleep, there is nothing to simulate, so the wall clocks skip most of that time.</summary>
    private void Suspend(SimulatedNode node, long skippedUs)
    {
        node.Pause(SuspendedUs);
        node.Clock.Suspend(SuspendedUs);
        node.Clock.Jump(skippedUs);
    }
}
