using System.Diagnostics;
using System.Threading.Channels;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// Changes of members as they are asked for over HTTP. Before a node is taken in the leader asks it who it is: the number of its
/// disk must be its own word, and a node that cannot be reached would only be a burden.
/// </summary>
internal sealed class MemberChanges(
    NodeId self, ClusterConfig clusterConfig, ReplicaLoop loop, Leadership leadership, LogProposer proposer,
    NodeAddresses nodeAddresses, PeerNetwork network, Archiver archiver, RetiredPeers retiredPeers, PeerClient peers,
    CancellationToken stopping)
{
    private static readonly TimeSpan HandOverTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StatusPoll = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// So long a change waits for the one before it, or for a new leader to hear of the others. Whoever removes the leader is sent to a
    /// new one, and should not have to ask twice.
    /// </summary>
    private static readonly TimeSpan TurnTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Takes a node in; for one that is a member already, with the same disk and address, there is nothing to do.
    /// </summary>
    /// <exception cref="ProblemException">Refused, or the outcome is not known.</exception>
    public async Task AddAsync(HttpRequest request, NodeConfig address, bool isLearner, CancellationToken aborted)
    {
        leadership.Require(request);
        NodeEndpoints found = nodeAddresses.At(address.Host, address.Port, address.PeerPort);
        (ulong disk, PeerIdentity identity) = await IdentifyAsync(address.Id, found.Peers, aborted);
        if (MembershipClaim.ShowsAdmission(identity) && identity.SharesNoDiskWith(loop.Status.Membership))
        {
            throw new ProblemException(MemberProblems.WrongNode(
                $"{address.Id} has the data of another cluster of the same name, and clusters cannot be merged; back it up, and "
                + $"move its data folder away before you add it; see {RecoveryGuide.TwoClusters}"));
        }

        var member = new Member(
            new NodeId(address.Id, disk),
            isLearner ? MemberRole.Learner : MemberRole.Joiner,
            address.Host,
            address.Port,
            address.PeerPort);
        await CommitAdditionAsync(request, member, aborted);

        // This node's cluster.toml may still list the name with an earlier address.
        nodeAddresses.NoteFound(address.Id, found);
    }

    /// <summary>
    /// Lets a node go. If it is this one, another node takes over leadership first, and the caller is sent there.
    /// </summary>
    /// <exception cref="ProblemException">Refused, redirected, or the outcome is not known.</exception>
    public async Task RemoveAsync(HttpRequest request, string name, CancellationToken aborted)
    {
        leadership.Require(request);
        Membership members = loop.Status.Membership;
        Member member = members.FindName(name) ?? throw new ProblemException(MemberProblems.Unknown(name));
        if (members.Voters is [var only] && only == member.Id)
        {
            throw new ProblemException(MemberProblems.OnlyVoter(name));
        }

        await new RemainingCopies(self, nodeAddresses, network, archiver, peers).RequireAsync(members, member.Id, aborted);
        if (member.Id == self)
        {
            await HandOverAsync(null, aborted);
            throw new ProblemException(leadership.NotLeader(loop.Status.Leader, request));
        }

        await ChangeAsync(request, new MembershipChange.Remove(name), name, aborted);
    }

    /// <summary>Hands leadership over to a voter, or to the one that is furthest, and returns when it leads.</summary>
    /// <exception cref="ProblemException">Refused, redirected, or not done in time.</exception>
    public async Task MoveLeaderAsync(HttpRequest request, string? name, CancellationToken aborted)
    {
        leadership.Require(request);
        Membership members = loop.Status.Membership;
        Member? target = name is null ? null : members.FindName(name) ?? throw new ProblemException(MemberProblems.Unknown(name));
        if (target is { } found && !members.Voters.Contains(found.Id))
        {
            throw new ProblemException(MemberProblems.NoVoter(found.Id.Value));
        }

        if (target?.Id != self)
        {
            await HandOverAsync(target?.Id, aborted);
        }
    }

    /// <summary>Takes a member in again that came back with another disk.</summary>
    /// <exception cref="ProblemException">Refused, or the outcome is not known.</exception>
    public async Task ReplaceDiskAsync(HttpRequest request, NodeId id, NodeEndpoints? announced, CancellationToken aborted)
    {
        leadership.Require(request);
        Member member = loop.Status.Membership.FindName(id.Value) ?? throw new ProblemException(MemberProblems.Unknown(id.Value));
        if (member.Id == id)
        {
            await WaitUntilCommittedAsync(id.Value, aborted);
            return;
        }

        // The announced address is recorded only after the checks, or a retired host would divert requests from the member.
        IEnumerable<NodeEndpoints> known = nodeAddresses.Of(id.Value, member);
        (NodeEndpoints address, PeerIdentity applicant) =
            await RequireThereAsync(id, announced is null ? known : known.Prepend(announced).DistinctBy(each => each.Peers), aborted);
        if (MembershipClaim.ShowsAdmission(applicant) || await IsRunningAsync(member, aborted))
        {
            // An earlier request of the same node may have succeeded in the meantime.
            if (network.Members.Find(id) is not null)
            {
                throw new ProblemException(MemberProblems.InProgress());
            }

            retiredPeers.Note(id, address, Environment.TickCount64);
            throw new ProblemException(MemberProblems.Replaced(id.Value));
        }

        if (announced is not null)
        {
            nodeAddresses.NoteSaid(id.Value, announced);
        }

        await ChangeAsync(request, new MembershipChange.ReplaceDisk(id), id.Value, aborted);
    }

    private static bool IsShown(ReplicaStatus status, LogIndex change) =>
        status.MembershipIndex > change || (status.MembershipIndex == change && status.IsMembershipCommitted);

    private static bool IsRepetition(Membership members, Member wanted) => members.Find(wanted.Id) is { } known
        && known with { Role = wanted.Role } == wanted
        && known.Role == MemberRole.Learner == (wanted.Role == MemberRole.Learner);

    private async Task CommitAdditionAsync(HttpRequest request, Member member, CancellationToken aborted)
    {
        if (IsRepetition(loop.Status.Membership, member))
        {
            await WaitUntilCommittedAsync(member.Id.Value, aborted);
            return;
        }

        try
        {
            await ChangeAsync(request, new MembershipChange.Add(member), member.Id.Value, aborted);
        }
        catch (ProblemException refusal) when (refusal.Problem.Code == WiberErrorCodes.AlreadyMember)
        {
            // By the same request, which came twice at once?
            await WaitUntilCommittedAsync(member.Id.Value, aborted);
            if (!IsRepetition(loop.Status.Membership, member))
            {
                throw;
            }
        }
    }

    /// <summary>The link alone is not proof: it outlives a host that has lost power, and it is down during a reconnect.</summary>
    private async Task<bool> IsRunningAsync(Member member, CancellationToken aborted)
    {
        try
        {
            return (await IdentifyAsync(member.Id.Value, nodeAddresses.PeerUri(member), aborted)).Disk == member.Id.Disk;
        }
        catch (ProblemException) when (!network.IsConnected(member.Id))
        {
            return false;
        }
    }

    /// <exception cref="ProblemException">At none of the addresses answers this disk.</exception>
    private async Task<(NodeEndpoints Address, PeerIdentity Identity)> RequireThereAsync(
        NodeId id, IEnumerable<NodeEndpoints> addresses, CancellationToken aborted)
    {
        ProblemException? first = null;
        foreach (NodeEndpoints address in addresses)
        {
            try
            {
                (ulong disk, PeerIdentity identity) = await IdentifyAsync(id.Value, address.Peers, aborted);
                if (disk == id.Disk)
                {
                    return (address, identity);
                }

                first ??= new ProblemException(
                    MemberProblems.WrongNode(
                        $"the node at {address.Peers.Authority} has a different disk id than member {id}, "
                        + "so its data folder was replaced or emptied"));
            }
            catch (ProblemException problem)
            {
                first ??= problem;
            }
        }

        throw first!;
    }

    private async Task<(ulong Disk, PeerIdentity Identity)> IdentifyAsync(string name, Uri peer, CancellationToken aborted)
    {
        PeerIdentity found;
        try
        {
            found = await peers.GetIdentityAsync(peer, aborted);
        }
        catch (PeerAnswerException exception)
        {
            throw new ProblemException(MemberProblems.Unreachable(exception.Message));
        }

        if (found.Cluster != clusterConfig.Name || found.Node != name || !DiskText.TryParse(found.Disk, out ulong disk))
        {
            throw new ProblemException(MemberProblems.WrongNode(
                $"the node at {peer.Authority} is \"{found.Node}\" of cluster \"{found.Cluster}\", not \"{name}\" of this cluster; "
                + "check the host and the peer port"));
        }

        return (disk, found);
    }

    /// <summary>For a member that was taken in before; the status is a moment old.</summary>
    private async Task WaitUntilCommittedAsync(string name, CancellationToken aborted)
    {
        long start = Stopwatch.GetTimestamp();
        while (loop.Status is not { IsMembershipCommitted: true } status || status.Membership.FindName(name) is null)
        {
            if (Stopwatch.GetElapsedTime(start) > TurnTimeout)
            {
                throw new ProblemException(MemberProblems.InProgress());
            }

            await Task.Delay(StatusPoll, aborted);
        }
    }

    private async Task ChangeAsync(HttpRequest request, MembershipChange change, string name, CancellationToken aborted)
    {
        // A member asks for a replacement of its disk itself, on the peer port.
        Caller caller = change is MembershipChange.ReplaceDisk ? Caller.Cluster : Caller.Of(request);
        MembershipResult result;
        try
        {
            long start = Stopwatch.GetTimestamp();
            while ((result = await proposer.ChangeMembershipAsync(change, caller, aborted)).Status == MembershipStatus.InProgress
                && Stopwatch.GetElapsedTime(start) < TurnTimeout)
            {
                await Task.Delay(StatusPoll, aborted);
            }

            if (result.Status == MembershipStatus.NotLeader)
            {
                throw new ProblemException(leadership.NotLeader(result.Leader, request));
            }

            if (MemberProblems.Of(result.Status, name) is { } problem)
            {
                throw new ProblemException(problem);
            }
        }
        catch (ChannelClosedException)
        {
            throw new ProblemException(leadership.NotLeader(null, request));
        }

        // The status is a moment old, and whoever asked for the change expects to see it in the answer.
        while (!IsShown(loop.Status, result.Index) && !stopping.IsCancellationRequested)
        {
            await Task.Delay(StatusPoll, aborted);
        }
    }

    private async Task HandOverAsync(NodeId? target, CancellationToken aborted)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        timeout.CancelAfter(HandOverTimeout);
        try
        {
            if (!await loop.TransferLeadershipAsync(target, timeout.Token) && loop.Status.Role == Role.Leader)
            {
                throw new ProblemException(MemberProblems.NoSuccessor());
            }

            ulong progress = loop.Status.ProgressCount;
            while (loop.Status is ({ Role: Role.Leader } or { Leader: null }) and var status)
            {
                if (status.IsTransferring && status.ProgressCount != progress)
                {
                    progress = status.ProgressCount;
                    timeout.CancelAfter(HandOverTimeout);
                }

                await Task.Delay(StatusPoll, timeout.Token);
            }
        }
        catch (Exception exception) when (exception is ChannelClosedException or OperationCanceledException)
        {
            aborted.ThrowIfCancellationRequested();
            throw new ProblemException(Problem.NoLeader() with
            {
                Detail =
                    "this node is the leader, and the leadership transfer did not complete in time; "
                    + "the membership is unchanged, so retry the request",
            });
        }
    }
}

/// <summary>Why members cannot be changed.</summary>
internal static class MemberProblems
{
    /// <summary>The problem for a change that was not committed; nothing if it was.</summary>
    public static Problem? Of(MembershipStatus status, string name) => status switch
    {
        MembershipStatus.Committed => null,
        MembershipStatus.InProgress => InProgress(),
        MembershipStatus.AlreadyMember => Conflict(
            WiberErrorCodes.AlreadyMember,
            $"{name} is already a member with a different address, disk id or role; remove it first, or choose another id"),
        MembershipStatus.UnknownMember => Unknown(name),
        MembershipStatus.WouldLoseQuorum => Conflict(
            WiberErrorCodes.WouldLoseQuorum,
            "the change would leave the cluster without a running majority of voters, so it could not store messages; "
            + "start the stopped nodes first"),
        MembershipStatus.TooMany => Conflict(
            WiberErrorCodes.TooManyNodes, $"the cluster has reached its limit of {Membership.MembersMax} members; remove a member first"),
        MembershipStatus.OutcomeUnknown => new Problem(
            StatusCodes.Status504GatewayTimeout,
            WiberErrorCodes.OutcomeUnknown,
            "the membership change was not confirmed in time and may still take effect; check GET /v1/nodes, or retry the same request"),
        _ => throw new InvariantException($"internal error: unexpected result of a membership change: {status}"),
    };

    public static Problem Unknown(string name) => new(
        StatusCodes.Status404NotFound, WiberErrorCodes.UnknownNode, $"\"{name}\" is not a member of the cluster");

    public static Problem InProgress() => Conflict(
        WiberErrorCodes.ChangeInProgress, "another membership change is in progress, or the leader was just elected; retry shortly");

    public static Problem Unreachable(string detail) => Conflict(
        WiberErrorCodes.NodeUnreachable, $"{detail}; start the node first");

    public static Problem WrongNode(string detail) => Conflict(WiberErrorCodes.WrongNode, detail);

    public static Problem Replaced(string name) => new(
        StatusCodes.Status410Gone, WiberErrorCodes.AlreadyMember, $"another node is the member {name}; stop this node");

    public static Problem OnlyVoter(string name) => Conflict(
        WiberErrorCodes.WouldLoseQuorum,
        $"{name} is the only voter, and a cluster without voters cannot store messages; add another node first");

    public static Problem IncompleteArchive(string name, IEnumerable<string> incomplete) => Conflict(
        WiberErrorCodes.WouldLoseQuorum,
        $"without {name}, no majority would have all messages, because the archive of {string.Join(", ", incomplete)} "
        + "is incomplete; retry after it is repaired, and run `wiber doctor` if this persists");

    public static Problem NoSuccessor() => Conflict(
        WiberErrorCodes.WouldLoseQuorum,
        "this node is the leader, and no other voter is available to take over; start or add another node first");

    public static Problem NoVoter(string name) => new(
        StatusCodes.Status400BadRequest, WiberErrorCodes.InvalidNode,
        $"{name} cannot become the leader because it is not a voter; choose a voter");

    private static Problem Conflict(string code, string detail) => new(StatusCodes.Status409Conflict, code, detail);
}

/// <summary><c>POST /raft/v1/join</c>: takes a member in again that came back without its files. Only the leader can.</summary>
internal sealed class JoinEndpoint(ClusterConfig clusterConfig, NodeAddresses addresses, MemberChanges changes)
{
    public async Task HandleAsync(HttpContext context)
    {
        JoinRequest request = await SmallBody.ReadAsync(context.Request, PeerJsonContext.Default.JoinRequest, Invalid);
        if (request.Cluster != clusterConfig.Name)
        {
            throw new ProblemException(Invalid(
                $"the request is for another cluster: this node belongs to cluster \"{clusterConfig.Name}\"; "
                + "check the cluster name and addresses in cluster.toml"));
        }

        if (!DiskText.TryParse(request.Disk, out ulong disk))
        {
            throw new ProblemException(Invalid(
                $"the node's disk id, which identifies its data folder, must be 16 hexadecimal digits, not \"{request.Disk}\""));
        }

        _ = NodeEndpoints.TryRead(context.Request.Headers, addresses.Scheme, out NodeEndpoints? address);
        await changes.ReplaceDiskAsync(context.Request, new NodeId(request.Node, disk), address, context.RequestAborted);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static Problem Invalid(string detail) => Problem.InvalidArgument(detail);
}
