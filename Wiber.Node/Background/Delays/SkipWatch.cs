using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// Finds the schedules that keep skipping occurrences because one run does not end. A run that is merely longer than the interval is
/// what skipping is for. Every node runs this job, so that a new leader has the counts.
/// </summary>
internal sealed class SkipWatch(MessageBroker broker) : IBackgroundTask
{
    private const int SkipsMin = 3;
    private const long SkippingMsMin = TimeSpan.MillisecondsPerMinute;

    /// <summary>After this time one skip suffices, so that a nightly schedule is reported in the first night.</summary>
    private const long SingleSkipMs = TimeSpan.MillisecondsPerHour;

    private Dictionary<string, Streak> _streaks = [];
    private volatile Dictionary<string, long> _skipping = [];

    public string Name => "skip_watch";

    /// <summary>
    /// By schedule, the occurrences that it has skipped in a row. Those before this node started count as one. For any thread.
    /// </summary>
    public IReadOnlyDictionary<string, long> Skipping => _skipping;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        Dictionary<string, Streak> streaks = [];
        Dictionary<string, long> skipping = [];
        foreach (StoredSchedule schedule in broker.Schedules.ToArray()
            .Where(each => each is { IsActive: true, Definition.SkipsIfUnfinished: true }))
        {
            Streak streak = _streaks.GetValueOrDefault(schedule.Name)
                ?? new(schedule.SkippedCount - (HasJustSkipped(schedule) ? 1 : 0), nowMs);
            long skips = schedule.SkippedCount - streak.SkippedBefore;
            string? run = skips > 0 ? broker.Jobs.ListUnfinishedRuns(schedule).FirstOrDefault() : null;
            bool continues = run is not null && run == (streak.Run ?? run);
            streaks[schedule.Name] = continues ? streak with { Run = run } : new(schedule.SkippedCount, nowMs);
            if (continues && nowMs - streak.SinceMs > (skips >= SkipsMin ? SkippingMsMin : SingleSkipMs))
            {
                skipping[schedule.Name] = skips;
            }
        }

        (_streaks, _skipping) = (streaks, skipping);
        return [];
    }

    /// <summary>
    /// Whether an occurrence has passed since the last run. After a restart, a nightly schedule skips again only the next night.
    /// </summary>
    private bool HasJustSkipped(StoredSchedule schedule) => schedule.SkippedCount > 0
        && CronCalendar.Find(schedule.Definition)?.FindNext(broker.Rewinds.ToCluster(schedule.LastUs)) < schedule.NextUs;

    /// <param name="SkippedBefore">The schedule's count before the first skip.</param>
    /// <param name="SinceMs">The time of that skip.</param>
    /// <param name="Run">The oldest unfinished run, or null before the first skip.</param>
    private sealed record Streak(long SkippedBefore, long SinceMs, string? Run = null);
}
