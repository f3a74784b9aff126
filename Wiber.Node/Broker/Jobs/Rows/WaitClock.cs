using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Jobs.Rows;

/// <summary>
/// Measures the time that counts toward a queue's deadline to start. Timestamps cannot, because they also pass during a pause, an
/// outage or a clock step. The leader reports that time in ticks instead, and each tick is stored under the total so far. The jobs
/// that could run at a tick have waited for the difference between its total and the latest.
/// </summary>
internal readonly struct WaitClock(JobRows rows, long deadlineMs)
{
    /// <summary>A failover loses the time since the last tick, and a job's time starts at the next one.</summary>
    public const int TicksPerDeadline = 100;

    /// <summary>The latest tick that is at least a deadline ago, or null.</summary>
    public (long TimeUs, LogIndex Index)? Cutoff => ListPassed() is [.., var tick]
        ? (rows[JobMark.TickTime, tick], new LogIndex((ulong)rows[JobMark.TickIndex, tick]))
        : null;

    public void Tick(long waitedMs, long timestampUs, LogIndex at)
    {
        long total = rows.ListScopes(JobMark.TickTime).LastOrDefault() + waitedMs;
        (rows[JobMark.TickTime, total], rows[JobMark.TickIndex, total]) = (timestampUs, (long)at.Value);
        Remove(ListPassed().SkipLast(1));
    }

    /// <summary>Gives every job its whole deadline again.</summary>
    public void Restart() => Remove([.. rows.ListScopes(JobMark.TickTime)]);

    private long[] ListPassed()
    {
        long[] ticks = [.. rows.ListScopes(JobMark.TickTime)];
        long through = ticks.LastOrDefault() - deadlineMs;
        return Array.FindAll(ticks, tick => tick <= through);
    }

    private void Remove(IEnumerable<long> ticks)
    {
        foreach (long tick in ticks)
        {
            (rows[JobMark.TickTime, tick], rows[JobMark.TickIndex, tick]) = (0, 0);
        }
    }
}
