using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// Finds the schedules that keep skipping occurrences because one run does not end. A run that is merely longer than the interval is
/// what skipping is for. Every node runs this job, so that a new leader has the counts.
/// </summary>
internal sealed class SkipWatch(MessageBroker broker) : IJob
{
    private const int SkipsMin = 3;
    private const long SkippingMsMin = TimeSpan.MillisecondsPerMinute;

    /// <summary>After this time one skip suffices, so that a nightly schedule is reported in the first night.</summary>
    private const long SingleSkipMs = TimeSpan.MillisecondsPerHour;

    private Dictionary<(string Name, JobId? Job), (long SkippedBefore, long SinceMs)> _runs = [];
    private volatile Dictionary<string, long> _skipping = [];

    public string Name => "skip_watch";

    /// <summary>By schedule, the occurrences that it has skipped in a row since this node started. For any thread.</summary>
    public IReadOnlyDictionary<string, long> Skipping => _skipping;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        Dictionary<(string Name, JobId? Job), (long SkippedBefore, long SinceMs)> runs = [];
        Dictionary<string, long> skipping = [];
        foreach (StoredSchedule schedule in broker.Schedules.ToArray()
            .Where(each => each is { IsActive: true, Definition.SkipsIfUnfinished: true }))
        {
            JobId? job = schedule.LastJob;
            (long before, long sinceMs) = _runs.GetValueOrDefault((schedule.Name, job), (schedule.SkippedCount, nowMs));
            long skips = schedule.SkippedCount - before;
            runs[(schedule.Name, job)] = (before, skips == 0 ? nowMs : sinceMs);
            if (skips > 0 && nowMs - sinceMs > (skips >= SkipsMin ? SkippingMsMin : SingleSkipMs)
                && broker.Groups.ListUnfinishedRuns(schedule).Length > 0)
            {
                skipping[schedule.Name] = skips;
            }
        }

        (_runs, _skipping) = (runs, skipping);
        return [];
    }
}
