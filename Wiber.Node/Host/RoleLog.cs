using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Host;

/// <summary>Writes what happens to a node's role and to its group, one line that can be searched for each change.</summary>
internal sealed class RoleLog(NodeAddresses addresses, NodeId self, PeerContacts contacts, RaftEventRecord record, ILogger logger)
{
    private Role _role = Role.Follower;
    private Term _term = Term.Zero;
    private NodeId? _leader;
    private Membership _members = Membership.Unknown;

    public void Write(RoleChange change)
    {
        if (change.Role != _role || change.Term != _term)
        {
            logger.LogInformation(
                "[{Node}] STATE -> {Role} (term {Term}): {Reason}", self, Name(change.Role), change.Term, change.Reason);
        }

        if (_leader is { } lost && change.Leader != lost)
        {
            IEnumerable<NodeId> peers = lost == self ? _members.Voters.Where(id => id != self) : [lost];
            logger.LogInformation("[{Node}] CONTACT: {Contacts}", self, string.Join("; ", peers.Select(contacts.Describe)));
        }

        if (change.Leader is { } leader && (change.Leader != _leader || change.Term != _term))
        {
            string place = _members.Find(leader) is { } member ? $" | at {addresses.ClientUri(member).Authority}" : "";
            logger.LogInformation("[{Node}] LEADER -> {Leader} (term {Term}){Place}", self, leader, change.Term, place);
        }

        (_role, _term, _leader) = (change.Role, change.Term, change.Leader);
    }

    /// <summary>Records an event, and logs it unless it is a repeat or a role change, which has its STATE line.</summary>
    public void Write(RaftEvent happened)
    {
        (string? subject, string separator) = happened.Kind switch
        {
            RaftEventKinds.PreVote or RaftEventKinds.Vote => ("VOTE", " | "),
            RaftEventKinds.Refusal => ("VOTE", ": "),
            RaftEventKinds.Discard => ("DISCARD", " | "),
            RaftEventKinds.CatchUp or RaftEventKinds.Snapshot or RaftEventKinds.CaughtUp => ("CATCH-UP", " | "),
            _ => (null, ""),
        };
        if (record.Add(happened) && subject is not null)
        {
            logger.LogInformation("[{Node}] {Subject}: {Event}", self, subject, happened.Text + separator + happened.Reason);
        }
    }

    public void WriteMembers(Membership members)
    {
        bool isNews = !members.Members.SequenceEqual(_members.Members);
        bool wasMember = _members.Find(self) is not null;
        WriteDemotions(members);
        _members = members;
        if (!isNews)
        {
            return;
        }

        logger.LogInformation("[{Node}] MEMBERS -> {Members}", self, string.Join(", ", members.Members.Select(Name)));
        if (wasMember && members.Find(self) is null)
        {
            logger.LogWarning("[{Node}] REMOVED: this node was removed from the cluster", self);
        }
    }

    public void WriteHandover(NodeId target, string reason) =>
        logger.LogWarning("[{Node}] HANDOVER -> {Target}: {Reason}", self, target, reason);

    public void WriteDiskFull(bool isFull)
    {
        if (isFull)
        {
            logger.LogError("[{Node}] DISK FULL: this node cannot write until disk space is freed", self);
        }
        else
        {
            logger.LogInformation("[{Node}] DISK has room again", self);
        }
    }

    /// <summary>Only on the leader: a follower also sees a voter become a joiner when it truncates a promotion.</summary>
    private void WriteDemotions(Membership next)
    {
        foreach (NodeId id in _members.Voters.Where(id => _role == Role.Leader && next.Find(id) is { Role: MemberRole.Joiner }))
        {
            logger.LogWarning(
                "[{Node}] REVERTED: {Peer} lacks entries that it has acknowledged, so its data folder is an older copy or its disk "
                + "lost writes; it is not a voter until it has caught up",
                self,
                id);
        }
    }

    private static string Name(Member member) => member.Role == MemberRole.Voter
        ? member.Id.Value
        : $"{member.Id} ({RoleText.Of(member.Role)})";

    private static string Name(Role role) => role switch
    {
        Role.PreCandidate => "PRE-CANDIDATE",
        _ => role.ToString().ToUpperInvariant(),
    };
}
