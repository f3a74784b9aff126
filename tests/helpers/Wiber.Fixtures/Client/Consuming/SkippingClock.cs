using Wiber.Client;

namespace Wiber.Fixtures.Client.Consuming;

/// <summary>
/// A clock for clients on real sockets. It runs in real time, so short backoffs end by themselves, and a test reaches a long timeout
/// with <see cref="Skip"/>.
/// </summary>
internal sealed class SkippingClock : TimeProvider
{
    private readonly Dictionary<SkippingTimer, (long Due, TimeSpan Period)> _timers = [];
    private long _skipped;

    /// <summary>Client options with this clock, and with timeouts that no skip reaches.</summary>
    public WiberClientOptions Options => LongTimeouts.Of(TimeSpan.FromDays(1)) with { Time = this };

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => System.GetElapsedTime(0).Ticks + Volatile.Read(ref _skipped);

    public override DateTimeOffset GetUtcNow() => System.GetUtcNow().AddTicks(Volatile.Read(ref _skipped));

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new SkippingTimer(this, System.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Timers that become due fire on the thread pool.</summary>
    public void Skip(TimeSpan time)
    {
        lock (_timers)
        {
            long now = GetTimestamp();
            Volatile.Write(ref _skipped, _skipped + time.Ticks);
            foreach ((SkippingTimer timer, (long due, TimeSpan period)) in _timers.Where(each => each.Value.Due > now).ToArray())
            {
                timer.Change(TimeSpan.FromTicks(Math.Max(due - now - time.Ticks, 0)), period);
            }
        }
    }

    private sealed class SkippingTimer(SkippingClock clock, ITimer real) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (clock._timers)
            {
                clock._timers.Remove(this);
                if (dueTime != Timeout.InfiniteTimeSpan)
                {
                    clock._timers.Add(this, (clock.GetTimestamp() + dueTime.Ticks, period));
                }

                return real.Change(dueTime, period);
            }
        }

        public void Dispose()
        {
            Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            real.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
