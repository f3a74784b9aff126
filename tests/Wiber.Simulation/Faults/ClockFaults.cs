using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Faults;

/// <summary>The faults of the <see cref="ClockDrill"/>. Each affects one machine, a majority or all.</summary>
internal sealed class ClockFaults(World world, IReadOnlyList<SimulatedNode> nodes, long[] stepsUs)
{
    /// <summary>The error of a wrong date, which the next fault corrects.</summary>
    private long _wrongUs;

    /// <summary>The kinds from <see cref="Sleep"/> on affect all machines.</summary>
    private enum Kind
    {
        StepForward,
        StepBack,
        Correction,
        Suspension,
        NoStep,
        Sleep,
        Downtime,
        WrongDate,
        RightDate,
    }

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
        Kind kind = _wrongUs > 0 ? Kind.RightDate : (Kind)world.Random.Next((int)Kind.RightDate);
        (string scope, int count) = (kind >= Kind.Sleep ? 2 : world.Random.Next(3)) switch
        {
            0 => ("one", 1),
            1 => ("a majority", Quorum.Size(nodes.Count)),
            _ => ("all", nodes.Count),
        };
        victims = victims[..count];
        long stepUs = kind == Kind.RightDate ? _wrongUs : stepsUs[world.Random.Next(stepsUs.Length)];
        _wrongUs = kind == Kind.WrongDate ? stepUs : 0;
        Action<SimulatedNode> fault = kind switch
        {
            Kind.StepForward or Kind.Downtime or Kind.WrongDate => node => node.Clock.Jump(stepUs),
            Kind.StepBack or Kind.RightDate => node => node.Clock.Jump(-stepUs),
            Kind.Correction => node => node.Clock.Jump(node.Clock.TrueUs - node.Clock.WallUs),
            Kind.NoStep => node => node.Clock.Jump(0),
            _ => node => Suspend(node, count == nodes.Count ? stepUs : 0),
        };
        SuspendedUs = kind is Kind.Suspension or Kind.Sleep
            ? world.Random.Next(1_000_000, count < Quorum.Size(nodes.Count) ? 45_000_000 : 5_000_000)
            : 0;
        bool restarts = kind is Kind.NoStep or Kind.Downtime || (SuspendedUs == 0 && world.Random.Next(3) == 0);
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
