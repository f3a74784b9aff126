using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Faults;

/// <summary>
/// Checks how leadership reacts to a disk fault. It needs a cluster at rest, because other faults can delay a handover indefinitely.
/// </summary>
internal sealed class DiskDrill(World world, List<SimulatedNode> members)
{
    private const int HangTicks = 300;
    private const int SlowTicks = 2_000;
    private const int SlowWriteTicks = 100;

    private readonly SimulatedNode _leader = members.Where(node => node.Core.Role == Role.Leader).MaxBy(node => node.Core.CurrentTerm)!;

    public void Run()
    {
        // With fewer voters, the followers alone are not a majority.
        if (_leader.Core.Membership.Voters.Count < 3)
        {
            return;
        }

        Action[] drills = [HangLeader, SlowLeader, HangAll];
        drills[world.Random.Next(drills.Length)]();
        members.ForEach(node => node.HealDisk());
    }

    private void HangLeader()
    {
        world.Tally.Add("drills: the leader's disk hangs");
        _leader.HangDisk(HangTicks * World.TickUs);
        Check.That(!LeadsAfterWrite(HangTicks), $"{_leader.Name} still leads with a hanging disk");
    }

    private void SlowLeader()
    {
        world.Tally.Add("drills: the leader's disk is slow");
        _leader.WriteDelayUs = SlowWriteTicks * World.TickUs;
        for (int ticks = 0; LeadsAfterWrite(SlowWriteTicks / 4); ticks += SlowWriteTicks / 4)
        {
            Check.That(ticks < SlowTicks, $"{_leader.Name} still leads with a slow disk");
        }
    }

    /// <summary>The followers still complete one write, as they may on a shared disk.</summary>
    private void HangAll()
    {
        world.Tally.Add("drills: all disks hang");
        int offers = _leader.HandoverOffers;
        _leader.HangDisk(2 * HangTicks * World.TickUs);
        LeadsAfterWrite(20);
        members.ForEach(node => node.HangDisk(2 * HangTicks * World.TickUs));
        LeadsAfterWrite(2 * HangTicks);
        Check.That(_leader.HandoverOffers == offers, $"{_leader.Name} hands over although all disks hang");
    }

    private bool LeadsAfterWrite(int ticks)
    {
        _leader.Offer(new Proposed(new PendingProposal(Proposal.Of(EntryKind.NoOp, []), ProposalAcks.None)));
        for (int tick = 0; tick < ticks && _leader.Core.Role == Role.Leader; tick++)
        {
            world.RunTick();
        }

        return _leader.Core.Role == Role.Leader;
    }
}
