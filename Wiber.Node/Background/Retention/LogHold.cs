using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Retention;

/// <summary>
/// Keeps removable segments while a follower or a backup still needs them. A follower that lags slightly then needs no snapshot,
/// and one that is receiving a snapshot finds the entries after it.
/// </summary>
internal sealed class LogHold
{
    /// <summary>With <c>retention_bytes</c>, the log is held until it has this many times that size.</summary>
    private const int SizeFactorMax = 2;

    /// <summary>A follower that is down, as during an upgrade, holds at most this many sealed segments.</summary>
    private const int InactiveSegmentsMax = 2;

    /// <summary>
    /// A follower that is slower than the producers would hold the log indefinitely. It loses nothing by a release, because it
    /// continues from the archive. A snapshot would start over, so the time restarts whenever one advances.
    /// </summary>
    private const long FollowerMsMax = 10 * 60 * 1000;

    /// <summary>After a burst of writes the log exceeds its size limit for a moment, which must not abort a backup.</summary>
    private const long BackupMsMin = 60 * 1000;

    private long? _sinceMs;
    private long _snapshotBytes;

    /// <summary>Returns the last entry to remove now.</summary>
    /// <param name="removable">The last entry that this node itself does not need.</param>
    /// <param name="needs">Who may need the log.</param>
    /// <param name="nowMs">A monotonic clock.</param>
    public LogIndex Limit(LogIndex removable, LogNeeds needs, long nowMs)
    {
        LogIndex held = needs.Followers
            .Select(follower => FindNeeded(follower, needs) ?? removable)
            .Append(needs.IsBackupRunning ? LogIndex.Zero : removable)
            .Append(removable)
            .Min();
        long snapshotBytes = needs.Followers.Sum(follower => follower.SnapshotBytesSent ?? 0);
        bool hasSnapshotAdvanced = snapshotBytes > _snapshotBytes && !needs.IsBackupRunning;

        // A snapshot that starts over has not advanced until it is past its earlier attempt.
        _snapshotBytes = held >= removable ? 0 : Math.Max(_snapshotBytes, snapshotBytes);
        _sinceMs = held >= removable ? null : hasSnapshotAdvanced ? nowMs : _sinceMs ?? nowMs;
        long heldMs = nowMs - (_sinceMs ?? nowMs);
        bool isTooLarge = needs.RetentionBytes > 0 && needs.Segments.Sum(each => each.Bytes) >= SizeFactorMax * needs.RetentionBytes;

        // A backup needs no time limit: it ends when its client stops reading.
        (long msMin, long msMax) = needs.IsBackupRunning ? (BackupMsMin, long.MaxValue) : (0, FollowerMsMax);
        if (heldMs >= (isTooLarge ? msMin : msMax))
        {
            // The time starts again, so that a follower which was still fetching the archive gets another chance to finish.
            (_sinceMs, _snapshotBytes) = (null, 0);
            return removable;
        }

        return held;
    }

    /// <summary>The entry after which a follower needs the log; null if it has no claim.</summary>
    private static LogIndex? FindNeeded(FollowerStatus follower, LogNeeds needs)
    {
        if (follower.IsActive)
        {
            return follower.SnapshotBytesSent is not null ? LogIndex.Zero : follower.Match > LogIndex.Zero ? follower.Match : null;
        }

        return needs.WaitsForInactive
            && follower.Match.Next >= needs.Segments[0].First
            && needs.Segments.SkipLast(1).Count(each => each.Last > follower.Match) <= InactiveSegmentsMax
                ? follower.Match
                : null;
    }
}

/// <summary>What decides whether the log is held.</summary>
/// <param name="Segments">The segments of the log.</param>
/// <param name="Followers">The followers, if this node leads.</param>
/// <param name="IsBackupRunning">Whether a backup is being taken from this node.</param>
/// <param name="RetentionBytes">The limit of the whole log; 0 if there is none.</param>
/// <param name="WaitsForInactive">Whether followers that are down have a claim.</param>
internal sealed record LogNeeds(
    IReadOnlyList<SegmentExtent> Segments,
    IReadOnlyList<FollowerStatus> Followers,
    bool IsBackupRunning,
    long RetentionBytes,
    bool WaitsForInactive);
