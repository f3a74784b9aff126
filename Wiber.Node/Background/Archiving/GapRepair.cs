using Wiber.Client.Backups;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Archiving;

/// <summary>
/// Finds the live messages that intact files lack, and fetches them from other nodes. A follower of 0.5.0 or earlier could
/// archive entries that it did not have as empty, and can still pass that on.
/// </summary>
internal sealed class GapRepair(ArchiverParts parts, RangeRewriter rewriter)
{
    private readonly ArchiveBackoff _backoff = new(parts.Options.BackoffMs);
    private int _failures;
    private bool _hasFetched;
    private bool _hasNewGap;

    /// <summary>For any thread.</summary>
    public IEnumerable<LostOffsets> MissingOffsets => parts.Archive.View.Gaps
        .Select(gap => parts.Broker.FindLive(gap.Partition, gap.FirstOffset, gap.EndOffset)).OfType<LostOffsets>();

    /// <summary>Returns whether it filled a gap. The state must know every removal that the files reflect.</summary>
    public bool Run(long nowMs)
    {
        ArchiveView view = parts.Archive.View;
        foreach (ArchiveFile file in view.Files)
        {
            _hasNewGap |= file.Gaps.TakeNew();
        }

        bool isStale = view.NeedsAudit || _hasNewGap || MissingOffsets.Count() < view.Gaps.Length;
        if (isStale && parts.Broker.AppliedIndex >= view.Through && view.Through >= parts.Log.PreviousIndex
            && !view.Files.Any(file => file.IsLost))
        {
            parts.Broker.AuditBlocks(view, readsAll: _hasFetched);
            ArchiveGap[] found = parts.Broker.FindGaps(view);
            if (_hasFetched && found.SequenceEqual(view.Gaps))
            {
                // The node that supplied the range lacks the same messages, and has not noticed yet.
                _backoff.Note(isSuccess: false, nowMs);
            }

            parts.Archive.SetGaps(found);
            (view, _hasFetched, _hasNewGap) = (parts.Archive.View, false, false);
        }

        if (view.Gaps.IsEmpty || !_backoff.IsDue(nowMs))
        {
            return false;
        }

        // A gap that no node can fill must not block the others.
        ArchiveGap gap = view.Gaps[_failures % view.Gaps.Length];
        (LogIndex after, LogIndex through) = view.Align(gap.After, gap.Through);
        parts.Logger.LogWarning(
            "ARCHIVE -> messages of the entries {First} to {Last} are missing; fetching them", after.Next, through);
        _hasFetched = _backoff.Note(rewriter.TryRewrite(after, through, SpacePurpose.Replicate), nowMs);
        _failures = _hasFetched ? 0 : _failures + 1;
        return _hasFetched;
    }
}
