using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients.Transport;

/// <summary>
/// Connects a <see cref="SimulatedTransport"/> with random options to the simulated nodes. It loses requests and responses, drops the
/// packets of single links, and translates the nodes' results as their API does.
/// </summary>
internal sealed class ClusterClient
{
    private readonly World _world;
    private readonly Random _random;
    private readonly IReadOnlyList<SimulatedNode> _nodes;
    private readonly SimulatedTransport _transport;
    private readonly int[] _lives;
    private readonly List<Write> _writes = [];
    private (SimulatedHost? Host, long End) _partition;

    public ClusterClient(World world, Random random, IReadOnlyList<SimulatedNode> nodes)
    {
        (_world, _random, _nodes, _lives) = (world, random, nodes, new int[nodes.Count]);
        var options = new WiberClientOptions
        {
            AttemptTimeout = TimeSpan.FromMilliseconds(random.Next(8) == 0 ? 6_000 : random.Next(100, 1_500)),
            ConnectTimeout = TimeSpan.FromMilliseconds(random.Next(100, 1_000)),
        };
        TimeSpan timeout = options.AttemptTimeout * random.Next(1, 4);
        _transport = new SimulatedTransport(
            nodes.Count, random.Next(2) == 0 ? options with { CallTimeout = timeout } : options.WithIdleTimeout(timeout), random);
        int handshakeMs = random.Next(8) == 0 ? random.Next(1_200) : 0;
        Array.ForEach(_transport.Hosts, host => host.HandshakeMs = handshakeMs);
    }

    /// <summary>The node that the next call tries first.</summary>
    public SimulatedNode Preferred
    {
        get => _nodes[NodeProfile.NumberOf(_transport.Policy.Links.Preferred.Host)];
        set => _transport.Policy.Links.Preferred = _transport.Hosts[value.Number].Address;
    }

    public static Attempt Unknown => SimulatedTransport.Failure(AttemptOutcome.Unknown, WiberErrorCodes.OutcomeUnknown, 504);

    public long TravelUs() => 50 + _random.Next(20_000);

    public void Step()
    {
        long now = _world.Events.NowUs / 1000;
        foreach (SimulatedHost host in _transport.Hosts)
        {
            SimulatedNode node = _nodes[host.Number];
            host.Change(
                !node.IsUp || node.Life != _lives[host.Number] ? HostCondition.Down
                : host == _partition.Host && now < _partition.End && !_world.IsHealed ? HostCondition.Dropping
                : node.IsPaused ? HostCondition.Suspended
                : HostCondition.Healthy,
                now);
            _lives[host.Number] = node.Life;
        }

        _transport.Step(now);
        _writes.RemoveAll(write => RaiseTimeouts(write, now));
    }

    /// <param name="method">Any method but GET is a write.</param>
    /// <param name="handle">Hands an attempt to a node. The returned function is polled until it has the response.</param>
    /// <param name="waitMs">The wait of a long poll.</param>
    public SimulatedCall Begin(HttpMethod method, Func<SimulatedNode, Func<Attempt?>> handle, int waitMs = 0)
    {
        if (_world.Chance(10))
        {
            _partition = (_transport.Hosts[Preferred.Number], _transport.Now + _random.Next(6_000));
            _world.Tally.Add("clients partitioned from a node");
        }

        bool isSlow = _world.Chance(10);
        _world.Tally.Add("slow responses", isSlow ? 1 : 0);
        long? deadline = _transport.Now + _transport.Options.Deadline?.ToMs() + waitMs;
        return _transport.Begin(
            _transport.CreateRequest(method, waitMs),
            (host, request) => Deliver(host, request, handle, deadline),
            isSlow ? _random.Next(3_000) : 0);
    }

    /// <summary>Handles an attempt that appends entries.</summary>
    public Func<Attempt?> Propose(SimulatedNode node, PendingProposal[] pending)
    {
        _world.Events.After(TravelUs(), () => Array.ForEach(pending, each => node.Propose(each)));
        if (_world.IsHealed)
        {
            _writes.Add(new Write(pending[^1], _transport.Now));
        }

        return () => Array.TrueForAll(pending, static each => each.Task.IsCompleted)
            ? Translate([.. pending.Select(each => each.Task.Result)])
            : null;
    }

    /// <summary>The response of a node that cannot handle a request.</summary>
    public Attempt Redirect(NodeId? leader) => leader is { } known
        ? new Attempt(AttemptOutcome.Redirected) { Leader = _transport.Hosts[NodeProfile.NumberOf(known.Value)].Address }
        : SimulatedTransport.Failure(AttemptOutcome.NotDone, WiberErrorCodes.NoLeader, 503);

    /// <summary>
    /// No retry policy can succeed with a timeout below the commit latency of a healthy cluster, so the application raises it to the
    /// latency that the leader really had. Returns whether the write has completed.
    /// </summary>
    private bool RaiseTimeouts(Write write, long now)
    {
        long missingMs = Math.Max(now - write.Start - _transport.Options.AttemptTimeout.ToMs(), (now - write.DeadlineAfterHandshake) ?? 0);
        var missing = TimeSpan.FromMilliseconds(missingMs);
        if (write.Proposal.Task is { IsCompleted: true, Result.Status: ProposalStatus.Applied } && missing > _transport.ExtraTimeout)
        {
            _world.Tally.Add("clients whose timeout was below the commit latency", _transport.ExtraTimeout == TimeSpan.Zero ? 1 : 0);
            _transport.ExtraTimeout = missing;
        }

        return write.Proposal.Task.IsCompleted;
    }

    private Func<Attempt?> Deliver(SimulatedHost host, ApiRequest request, Func<SimulatedNode, Func<Attempt?>> handle, long? deadline)
    {
        SimulatedNode node = _nodes[host.Number];
        node = request.IsToForward && node.Leader is { } leader ? _nodes[NodeProfile.NumberOf(leader.Value)] : node;
        if (!node.IsUp)
        {
            return () => Redirect(null);
        }

        int life = node.Life;
        int writes = _writes.Count;
        Func<Attempt?>? poll = _world.Chance(20) ? null : handle(node);
        if (_writes.Count > writes && host.HandshakeMs > 0 && host.LastOpened == _transport.Now)
        {
            _writes[^1] = _writes[^1] with { DeadlineAfterHandshake = deadline };
        }

        return poll is null || _world.Chance(30) ? () => null : () => node.Life == life ? poll() : Unknown;
    }

    private Attempt Translate(ProposalResult[] results)
    {
        Array.ForEach(results, result => _world.Tally.Add($"answers {result.Status}"));
        return results[0].Status switch
        {
            var first when Array.Exists(results, result => result.Status != first) => Unknown,
            ProposalStatus.Applied => SimulatedTransport.Success,
            ProposalStatus.NotLeader => Redirect(results[0].Leader),
            ProposalStatus.NoLeader or ProposalStatus.Superseded => Redirect(null),
            ProposalStatus.Overloaded => SimulatedTransport.Failure(AttemptOutcome.NotDone, WiberErrorCodes.Overloaded, 503),
            ProposalStatus.NotUpgraded => SimulatedTransport.Failure(AttemptOutcome.NotDone, "not_ready", 503),
            _ => Unknown,
        };
    }

    private sealed record Write(PendingProposal Proposal, long Start)
    {
        /// <summary>
        /// The configured deadline of the call, if the write has waited for a TLS handshake. A write that misses it closes its
        /// connection, so the next call needs a handshake too.
        /// </summary>
        public long? DeadlineAfterHandshake { get; init; }
    }
}
