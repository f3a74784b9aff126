using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// Finds each schedule's latest run with a dead job, among its recent runs. One call examines a bounded number of schedules, and the
/// next call continues with the others. Thread-safe.
/// </summary>
internal sealed class DeadRunScan(MessageBroker broker)
{
    public const int SchedulesPerCall = 100;

    private readonly Dictionary<string, DeadRun> _found = [];
    private int _next;

    /// <summary>Returns the runs that are known to be dead, the latest death first.</summary>
    public DeadRun[] Advance()
    {
        StoredSchedule[] all = broker.Schedules.ToArray();
        lock (_found)
        {
            for (int count = Math.Min(all.Length, SchedulesPerCall); count > 0; count--)
            {
                _next = (_next + 1) % all.Length;
                StoredSchedule schedule = all[_next];
                _found.Remove(schedule.Name);
                if (broker.Jobs.ReadRuns(runs => Find(runs, schedule)) is { } run)
                {
                    _found.Add(schedule.Name, run);
                }
            }

            Array.ForEach([.. _found.Keys.Where(name => broker.Schedules.Find(name) is null)], name => _found.Remove(name));
            return [.. _found.Values.OrderByDescending(run => run.Job.State?.FailedUs)];
        }
    }

    private static DeadRun? Find(RunFinder runs, StoredSchedule schedule) => (
        from run in schedule.RecentRuns.Select(runs.FindScheduled).OfType<StoredRun>()
        from part in runs.ListPrefixed(run).Prepend(run)
        where part.Counts.Dead > 0
        from member in runs.ListMembers(part, RunOutcome.Dead).Take(1)
        let job = runs.FindJob(member)
        where job?.Status == JobStatus.Dead
        select new DeadRun(schedule, run.Id, member.Queue, job.GetValueOrDefault())).FirstOrDefault();
}

/// <summary>A run of a schedule, and one of its dead jobs.</summary>
internal sealed record DeadRun(StoredSchedule Schedule, string Id, string Queue, FoundJob Job);
