using System.Diagnostics;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Metrics;
using Wiber.Node.Raft;
using Wiber.Platform.Measuring;

namespace Wiber.Node.Replica;

/// <summary>What happened to a replica since it started. Written by its loop, read by anyone.</summary>
internal sealed class ReplicaCounters
{
    private Role _role = Role.Follower;
    private Term _term = Term.Zero;
    private NodeId? _leader;
    private Term _leaderTerm = Term.Zero;
    private long _entriesAppended;
    private long _bytesAppended;
    private long _proposalsRefused;
    private long _elections;
    private long _electionsWon;
    private long _leaderChanges;
    private long _campaignStarted;
    private volatile WonElection? _lastWon;

    /// <summary>Entries that this node appended as leader for those who proposed them.</summary>
    public long EntriesAppended => Volatile.Read(ref _entriesAppended);

    /// <summary>Bytes of these entries' records.</summary>
    public long BytesAppended => Volatile.Read(ref _bytesAppended);

    /// <summary>Proposals that were refused because too much waits.</summary>
    public long ProposalsRefused => Volatile.Read(ref _proposalsRefused);

    /// <summary>Elections in which this node asked for votes; asking whether it should (pre-vote) is none.</summary>
    public long Elections => Volatile.Read(ref _elections);

    public long ElectionsWon => Volatile.Read(ref _electionsWon);

    /// <summary>How often this node learned of a leader: another one, or one of a later term.</summary>
    public long LeaderChanges => Volatile.Read(ref _leaderChanges);

    public WonElection? LastWon => _lastWon;

    public void NoteAppended(PendingProposal proposal)
    {
        Volatile.Write(ref _entriesAppended, _entriesAppended + 1);
        Volatile.Write(ref _bytesAppended, _bytesAppended + proposal.Proposal.Record.Length);
    }

    public void NoteRefused(int proposals) => Volatile.Write(ref _proposalsRefused, _proposalsRefused + proposals);

    public void Note(RoleChange change)
    {
        if (change.Role != _role || change.Term != _term)
        {
            Volatile.Write(ref _elections, _elections + (change.Role == Role.Candidate ? 1 : 0));
            Volatile.Write(ref _electionsWon, _electionsWon + (change.Role == Role.Leader ? 1 : 0));
            if (_role is not (Role.PreCandidate or Role.Candidate))
            {
                _campaignStarted = Stopwatch.GetTimestamp();
            }

            if (change.Role == Role.Leader)
            {
                _lastWon = new WonElection(change.Term, TimeProvider.System.GetUtcNow(), Stopwatch.GetElapsedTime(_campaignStarted));
            }

            (_role, _term) = (change.Role, change.Term);
        }

        if (change.Leader is { } leader && (leader != _leader || change.Term != _leaderTerm))
        {
            Volatile.Write(ref _leaderChanges, _leaderChanges + 1);
            (_leader, _leaderTerm) = (leader, change.Term);
        }
    }
}

/// <summary>An election that this node won. Its duration includes the pre-vote.</summary>
internal sealed record WonElection(Term Term, DateTimeOffset Time, TimeSpan Duration);

/// <summary>What a loop has done since it started. Written by whoever runs its rounds, one at a time; read by anyone.</summary>
internal sealed class LoopCounters
{
    private long _rounds;
    private long _events;
    private long _busyTicks;

    public long Rounds => Volatile.Read(ref _rounds);

    /// <summary>Events that were handled.</summary>
    public long Events => Volatile.Read(ref _events);

    /// <summary>How long rounds took together.</summary>
    public double BusySeconds => Volatile.Read(ref _busyTicks) / (double)Stopwatch.Frequency;

    /// <param name="events">Events of the round.</param>
    /// <param name="ticks">How long it took, in ticks of the stopwatch.</param>
    public void NoteRound(int events, long ticks)
    {
        Volatile.Write(ref _rounds, _rounds + 1);
        Volatile.Write(ref _events, _events + events);
        Volatile.Write(ref _busyTicks, _busyTicks + ticks);
    }
}

/// <summary>What came of the entries that were applied. Written by the applying thread, read by anyone.</summary>
internal sealed class ApplyCounters
{
    private long _entries;
    private long _stored;
    private long _duplicates;
    private long _refused;

    public long Entries => Volatile.Read(ref _entries);

    /// <summary>Messages that got an offset.</summary>
    public long MessagesStored => Volatile.Read(ref _stored);

    /// <summary>Messages that were there before.</summary>
    public long MessagesDuplicate => Volatile.Read(ref _duplicates);

    /// <summary>Messages that were in the log and not taken.</summary>
    public long MessagesRefused => Volatile.Read(ref _refused);

    public void Note(ApplyOutcome outcome)
    {
        Volatile.Write(ref _entries, _entries + 1);
        Volatile.Write(ref _stored, _stored + outcome.StoredCount);
        int rest = outcome.Count - outcome.StoredCount;
        if (rest > 0 && outcome.IsStored)
        {
            Volatile.Write(ref _duplicates, _duplicates + rest);
        }
        else if (rest > 0)
        {
            Volatile.Write(ref _refused, _refused + rest);
        }
    }
}

/// <summary>
/// How long entries took from their arrival at this node, as proposals, to their commit, over the last seconds: a few histograms
/// that take turns, the oldest of which is emptied for what comes next. Counts entries, not the messages in them. Fed by the
/// loop alone; read by anyone. Nothing is allocated for an entry once the queue has its size.
/// </summary>
internal sealed class CommitLatencyMeter(TimeProvider time)
{
    /// <summary>How far back it reaches; up to one slice less right after a turn.</summary>
    public const int WindowMs = 10_000;

    /// <summary>Entries that wait for their commit; beyond them entries are not measured.</summary>
    public const int PendingMax = 65_536;

    private const int Slices = 5;

    private readonly Queue<(LogIndex Index, long Arrived)> _pending = new();
    private readonly LatencyHistogram[] _slices = [.. Enumerable.Range(0, Slices).Select(_ => new LatencyHistogram())];
    private readonly long[] _turns = new long[Slices];
    private readonly long _sliceTicks = time.TimestampFrequency * WindowMs / 1_000 / Slices;

    public CommitLatencyMeter()
        : this(TimeProvider.System)
    {
    }

    /// <summary>All since the process started.</summary>
    public DurationHistogram Total { get; } = new();

    /// <summary>What was committed in the window; nothing, if nothing was.</summary>
    public LatencyHistogram? Recent
    {
        get
        {
            var sum = new LatencyHistogram();
            long turn = time.GetTimestamp() / _sliceTicks;
            for (int i = 0; i < Slices; i++)
            {
                if (turn - Volatile.Read(ref _turns[i]) < Slices)
                {
                    sum.Add(_slices[i]);
                }
            }

            return sum.Count == 0 ? null : sum;
        }
    }

    /// <summary>An entry was appended for a proposal that arrived at this timestamp of the stopwatch.</summary>
    public void Appended(LogIndex index, long arrived)
    {
        if (_pending.Count < PendingMax)
        {
            _pending.Enqueue((index, arrived));
        }
    }

    /// <summary>Everything up to this entry is committed.</summary>
    public void Committed(LogIndex index)
    {
        if (!_pending.TryPeek(out (LogIndex Index, long Arrived) oldest) || oldest.Index > index)
        {
            return;
        }

        long now = time.GetTimestamp();
        LatencyHistogram slice = TakeSlice(now / _sliceTicks);
        do
        {
            slice.Record(time.GetElapsedTime(oldest.Arrived, now));
            Total.Record(now - oldest.Arrived);
            _pending.Dequeue();
        }
        while (_pending.TryPeek(out oldest) && oldest.Index <= index);
    }

    /// <summary>Ends a leadership. Its last commits may have been slow, which the node must not report if it is elected again.</summary>
    public void Forget()
    {
        _pending.Clear();
        Array.ForEach(_slices, slice => slice.Clear());
    }

    private LatencyHistogram TakeSlice(long turn)
    {
        int i = (int)(turn % Slices);
        if (_turns[i] != turn)
        {
            _slices[i].Clear();
            Volatile.Write(ref _turns[i], turn);
        }

        return _slices[i];
    }
}
