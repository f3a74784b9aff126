namespace Wiber.Node.Clock;

/// <summary>
/// A time of the <see cref="HybridClock"/>, in microseconds since 1970. It never goes back and is in every log
/// entry, so the replicated state measures durations with it. It can be far from <see cref="CalendarTime"/>,
/// and users see it only through <see cref="Broker.Model.TimeRewinds"/>.
/// </summary>
internal readonly record struct Timestamp(long Us)
{
    public static TimeSpan operator -(Timestamp left, Timestamp right) => TimeSpan.FromMicroseconds(left.Us - right.Us);

    public static bool operator <(Timestamp left, Timestamp right) => left.Us < right.Us;

    public static bool operator >(Timestamp left, Timestamp right) => left.Us > right.Us;

    public static bool operator <=(Timestamp left, Timestamp right) => left.Us <= right.Us;

    public static bool operator >=(Timestamp left, Timestamp right) => left.Us >= right.Us;
}
