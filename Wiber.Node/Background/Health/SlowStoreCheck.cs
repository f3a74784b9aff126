using Wiber.Node.Raft;

namespace Wiber.Node.Background.Health;

/// <summary>
/// Detects that the leader applies entries far more slowly than a majority of the voters, as with slow reads of its state store.
/// It times one committed entry at a time. It counts rounds, so a paused process does not blame its disk.
/// </summary>
internal sealed class SlowStoreCheck
{
    /// <summary>2 to 3 s, because reports start rounds too. Under a heavy load, a healthy state store can also take seconds.</summary>
    private const int SlowRoundsMin = 15;

    /// <summary>The caches of equal nodes differ, and the leader also serves the reads.</summary>
    private const int SlowFactor = 5;

    private LogIndex _timed;
    private int _rounds;
    private int? _majorityRounds;
    private volatile bool _isSlow;

    /// <summary>Stays true after the handover, until the node has applied the entry. For any thread.</summary>
    public bool IsSlow => _isSlow;

    /// <summary>Whether the verdict depends on how soon the other voters report the entry as applied.</summary>
    public bool AwaitsReports => _rounds > 0 && _majorityRounds is null;

    /// <param name="applicable">
    /// The last entry that is committed and durable here, or null if this node is not the leader.
    /// </param>
    /// <param name="applied">The last entry that this node has applied.</param>
    /// <param name="others">The last entries that the other voters have reported as applied.</param>
    /// <param name="majority">The size of a majority.</param>
    public void Update(LogIndex? applicable, LogIndex applied, IEnumerable<LogIndex> others, int majority)
    {
        if (applied >= _timed || (applicable is null && !_isSlow))
        {
            (_timed, _rounds, _majorityRounds, _isSlow) = (applicable ?? LogIndex.Zero, 0, null, false);
            return;
        }

        _rounds++;
        _majorityRounds ??= others.Count(index => index >= _timed) >= majority ? _rounds : null;
        _isSlow = _rounds >= SlowRoundsMin && _rounds >= SlowFactor * _majorityRounds;
    }
}
