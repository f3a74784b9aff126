using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Recovery;

/// <summary>
/// Keeps a restarted node from helping to elect a leader that lacks entries which the node has acknowledged and lost. The node knows
/// of a write that it has cut off. It cannot know of a revert, so it asks the other nodes before it votes. It is pure.
/// </summary>
/// <param name="state">The log and the vote at startup.</param>
/// <param name="uncertain">See <see cref="Storage.Repair.UncertainEnd"/>.</param>
/// <param name="electionMs">The maximum election timeout.</param>
internal sealed class VoteGuard(PersistentState state, LogEnd uncertain, long electionMs)
{
    /// <summary>A longer log is preferred for this many election timeouts. After that, its node evidently cannot win.</summary>
    public const int PreferenceTimeouts = 10;

    private readonly Lock _gate = new();
    private readonly HashSet<NodeId> _heard = [];
    private LogEnd _uncertain = uncertain;
    private LogEnd _committed;
    private (LogEnd End, long SinceMs) _longest;
    private VoteLimit _fromPeers = WasMember(state) ? new VoteLimit(LogEnd.Unknown, Term.Zero) : default;

    /// <summary>The furthest end that the node may have acknowledged; the default value if it has lost no write. For any thread.</summary>
    public LogEnd Uncertain
    {
        get
        {
            lock (_gate)
            {
                return _uncertain;
            }
        }
    }

    /// <summary>A new folder has nothing to forget.</summary>
    public bool MayBeReverted => WasMember(state);

    /// <summary>Returns the limit. For any thread.</summary>
    /// <param name="hasCaughtUp">Whether the node has a committed entry of a leader that it has followed since startup.</param>
    public VoteLimit GetLimit(bool hasCaughtUp)
    {
        lock (_gate)
        {
            return _fromPeers with { End = hasCaughtUp ? _uncertain : LogEnd.Max(_uncertain, _fromPeers.End) };
        }
    }

    public void Update(Survey survey, long nowMs)
    {
        Term term = _fromPeers.Term;
        LogEnd longest = survey.Self.End;
        foreach (PeerLog peer in survey.Peers)
        {
            // A term that a peer enters after its first response is newer than any vote that this node can have forgotten.
            term = _heard.Add(peer.Id) && peer.Term > state.HardState.Term && peer.Term > term ? peer.Term : term;
            longest = peer.Is(PeerTraits.Electable) ? LogEnd.Max(longest, LogEnd.Max(peer.End, peer.Synced)) : longest;
            _committed = LogEnd.Max(_committed, peer.Committed);
        }

        // A restarted peer does not know whether its last entries were committed, so the longest reachable log should win.
        _longest = longest > _longest.End ? (longest, nowMs) : _longest;
        LogEnd preferred = nowMs - _longest.SinceMs < PreferenceTimeouts * electionMs ? longest : default;
        lock (_gate)
        {
            _uncertain = RecoveryRule.LimitVotes(_uncertain, survey);
            _fromPeers = new VoteLimit(LogEnd.Max(_committed, preferred), term);
        }
    }

    /// <summary>Called when the log has reached <see cref="Uncertain"/>, or an operator has accepted the loss.</summary>
    public void LowerUncertain(LogEnd end)
    {
        lock (_gate)
        {
            _uncertain = end;
        }
    }

    private static bool WasMember(PersistentState state) => state.Memberships is [.., { Membership.IsUnknown: false }];
}
