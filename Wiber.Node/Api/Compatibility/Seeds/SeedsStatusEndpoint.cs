using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Ordering;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Compatibility.Seeds;

/// <summary>
/// <c>GET /status</c> and <c>GET /heartbeat</c>. What the seeds measured and this node does not is 0 or null, never made up.
/// </summary>
internal sealed class SeedsStatusEndpoint(
    NodeId self, NodeConfig nodeConfig, MessageBroker broker, ReplicaLoop loop, Leadership leadership, NodeAddresses addresses,
    PeerNetwork network, ClockSynchronizer clocks, StoreLatency latency)
{
    private const int DeliveriesMax = 5;

    public Task HandleHeartbeatAsync(HttpContext context) =>
        JsonAnswer.WriteAsync(context.Response, new SeedsHeartbeat("ok", nodeConfig.Id, Now), SeedsJsonContext.Default.SeedsHeartbeat);

    public Task HandleStatusAsync(HttpContext context) =>
        JsonAnswer.WriteAsync(context.Response, Describe(Caller.Of(context.Request)), SeedsJsonContext.Default.SeedsStatus);

    private double Now => SeedsTopic.Seconds(clocks.Clock.Read().TimeUs);

    private SeedsStatus Describe(Caller caller)
    {
        ReplicaStatus status = loop.Status;
        string role = Role(status);
        long committed = caller.May(ClientAction.DescribeTopic, SeedsTopic.Name) ? FindCommitted() : 0;
        string? leaderUrl = leadership.ClientUri(status.Leader) is { } leader ? JsonText.BaseAddress(leader) : null;
        var peers = new Dictionary<string, SeedsPeer>();
        foreach (Member member in status.Membership.Members.Where(member => member.Id != self))
        {
            // A connected peer was last seen at this moment.
            bool isConnected = network.IsConnected(member.Id);
            peers[JsonText.BaseAddress(addresses.ClientUri(member))] = new SeedsPeer(isConnected ? Now : null, isConnected);
        }

        return new SeedsStatus(
            nodeConfig.Id,
            nodeConfig.Host,
            nodeConfig.Port,
            State: role,
            Peers: [.. peers.Keys],
            PeerStatus: peers,
            ReplicationMode: "sync_quorum",
            Quorum: status.Membership.Voters is { Count: > 0 } voters ? Quorum.Size(voters.Count) : 0,
            CommittedSeq: committed,
            NextSeq: committed + 1,
            CommitIndex: Math.Max(status.CommitIndex.Value, broker.AppliedIndex.Value),
            new SeedsMetrics(latency.AverageSeconds, AverageCorrectionMagnitude: 0, LastRecoveryTime: null),
            RecentDeliveries: caller.May(ClientAction.ReadTopic, SeedsTopic.Name) ? ListDeliveries() : [],
            new SeedsConsensus(role, status.Term.Value, status.VotedFor?.Value, status.Leader?.Value, leaderUrl),
            SeedsTimeDocument.ToSync(clocks.Status, status.Membership, addresses));
    }

    /// <summary>The number of the last message that is stored for good; 0 if there is none.</summary>
    private long FindCommitted()
    {
        TopicMetadata? topic = broker.FindTopic(SeedsTopic.Name);
        return topic?.Partitions[SeedsTopic.Partition].EndOffset ?? 0;
    }

    /// <summary>Leader, Follower or Candidate; a node that does not vote says what it is, also with a capital letter.</summary>
    private string Role(ReplicaStatus status)
    {
        string role = RoleText.Of(status, self);
        return char.ToUpperInvariant(role[0]) + role[1..];
    }

    private SeedsDelivery[] ListDeliveries()
    {
        var read = new TopicRead
        {
            Topic = SeedsTopic.Name,
            Partition = SeedsTopic.Partition,
            MessagesMax = DeliveriesMax,
            BytesMax = ApiLimits.AnswerBytesMax,
        };
        return [.. broker.ReadLast(read, LogPlace.End).Messages.Select(SeedMessageWriter.ToDelivery)];
    }
}

/// <summary>
/// <c>POST /request_vote</c> and <c>POST /append_entries</c>: always refused, whatever they say. Anyone can send them, and nodes
/// talk to each other on a port of their own; so they tell this node's term and change nothing.
/// </summary>
internal sealed class SeedsPeerEndpoint(ReplicaLoop loop)
{
    public Task HandleRequestVoteAsync(HttpContext context) => JsonAnswer.WriteAsync(
        context.Response, new SeedsVote(loop.Status.Term.Value, VoteGranted: false), SeedsJsonContext.Default.SeedsVote);

    public Task HandleAppendEntriesAsync(HttpContext context) => JsonAnswer.WriteAsync(
        context.Response, new SeedsAppend(loop.Status.Term.Value, Success: false, MatchIndex: 0), SeedsJsonContext.Default.SeedsAppend);
}

/// <summary>
/// <c>GET /ordering/status</c> and <c>POST /ordering/force_delivery</c>: what the ordered reads of this node hold. To look at it
/// changes nothing.
/// </summary>
internal sealed class SeedsOrderingEndpoint(OrderedReads ordered)
{
    private const int SampleMax = 5;
    private const int ListedMax = 1_000;

    public Task HandleStatusAsync(HttpContext context)
    {
        SeedsBuffer buffer = ToBuffer(ordered.Status, ordered.ListHeld(Caller.Of(context.Request), SampleMax));
        return JsonAnswer.WriteAsync(context.Response, new SeedsOrdering("ok", buffer), SeedsJsonContext.Default.SeedsOrdering);
    }

    public Task HandleForceAsync(HttpContext context)
    {
        IReadOnlyList<BufferedMessage> forced = ordered.Force(topic: null);
        SeedsForcedMessage[] listed = [.. forced.Take(ListedMax).Select(held => SeedMessageWriter.ToForced(held.Message))];
        var document = new SeedsForced("ok", "All buffered messages forced for delivery", forced.Count, listed);
        return JsonAnswer.WriteAsync(context.Response, document, SeedsJsonContext.Default.SeedsForced);
    }

    /// <summary>Part of the messages delivered that others had overtaken.</summary>
    public static double ReorderRate(ReorderStatus status) =>
        status.Delivered == 0 ? 0 : (double)status.Reordered / status.Delivered;

    /// <summary>Of the messages held, in seconds.</summary>
    public static double AverageAge(ReorderStatus status) =>
        status.Held == 0 ? 0 : SeedsTopic.Seconds(status.AgeSumUs) / status.Held;

    /// <summary>Describes all buffers of the node as one.</summary>
    public static SeedsBuffer ToBuffer(ReorderStatus status, IReadOnlyList<BufferedMessage> sample) => new(
        BufferSize: status.Held,
        MaxBufferSize: status.Readers == 0 ? ReorderLimits.CountDefault : status.HeldMax,
        BufferUtilization: status.Utilization,
        AverageMessageAge: AverageAge(status),
        MaxMessageAge: SeedsTopic.Seconds(status.OldestAgeUs),
        MessagesBuffered: status.Held + status.Delivered - status.Late,
        MessagesReordered: status.Reordered,
        MessagesDelivered: status.Delivered,
        MessagesDropped: 0,
        ReorderRate(status),
        DeliveredTrackingSize: 0,
        DeliverableMessagesCount: status.Deliverable,
        SampleDeliverableMessages: sample.Count == 0 ? null : [.. sample.Select(held => SeedMessageWriter.ToSample(held.Message))]);
}
