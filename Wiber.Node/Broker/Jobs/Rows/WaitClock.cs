using Wiber.Node.Broker.Model;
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

    /// <summary>The scope of a stable offset is the tick's total followed by the partition.</summary>
    private const int PartitionBits = 20;

    /// <summary>The latest tick that is at least a deadline ago, or null.</summary>
    public WaitTick? Cutoff => ListPassed() is [.., var tick] ? Read(tick) : null;

    /// <summary>The entry at which the latest interval between two ticks began, or 0.</summary>
    public LogIndex IntervalStart =>
        new((ulong)rows[JobMark.TickIndex, rows.ListScopes(JobMark.TickTime).SkipLast(1).LastOrDefault(-1)]);

    public void Tick(long waitedMs, WaitTick tick)
    {
        long total = rows.ListScopes(JobMark.TickTime).LastOrDefault() + waitedMs;

        // A tick without time replaces the last one.
        RemoveStableOffsets(each => each == total);
        (rows[JobMark.TickTime, total], rows[JobMark.TickIndex, total]) = (tick.TimeUs, (long)tick.Index.Value);
        foreach ((int partition, long offset) in tick.StableOffsets.OrderBy(each => each.Key))
        {
            rows[JobMark.TickStableOffset, (total << PartitionBits) + partition] = offset + 1;
        }

        Remove([.. ListPassed().SkipLast(1)]);
    }

    /// <summary>Gives every job its whole deadline again.</summary>
    public void Restart() => Remove([.. rows.ListScopes(JobMark.TickTime)]);

    private long[] ListPassed()
    {
        long[] ticks = [.. rows.ListScopes(JobMark.TickTime)];
        long through = ticks.LastOrDefault() - deadlineMs;
        return Array.FindAll(ticks, tick => tick <= through);
    }

    private WaitTick Read(long tick)
    {
        var stable = new Dictionary<int, long>();
        foreach (long scope in rows.ListScopes(JobMark.TickStableOffset).Where(scope => scope >> PartitionBits == tick))
        {
            stable[(int)(scope - (tick << PartitionBits))] = rows[JobMark.TickStableOffset, scope] - 1;
        }

        return new WaitTick(rows[JobMark.TickTime, tick], new LogIndex((ulong)rows[JobMark.TickIndex, tick]), stable);
    }

    private void RemoveStableOffsets(Func<long, bool> isOfTick)
    {
        foreach (long scope in rows.ListScopes(JobMark.TickStableOffset).Where(scope => isOfTick(scope >> PartitionBits)).ToArray())
        {
            rows[JobMark.TickStableOffset, scope] = 0;
        }
    }

    private void Remove(long[] ticks)
    {
        RemoveStableOffsets(tick => ticks.Contains(tick));
        foreach (long tick in ticks)
        {
            (rows[JobMark.TickTime, tick], rows[JobMark.TickIndex, tick]) = (0, 0);
        }
    }
}
