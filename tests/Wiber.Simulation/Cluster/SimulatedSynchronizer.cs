using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Background;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Simulation.Members;

namespace Wiber.Simulation.Cluster;

/// <summary>
/// Replaces the tasks and requests of <see cref="ClockSynchronizer"/> for one process. The real <see cref="ClockRounds"/> and
/// <see cref="ClockDiscipline"/> decide.
/// </summary>
internal sealed class SimulatedSynchronizer : IJob
{
    private readonly SimulatedNode _node;
    private readonly PeerCalls _calls;
    private readonly ClockDiscipline _discipline;
    private readonly ClockRounds _rounds;
    private readonly SimulatedLane _lane;
    private HashSet<NodeId> _pending = [];

    public SimulatedSynchronizer(World world, SimulatedNode node, PeerCalls calls)
    {
        var options = new DisciplineOptions();
        (_node, _calls) = (node, calls);
        Clock = new SynchronizedClock(node.Clock, new DriftLimit(SimulatedNode.DriftPpmMax));
        _discipline = new ClockDiscipline(node.Name, Clock, options);
        _rounds = new ClockRounds(Clock, _discipline, options.IntervalUs, _ => { });
        _lane = new SimulatedLane(world, node, new JobLane(NullLogger.Instance, this));
    }

    public SynchronizedClock Clock { get; }

    public string Name => "clock";

    public int IntervalMs => _rounds.LookIntervalMs;

    private ClockMoment Now => ClockMoment.Of(_node.Clock);

    private ClusterView View =>
        new(_node.Core.Role == Role.Leader, _node.Core.CurrentTerm.Value, [.. _node.Core.Membership.Voters.Select(voter => voter.Value)])
        {
            Latest = _node.LatestTimestamp,
        };

    public void Wake() => _lane.Wake();

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        NodeId[] others = [.. _node.Core.Membership.Members.Select(member => member.Id).Where(id => id != _node.Id)];
        _discipline.SetPeers([.. others.Select(id => id.Value)]);
        _discipline.Decide(Now, View);
        HashSet<NodeId> connected = [.. others.Where(peer => _calls.IsConnected(_node, peer))];
        if (_rounds.IsDue(Now, (_node.Core.Leader, _node.Core.CurrentTerm), connected) && _pending.Count == 0)
        {
            _rounds.Begin(Now);
            _pending = [.. others];
            Array.ForEach(others, peer => Measure(peer, _rounds.MustNotify(peer), _pending));
        }

        return [];
    }

    private void Measure(NodeId peer, bool hasWallJumped, HashSet<NodeId> round)
    {
        long sentUs = Now.MonotonicUs;
        _node.After(ClockExchange.DelayUsMax, () => End(default, null));
        _calls.Ask(
            _node,
            NodeProfile.NumberOf(peer.Value),
            asked => asked.Synchronizer.Respond(hasWallJumped),
            response => End(new ClockExchange(sentUs, response.TimeUs, response.TimeUs, Now.MonotonicUs), response.Announcement));

        void End(ClockExchange sample, ClockAnnouncement? announcement)
        {
            if (!round.Remove(peer))
            {
                return;
            }

            if (announcement is not null && sample.IsUsable)
            {
                _rounds.NoteResponse(peer);
                _discipline.Add(peer.Value, sample, announcement);
            }
            else
            {
                _discipline.Miss(peer.Value);
            }

            _discipline.Decide(Now, View);
            if (round.Count == 0)
            {
                _discipline.EndRound(Now, View);
            }
        }
    }

    private (long TimeUs, ClockAnnouncement Announcement) Respond(bool hasWallJumped)
    {
        if (hasWallJumped)
        {
            _rounds.Request();
            Wake();
        }

        return (Now.MonotonicUs, Clock.Announce((ulong)_node.Life, Now));
    }
}
