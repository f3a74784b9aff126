using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Members;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// The requests of bootstrap, rejoin and retirement.
internal sealed partial class SimulatedNode
{
    private Founder? _founder;
    private SimulatedLane? _founderTimer;
    private NodeAddresses? _addresses;
    private bool _isFenced;

    // As in the daemon, the status is up to a tick older than the network's members.
    private ReplicaStatus? _tickStatus;
    private Membership _networkMembers = Membership.Unknown;

    public PeerCalls Calls { private get; set; } = null!;

    public bool IsRetired => _services!.Retirement.IsRetired;

    /// <summary>Whether the node has been a member, and knows the address of one of these nodes.</summary>
    public bool CanLearnRemovalFrom(IEnumerable<SimulatedNode> members) => !Membership.IsUnknown
        && members.Any(member => Membership.FindName(member.Name) is not null || Config!.FindNode(member.Name) is not null);

    private void StartFounder()
    {
        (_addresses, _tickStatus, _isFenced) = (new NodeAddresses(Config!), ReadStatus(), false);
        var parts = new FounderParts(Config!, Id, _addresses, _services!.Retirement)
        {
            Status = () => _tickStatus,
            TryBring = Offer,
            Connect = members => _networkMembers = members,
            IsConnected = peer => IsConnected(peer) && !(_world.Mutant == Mutant.RetirementNeverEnds && IsRetired),
            TakeFenced = TakeFenced,
            Identify = (address, onEnd) => Calls.Ask(
                this, ClusterFile.NumberOf(address), peer => peer.DescribeIdentity(), ExpectResponse(onEnd, null)),
            Join = (leader, _, onEnd) => Join(ClusterFile.NumberOf(leader), ExpectResponse(onEnd, new JoinResult(Failure: "failed"))),
        };
        _founder = _services.CreateFounder(parts, isDataMissing: () => false);
        _founderTimer = StartLane(_founder);
    }

    private PeerIdentity DescribeIdentity()
    {
        PeerIdentity identity = IdentityEndpoint.Describe(Config!, Id, _addresses!, _tickStatus!, _networkMembers, LogIndex.Zero);
        return _world.Mutant == Mutant.RemovalNotReported ? identity with { IsMembershipCommitted = false } : identity;
    }

    private bool Rejects(MembershipClaim? claim) =>
        claim is not null && _world.Mutant != Mutant.RemovalNotReported && PeerFence.Rejects(claim, _tickStatus!, _networkMembers);

    /// <summary>The simulated network has no streams, so each round presents the claim as a reconnect would.</summary>
    private bool TakeFenced()
    {
        MembershipClaim? claim = _founder!.Claim;
        foreach (NodeId id in _networkMembers.Members.Select(member => member.Id).Where(id => id != Id))
        {
            Calls.Ask(this, NodeProfile.NumberOf(id.Value), peer => peer.Id == id && peer.Rejects(claim), isGone => _isFenced |= isGone);
        }

        (bool wasFenced, _isFenced) = (_isFenced, false);
        return wasFenced;
    }

    /// <summary>Ends a request once: with its response, with a connection error, or occasionally with a timeout.</summary>
    private Action<T> ExpectResponse<T>(Action<T> onEnd, T failure)
    {
        int life = Life;
        bool hasEnded = false;
        After(_world.Chance(20) ? 5_000_000 : _world.Random.Next(40_000, 400_000), () => End(failure));
        return End;

        void End(T result)
        {
            if (!hasEnded && life == Life)
            {
                hasEnded = true;
                onEnd(result);
                _founderTimer!.Wake();
            }
        }
    }

    /// <summary>Models the leader's endpoint, which verifies the applicant's identity before it replaces the disk.</summary>
    private void Join(int number, Action<JoinResult> onEnd)
    {
        _world.Tally.Add("joins asked for");
        (NodeId id, MembershipClaim? claim) = (Id, _founder!.Claim);
        Calls.Reach(Number, number, leader =>
        {
            if (leader.Rejects(claim))
            {
                Respond(isNameTaken: true);
            }
            else if (leader.Core.Role == Role.Leader && leader.Membership.FindName(Name) is { } member && member.Id != id)
            {
                Calls.Ask(leader, Number, node => node.DescribeIdentity(), applicant => Admit(leader, applicant));
            }
        });

        void Admit(SimulatedNode leader, PeerIdentity applicant)
        {
            bool isNameTaken = MembershipClaim.ShowsAdmission(applicant);
            if (applicant.Disk != DiskText.Of(id.Disk) || (isNameTaken && leader._networkMembers.Find(id) is not null))
            {
                return;
            }

            if (!isNameTaken)
            {
                _world.Trace.Line(leader.Name, $"readmits {id} with disk {id.Disk:x}");
                leader.Offer(new ReplicaEvent.MembershipChangeRequested(new PendingMembershipChange(new MembershipChange.ReplaceDisk(id))));
            }

            Respond(isNameTaken);
        }

        void Respond(bool isNameTaken) => Calls.Reach(number, Number, _ => onEnd(new JoinResult(isNameTaken)));
    }
}
