using Wiber.Node.Clock;

namespace Wiber.UnitTests.Clock;

internal static class ClockIntervals
{
    public static bool Contains(this ClockInterval interval, long valueUs) => valueUs >= interval.LowUs && valueUs <= interval.HighUs;
}
