using System.Collections.Concurrent;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Storage;

// Replaces corrupt records while the log is open.
internal sealed partial class LogStore
{
    /// <summary>The backoff after <see cref="TryLoad"/> has failed.</summary>
    public const int ReloadMs = 100;

    private readonly ConcurrentDictionary<Segment, bool> _suspects = new();

    /// <summary>Called on any thread when a read or the scrub first fails in a segment.</summary>
    public Action OnSuspect { private get; set; } = () => { };

    public bool HasSuspects => !_suspects.IsEmpty;

    /// <summary>Reads entries for a follower; null while one of them awaits its repair.</summary>
    public IReadOnlyList<LogEntry>? TryLoad(LoadRequest request)
    {
        try
        {
            return Read(request.From, request.To, request.BytesMax);
        }
        catch (StorageException e) when (e.IsCorruption)
        {
            return null;
        }
    }

    /// <summary>Reads the suspect segments again, and returns the first corrupt range; null if they are intact.</summary>
    /// <exception cref="StorageException">The corruption can be repaired only while the log is closed.</exception>
    public LogGap? FindGap()
    {
        foreach (Segment segment in _suspects.Keys.OrderBy(segment => segment.First))
        {
            try
            {
                if (FindGapIn(segment) is { } gap)
                {
                    return gap;
                }
            }
            catch (Exception e) when (e is StorageException or ObjectDisposedException && !_log.View.Segments.Contains(segment))
            {
                // The segment was removed meanwhile.
            }

            _suspects.TryRemove(segment, out _);
        }

        return null;
    }

    /// <summary>Writes the entries of a gap, unless the log has dropped them since <see cref="FindGap"/>.</summary>
    public void Patch(LogGap gap, IReadOnlyList<LogEntry> entries)
    {
        lock (_writer)
        {
            ThrowIfFailed();
            SegmentSpan span = _log.View.Spans.FirstOrDefault(each => each.Segment.Header == gap.Header);
            if (span.Segment is not null && _suspects.ContainsKey(span.Segment) && span.Last >= gap.Through)
            {
                Rewrite(() => gap.Fill(span.Segment.File, entries));
            }
        }
    }

    /// <summary>The link and the membership at an entry; null if the log lacks it or cannot read it. For any thread.</summary>
    public LogReset? FindBase(LogIndex index)
    {
        PlacedMembership membership;
        lock (_membershipGate)
        {
            membership = _memberships.At(index);
        }

        // During a reset, the view changes before the memberships do.
        LogView view = _log.View;
        if (index < view.PreviousIndex || index > view.LastIndex || membership.Index < view.Oldest.Segment.Header.MembershipIndex)
        {
            return null;
        }

        if (view.Find(index.Next).Segment.Header.Previous is var start && start.Index == index)
        {
            return new LogReset(start, membership);
        }

        try
        {
            LogReader.Locate(view.Find(index), index, out LogRecordHeader header);
            return new LogReset(LogLink.To(header), membership);
        }
        catch (Exception e) when (e is StorageException or ObjectDisposedException)
        {
            Suspect(view.Find(index).Segment);
            return null;
        }
    }

    /// <summary>The known terms up to a committed entry, including those of deleted entries. For any thread.</summary>
    public TermHistory ListTerms(LogIndex committed)
    {
        lock (_writer)
        {
            return _terms.ExtendTo(LogIndex.Min(committed, LastIndex));
        }
    }

    private void Suspect(Segment segment)
    {
        if (_suspects.TryAdd(segment, true))
        {
            OnSuspect();
        }
    }

    private LogGap? FindGapIn(Segment segment)
    {
        GapEnd end;
        lock (_writer)
        {
            ThrowIfFailed();
            if (_log.View.Spans.SkipWhile(span => span.Segment != segment).Take(2).ToArray() is not [var own, .. var later])
            {
                return null;
            }

            end = later is [{ Segment.Header: var next }]
                ? new GapEnd(own.Last, next.Previous.Checksum, next.FirstWrite, own.End)
                : new GapEnd(own.Last, _log.Last.Checksum, _log.NextWrite, own.End);
        }

        // Before its first check, a segment's length may be wrong, which only the closed log can repair.
        LogGap? gap = new GapSearch(segment.FullName, new TolerantFile(segment.File), segment.Header).Find(end);
        if (gap is null || (gap.End == end && !gap.IsUnreadable))
        {
            segment.Check();
        }

        return gap;
    }
}
