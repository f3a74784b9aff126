using Wiber.Node.Raft;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Network;

namespace Wiber.Simulation.Members;

/// <summary>Questions over HTTP from one node to another: they arrive, or not, and so do the answers.</summary>
internal sealed class PeerCalls(World world, SimulatedNetwork network, IReadOnlyList<SimulatedNode> nodes)
{
    private const int TravelUsMax = 20_000;

    /// <summary>Has a node answer a question of another one, both at the time when it reaches them.</summary>
    public void Ask<T>(SimulatedNode from, int to, Func<SimulatedNode, T> answer, Action<T> onAnswer)
    {
        int life = from.Life;
        Reach(from.Number, to, asked =>
        {
            T given = answer(asked);
            if (IsThrough(to, from.Number))
            {
                world.Events.After(Travel(), () => from.Do(life, () => onAnswer(given)));
            }
        });
    }

    /// <summary>Has a node do something, if it can be reached.</summary>
    public void Reach(int from, int to, Action<SimulatedNode> action)
    {
        if (IsThrough(from, to))
        {
            world.Events.After(Travel(), () => nodes[to].After(0, () => DoIfUp(nodes[to], action)));
        }
    }

    /// <summary>The node that a blocking request reaches; null if the request or its response would be lost.</summary>
    public SimulatedNode? Connect(SimulatedNode from, NodeId to) => Find(to) is { IsUp: true } ? Connect(from, to.Value) : null;

    /// <summary>The machine that has this disk, if any.</summary>
    public SimulatedNode? Find(NodeId id) => nodes[NodeProfile.NumberOf(id.Value)] is var node && node.Id == id ? node : null;

    /// <summary>Also reaches a node that recovers, or has another disk.</summary>
    public SimulatedNode? Connect(SimulatedNode from, string name) =>
        nodes[NodeProfile.NumberOf(name)] is { IsRunning: true, IsPaused: false } node
        && IsThrough(from.Number, node.Number)
        && IsThrough(node.Number, from.Number)
            ? node
            : null;

    public bool IsConnected(SimulatedNode from, NodeId to) =>
        nodes[NodeProfile.NumberOf(to.Value)] is { IsUp: true } node && node.Id == to && network.IsOpen(from.Number, node.Number);

    /// <summary>The nodes that keep opening a stream to this machine, for a disk that it does not have.</summary>
    public IEnumerable<SimulatedNode> FindCallers(SimulatedNode to) => nodes.Where(node => node != to && node is { IsUp: true, IsPaused: false }
        && node.Members.FindName(to.Name) is { } member && member.Id != to.Id && network.IsOpen(node.Number, to.Number));

    private static void DoIfUp(SimulatedNode node, Action<SimulatedNode> action)
    {
        if (node.IsUp)
        {
            action(node);
        }
    }

    private bool IsThrough(int from, int to) => network.IsOpen(from, to) && !world.Chance(world.Plan.LossPerMille);

    private int Travel() => world.Random.Next(50, TravelUsMax);
}
