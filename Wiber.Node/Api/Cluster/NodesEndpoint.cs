using Wiber.Client.Configuration;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// <c>GET /v1/nodes</c>: who belongs to the cluster, as this node has it in its log. <c>POST /v1/nodes</c> and
/// <c>DELETE /v1/nodes/{id}</c>: take a node in and out; answered when that is committed.
/// </summary>
internal sealed class NodesEndpoint(
    NodeId self, ClusterConfig clusterConfig, ReplicaLoop loop, NodeAddresses addresses, MemberChanges changes)
{
    public Task HandleListAsync(HttpContext context) => WriteMembersAsync(context);

    public async Task HandleAddAsync(HttpContext context)
    {
        NewNode wanted = await SmallBody.ReadAsync(context.Request, RequestJsonContext.Default.NewNode, Invalid);
        var address = new NodeConfig
        {
            Id = wanted.Id,
            Host = wanted.Host,
            Port = wanted.Port,
            PeerPort = wanted.PeerPort ?? wanted.Port + NodeConfig.PeerPortOffset,
        };
        if (address.FindProblem() is { } problem)
        {
            throw new ProblemException(Invalid(problem));
        }

        await changes.AddAsync(context.Request, address, wanted.Learner, context.RequestAborted);
        await WriteMembersAsync(context);
    }

    public async Task HandleRemoveAsync(HttpContext context)
    {
        string id = context.Request.RouteValues["id"] as string ?? "";
        await changes.RemoveAsync(context.Request, id, context.RequestAborted);
        await WriteMembersAsync(context);
    }

    private Task WriteMembersAsync(HttpContext context)
    {
        ReplicaStatus status = loop.Status;
        var list = new MemberList
        {
            Cluster = clusterConfig.Name,
            Node = self.Value,
            Leader = status.Leader?.Value,
            Index = (long)status.MembershipIndex.Value,
            Committed = status is { Membership.IsUnknown: false, IsMembershipCommitted: true },
            CommitIndex = (long)status.CommitIndex.Value,
            Nodes = [.. status.Membership.Members.Select(member => Describe(member, status))],
        };
        return context.Response.WriteAsJsonAsync(
            list, WiberJsonContext.Default.MemberList, cancellationToken: context.RequestAborted);
    }

    /// <summary>Only a leader knows how far its followers are.</summary>
    private ClusterMember Describe(Member member, ReplicaStatus status)
    {
        ClusterMember document = MemberDocument.Of(member, addresses);
        if (status.Role != Role.Leader)
        {
            return document;
        }

        if (member.Id == self)
        {
            return document with { MatchIndex = (long)status.DurableIndex.Value, Active = true };
        }

        FollowerStatus follower = status.Followers.FirstOrDefault(each => each.Id == member.Id);
        return document with { MatchIndex = follower.IsLagKnown ? (long)follower.Match.Value : null, Active = follower.IsActive };
    }

    private static Problem Invalid(string detail) => new(
        StatusCodes.Status400BadRequest,
        WiberErrorCodes.InvalidNode,
        $"{detail}; expected {{\"id\", \"host\", \"port\", \"peerPort\"?, \"learner\"?}}, where ? marks an optional field");
}

/// <summary><c>POST /v1/leader</c>: hands leadership over; answered when another node leads. On the leader.</summary>
/// <remarks>
/// Answers with a <see cref="LeaderAnswer"/>. Errors: 307 not_leader, 400 invalid_node, 404 unknown_node, 409
/// would_lose_quorum, 503 no_leader.
/// </remarks>
internal sealed class LeaderEndpoint(ReplicaLoop loop, MemberChanges changes)
{
    public async Task HandleMoveAsync(HttpContext context)
    {
        LeaderMove wanted = await SmallBody.ReadAsync(context.Request, RequestJsonContext.Default.LeaderMove, Invalid);
        await changes.MoveLeaderAsync(context.Request, wanted.Node, context.RequestAborted);
        ReplicaStatus status = loop.Status;
        var answer = new LeaderAnswer
        {
            Leader = status.Leader?.Value ?? throw new ProblemException(Problem.NoLeader()),
            Term = (long)status.Term.Value,
        };
        await context.Response.WriteAsJsonAsync(
            answer, WiberJsonContext.Default.LeaderAnswer, cancellationToken: context.RequestAborted);
    }

    private static Problem Invalid(string detail) => new(
        StatusCodes.Status400BadRequest, WiberErrorCodes.InvalidNode,
        $"{detail}; send {{\"node\": ID}} to select the new leader, or {{}} for any voter");
}
