using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

// Takes digests at entries that every node selects in the same way. The public members are thread-safe.
internal sealed partial class MessageBroker
{
    public const int RecentDigestsMax = 16;

    /// <summary>A turn lasts about a second of log time.</summary>
    private const int TurnUsBits = 20;

    /// <summary>Entries end a turn too, because log time stands still while it is ahead of the clock.</summary>
    private const int TurnEntriesBits = 16;

    private const int DigestCreditsMax = 4;
    private const int DigestLockTimeoutMs = 50;

    private volatile StateDigest[] _recentDigests = [];
    private int _digestCredits;
    private uint _turn;

    /// <summary>It stays set after a failure, which leaves a state that belongs to no log index.</summary>
    private bool _isChanging;

    /// <summary>It must be the same on all nodes.</summary>
    public int DigestRowsPerSlice { get; init; } = StateDigest.RowsPerSlice;

    /// <summary>The digests after the first entries of the last turns, oldest first.</summary>
    public IReadOnlyList<StateDigest> RecentDigests => _recentDigests;

    /// <summary>Allows a few more <see cref="RecentDigests"/>. Without a limit, a replay could take one for every entry.</summary>
    public void AllowDigests() => Volatile.Write(ref _digestCredits, DigestCreditsMax);

    /// <summary>Takes a digest now. Returns null if the state is not at this index, or is being replaced.</summary>
    public StateDigest? TryDigest(LogIndex index, uint turn)
    {
        if (index != AppliedIndex || !Monitor.TryEnter(_applyGate, DigestLockTimeoutMs))
        {
            return null;
        }

        try
        {
            return index == AppliedIndex && !_isChanging ? StateDigest.Of(_state, turn, DigestRowsPerSlice) : null;
        }
        finally
        {
            Monitor.Exit(_applyGate);
        }
    }

    /// <summary>The <see cref="StateDigest.HashRetention"/> of a topic; null if it was deleted.</summary>
    public long? HashRetention(int topic) => _state.Topics.Find(topic) is { } found ? StateDigest.HashRetention(found) : null;

    /// <summary>Whether every topic has the <see cref="StateDigest.HashRetention"/> that is given for its number.</summary>
    public bool MatchesRetention(IReadOnlyDictionary<int, long> hashes) => Array.TrueForAll(
        _state.Topics.ToArray(), topic => hashes.TryGetValue(topic.Number, out long hash) && hash == StateDigest.HashRetention(topic));

    private void DigestIfDue(LogEntry entry)
    {
        uint turn = (uint)(entry.Header.TimestampUs >> TurnUsBits) + (uint)(entry.Index.Value >> TurnEntriesBits);
        if (turn != _turn && Volatile.Read(ref _digestCredits) > 0)
        {
            Interlocked.Decrement(ref _digestCredits);
            _recentDigests = [.. _recentDigests.TakeLast(RecentDigestsMax - 1), StateDigest.Of(_state, turn, DigestRowsPerSlice)];
        }

        _turn = turn;
    }
}
