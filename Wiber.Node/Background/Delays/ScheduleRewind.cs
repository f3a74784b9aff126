using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// The step of <see cref="DelayedDeliveryJob"/> that corrects the schedules that were planned by a clock that was ahead. Each returns
/// to its first unpublished occurrence after the current time.
/// </summary>
internal sealed class ScheduleRewind(MessageBroker broker, DelayedDelivery delays, ILogger logger)
{
    private const int CommandsPerBatch = 250;

    /// <summary>A request can commit a plan from before a step after the scan that the step caused.</summary>
    private static readonly TimeSpan ScanInterval = TimeSpan.FromMinutes(1);

    private Term _term;
    private CalendarTime _previous;
    private CalendarTime _nextScan;

    public IEnumerable<ProposalBatch> Run(Term term)
    {
        CalendarTime now = delays.Now;
        bool isDue = term != _term || now < _previous || now >= _nextScan;
        (_term, _previous) = (term, now);
        if (!isDue)
        {
            yield break;
        }

        PlanSchedule[] commands = [.. Scan(now).Take(CommandsPerBatch)];

        // The next round verifies the commands, and continues with the other schedules.
        _nextScan = commands.Length > 0 ? now : now + ScanInterval;
        if (commands.Length > 0)
        {
            logger.LogWarning("SCHEDULE -> planning {Count} schedules again, because the clock was ahead", commands.Length);
            yield return ProposalBatch.Of(commands);
        }
    }

    private List<PlanSchedule> Scan(CalendarTime now)
    {
        List<PlanSchedule> commands = [];
        HashSet<StoredSchedule> ahead = [];
        foreach (StoredSchedule schedule in broker.Schedules.ToArray().Where(each => each.IsActive && each.Next > now))
        {
            // Without a calendar, DueSchedules pauses the schedule when it is due.
            CronCalendar? calendar = CronCalendar.Find(schedule.Definition);
            if (calendar?.FindUnpublished(schedule, now.Us) is { } nextUs && nextUs < schedule.NextUs)
            {
                commands.Add(new PlanSchedule(schedule.Name, schedule.Version, ScheduleState.Active, nextUs));
            }
            else if (calendar?.FindNext(now.Us + StoredSchedule.MissedAfterUs) < schedule.NextUs)
            {
                ahead.Add(schedule);
            }
        }

        delays.SchedulesAhead = ahead;
        return commands;
    }
}
