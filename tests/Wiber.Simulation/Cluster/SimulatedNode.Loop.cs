using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// What the daemon's loop does: takes what has queued up, and lets the replica act once for all of it.
internal sealed partial class SimulatedNode
{
    private const int EventsPerTurnMax = 2_048;

    private readonly Queue<ReplicaEvent> _inbox = new();
    private bool _isTurnDue;
    private bool _isTickQueued;
    private ulong _durableSequence;
    private ReplicaEvent.PrefixRemoved? _prefixRemoved;
    private LogIndex _commitBefore;
    private long _turns;
    private PendingRead? _unconfirmed;
    private ReplicaStatus? _status;

    /// <summary>The membership as of the last tick, as others are told of it.</summary>
    public Membership Membership { get; private set; } = Membership.Unknown;

    /// <summary>The leader as of the last tick.</summary>
    public NodeId? Leader { get; private set; }

    /// <summary>As in the daemon, the status is up to a tick old, except for the role and the leader.</summary>
    public ReplicaStatus GetStatus() => _status!;

    void IReplicaHost.Attach(Replica replica) => (_replica, _status) = (replica, replica.Status);

    bool IReplicaHost.TryBring(ReplicaEvent next) => Offer(next);

    /// <summary>Queues an event. False if the node is down or has too much to do.</summary>
    public bool Offer(ReplicaEvent next)
    {
        if (!IsUp || _inbox.Count >= ReplicaLoop.EventsMax)
        {
            return false;
        }

        _inbox.Enqueue(next);
        if (!_isTurnDue)
        {
            _isTurnDue = true;
            After(_world.Random.Next(1, 300), Turn);
        }

        return true;
    }

    /// <summary>Every write up to this sequence is on disk.</summary>
    public void Durable(ulong sequence)
    {
        _durableSequence = Math.Max(_durableSequence, sequence);
        Offer(Woken.Instance);
    }

    /// <summary>The oldest entries, up to this one, were removed from the disk.</summary>
    public void PrefixRemoved(LogLink last)
    {
        _prefixRemoved = new ReplicaEvent.PrefixRemoved(last);
        Offer(Woken.Instance);
    }

    private void Turn()
    {
        _isTurnDue = false;
        for (int handled = 0; handled < EventsPerTurnMax && _inbox.TryDequeue(out ReplicaEvent? next); handled++)
        {
            Handle(next);
        }

        _replica!.Persisted(_durableSequence);
        _prefixRemoved?.Deliver(_replica);
        _prefixRemoved = null;
        _replica.Flush();
        _status = (_replica.Role, _replica.Leader) == (_status!.Role, _status.Leader) ? _status : _replica.Status;
        Look();
        if (_inbox.Count > 0)
        {
            _isTurnDue = true;
            After(1, Turn);
        }
    }

    private void Look()
    {
        _checker.Acted(Id, Core, _commitBefore);
        Check.That(
            Core.DurableIndex <= LogIndex.Max(Core.PreviousIndex, Record.Previous.Index)
                || Record.Holds(Core.DurableIndex, Core.EndAt(Core.DurableIndex).Term),
            $"{Name} counts entry {Core.DurableIndex} as durable, but its disk lacks it");
        Check.That(_unconfirmed?.Task is not { IsCompleted: true, Result: not null }, $"{Name} confirms a read without asking its peers");
        _unconfirmed = null;
        _timerWatch!.Look(Core, IsForked);
        _quorumWatch!.Look(Core);
        _commitBefore = Core.CommitIndex;
        _world.Trace.Mix(Core.CurrentTerm.Value << 32 | Core.CommitIndex.Value);
        if (++_turns % 64 == 0)
        {
            Check.That(_replica!.Status.ProposalsPending <= _profile.ProposalsPendingMax, $"{Name}: too many proposals wait");
        }

        if (Record.AwaitsState && AppliedIndex >= Core.PreviousIndex)
        {
            Record.AwaitsState = false;
            IsStateLost = false;
        }
    }

    private void Handle(ReplicaEvent next)
    {
        switch (next)
        {
            case Ticked:
                _isTickQueued = false;
                next.Deliver(_replica!);
                _timerWatch!.Ticked(Core);
                _quorumWatch!.Ticked();
                (Membership, Leader, _status) = (Core.Membership, Core.Leader, _replica!.Status);
                break;
            case ReplicaEvent.Received received:
                Receive(received);
                break;
            case ReplicaEvent.ReadRequested requested:
                RequestRead(requested.Read);
                break;
            default:
                next.Deliver(_replica!);
                break;
        }
    }

    private void Receive(ReplicaEvent.Received received)
    {
        Term term = Core.CurrentTerm;
        received.Deliver(_replica!);
        Check.That(
            received.Message is not InstallSnapshot { Base.Link: var link } || received.Message.Term < term || _checker.IsForked
                || Core.CommitIndex >= link.Index || Core.TermAt(link.Index) != link.Term,
            $"{Name} would replace its log with a snapshot that the log matches");
        _timerWatch!.Received(received.From, received.Message, term, Core);
        _quorumWatch!.Received(received.From);
    }

    private void RequestRead(PendingRead read)
    {
        if (_world.Mutant == Mutant.ReadWithoutLeader)
        {
            read.TrySetResult(AppliedIndex);
            return;
        }

        _unconfirmed = Core.Membership.Voters.Count > 2 ? read : null;
        _replica!.RequestRead(read);
    }

    private void Tick()
    {
        // As in the daemon: ticks that a paused process missed are not made up for.
        if (!_isTickQueued)
        {
            _isTickQueued = Offer(Ticked.Instance);
        }

        After(_profile.TickUs, Tick);
    }
    /// <summary>Something became durable; what it is, is kept beside the queue, so that it is never lost.</summary>
    private sealed record Woken : ReplicaEvent
    {
        public static readonly Woken Instance = new();

        public override void Deliver(Replica replica)
        {
        }
    }
}
