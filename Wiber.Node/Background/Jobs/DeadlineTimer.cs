using Wiber.Node.Broker.Jobs;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// Decides how much time the next tick of a queue's wait clock reports. Only time that this leader has seen pass counts, so no outage
/// and no clock step kills a job. A tick has no time if an entry shortly before it has found the queue at a limit.
/// </summary>
internal sealed class DeadlineTimer
{
    public const int RoundMs = 1_000;

    /// <summary>After a longer time between two rounds, the node may have been suspended.</summary>
    private const long GapMsMax = 3 * RoundMs;

    /// <summary>
    /// A queue at its limit has a free slot from the entry that ends a job to the next lease. Each tick is a commit too, so these ticks
    /// cover that gap however slow the commits are.
    /// </summary>
    private const int TicksPerLimit = 3;

    /// <summary>
    /// A worker cannot prefetch under a limit, so a start can be this many commits late: a record, a result, a lease and one in flight.
    /// </summary>
    private const int CommitsPerStart = 4;

    private long? _seenMs;
    private long _passedMs;
    private long _commitMs;
    private int _ticksAtLimit;

    /// <summary>Whether the last round found overdue jobs. The queue leases no job until they have ended.</summary>
    public bool IsEndingJobs { get; set; }

    public long WaitedMs => _ticksAtLimit > 0 ? 0 : _passedMs;

    /// <summary>Returns whether a tick is due. The first one has no time, and marks the jobs that are there.</summary>
    public bool Advance(long nowMs, WaitingQueue queue)
    {
        if (queue.LagMs <= CommitsPerStart * _commitMs)
        {
            _ticksAtLimit = TicksPerLimit;
        }

        long? gapMs = nowMs - _seenMs;
        _seenMs = nowMs;
        bool blocksWorkers = IsEndingJobs && queue.HasWorkers;
        if (gapMs <= GapMsMax && !blocksWorkers)
        {
            _passedMs += gapMs.Value;
        }

        return gapMs is null || _passedMs >= Math.Max(queue.TickMs, RoundMs / 2);
    }

    /// <summary>Starts the next interval, after the tick is applied.</summary>
    public void NoteTick(long nowMs)
    {
        _commitMs = nowMs - _seenMs!.Value;
        _seenMs = nowMs;
        _passedMs = 0;
        _ticksAtLimit = Math.Max(0, _ticksAtLimit - 1);
    }
}
