namespace Wiber.Fixtures.Client.Failover;

/// <summary>A clock that only <see cref="Advance"/> moves. Timers fire on the thread that calls it.</summary>
internal sealed class ManualClock : TimeProvider
{
    private readonly Dictionary<ManualTimer, (long Due, long Period)> _timers = [];
    private long _ticks = TimeSpan.TicksPerDay;

    /// <summary>Whether a delay also moves the clock, and so ends at once.</summary>
    public bool SkipsDelays { get; init; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Volatile.Read(ref _ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ManualTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        if (SkipsDelays && dueTime > TimeSpan.Zero)
        {
            Advance(dueTime);
        }

        return timer;
    }

    public void Advance(TimeSpan time)
    {
        long end = _ticks + time.Ticks;
        while (MoveToNext(end) is { } timer)
        {
            timer.Fire();
        }
    }

    private ManualTimer? MoveToNext(long end)
    {
        lock (_timers)
        {
            (ManualTimer? next, (long due, long period)) = _timers.OrderBy(each => each.Value.Due).FirstOrDefault(each => each.Value.Due <= end);
            Volatile.Write(ref _ticks, Math.Max(_ticks, next is null ? end : due));
            next?.Change(period > 0 ? new TimeSpan(period) : Timeout.InfiniteTimeSpan, new TimeSpan(period));
            return next;
        }
    }

    private sealed class ManualTimer(ManualClock clock, Action callback) : ITimer
    {
        public void Fire() => callback();

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (clock._timers)
            {
                clock._timers.Remove(this);
                return dueTime == Timeout.InfiniteTimeSpan || clock._timers.TryAdd(this, (clock._ticks + dueTime.Ticks, period.Ticks));
            }
        }

        public void Dispose() => Change(Timeout.InfiniteTimeSpan, default);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
