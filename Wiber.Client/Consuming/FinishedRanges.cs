namespace Wiber.Client.Consuming;

/// <summary>
/// The offsets of one partition that were committed one by one, as merged ranges, so that memory grows only with the gaps between them.
/// Thread-safe.
/// </summary>
internal sealed class FinishedRanges
{
    private readonly Dictionary<long, long> _endByStart = [];
    private readonly Dictionary<long, long> _startByEnd = [];
    private long _finishedEnd;
    private long _deliveredEnd;

    /// <summary>Finishes the offsets since the previous delivery, which were deleted or skipped. Call it from one thread.</summary>
    public void NoteDelivery(long offset)
    {
        if (offset > _deliveredEnd)
        {
            Finish(_deliveredEnd, offset);
        }

        _deliveredEnd = Math.Max(_deliveredEnd, offset + 1);
    }

    /// <summary>Finishes everything before an offset.</summary>
    public void SkipTo(long offset)
    {
        lock (_endByStart)
        {
            if (offset <= _finishedEnd)
            {
                return;
            }

            _finishedEnd = offset;
            foreach ((long start, long end) in _endByStart.Where(range => range.Key <= offset))
            {
                _endByStart.Remove(start);
                _startByEnd.Remove(end);
                _finishedEnd = Math.Max(_finishedEnd, end);
            }
        }
    }

    /// <summary>Finishes a range, and returns the first unfinished offset.</summary>
    public long Finish(long start, long end)
    {
        lock (_endByStart)
        {
            if (end <= _finishedEnd)
            {
                return _finishedEnd;
            }

            if (_endByStart.Remove(end, out long laterEnd))
            {
                _startByEnd.Remove(laterEnd);
                end = laterEnd;
            }

            if (_startByEnd.Remove(start, out long earlierStart))
            {
                _endByStart.Remove(earlierStart);
                start = earlierStart;
            }

            if (start <= _finishedEnd)
            {
                _finishedEnd = end;
            }
            else if (!_endByStart.ContainsKey(start) && _startByEnd.TryAdd(end, start))
            {
                // A message that is committed twice must not shorten the range that already contains it.
                _endByStart.Add(start, end);
            }

            return _finishedEnd;
        }
    }
}
