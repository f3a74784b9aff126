using Wiber.Client.Api;
using Wiber.Node.Broker;
using Wiber.Node.Clock;

namespace Wiber.Node.Jobs.Delays;

/// <summary>
/// Notices delayed messages that were published before calendar time stepped back. They can only be reported, because a message
/// stores its due time, and not whether the publisher specified a date or a duration.
/// </summary>
internal sealed class LateDelays
{
    private static readonly TimeSpan StepMin = TimeSpan.FromMinutes(1);

    private CalendarTime _previous;
    private CalendarTime _reached;
    private long _endOffset;

    /// <summary>How much longer such messages may wait; 0 if there are none. Any thread can read it.</summary>
    public long LateMs { get; private set; }

    public void Update(MessageBroker broker, CalendarTime now)
    {
        if (_previous - now > StepMin)
        {
            LateMs += (long)(_previous - now).TotalMilliseconds;
            _reached = _previous > _reached ? _previous : _reached;
            _endOffset = broker.FindBounds(PlannedDelivery.WaitingTopic, 0)?.EndOffset ?? 0;
        }

        _previous = now;
        if (LateMs > 0 && !(now < _reached && HasEarlierMessages(broker)))
        {
            (LateMs, _reached) = (0, default);
        }
    }

    private bool HasEarlierMessages(MessageBroker broker) =>
        broker.FindBounds(PlannedDelivery.WaitingTopic, 0) is { } bounds && broker.FindWaiting(bounds.FirstOffset) < _endOffset;
}
