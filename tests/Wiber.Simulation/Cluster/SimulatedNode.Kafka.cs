using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Simulation.Cluster;

// What a daemon does for groups of Kafka clients: their requests meet the real rules of their group, and the log gets what comes of it.
internal sealed partial class SimulatedNode
{
    private const int CoordinatorLookUs = 50_000;

    private readonly Dictionary<string, SimulatedCoordination> _coordinations = new(StringComparer.Ordinal);
    private Term? _coordinatedTerm;

    /// <summary>
    /// The rules of a group, if this node leads and has applied what was committed before it did; whoever leads without knowing that another
    /// one does, too.
    /// </summary>
    public CoordinatedGroup? Coordinate(string group)
    {
        bool isLeading = Core.Role == Role.Leader
            && (_coordinatedTerm == Core.CurrentTerm
                || (Core.TermAt(Core.CommitIndex) == Core.CurrentTerm && AppliedIndex >= Core.CommitIndex));
        if (!isLeading || _coordinatedTerm != Core.CurrentTerm)
        {
            foreach (SimulatedCoordination each in _coordinations.Values)
            {
                each.Group.Close(KafkaError.NotCoordinator);
            }

            _coordinations.Clear();
            _coordinatedTerm = isLeading ? Core.CurrentTerm : null;
        }

        if (!isLeading)
        {
            return null;
        }

        if (!_coordinations.TryGetValue(group, out SimulatedCoordination? coordination))
        {
            coordination = new SimulatedCoordination(new CoordinatedGroup(
                group, () => Broker.Groups.FindClassic(group), _world.Events.NowUs / 1000, _world.NextGuid));
            _coordinations.Add(group, coordination);
        }

        return coordination.Group;
    }

    private void OpenCoordinator()
    {
        _coordinations.Clear();
        _coordinatedTerm = null;
        After(CoordinatorLookUs, LookAtKafka);
    }

    private void LookAtKafka()
    {
        foreach (string group in Broker.Groups.ListClassic().Order(StringComparer.Ordinal))
        {
            Coordinate(group);
        }

        long nowMs = _world.Events.NowUs / 1000;
        foreach ((string name, SimulatedCoordination each) in _coordinations.ToArray())
        {
            each.Group.Tick(nowMs);
            Write(each, nowMs);
            if (each.Pending is null && each.Group.IsIdle)
            {
                _coordinations.Remove(name);
            }
        }

        After(CoordinatorLookUs, LookAtKafka);
    }

    private void Write(SimulatedCoordination coordination, long nowMs)
    {
        if (coordination is { Pending: { } pending, Command: { } command } && pending.Task.IsCompleted)
        {
            coordination.Pending = null;
            GroupStatus? status = pending.Task.Result.Outcome?.Group?.Status;
            _world.Tally.Add($"Kafka groups: {command.GetType().Name} {status}");
            coordination.Group.NoteWritten(command, status, nowMs);
        }

        if (coordination.Pending is null && coordination.Group.FindWrite() is { } next)
        {
            var proposal = new PendingProposal(Proposal.Of(EntryKind.Command, next.Encode()));
            (coordination.Command, coordination.Pending) = (next, proposal);
            After(_world.Random.Next(_world.Plan.ApplyDelayUsMax + 1), () => Propose(proposal));
        }
    }

    /// <summary>A group, and what the log is to learn of it at the moment.</summary>
    private sealed class SimulatedCoordination(CoordinatedGroup group)
    {
        public CoordinatedGroup Group => group;

        public GroupCommand? Command { get; set; }

        public PendingProposal? Pending { get; set; }
    }
}
