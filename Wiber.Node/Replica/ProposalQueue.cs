using System.Threading.Channels;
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
