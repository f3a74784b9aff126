using Wiber.Client.Api;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// Notices delayed messages that were published while calendar time was ahead. They can only be reported, because a message
/// stores its due time, and not whether the publisher specified a date or a duration.
/// </summary>
internal sealed class LateDelays
{
    private const long StepUsMin = 60_000_000;

    private readonly NumbersFile? _file;
    private (CalendarTime Time, long EndOffset) _previous;
    private (CalendarTime Time, long EndOffset) _saved;
    private ElapsedTime? _previousElapsed;

    /// <summary>The latest forward step, and the first message after it.</summary>
    private (long Us, long Offset) _forward;
    private (long Us, long Offset, long EndOffset) _late;

    public LateDelays(IDisk? disk = null)
    {
        _file = disk is null ? null : new NumbersFile(disk, StorageLayout.LateDelays);
        if (_file?.Read() is [var timeUs, var end, var forwardUs, var forwardOffset, var lateUs, var lateOffset, var lateEnd])
        {
            _previous = _saved = (new CalendarTime(timeUs), end);
            (_forward, _late) = ((forwardUs, forwardOffset), (lateUs, lateOffset, lateEnd));
        }
    }

    /// <summary>How much longer such messages may wait; 0 if there are none. Any thread can read it.</summary>
    public long LateMs { get; private set; }

    public void Update(MessageBroker broker, CalendarTime now, ElapsedTime elapsed)
    {
        long endOffset = broker.FindBounds(PlannedDelivery.WaitingTopic, 0)?.EndOffset ?? 0;

        // Across a restart, a forward step looks like downtime.
        long passedUs = now.Us - _previous.Time.Us;
        long stepUs = _previousElapsed is { } then ? passedUs - (elapsed.Us - then.Us) : Math.Min(0, passedUs);
        if (stepUs > StepUsMin)
        {
            _forward = (stepUs, _previous.EndOffset);
            _late.Us = _late.Us - stepUs > StepUsMin ? _late.Us - stepUs : 0;
        }
        else if (stepUs < -StepUsMin)
        {
            // If this only undoes the forward step, the messages from before that are on time.
            long first = _forward.Us + stepUs > -StepUsMin ? _forward.Offset : 0;
            long end = Math.Max(endOffset, _previous.EndOffset);
            _late = HasLateMessages(broker) ? (Math.Max(_late.Us, -stepUs), Math.Min(_late.Offset, first), end) : (-stepUs, first, end);
            _forward.Us = Math.Max(0, _forward.Us + stepUs);
        }

        (_previous, _previousElapsed) = ((now, endOffset), elapsed);
        LateMs = HasLateMessages(broker) ? _late.Us / 1_000 : 0;
        if (Math.Abs(stepUs) > StepUsMin || IsSaveDue())
        {
            _saved = _previous;
            _ = _file?.TryWrite([now.Us, endOffset, _forward.Us, _forward.Offset, _late.Us, _late.Offset, _late.EndOffset]);
        }
    }

    /// <summary>After a forward step, the first message is saved at once, and later ones once a minute.</summary>
    private bool IsSaveDue() => _forward.Us > StepUsMin
        && _previous.EndOffset > _saved.EndOffset
        && (_saved.EndOffset == _forward.Offset || _previous.Time.Us - _saved.Time.Us > StepUsMin);

    private bool HasLateMessages(MessageBroker broker) => _late.Us > 0
        && broker.FindBounds(PlannedDelivery.WaitingTopic, 0) is { } bounds
        && _late.Offset < bounds.EndOffset
        && broker.FindWaiting(Math.Max(bounds.FirstOffset, _late.Offset)) < Math.Min(_late.EndOffset, bounds.EndOffset);
}
