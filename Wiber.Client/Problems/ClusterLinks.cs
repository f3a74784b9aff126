using System.Numerics;
using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>
/// Which nodes are in touch with each other, by what both ends say. A node that answers its clients may be cut off from the other
/// nodes all the same; then it stores nothing, and is no help if another one fails.
/// </summary>
internal sealed class ClusterLinks
{
    /// <summary>The most members that a cluster can have.</summary>
    private const int VotersMax = 16;

    private readonly ClusterStatus _status;
    private readonly IReadOnlyList<ClusterMember> _members;

    public ClusterLinks(ClusterStatus status, IReadOnlyList<NodeStatus> answers, IReadOnlyList<ClusterMember> members)
    {
        _status = status;
        _members = members;
        Leader = answers.Where(answer => answer.Role == "leader").MaxBy(answer => answer.Term);
        string[] voters = [.. members.Where(member => member.Role == "voter").Select(member => member.Id)];
        bool HasMajority(NodeStatus node) => answers.Count(other => voters.Contains(other.Node) && AreInTouch(node, other)) > voters.Length / 2;
        Center = Leader is null
            ? answers.MaxBy(answer => answers.Count(other => AreInTouch(answer, other)))
            : answers.Prepend(Leader).FirstOrDefault(HasMajority) ?? Leader;
    }

    /// <summary>The leader with the highest term, or null.</summary>
    public NodeStatus? Leader { get; }

    /// <summary>
    /// The leader, unless only another node has links to a majority; without a leader, the node that is in touch with most others.
    /// Null if no node answers.
    /// </summary>
    public NodeStatus? Center { get; }

    /// <summary>Whether a node and <see cref="Center"/> reach each other; what nobody denies is taken for true.</summary>
    public bool IsInTouch(NodeStatus node) => Center is not null && AreInTouch(Center, node);

    /// <summary>Whether a node reports a working connection to a peer.</summary>
    public static bool IsConnected(NodeStatus node, string peer) => ViewOf(node, peer) is { Connected: true };

    /// <summary>What keeps a node and <see cref="Center"/> apart, and what to do.</summary>
    public ClusterFinding Describe(NodeStatus node, IClusterAdvice advice)
    {
        string center = $"{(Center!.Role == "leader" ? "the leader " : "")}{Center.Node}";
        if (ViewOf(Center, node) is not { Connected: false } view)
        {
            string why = ViewOf(node, Center)?.Problem is { } problem ? $": {problem}" : "";
            return Warn($"the node responds to clients but cannot connect to {center}{why}", advice.ShowLog(node.Node));
        }

        if (view.Problem is not null)
        {
            return Warn(
                $"the node responds to clients, but {center} cannot connect to it: {view.Problem}",
                "Check its host and peer_port in the configuration file, and the network between the two; "
                + advice.ShowLog(Center.Node));
        }

        string? url = _status.Nodes.FirstOrDefault(each => each.Id == node.Node)?.Url;
        return url is not null && view.Url is not null && new Uri(view.Url) != new Uri(url)
            ? Warn($"the node responds at {url}, but {center} expects it at {view.Url}", advice.Restart(Center.Node))
            : Warn($"the node responds to clients, but {center} cannot connect to it", advice.ShowLog(Center.Node));

        ClusterFinding Warn(string message, string action) => ClusterFinding.Warning("Node", node.Node, message, action);
    }

    /// <summary>Warns of each broken link between two of these nodes. A cluster needs such a link only after its leader fails.</summary>
    public IEnumerable<ClusterFinding> FindBrokenLinks(IReadOnlyList<NodeStatus> nodes, IClusterAdvice advice) =>
        from index in Enumerable.Range(0, nodes.Count)
        let node = nodes[index]
        from other in nodes.Skip(index + 1)
        where !AreInTouch(node, other)
        let problem = ViewOf(node, other)?.Problem ?? ViewOf(other, node)?.Problem
        select ClusterFinding.Warning(
            "Node",
            node.Node,
            $"the link to {other.Node} is down{(problem is null ? "" : $": {problem}")}",
            $"Check the network between the two hosts, and their peer_port; {advice.ShowLog(node.Node)}");

    /// <summary>
    /// How many of these voters may fail, whichever they are, so that one of the others still has links to a majority and can lead.
    /// Negative if no voter has such links now.
    /// </summary>
    public int CountTolerableFailures(IEnumerable<NodeStatus> voters, int majority)
    {
        // Sets of voters are bit masks.
        NodeStatus[] nodes = [.. voters.Take(VotersMax)];
        uint[] linked =
        [
            .. nodes.Select(node => (uint)nodes.Select((other, index) => AreInTouch(node, other) ? 1 << index : 0).Sum()),
        ];
        int fewest = nodes.Length;
        for (uint failed = 0; failed < 1u << nodes.Length; failed++)
        {
            if (BitOperations.PopCount(failed) < fewest && !CanElect(~failed))
            {
                fewest = BitOperations.PopCount(failed);
            }
        }

        return fewest - 1;

        bool CanElect(uint alive) =>
            linked.Where((peers, index) => (alive >> index & 1) == 1 && BitOperations.PopCount(peers & alive) >= majority).Any();
    }

    private bool AreInTouch(NodeStatus one, NodeStatus other) => Reaches(one, other) && Reaches(other, one);

    private bool Reaches(NodeStatus node, NodeStatus peer) =>
        node.IsolatedFrom?.Contains(peer.Node) != true && ViewOf(node, peer) is not { Connected: false };

    /// <summary>
    /// A node's report of its link to a peer, or null. A node that replays an old membership may report on a disk that the peer has
    /// replaced since, which shows nothing about the network.
    /// </summary>
    private PeerStatus? ViewOf(NodeStatus node, NodeStatus peer) =>
        DiskOf(peer, node.Members) == DiskOf(peer, _members) ? ViewOf(node, peer.Node) : null;

    private static string? DiskOf(NodeStatus node, IEnumerable<ClusterMember>? members) =>
        members?.FirstOrDefault(member => member.Id == node.Node)?.Disk;

    private static PeerStatus? ViewOf(NodeStatus node, string peer) => Array.Find(node.ReadPeers(), each => each.Id == peer);
}
