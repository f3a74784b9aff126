namespace Wiber.Node.Jobs.Archiving;

/// <summary>
/// Decides when the leader reclaims by itself. While producers are rejected, no entry fills the active segments, so dead messages
/// in them would stay for good, and so would those in files that are mostly live.
/// </summary>
internal sealed class FullDiskReclaim
{
    private const long IntervalMs = 3_000;

    private long _liveBytes = long.MaxValue;
    private long _allowedAtMs = long.MinValue;

    /// <summary>True when the disk becomes full, and again whenever messages were removed while it stays full.</summary>
    /// <param name="isDiskFull">Whether producers are rejected.</param>
    /// <param name="countLiveBytes">Returns the size of all retained messages.</param>
    /// <param name="nowMs">A monotonic clock.</param>
    public bool IsDue(bool isDiskFull, Func<long> countLiveBytes, long nowMs)
    {
        if (!isDiskFull)
        {
            _liveBytes = long.MaxValue;
            return false;
        }

        if (nowMs < _allowedAtMs)
        {
            return false;
        }

        long before = _liveBytes;
        _liveBytes = countLiveBytes();
        _allowedAtMs = _liveBytes < before ? nowMs + IntervalMs : nowMs;
        return _liveBytes < before;
    }
}
