using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Recovery;

/// <summary>The result of one round of requests to the other nodes, and the conclusions about committed entries. It is pure.</summary>
/// <param name="Self">This node's own account.</param>
/// <param name="Asked">The other nodes.</param>
/// <param name="Responses">Their accounts, including those of nodes that have lost their disk or belong to another cluster.</param>
internal sealed record Survey(PeerLog Self, IReadOnlyList<Member> Asked, IReadOnlyList<PeerLog> Responses)
{
    /// <summary>The responses that describe a log of this cluster.</summary>
    public IEnumerable<PeerLog> Peers => Responses.Where(each => each.SharesClusterWith(Self));

    /// <summary>A leader that is at least as recent as every leader to which this node has acknowledged entries.</summary>
    public PeerLog? Leader => Peers.Where(each => each.Is(PeerTraits.Leader) && each.Term >= Self.Term).MaxBy(each => each.Term);

    /// <summary>The names of the current members that did not describe their logs.</summary>
    public IEnumerable<string> Missing => ListMissing(Longest.Members.Membership is { IsUnknown: false } members ? members.Members : Asked);

    /// <summary>The memberships that can be in force: the last one that is known to be committed, and all later ones.</summary>
    public IEnumerable<Membership> Memberships
    {
        get
        {
            PeerLog[] logs = [.. Peers.Append(Self).Where(each => !each.Members.Membership.IsUnknown)];
            LogIndex committed =
                logs.Where(each => each.Members.Index <= each.Committed.Index).Select(each => each.Members.Index).DefaultIfEmpty().Max();
            return logs.Where(each => each.Members.Index >= committed).Select(each => each.Members.Membership);
        }
    }

    /// <summary>The highest term of any node, including one that has lost its disk or its membership.</summary>
    public Term Term => Responses.Append(Self).Max(each => each.Term);

    /// <summary>The highest entry that any node knows to be committed.</summary>
    public LogIndex Committed => Peers.Append(Self).Max(each => each.Committed.Index);

    /// <summary>The node that would win an election. A node that recovers does so only if no serving node is as far.</summary>
    public PeerLog Longest =>
        Peers.Append(Self).Where(each => each.Is(PeerTraits.Electable)).MaxBy(each => (each.End, !each.Is(PeerTraits.Recovering))) ?? Self;

    /// <summary>The names of the voters and joiners that did not describe their logs.</summary>
    public IEnumerable<string> ListMissing(IEnumerable<Member> members) =>
        members.Where(member => member.Role != MemberRole.Learner && Find(member.Id.Value) is null).Select(member => member.Id.Value);

    /// <summary>Returns a node whose log reaches every committed entry, or null if none can be shown to.</summary>
    public PeerLog? FindWitness()
    {
        if (Leader is { } leader)
        {
            return leader;
        }

        PeerLog longest = Longest;
        if (Missing.Any() || longest.End.Index < Committed || (longest.Members.Membership.IsUnknown && Self.Synced > longest.End))
        {
            return null;
        }

        // An entry past the longest log was committed only if a majority has lost it. A power cut tears the last write of a
        // majority too, but then no node has a record of a sync. A replaced disk is null here, and may have had anything.
        IReadOnlyList<NodeId> voters = longest.Members.Membership.Voters;
        PeerLog?[] logs = [.. voters.Select(voter => Find(voter.Value) is { } log && log.Id == voter ? log : null)];
        PeerLog?[] doubtful = [.. logs.Where(log => log is null || log.Possible > longest.End)];

        // A majority that lacks a committed entry has been reverted, so it may have lost any later entry too.
        int lacking = logs.Count(log => log?.End.Index < Committed && log.Possible.Index < Committed);
        return Math.Max(doubtful.Length, lacking) <= voters.Count / 2 || doubtful.All(log => log?.Synced <= longest.End) ? longest : null;
    }

    /// <summary>Returns the requested entry if it is known to be committed, or in the witness's log.</summary>
    public LogReset? FindTrustedBase() =>
        Peers.FirstOrDefault(each => each.Base?.Link.Index <= each.Committed.Index)?.Base ?? FindWitness()?.Base;

    private PeerLog? Find(string name) => Responses.Prepend(Self).FirstOrDefault(each => each.Id.Value == name);
}
