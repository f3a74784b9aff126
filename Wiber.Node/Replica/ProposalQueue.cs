using System.Diagnostics;
using System.Threading.Channels;
using System.Threading.Tasks.Sources;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>Proposals that wait for the loop to append them; those that came together are appended all or none.</summary>
internal sealed class ProposalQueue
{
    private const int GroupsMax = ReplicaLoop.EventsMax;

    /// <summary>From so many bytes on, to replicate proposals at once gains more than to gather them costs.</summary>
    private const int LargeBytes = 64 * 1024;

    private readonly Channel<Group> _groups = Channel.CreateBounded<Group>(
        new BoundedChannelOptions(GroupsMax) { SingleReader = true, FullMode = BoundedChannelFullMode.Wait });

    private int _largeGroups;

    /// <summary>Groups that wait.</summary>
    public int Count => _groups.Reader.Count;

    /// <summary>Whether one of them should not wait for others.</summary>
    public bool HasLarge => Volatile.Read(ref _largeGroups) > 0;

    /// <summary>Adds a group. False if the queue is full, or has ended.</summary>
    public bool TryAdd(params IReadOnlyList<PendingProposal> group)
    {
        bool isLarge = IsLarge(group);
        if (isLarge)
        {
            Interlocked.Increment(ref _largeGroups);
        }

        bool isAdded = _groups.Writer.TryWrite(new Group(group, isLarge));
        if (isLarge && !isAdded)
        {
            Interlocked.Decrement(ref _largeGroups);
        }

        return isAdded;
    }

    /// <summary>Has them appended, so many groups at most; gives how many there were.</summary>
    public int DeliverTo(Replica replica, int groupsMax)
    {
        int delivered = 0;
        while (delivered < groupsMax && _groups.Reader.TryRead(out Group group))
        {
            delivered++;
            if (group.IsLarge)
            {
                Interlocked.Decrement(ref _largeGroups);
            }

            replica.Propose(group.Proposals);
        }

        return delivered;
    }

    /// <summary>Takes no more, and answers those that wait: the node is going down.</summary>
    public void End()
    {
        _groups.Writer.TryComplete();
        while (_groups.Reader.TryRead(out Group group))
        {
            foreach (PendingProposal pending in group.Proposals)
            {
                pending.End(new ProposalResult(ProposalStatus.NoLeader));
            }
        }
    }

    private static bool IsLarge(IReadOnlyList<PendingProposal> group)
    {
        long bytes = 0;
        for (int i = 0; i < group.Count; i++)
        {
            bytes += group[i].Proposal.Record.Length;
        }

        return bytes >= LargeBytes;
    }

    private readonly record struct Group(IReadOnlyList<PendingProposal> Proposals, bool IsLarge);
}

/// <summary>A proposal and the one who waits for its end, who waits once.</summary>
internal class PendingProposal(Proposal proposal, ProposalAcks acks = ProposalAcks.Quorum) : IValueTaskSource<ProposalResult>
{
    private const int Open = 0;
    private const int Claimed = 1;
    private const int Settled = 2;
    private const int Told = 3;

    private ManualResetValueTaskSourceCore<ProposalResult> _end = new() { RunContinuationsAsynchronously = true };
    private ProposalResult _result;
    private int _state = Open;

    public Proposal Proposal { get; } = proposal;

    public ProposalAcks Acks { get; } = acks;

    /// <summary>
    /// Whether who waits has but an answer to write then, and may do that on a thread that others wait for. False sends him to the thread
    /// pool.
    /// </summary>
    public bool IsAnsweredAtOnce { get; init; }

    /// <summary>Whether it has ended without coming into the log; what comes of one that has not ended is not known.</summary>
    public bool IsRefused => Volatile.Read(ref _state) >= Settled
        && _result.Status is ProposalStatus.NotLeader or ProposalStatus.NoLeader or ProposalStatus.Overloaded;

    /// <summary>How it ends. To be awaited once.</summary>
    public ValueTask<ProposalResult> Task => new(this, _end.Version);

    /// <summary>When it arrived, as a timestamp of the stopwatch.</summary>
    internal long Arrived { get; } = Stopwatch.GetTimestamp();

    /// <summary>Its place in the log, once it has one.</summary>
    internal LogIndex Index { get; set; }

    /// <summary>The term it was appended in.</summary>
    internal Term Term { get; set; }

    /// <summary>The tick at which waiting ends with an unknown outcome.</summary>
    internal long DeadlineTick { get; set; }

    /// <summary>Ends it, unless it has ended already. Who waits goes on in the thread pool.</summary>
    public void End(in ProposalResult result)
    {
        Settle(result);
        Tell(isHere: false);
        EndTelling();
    }

    /// <summary>Decides how it ends, unless that is decided. Who waits hears of it by <see cref="Tell"/>, when there is time.</summary>
    public void Settle(in ProposalResult result)
    {
        if (Interlocked.CompareExchange(ref _state, Claimed, Open) == Open)
        {
            _result = result;
            Volatile.Write(ref _state, Settled);
        }
    }

    /// <summary>Has who waits go on, if that is decided.</summary>
    /// <param name="isHere">
    /// On the calling thread, which saves waking another one; for who holds nothing that others wait for, and has the time.
    /// </param>
    public void Tell(bool isHere)
    {
        if (Interlocked.CompareExchange(ref _state, Told, Settled) == Settled)
        {
            GoOn(_result, isHere);
        }
    }

    /// <summary>Called behind one or more that were told together.</summary>
    public virtual void EndTelling()
    {
    }

    /// <summary>Has who waits go on, on this thread or another one.</summary>
    protected virtual void GoOn(in ProposalResult result, bool isHere)
    {
        // Of a duplicate the original is looked up first, which may read the log.
        bool isQuick = IsAnsweredAtOnce && result.Outcome is { } outcome && outcome.StoredCount == outcome.Count;
        _end.RunContinuationsAsynchronously = !(isHere && isQuick);
        _end.SetResult(result);
    }

    ProposalResult IValueTaskSource<ProposalResult>.GetResult(short token) => _end.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<ProposalResult>.GetStatus(short token) => _end.GetStatus(token);

    void IValueTaskSource<ProposalResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _end.OnCompleted(continuation, state, token, flags);
}

/// <summary>When a proposal ends well.</summary>
internal enum ProposalAcks
{
    /// <summary>When it is on the disks of a majority and applied.</summary>
    Quorum,

    /// <summary>When it is on the leader's disk. It is lost if the leader is lost before a majority has it.</summary>
    Leader,

    /// <summary>When the leader has appended it, on no disk yet.</summary>
    None,
}

/// <summary>The end of a proposal.</summary>
/// <param name="Status">How it ended.</param>
/// <param name="Outcome">What the state machine made of it, when it was applied.</param>
/// <param name="Leader">Who leads, when this node does not and knows it.</param>
internal readonly record struct ProposalResult(ProposalStatus Status, ApplyOutcome? Outcome = null, NodeId? Leader = null);

/// <summary>How a proposal ended.</summary>
internal enum ProposalStatus
{
    /// <summary>Committed and applied; the outcome says what it did.</summary>
    Applied,

    /// <summary>As safe as its acks asked for, and no more; what it does is not known yet.</summary>
    Accepted,

    /// <summary>Another node leads; nothing was appended.</summary>
    NotLeader,

    /// <summary>Nobody leads at the moment; nothing was appended.</summary>
    NoLeader,

    /// <summary>Too much is waiting; nothing was appended.</summary>
    Overloaded,

    /// <summary>Another entry was committed in its place: it is not in the log and never will be.</summary>
    Superseded,

    /// <summary>It may or may not be committed later.</summary>
    OutcomeUnknown,
}

/// <summary>The proposals that were appended and have not ended yet.</summary>
internal sealed class ProposalTable(RaftCore core, ReplicaOptions options)
{
    private readonly Dictionary<LogIndex, PendingProposal> _byIndex = [];
    private readonly Queue<PendingProposal> _awaitingDisk = new();

    /// <summary>How many wait.</summary>
    public int Count => _byIndex.Count + _awaitingDisk.Count;

    public bool HasRoomFor(int count) => Count + count <= options.ProposalsPendingMax;

    /// <summary>Takes a proposal that was appended at an index just now.</summary>
    public void Add(PendingProposal pending, LogIndex index, long nowTick)
    {
        pending.Index = index;
        pending.Term = core.CurrentTerm;
        pending.DeadlineTick = nowTick + options.ProposalTimeoutTicks;
        switch (pending.Acks)
        {
            case ProposalAcks.None:
                pending.End(new ProposalResult(ProposalStatus.Accepted));
                break;
            case ProposalAcks.Leader:
                _awaitingDisk.Enqueue(pending);
                break;
            default:
                Register(pending);
                break;
        }
    }

    /// <summary>Removes those in a range of committed entries that wait for their entry to be applied; ends the others.</summary>
    public List<PendingProposal> Take(LogIndex from, LogIndex to)
    {
        var waiting = new List<PendingProposal>();
        for (LogIndex index = from; index <= to && _byIndex.Count > 0; index = index.Next)
        {
            if (!_byIndex.Remove(index, out PendingProposal? pending))
            {
                continue;
            }

            if (core.TermAt(index) == pending.Term)
            {
                waiting.Add(pending);
            }
            else
            {
                pending.End(new ProposalResult(ProposalStatus.Superseded));
            }
        }

        return waiting;
    }

    /// <summary>More of the log is on this node's disk: ends those that waited for no more than that.</summary>
    public void EndDurable()
    {
        while (_awaitingDisk.TryPeek(out PendingProposal? pending))
        {
            // Where another entry is now, this one never came to the disk or was taken off it again.
            bool isReplaced = core.TermAt(pending.Index) is { } term ? term != pending.Term : pending.Index > core.LastIndex;
            if (!isReplaced && pending.Index > core.DurableIndex)
            {
                return;
            }

            _awaitingDisk.Dequeue();
            pending.End(new ProposalResult(isReplaced ? ProposalStatus.OutcomeUnknown : ProposalStatus.Accepted));
        }
    }

    /// <summary>Replication has advanced. That does not help a committed proposal, which waits for this node's disk.</summary>
    public void ExtendDeadlines(long nowTick)
    {
        foreach (PendingProposal pending in _byIndex.Values)
        {
            if (pending.Index > core.CommitIndex && pending.Term == core.CurrentTerm)
            {
                pending.DeadlineTick = nowTick + options.ProposalTimeoutTicks;
            }
        }
    }

    /// <summary>Leadership is lost: mostly the next leader settles what waits within an election.</summary>
    public void ShortenDeadlines(long nowTick)
    {
        foreach (PendingProposal pending in _byIndex.Values.Concat(_awaitingDisk))
        {
            pending.DeadlineTick = Math.Min(pending.DeadlineTick, nowTick + options.ProposalTimeoutAfterLossTicks);
        }
    }

    /// <summary>Ends those that waited too long.</summary>
    public void Sweep(long nowTick)
    {
        if (_byIndex.Count > 0)
        {
            foreach (PendingProposal pending in _byIndex.Values.Where(each => each.DeadlineTick <= nowTick).ToList())
            {
                _byIndex.Remove(pending.Index);
                pending.End(new ProposalResult(ProposalStatus.OutcomeUnknown));
            }
        }

        while (_awaitingDisk.TryPeek(out PendingProposal? oldest) && oldest.DeadlineTick <= nowTick)
        {
            _awaitingDisk.Dequeue();
            oldest.End(new ProposalResult(ProposalStatus.OutcomeUnknown));
        }
    }

    /// <summary>Ends all with an unknown outcome.</summary>
    public void Abandon()
    {
        foreach (PendingProposal pending in _byIndex.Values.Concat(_awaitingDisk))
        {
            pending.End(new ProposalResult(ProposalStatus.OutcomeUnknown));
        }

        _byIndex.Clear();
        _awaitingDisk.Clear();
    }

    private void Register(PendingProposal pending)
    {
        if (_byIndex.Remove(pending.Index, out PendingProposal? earlier))
        {
            // From an earlier leadership of this node; another node may still hold it and commit it.
            earlier.End(new ProposalResult(ProposalStatus.OutcomeUnknown));
        }

        _byIndex.Add(pending.Index, pending);
    }
}
