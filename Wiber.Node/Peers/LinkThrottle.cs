using System.Diagnostics;

namespace Wiber.Node.Peers;

/// <summary>An injected fault that slows down a node's links to its peers.</summary>
/// <param name="Delay">The time that is added to each round trip.</param>
/// <param name="BitsPerSecond">The rate of each direction, which all connections share; 0 for no limit.</param>
internal sealed record LinkSlowdown(TimeSpan Delay, long BitsPerSecond);

/// <summary>Divides the rate of a <see cref="LinkSlowdown"/> between connections, in the order of their requests.</summary>
internal sealed class LinkThrottle(LinkSlowdown slowdown)
{
    private const int SlicesPerSecond = 100;
    private const int SliceBytesMin = 128;
    private const int SliceBytesMax = 64 * 1024;

    /// <summary>Unused time that still counts, so that late timers do not lower the rate.</summary>
    private static readonly TimeSpan Credit = TimeSpan.FromMilliseconds(30);

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Lock _gate = new();
    private TimeSpan _sentUntil;
    private TimeSpan _receivedUntil;

    public LinkSlowdown Slowdown => slowdown;

    /// <summary>The most that a connection may transfer at once, so that the others get their turns, as packets would.</summary>
    public int SliceBytes { get; } = slowdown.BitsPerSecond == 0
        ? SliceBytesMax
        : (int)Math.Clamp(slowdown.BitsPerSecond / 8 / SlicesPerSecond, SliceBytesMin, SliceBytesMax);

    /// <summary>Returns how long the caller must wait before it sends this many bytes.</summary>
    public TimeSpan ReserveSend(int bytes) => Reserve(ref _sentUntil, bytes);

    /// <summary>Returns how long the caller must wait before it uses this many received bytes.</summary>
    public TimeSpan ReserveReceive(int bytes) => Reserve(ref _receivedUntil, bytes);

    private TimeSpan Reserve(ref TimeSpan busyUntil, int bytes)
    {
        if (slowdown.BitsPerSecond == 0 || bytes == 0)
        {
            return TimeSpan.Zero;
        }

        lock (_gate)
        {
            TimeSpan now = _clock.Elapsed;
            TimeSpan start = busyUntil > now - Credit ? busyUntil : now - Credit;
            busyUntil = start + TimeSpan.FromSeconds(8.0 * bytes / slowdown.BitsPerSecond);
            return busyUntil > now ? busyUntil - now : TimeSpan.Zero;
        }
    }
}
