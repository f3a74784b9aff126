using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Storage;

namespace Wiber.Simulation.Checks;

/// <summary>Knows which entries still have an intact copy. It reads the bytes of the disks, and uses none of the node's recovery.</summary>
internal sealed class CopyCensus(IReadOnlyList<SimulatedNode> nodes, SafetyChecker checker)
{
    /// <summary>The intact records of all segments, including those that were set aside.</summary>
    public static IEnumerable<(LogEnd Entry, string Path, int Position, int Bytes)> Scan(SimulatedDisk disk)
    {
        foreach (string path in disk.Paths.Where(path => path.EndsWith(".log", StringComparison.Ordinal)))
        {
            byte[] content = disk.ReadAll(path);
            for (int position = SegmentHeader.Bytes; position < content.Length;)
            {
                int bytes = LogEntry.Read(content.AsMemory(position), out LogEntry? entry);
                if (entry is not null)
                {
                    yield return (new LogEnd(entry.Term, entry.Index), path, position, bytes);
                }

                position += Math.Max(bytes, 8);
            }
        }
    }

    /// <summary>Whether a node has lost a committed entry that no other disk has either.</summary>
    private bool HasLostCommitted => FindLost(nodes.SelectMany(node => node.Record.Forgotten).Where(checker.IsCommitted)).Any();

    /// <summary>The entries whose loss an operator has accepted, which every node may then drop.</summary>
    public HashSet<LogEnd> Accepted { get; } = [];

    /// <summary>Whether an election must respect a node's copies. It waits for voters and joiners, but not for a learner.</summary>
    public static bool CountsForElection(IEnumerable<Membership> inForce, string node, bool isUp) =>
        inForce.Any(members => members.FindName(node) is { } member && (isUp || member.Role != MemberRole.Learner));

    /// <summary>Whether no member has an intact copy of an entry, except for learners that were down at a term's election.</summary>
    public bool IsLost(LogEnd entry, Term term) =>
        FindLost([entry], node => CountsForElection(checker.MembershipsInForce, node.Name, checker.WasUpAtElection(node.Name, term))).Any();

    /// <summary>Checks that a start or a repair has left a copy of each committed entry that the node had.</summary>
    public void CheckKept(SimulatedNode node, IEnumerable<LogEnd> before)
    {
        // A former member's copies are not counted as the cluster's, but it has not given them up either.
        IEnumerable<LogEnd> dropped = before.Where(checker.IsCommitted).Except(Accepted).Except(node.IntactEntries);
        foreach (LogEnd lost in checker.IsForked ? [] : FindLost(dropped))
        {
            throw new SimulationException($"{node.Name} gave up the last copy of committed entry {lost.Index}");
        }
    }

    /// <summary>
    /// Whether reverts have left no trace that a node's entry was committed: only a minority still has a record of it, intact or not,
    /// and no majority lacks an entry that this node has applied.
    /// </summary>
    public bool IsHiddenByRevert(SimulatedNode node, LogEnd entry) =>
        nodes.Any(other => other != node && other.Record.Reverted.Contains(entry))
        && checker.MembershipsInForce.Any(members =>
            2 * members.Voters.Count(id => NodeOf(id).Record.Holds(entry.Index, entry.Term)) <= members.Voters.Count)
        && !IsLackedByMajority(node.StoredIndex);

    /// <summary>
    /// Whether the cluster must wait for an operator: a committed entry has no intact copy, or a majority may have lost an entry, and
    /// not just by torn writes.
    /// </summary>
    public bool JustifiesWait()
    {
        HashSet<LogEnd> lost = [.. FindLost(nodes.SelectMany(node => node.Record.Links.Select(LogEnd.Of)))];
        bool HasLostData(NodeId id) => NodeOf(id) is var node
            && (node.Id != id || node.HasLostVote || node.Record.Links.Any(link => lost.Contains(LogEnd.Of(link))));

        bool isRevertProven = lost.Count > 0 && IsLackedByMajority(nodes.Max(node => node.StoredIndex));
        return HasLostCommitted || lost.Any(checker.IsCommitted) || isRevertProven || checker.MembershipsInForce.Any(members =>
            members.Voters.Any(HasLostData)
            && 2 * members.Voters.Count(id => HasLostData(id) || NodeOf(id).HasUncertainEnd) > members.Voters.Count);
    }

    private bool IsLackedByMajority(LogIndex index) =>
        checker.MembershipsInForce.All(members => 2 * members.Voters.Count(id => NodeOf(id).Record.LastIndex < index) > members.Voters.Count);

    private SimulatedNode NodeOf(NodeId id) => nodes[NodeProfile.NumberOf(id.Value)];

    private IEnumerable<LogEnd> FindLost(IEnumerable<LogEnd> entries) =>
        FindLost(entries, node => checker.MembershipsInForce.Any(each => each.FindName(node.Name) is not null));

    /// <summary>An entry that a member has removed from its log lives on in that member's state and archive.</summary>
    private IEnumerable<LogEnd> FindLost(IEnumerable<LogEnd> entries, Func<SimulatedNode, bool> counts)
    {
        SimulatedNode[] members = [.. nodes.Where(counts)];
        LogIndex removed = members.Select(node => node.Record.Previous.Index).DefaultIfEmpty().Max();
        return entries.Where(entry => entry.Index > removed).Except(members.SelectMany(node => node.IntactEntries));
    }
}
