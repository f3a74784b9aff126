namespace Wiber.Node.Raft;

// Links on which one message takes longer than an election timeout. See "Slow links" in docs/internals/architecture.md.
public sealed partial class RaftCore
{
    /// <summary>For this many election timeouts, heartbeats bridge a pause of the entries, such as a TCP retransmission.</summary>
    private const int BridgedTimeoutsMax = 3;

    private readonly List<NodeId> _reconnects = [];

    /// <summary>The ticks that this node has spent as a leader, in all terms.</summary>
    private long _leaderTick;

    /// <summary>The last tick by which a majority had received more of the next entry to commit.</summary>
    private long _deliveredTick;

    /// <summary>The tick since which that entry has been in transit without a complete message; null if it is not in transit.</summary>
    private long? _transitTick;
    private int _transitTimeouts;

    /// <summary>
    /// Increases while replication advances: on a leader, towards the next commit; on a follower, while a message is arriving.
    /// </summary>
    public ulong ProgressCount { get; private set; }

    private bool HasBacklog(Progress follower) =>
        follower.InflightBytes + (follower.Transfer?.InflightBytes ?? 0) >= _options.BacklogBytesMin;

    /// <summary>
    /// Sends a heartbeat past the follower's backlog. If the backlog does not move, the heartbeats end, and the usual timers expire.
    /// </summary>
    private void SendOvertakingHeartbeat(Progress follower)
    {
        if (HasBacklog(follower) && _leaderTick - follower.ReachedTick < BridgedTimeoutsMax * _options.ElectionTimeoutTicksMax)
        {
            Send(follower.Id, new Heartbeat(CurrentTerm, LogIndex.Min(CommitIndex, follower.Match), _readRound));
        }
    }

    private void OnHeartbeat(NodeId from, Heartbeat heartbeat)
    {
        Follow(from);

        // A node that was reverted to an older copy of its disk lacks entries that it has acknowledged.
        if (_log.TermAt(heartbeat.CommitIndex) == CurrentTerm)
        {
            CommitIndex = LogIndex.Max(CommitIndex, heartbeat.CommitIndex);
        }

        Send(from, new HeartbeatReply(CurrentTerm, heartbeat.ReadRound));
    }

    private void OnHeartbeatReply(NodeId from, HeartbeatReply reply)
    {
        if (FindFollower(from) is { } follower)
        {
            follower.Heard();
            AnswerReadRound(follower, reply.ReadRound);
        }
    }

    private void OnArriving(NodeId from)
    {
        Follow(from);
        ProgressCount++;
        Send(from, new Receipt(CurrentTerm, IsStateMissing));
    }

    private void OnReceipt(NodeId from)
    {
        if (FindFollower(from) is not { } follower)
        {
            return;
        }

        NoteReached(follower);
        follower.DeliveredTick = _leaderTick;
    }

    private void NoteReached(Progress follower)
    {
        follower.Heard();
        follower.ReachedTick = _leaderTick;
    }

    private void NoteAcknowledged(Progress follower) => follower.DeliveredTick = follower.AcknowledgedTick = _leaderTick;

    /// <summary>A transfer of leadership waits for as long as the log drains.</summary>
    private void NoteProgress()
    {
        ProgressCount++;
        _transferTicks = 0;
    }

    /// <summary>Tracks the next entry to commit.</summary>
    /// <returns>False if its bytes arrive so slowly that another leader should try.</returns>
    private bool TickTransit()
    {
        if (CommitIndex == _log.LastIndex)
        {
            // Idle time must not count against the next entry.
            _deliveredTick = _leaderTick;
            return true;
        }

        long delivered = MajorityTick(follower => follower.DeliveredTick);
        if (delivered <= _deliveredTick)
        {
            return true;
        }

        _deliveredTick = delivered;
        NoteProgress();
        _transitTick = Math.Max(_transitTick ?? delivered, MajorityTick(follower => follower.AcknowledgedTick));
        if (delivered - _transitTick < (long)_options.TransitTicksMax << _transitTimeouts)
        {
            return true;
        }

        // If every link is this slow, some leader must get enough time.
        _transitTimeouts++;
        return false;
    }

    /// <summary>The latest tick of an event on a majority. A voter that has the next entry to commit needs no such event.</summary>
    private long MajorityTick(Func<Progress, long> tickOf)
    {
        LogIndex next = LogIndex.Max(CommitIndex.Next, _firstIndexOfTerm);
        return (long)ReachedByMajority(
            (ulong)(_durableIndex >= next ? _leaderTick : 0),
            follower => (ulong)(follower.Match >= next ? _leaderTick : tickOf(follower)));
    }

    /// <summary>Steps down, and discards the backlogs, whose bytes would keep the followers from electing a new leader.</summary>
    private void Resign(string reason)
    {
        _reconnects.AddRange(_followers.Where(HasBacklog).Select(follower => follower.Id));
        BecomeFollower(CurrentTerm, null, reason);
    }
}
