namespace Wiber.LinkEmulator;

/// <summary>One direction of a link: a rate, and a queue that drops arriving frames when it is full. Times are in seconds.</summary>
internal sealed class Bottleneck
{
    private const double QueueSeconds = 0.05;

    // TCP's initial window fits on the slowest link too.
    private const int QueueBitsMin = 10 * 1514 * 8;

    private double _busyUntil;

    /// <summary>0 is unlimited.</summary>
    public double BitsPerSecond { get; set; }

    /// <summary>Returns the time at which the frame has been transmitted, or null if it is dropped.</summary>
    public double? Transmit(Frame frame, double arrival)
    {
        if (BitsPerSecond == 0)
        {
            return arrival;
        }

        if (_busyUntil - arrival > Math.Max(QueueSeconds, QueueBitsMin / BitsPerSecond))
        {
            return null;
        }

        _busyUntil = Math.Max(_busyUntil, arrival) + (frame.WireBytes * 8 / BitsPerSecond);
        return _busyUntil;
    }
}
