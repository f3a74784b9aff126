using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Clock;

namespace Wiber.Node.Broker.Jobs;

/// <summary>
/// Spaces the starts of a queue with a rate limit, by the generic cell rate algorithm. Each start takes the next slot on a line of
/// timestamps. Those never go back, and time without starts earns only <see cref="CatchUpUs"/>, so neither an outage nor a clock
/// step allows a burst. The default is no limit.
/// </summary>
/// <param name="Rate">The limit.</param>
/// <param name="LastUs">The slot of the last start, or 0.</param>
internal readonly record struct StartPace(JobRate Rate, long LastUs)
{
    /// <summary>
    /// A slot can be taken this late, so that round trips do not lower the rate. The manual promises a tenth of a second, which
    /// leaves as much again for the delivery to the workers.
    /// </summary>
    private const long CatchUpUs = 50_000;

    /// <summary>When the next job can start.</summary>
    public Timestamp Next => new(LastUs + SpanOf(1));

    private long PeriodUs => Rate.PeriodMs * 1_000;

    public static StartPace Of(JobQueue queue) => queue.Policy is { Rate: { IsLimit: true } rate }
        ? new(rate, queue.Rows.Values.Max(rows => (long?)rows[JobMark.LastStart, 0]) ?? 0)
        : default;

    /// <summary>The number of jobs that can start.</summary>
    public int CountFree(Timestamp now) =>
        !Rate.IsLimit ? int.MaxValue : now < Next ? 0 : (int)((now.Us - FindSlot(now)) * Rate.Count / PeriodUs) + 1;

    /// <summary>Returns the slot of the last of several jobs that start next.</summary>
    public long FindLastSlot(long count, Timestamp now) => FindSlot(now) + SpanOf(count - 1);

    /// <summary>Whether the workers take the slots as they come, so that the waiting jobs wait for the limit.</summary>
    public bool IsReached(Timestamp now) => Rate.IsLimit && now.Us < Next.Us + CatchUpUs;

    /// <summary>How much later than the limit allows a job would start.</summary>
    public long FindLagUs(Timestamp now) => Rate.IsLimit ? Math.Max(0, now.Us - Next.Us - CatchUpUs) : long.MaxValue;

    /// <summary>Whether jobs that were leased earlier could all start at once without breaking the limit.</summary>
    public bool Absorbs(long count) => SpanOf(count) <= CatchUpUs;

    /// <summary>Only whole slots are caught up, so that a low limit such as 5/s is never exceeded in any second.</summary>
    private long FindSlot(Timestamp now) => Math.Max(Next.Us, now.Us - SpanOf(CatchUpUs * Rate.Count / PeriodUs));

    /// <summary>Rounds up, and saturates at a thousand years.</summary>
    private long SpanOf(long count) => !Rate.IsLimit
        ? 0
        : (long)Int128.Min((((Int128)count * PeriodUs) + Rate.Count - 1) / Rate.Count, 365_000 * TimeSpan.MicrosecondsPerDay);
}
