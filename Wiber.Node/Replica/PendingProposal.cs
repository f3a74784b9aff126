using System.Diagnostics;
using System.Threading.Tasks.Sources;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>A proposal in flight. One caller can await its result, once.</summary>
internal class PendingProposal(Proposal proposal, ProposalAcks acks = ProposalAcks.Quorum) : IValueTaskSource<ProposalResult>
{
    private const int Open = 0;
    private const int Claimed = 1;
    private const int Settled = 2;
    private const int Notified = 3;

    private ManualResetValueTaskSourceCore<ProposalResult> _end = new() { RunContinuationsAsynchronously = true };
    private ProposalResult _result;
    private int _state = Open;

    public Proposal Proposal { get; } = proposal;

    public ProposalAcks Acks { get; } = acks;

    /// <summary>Whether the continuation only writes a response, so that the applying thread can run it.</summary>
    public bool ContinuesInline { get; init; }

    /// <summary>Whether it has ended without coming into the log; what comes of one that has not ended is not known.</summary>
    public bool IsRefused => Volatile.Read(ref _state) >= Settled
        && _result.Status is ProposalStatus.NotLeader or ProposalStatus.NoLeader or ProposalStatus.Overloaded
            or ProposalStatus.NotUpgraded;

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

    /// <summary>Completes the proposal, unless it has a result. An awaiting caller continues in the thread pool.</summary>
    public void End(in ProposalResult result)
    {
        Settle(result);
        Notify(mayInline: false);
        FlushResponses();
    }

    /// <summary>Stores the first result. The applier notifies the caller later, after it has released its turn.</summary>
    public void Settle(in ProposalResult result)
    {
        if (Interlocked.CompareExchange(ref _state, Claimed, Open) == Open)
        {
            _result = result;
            Volatile.Write(ref _state, Settled);
        }
    }

    /// <summary>Passes the stored result to the caller, once. Inlining saves a thread switch, but the thread must hold no turn.</summary>
    public void Notify(bool mayInline)
    {
        if (Interlocked.CompareExchange(ref _state, Notified, Settled) == Settled)
        {
            OnCompleted(_result, mayInline);
        }
    }

    /// <summary>Called after a group of proposals was notified, so that their responses share a write.</summary>
    public virtual void FlushResponses()
    {
    }

    /// <summary>Resumes the awaiting caller. An override runs on the notifying thread, and must not block.</summary>
    protected virtual void OnCompleted(in ProposalResult result, bool mayInline)
    {
        // Of a duplicate the original is looked up first, which may read the log.
        bool isQuick = ContinuesInline && result.Outcome is { } outcome && outcome.StoredCount == outcome.Count;
        _end.RunContinuationsAsynchronously = !(mayInline && isQuick);
        _end.SetResult(result);
    }

    ProposalResult IValueTaskSource<ProposalResult>.GetResult(short token) => _end.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<ProposalResult>.GetStatus(short token) => _end.GetStatus(token);

    void IValueTaskSource<ProposalResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _end.OnCompleted(continuation, state, token, flags);
}

/// <summary>When a proposal is acknowledged. The values equal those of a topic's setting, from the safest to the fastest.</summary>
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

    /// <summary>The cluster version is not raised yet; nothing was appended.</summary>
    NotUpgraded,

    /// <summary>Another entry was committed in its place: it is not in the log and never will be.</summary>
    Superseded,

    /// <summary>It may or may not be committed later.</summary>
    OutcomeUnknown,
}
