using System.Buffers.Binary;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Kafka;

/// <summary>The cluster as Kafka's clients see it: nodes and topics with numbers, and one leader of everything.</summary>
internal sealed class KafkaCluster(
    NodeId self, MessageBroker broker, ReplicaLoop loop, Leadership leadership, NodeAddresses addresses, PeerNetwork network,
    ReadGate gate, KafkaEviction eviction)
{
    /// <summary>Stands for no node.</summary>
    public const int NoNode = -1;

    /// <summary>With <see cref="TurnMs"/>, it bounds the wait for a leader.</summary>
    private const int Turns = 50;

    private const int TurnMs = 40;

    /// <summary>Marks an id as made from a topic's number.</summary>
    private const int TopicIdMark = 0x57494245;

    private uint _referrals;

    /// <summary>The members that Kafka clients can reach.</summary>
    public IReadOnlyList<KafkaAddress> Nodes => AddressesOf(loop.Status.Membership.Members);

    /// <summary>Those of them that this node can reach.</summary>
    public IReadOnlyList<int> InSync =>
    [
        .. AddressesOf(
            loop.Status.Membership.Members.Where(member => member.Id == self || network.IsConnected(member.Id)))
            .Select(each => each.NodeId),
    ];

    /// <summary>
    /// The brokers that clients should use. As in Kafka, unreachable ones are left out: some clients send requests to a random broker
    /// and fail with it. A node without a leader or a majority cannot tell which side has failed, and lists all.
    /// </summary>
    /// <remarks>
    /// A running broker must not be left out: librdkafka drops its requests to that broker, and a consumer that loses its first
    /// metadata request does not join until the next periodic refresh.
    /// </remarks>
    public IReadOnlyList<KafkaAddress> Brokers
    {
        get
        {
            KafkaAddress? leader = FindLeader();
            IReadOnlyList<int> inSync = InSync;
            if (leader is null || eviction.IsInMinority())
            {
                return Nodes;
            }

            return [.. Nodes.Where(each => each == leader || inSync.Contains(each.NodeId))];
        }
    }

    /// <summary>Who leads, and in which term. A term has one leader, and no two nodes name another.</summary>
    public KafkaLeader Leader
    {
        get
        {
            // One status says both: the leader of another term must not be named with this one.
            ReplicaStatus status = loop.Status;
            return new KafkaLeader(
                FindLeader(status)?.NodeId ?? NoNode, broker.History.EpochOf(status.Term), status.Role == Role.Leader);
        }
    }

    /// <summary>
    /// Where clients reach the leader; nothing if nobody is known to lead, or while there are nodes that do not know what Kafka's clients
    /// store.
    /// </summary>
    public KafkaAddress? FindLeader() => FindLeader(loop.Status);

    /// <summary>
    /// Waits for a leader as long as an election should take: a client that is given none may not request metadata again for a minute.
    /// </summary>
    /// <param name="canRefer">Whether the response can carry a referral (<see cref="KafkaEviction"/>).</param>
    /// <param name="ended">Cancels the wait.</param>
    /// <returns>A referral, if the client should use other nodes.</returns>
    public async ValueTask<KafkaReferral?> WaitForLeaderAsync(bool canRefer, CancellationToken ended)
    {
        for (int turn = 0; ; turn++)
        {
            if (canRefer && await eviction.FindReferralAsync() is { Length: > 0 } others)
            {
                return new KafkaReferral(others, FindLeader() ?? others[Interlocked.Increment(ref _referrals) % others.Length]);
            }

            if (FindLeader() is not null || turn == Turns)
            {
                return null;
            }

            await leadership.WaitAsync(TurnMs, ended);
            await Task.Delay(TurnMs / 2, ended);
        }
    }

    /// <summary>Returns the node that a client should use as its group coordinator, or null if there is none.</summary>
    public async ValueTask<KafkaAddress?> FindCoordinatorAsync(CancellationToken ended) =>
        (await WaitForLeaderAsync(canRefer: true, ended))?.Leader ?? FindLeader();

    /// <summary>
    /// Waits until this node has applied everything that was acknowledged before. One that began to lead a moment ago may not have, and must
    /// neither deny a topic nor name an end that lies before the true one: clients would take that for lost messages.
    /// </summary>
    /// <returns>Why that could not be confirmed.</returns>
    public async ValueTask<KafkaError> ConfirmAsync(CancellationToken ended)
    {
        try
        {
            await gate.ConfirmAsync(ended);
            return KafkaError.None;
        }
        catch (ProblemException exception)
        {
            return KafkaProblems.Of(exception.Problem);
        }
    }

    /// <summary>Like <see cref="ConfirmAsync"/>, but fails on a follower.</summary>
    public ValueTask<KafkaError> ConfirmLeaderAsync(CancellationToken ended) =>
        Leader.IsHere ? ConfirmAsync(ended) : new(KafkaError.NotLeaderOrFollower);

    /// <summary>
    /// Waits briefly until this node has applied every acknowledged change. If it returns false, a topic that this node lacks may exist.
    /// </summary>
    public Task<bool> TryCatchUpAsync(CancellationToken ended) => gate.TryConfirmAsync(ended);

    /// <summary>The id of a topic, which no other one ever has.</summary>
    public static Guid TopicId(int number)
    {
        Span<byte> id = stackalloc byte[16];
        id.Clear();
        BinaryPrimitives.WriteInt32BigEndian(id, TopicIdMark);
        BinaryPrimitives.WriteInt32BigEndian(id[12..], number);
        return new Guid(id, bigEndian: true);
    }

    /// <summary>The name of the topic with an id; nothing if there is none, or not any more.</summary>
    public string? FindTopic(Guid id) => TopicNumber(id) is { } number ? broker.FindTopicName(number) : null;

    /// <summary>The inverse of <see cref="TopicId"/>, or null for an id of another form.</summary>
    public static int? TopicNumber(Guid id)
    {
        Span<byte> bytes = stackalloc byte[16];
        id.TryWriteBytes(bytes, bigEndian: true, out _);
        int number = BinaryPrimitives.ReadInt32BigEndian(bytes[12..]);
        return TopicId(number) == id ? number : null;
    }

    /// <summary>Confirms that this node is the leader and is up to date, and returns the error for a topic id that it still lacks.</summary>
    public async ValueTask<KafkaError> ConfirmUnknownIdAsync(CancellationToken ended)
    {
        KafkaError error = await ConfirmLeaderAsync(ended);
        return error == KafkaError.None ? KafkaError.UnknownTopicId : error;
    }

    /// <summary>What a client is told that asks this node for what only the leader has, or knows of another term.</summary>
    /// <param name="leader">Who leads.</param>
    /// <param name="knownEpoch">The epoch that the client knows; -1 if it does not say.</param>
    public static KafkaError CheckLeader(KafkaLeader leader, int knownEpoch) =>
        !leader.IsHere ? KafkaError.NotLeaderOrFollower
        : knownEpoch < 0 || knownEpoch == leader.Epoch ? KafkaError.None
        : knownEpoch < leader.Epoch ? KafkaError.FencedLeaderEpoch
        : KafkaError.UnknownLeaderEpoch;

    /// <summary>The leader epoch is known only once the cluster's history has begun.</summary>
    private KafkaAddress? FindLeader(ReplicaStatus status) =>
        status.Leader is { } id && broker.IsWritable ? addresses.KafkaAddressOf(id.Value) : null;

    private KafkaAddress[] AddressesOf(IEnumerable<Member> members) =>
    [
        .. members.Select(member => addresses.KafkaAddressOf(member.Id.Value)).OfType<KafkaAddress>()
            .DistinctBy(each => each.NodeId).OrderBy(each => each.NodeId),
    ];
}

/// <summary>Metadata that sends a client to other nodes.</summary>
/// <param name="Brokers">The other nodes.</param>
/// <param name="Leader">
/// A guess, if this node has no leader. A node that is not the leader rejects the client's next request, and the client then gets
/// current metadata. Clients discard a response without a leader, including its brokers.
/// </param>
internal sealed record KafkaReferral(IReadOnlyList<KafkaAddress> Brokers, KafkaAddress Leader);

/// <summary>Who leads.</summary>
/// <param name="NodeId">Its number; -1 if nobody is known to lead.</param>
/// <param name="Epoch">The leader epoch, see <see cref="ClusterHistory.EpochOf"/>.</param>
/// <param name="IsHere">Whether it is this node.</param>
internal readonly record struct KafkaLeader(int NodeId, int Epoch, bool IsHere);
