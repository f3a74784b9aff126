using Wiber.Node.Raft;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Members;

namespace Wiber.Simulation.Faults;

/// <summary>Reverts stopped nodes to an older copy of their data folder.</summary>
internal sealed class Reverter(World world, LossBudget budget)
{
    /// <summary>Longer than a rejection can be in flight, including a pause of its receiver.</summary>
    private const int DemotionUsMax = 8_000_000;

    private readonly List<(SimulatedNode Node, LogIndex Lost, long LackedUs)> _reverted = [];

    public void RevertByChance(SimulatedNode node)
    {
        if (node is { HasCopy: true, IsWhole: true } && world.Chance(300) && budget.MayRevert(node))
        {
            world.Tally.Add("folders reverted");
            _reverted.Add((node, node.Record.LastIndex, world.Events.NowUs));
            node.Revert();
        }
    }

    /// <summary>Returns the nodes that have recovered to the <see cref="LossBudget"/>.</summary>
    public void Step()
    {
        for (int i = _reverted.Count - 1; i >= 0; i--)
        {
            (SimulatedNode node, LogIndex lost, long lackedUs) = _reverted[i];
            if (node.Record.LastIndex < lost || node.Record.AwaitsState)
            {
                _reverted[i] = (node, lost, world.Events.NowUs);
            }
            else if (world.Events.NowUs - lackedUs > DemotionUsMax)
            {
                node.IsReverted = false;
                _reverted.RemoveAt(i);
            }
        }
    }
}
