using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Members;

/// <summary>
/// How much may be lost for good. Whatever is lost, no rule of Raft breaks, for a wiped disk is another member; but a cluster
/// that
/// lost too much stands still for ever, and rightly so. So something may be lost only while this holds afterwards, for every
/// membership that is in force or may come to be:
/// <para>
/// of its voters and of its joiners that are lost, which it may still promote, a majority are voters that are whole.
/// </para>
/// <para>
/// Whole is a member whose machine has the disk that the membership names, with no bit flipped on it, and whose broker has its
/// state; only whole machines are added. Before the founding is committed nothing may be lost: the first node of cluster.toml
/// would found anew.
/// </para>
/// </summary>
internal sealed class LossBudget(IReadOnlyList<SimulatedNode> nodes, SafetyChecker checker, bool hasDisasters)
{
    /// <summary>The member that an operator has asked to remove, as long as it is not known what came of it.</summary>
    public string? BeingRemoved { get; set; }

    /// <summary>The machine that an operator has asked to add, as long as it is not known what came of it.</summary>
    public string? BeingAdded { get; set; }

    /// <summary>Whether a machine may lose its disk, or what is on it.</summary>
    public bool MayLose(SimulatedNode victim) => MayLose(node => node == victim || node.IsReverted, victim);

    private bool MayLose(Func<SimulatedNode, bool> isLost, SimulatedNode victim)
    {
        Membership[] inForce = [.. checker.MembershipsInForce];
        return inForce.Length > 0
            && victim.Name != BeingAdded
            && inForce.All(membership => Survives(membership, isLost))
            && (BeingRemoved is not { } name || inForce.All(membership => Survives(Without(membership, name), isLost)));
    }

    /// <summary>
    /// Whether a machine may be reverted to an older copy, however many others are reverted too. A demoted voter counts like a lost
    /// one, so it must not add to the disks that are lost for good. Without disasters, a majority must know all that it forgets.
    /// </summary>
    public bool MayRevert(SimulatedNode victim) =>
        MayLose(node => node == victim || (!hasDisasters && IsBehind(node.Record, victim.Record)), victim);

    /// <summary>Whether a bit may flip in a machine's log. Without disasters, each committed entry must keep a copy that elections respect.</summary>
    public bool MayCorruptLog(SimulatedNode victim)
    {
        if (hasDisasters)
        {
            return true;
        }

        SimulatedNode[] others =
            [.. nodes.Where(node => node != victim && CopyCensus.CountsForElection(checker.MembershipsInForce, node.Name, isUp: false))];
        LogIndex archived = others.Select(node => node.Record.Previous.Index).DefaultIfEmpty().Max();
        return !victim.IntactEntries.Where(entry => entry.Index > archived && checker.IsCommitted(entry))
            .Except(others.SelectMany(node => node.IntactEntries)).Any();
    }

    /// <summary>Whether a member may be removed.</summary>
    public bool MayRemove(string name)
    {
        Membership[] inForce = [.. checker.MembershipsInForce];
        return inForce.Length > 0 && inForce.All(membership => Survives(Without(membership, name), node => node.IsReverted));
    }

    private static bool IsBehind(DurableRecord record, DurableRecord other) =>
        new LogEnd(record.LastTerm, record.LastIndex) < new LogEnd(other.LastTerm, other.LastIndex) || record.HardState.Term < other.HardState.Term;

    private static Membership Without(Membership membership, string name) =>
        membership.FindName(name) is { } member ? membership.Without(member.Id) : membership;

    private bool Survives(Membership membership, Func<SimulatedNode, bool> isLost)
    {
        int whole = membership.Voters.Count(voter => IsWhole(voter, isLost));
        int lostJoiners = membership.Members.Count(member => member.Role == MemberRole.Joiner && !IsWhole(member.Id, isLost));
        int voters = membership.Voters.Count + lostJoiners;
        return voters > 0 && whole >= Quorum.Size(voters);
    }

    private bool IsWhole(NodeId id, Func<SimulatedNode, bool> isLost)
    {
        SimulatedNode machine = nodes[NodeProfile.NumberOf(id.Value)];
        return !isLost(machine) && machine.Id == id && machine.IsWhole;
    }
}
