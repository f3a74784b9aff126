using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// Notices delayed messages and jobs that were published while calendar time was ahead. They can only be reported, because a
/// message stores its due time, and not whether the publisher specified a date or a duration.
/// </summary>
internal sealed class LateDelays
{
    private const long StepUsMin = 60_000_000;

    private readonly NumbersFile? _file;
    private (CalendarTime Time, DelayPosition End) _previous;
    private (CalendarTime Time, DelayPosition End) _saved;
    private ElapsedTime? _previousElapsed;

    /// <summary>The latest forward step, and the start of the work after it.</summary>
    private (long Us, DelayPosition Start) _forward;
    private (long Us, DelayPosition Start, DelayPosition End) _late;
    private JobId? _example;

    public LateDelays(IDisk? disk = null)
    {
        _file = disk is null ? null : new NumbersFile(disk, StorageLayout.LateDelays);
        if (_file?.Read() is [var timeUs, var end, var forwardUs, var forward, var lateUs, var lateStart, var lateEnd, .. var indexes])
        {
            // Release 0.7.0 stored no log indexes.
            DelayPosition At(long offset, int i) => new(offset, new LogIndex((ulong)indexes.ElementAtOrDefault(i)));

            _previous = _saved = (new CalendarTime(timeUs), At(end, 0));
            (_forward, _late) = ((forwardUs, At(forward, 1)), (lateUs, At(lateStart, 2), At(lateEnd, 3)));
        }
    }

    /// <summary>How much longer such work may wait; 0 if there is none. Any thread can read it.</summary>
    public long LateMs { get; private set; }

    public void Update(DelayedWork work, CalendarTime now, ElapsedTime elapsed)
    {
        DelayPosition end = work.End;

        // Across a restart, a forward step looks like downtime.
        long passedUs = now.Us - _previous.Time.Us;
        long stepUs = _previousElapsed is { } then ? passedUs - (elapsed.Us - then.Us) : Math.Min(0, passedUs);
        if (stepUs > StepUsMin)
        {
            _forward = (stepUs, _previous.End);
            _late.Us = _late.Us - stepUs > StepUsMin ? _late.Us - stepUs : 0;
        }
        else if (stepUs < -StepUsMin)
        {
            // If this only undoes the forward step, the work from before that is on time.
            DelayPosition start = _forward.Us + stepUs > -StepUsMin ? _forward.Start : default;
            var lateEnd = DelayPosition.Max(end, _previous.End);
            _late = HasLateWork(work)
                ? (Math.Max(_late.Us, -stepUs), DelayPosition.Min(_late.Start, start), lateEnd)
                : (-stepUs, start, lateEnd);
            _forward.Us = Math.Max(0, _forward.Us + stepUs);
        }

        (_previous, _previousElapsed) = ((now, end), elapsed);
        LateMs = HasLateWork(work) ? _late.Us / 1_000 : 0;
        if (LateMs == 0 && DelayPosition.Max(end, _late.End) == end)
        {
            // No later entry can be late, so the search ends.
            _late.Us = 0;
        }

        if (Math.Abs(stepUs) > StepUsMin || IsSaveDue())
        {
            _saved = _previous;
            DelayPosition[] positions = [end, _forward.Start, _late.Start, _late.End];
            _ = _file?.TryWrite(
            [
                now.Us, end.Offset, _forward.Us, _forward.Start.Offset, _late.Us, _late.Start.Offset, _late.End.Offset,
                .. positions.Select(each => (long)each.Index.Value),
            ]);
        }
    }

    /// <summary>After a forward step, the first delayed message is saved at once, and other entries once a minute.</summary>
    private bool IsSaveDue() => _forward.Us > StepUsMin
        && _previous.End != _saved.End
        && ((_saved.End.Offset == _forward.Start.Offset && _previous.End.Offset > _saved.End.Offset)
            || _previous.Time.Us - _saved.Time.Us > StepUsMin);

    private bool HasLateWork(DelayedWork work)
    {
        try
        {
            _example = _late.Us > 0 ? work.FindWaiting(_late.Start, _late.End, _example) : null;
            return _example is not null;
        }
        catch (Exception exception) when (FailurePolicy.IsTransient(exception))
        {
            // A corrupt block must not stop deliveries. Until it is repaired, the work counts as late.
            return true;
        }
    }
}
