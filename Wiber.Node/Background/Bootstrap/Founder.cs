using System.Collections.Concurrent;
using Wiber.Client.Configuration;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Platform.Files;

namespace Wiber.Node.Background.Bootstrap;

/// <summary>
/// Polls the other nodes while this one is not a member, and then bootstraps, rejoins, retires or waits, as
/// <see cref="FoundingRule"/> decides. A member without a leader polls too, because it may have been removed while it was down.
/// </summary>
internal sealed class Founder(FounderParts parts, FoundingRule rule, ILogger logger) : IBackgroundTask
{
    private const int PollMsMin = 10;
    private const int PollMsMax = 1_000;
    private const int SettledPollMs = 500;
    private const int LeaderlessMsMax = 5_000;
    private const int ConnectTimeoutMs = 1_000;
    private const int ConnectPollMs = 5;

    private readonly NodeId _self = parts.Self;
    private readonly ConcurrentQueue<(string Name, PeerIdentity? Identity)> _identities = new();
    private readonly ConcurrentQueue<JoinResult> _joinResults = new();

    // Continues the current attempt, given the time. Null between attempts.
    private Action<long>? _step;
    private long _attemptedMs;
    private int _backoffMs;
    private string? _lastLine;
    private volatile bool _isNameTaken;
    private long? _leaderSeenMs;

    public string Name => "bootstrap";

    public int IntervalMs { get; private set; }

    /// <summary>A node whose name is taken presents itself as replaced, even with an empty disk, so that its peers report it.</summary>
    public MembershipClaim? Claim
    {
        get
        {
            ReplicaStatus status = parts.Status();
            string cluster = parts.Cluster.Name;
            return _isNameTaken
                ? new MembershipClaim(cluster, _self, status.MembershipIndex, WasAdmitted: true)
                : MembershipClaim.Of(cluster, _self, new(status.MembershipIndex, status.Membership), status.IsMembershipCommitted);
        }
    }

    /// <summary>A leader stays connected only to members, so this outweighs the word of any other node.</summary>
    private bool HasLeader => parts.Status().Leader is { } leader && (leader == _self || parts.IsConnected(leader));

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        UpdateRetirement();
        if (_step is null && nowMs >= _attemptedMs + _backoffMs)
        {
            StartAttempt(nowMs);
        }

        // A response starts the next round early.
        IntervalMs = SettledPollMs;
        _step?.Invoke(nowMs);
        if (_step is null)
        {
            IntervalMs = (int)Math.Max(PollMsMin, _attemptedMs + _backoffMs - nowMs);
        }

        // Last, so that a file that cannot be changed does not keep the node from rejoining.
        parts.Retirement.Store();
        if (parts.Status() is { Membership.IsUnknown: false, IsMembershipCommitted: true })
        {
            parts.Request.Complete();
        }

        return [];
    }

    private void UpdateRetirement()
    {
        bool isFenced = parts.TakeFenced();
        if (HasLeader)
        {
            _isNameTaken = false;
            parts.Retirement.End();
        }
        else if (isFenced)
        {
            Retire();
        }
    }

    private void Retire()
    {
        if (!HasLeader && !parts.Retirement.IsRetired)
        {
            parts.Retirement.Begin();
            logger.LogWarning("[{Node}] RETIRED: {Verdict}, and no longer serves clients", _self, HealthVerdict.Retired.Describe());
        }
    }

    private void StartAttempt(long nowMs)
    {
        _attemptedMs = nowMs;
        _leaderSeenMs = HasLeader ? nowMs : _leaderSeenMs ?? nowMs;
        Membership membership = parts.Status().Membership;
        if (!parts.Retirement.IsRetired && membership.Find(_self) is not null && nowMs - _leaderSeenMs < LeaderlessMsMax)
        {
            _backoffMs = SettledPollMs;
            return;
        }

        // The nodes of cluster.toml may all have been removed since this node started, and it may lack those that were added.
        IEnumerable<(string Name, Uri Address)> peers = membership.Members
            .Select(member => (member.Id.Value, parts.Addresses.PeerUri(member)))
            .Concat(parts.Cluster.Nodes.Select(node => (node.Id, node.PeerUri)));
        if (membership.IsUnknown)
        {
            peers = [.. peers, .. parts.Callers(), .. parts.Marker?.ReadPeers(parts.Cluster.FindNode(_self.Value)) ?? []];
        }

        _backoffMs = Math.Clamp(_backoffMs * 3 / 2, PollMsMin, PollMsMax);
        Poll([.. peers.DistinctBy(peer => peer.Name).Where(peer => peer.Name != _self.Value)]);
    }

    private void Poll((string Name, Uri Address)[] peers)
    {
        _step = nowMs =>
        {
            if (_identities.Count < peers.Length)
            {
                return;
            }

            // Sorted, so that the decision does not depend on the order of the responses.
            Dictionary<string, PeerIdentity> identities = _identities.Where(each => each.Identity is not null)
                .OrderBy(each => each.Name, StringComparer.Ordinal)
                .ToDictionary(each => each.Name, each => each.Identity!);
            _identities.Clear();
            _step = null;
            Decide(identities, nowMs);
        };
        foreach ((string name, Uri address) in peers)
        {
            parts.Identify(address, identity => _identities.Enqueue((name, identity)));
        }
    }

    private void Decide(Dictionary<string, PeerIdentity> identities, long nowMs)
    {
        ReplicaStatus status = parts.Status();
        switch (rule.Decide(new PlacedMembership(status.MembershipIndex, status.Membership), identities, status.IsMembershipCommitted))
        {
            case FoundingStep.Wait wait:
                Log(wait.Reason);
                break;
            case FoundingStep.Retire retire:
                Retire();
                Log(retire.Reason);
                break;
            case FoundingStep.Found found:
                Log($"{_self} bootstraps cluster {parts.Cluster.Name} with {found.Membership}");
                parts.Connect(found.Membership);
                _step = atMs => AwaitConnections(found.Membership, isOverdue: atMs - nowMs >= ConnectTimeoutMs);
                _step(nowMs);
                break;
            case FoundingStep.Join join when !_isNameTaken:
                _step = _ => AwaitJoin();
                parts.Join(join.Leader, new JoinRequest(parts.Cluster.Name, _self.Value, DiskText.Of(_self.Disk)), _joinResults.Enqueue);
                break;
        }
    }

    /// <summary>Without connections, the first vote requests would be lost, and the election would have to be repeated.</summary>
    private void AwaitConnections(Membership membership, bool isOverdue)
    {
        IntervalMs = ConnectPollMs;
        if ((isOverdue || membership.Voters.All(id => id == _self || parts.IsConnected(id)))
            && parts.TryBring(new ReplicaEvent.Founded(membership)))
        {
            _step = null;
        }
    }

    private void AwaitJoin()
    {
        if (!_joinResults.TryDequeue(out JoinResult result))
        {
            return;
        }

        _step = null;
        if (result.IsNameTaken)
        {
            // A retry would evict the member during its next restart.
            _isNameTaken = true;
            Retire();
            Log($"another node is the member {_self}; to replace it, stop it, and restart this node with an empty data folder");
            return;
        }

        Log(result.Failure is null
            ? $"{_self} lost its data and is rejoining the cluster"
            : $"{_self} lost its data and cannot rejoin the cluster yet: {result.Failure}");
    }

    /// <summary>Logs a decision that has changed, and resets the backoff.</summary>
    private void Log(string line)
    {
        if (line != _lastLine)
        {
            _lastLine = line;
            _backoffMs = PollMsMin;
            logger.LogInformation("[{Node}] {Line}", _self, line);
        }
    }
}

/// <summary>The dependencies of <see cref="Founder"/>. Each request's callback runs once, on any thread, and a round must follow.</summary>
internal sealed record FounderParts(ClusterConfig Cluster, NodeId Self, NodeAddresses Addresses, Retirement Retirement, BootstrapRequest Request)
{
    /// <summary>Null if the host keeps no marker.</summary>
    public IMemberMarker? Marker { get; init; }

    public required Func<ReplicaStatus> Status { get; init; }

    /// <inheritdoc cref="ReplicaLoop.TryBring"/>
    public required Func<ReplicaEvent, bool> TryBring { get; init; }

    /// <inheritdoc cref="PeerNetwork.Update"/>
    public required Action<Membership> Connect { get; init; }

    public required Func<NodeId, bool> IsConnected { get; init; }

    /// <inheritdoc cref="PeerNetwork.TakeFenced"/>
    public required Func<bool> TakeFenced { get; init; }

    /// <inheritdoc cref="PeerNetwork.ListCallers"/>
    public required Func<IReadOnlyList<(string Name, Uri Address)>> Callers { get; init; }

    /// <summary>Requests the identity of the node at an address. The result is null if the request fails.</summary>
    public required Action<Uri, Action<PeerIdentity?>> Identify { get; init; }

    /// <summary>Asks the leader at an address to replace this member's disk.</summary>
    public required Action<Uri, JoinRequest, Action<JoinResult>> Join { get; init; }
}

/// <summary>The result of a request to rejoin.</summary>
/// <param name="IsNameTaken">Whether the leader rejected it because another node is the member.</param>
/// <param name="Failure">An error after which the request can be retried.</param>
internal readonly record struct JoinResult(bool IsNameTaken = false, string? Failure = null);
