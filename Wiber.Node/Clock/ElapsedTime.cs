namespace Wiber.Node.Clock;

/// <summary>A time of this process's monotonic clock, in microseconds. Its origin has no meaning, so it is never stored.</summary>
internal readonly record struct ElapsedTime(long Us)
{
    public long Ms => Us / 1_000;

    public static ElapsedTime Of(IClockSource source) => new(source.MonotonicUs);
}
