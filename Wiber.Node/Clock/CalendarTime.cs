namespace Wiber.Node.Clock;

/// <summary>The date and time by a majority of the wall clocks, in microseconds since 1970. It can step in either direction.</summary>
internal readonly record struct CalendarTime(long Us)
{
    public DateTimeOffset Date => DateTimeOffset.UnixEpoch.AddTicks(Us * TimeSpan.TicksPerMicrosecond);

    public static CalendarTime operator +(CalendarTime time, TimeSpan span) => new(time.Us + (span.Ticks / TimeSpan.TicksPerMicrosecond));

    public static bool operator <(CalendarTime left, CalendarTime right) => left.Us < right.Us;

    public static bool operator >(CalendarTime left, CalendarTime right) => left.Us > right.Us;

    public static bool operator <=(CalendarTime left, CalendarTime right) => left.Us <= right.Us;

    public static bool operator >=(CalendarTime left, CalendarTime right) => left.Us >= right.Us;
}

/// <summary>A node's estimate of calendar time.</summary>
/// <param name="Time">The estimate.</param>
/// <param name="IsAgreed">False until the node has measured a majority. Until then, the estimate must make nothing due.</param>
internal readonly record struct CalendarReading(CalendarTime Time, bool IsAgreed);
