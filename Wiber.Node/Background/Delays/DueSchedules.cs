using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Delays;

/// <summary>The step of <see cref="DelayedDeliveryJob"/> that publishes one occurrence of each schedule that is due.</summary>
internal sealed class DueSchedules(WriteContext writes, DiskBudget disk, Func<ScheduleDefinition, bool> mustWait, ILogger logger)
{
    private const int RunsPerBatch = 250;

    /// <summary>Set while all due schedules must wait. It delays no other schedule, because occurrences are whole seconds.</summary>
    private long _retryUs;

    private MessageBroker Broker => writes.Broker;

    /// <summary>When the next schedule is due; null if there is none.</summary>
    public long? NextDueUs => Broker.Schedules.NextDueUs is { } dueUs ? Math.Max(dueUs, _retryUs) : null;

    public IEnumerable<ProposalBatch> Run(CalendarTime now)
    {
        long nextSecondUs = now.Us - (now.Us % TimeSpan.MicrosecondsPerSecond) + TimeSpan.MicrosecondsPerSecond;
        _retryUs = _retryUs == nextSecondUs ? _retryUs : 0;
        if (NextDueUs is not { } dueUs || dueUs > now.Us)
        {
            yield break;
        }

        _retryUs = nextSecondUs;
        foreach (StoredSchedule[] chunk in Broker.Schedules.FindDue(now)
            .Where(schedule => disk.FullDisk is null && !mustWait(schedule.Definition))
            .Where(schedule => writes.Keys.FindObstacle(schedule.Definition.Topic, schedule.Definition.OpenMessage()) is null)
            .Chunk(RunsPerBatch))
        {
            (Proposal Entry, TopicMetadata? Topic)[] planned = Array.ConvertAll(chunk, schedule => Plan(schedule, now));
            if (disk.Take(planned.Sum(each => (long)each.Entry.Record.Length)) is not null)
            {
                continue;
            }

            _retryUs = 0;
            if (planned.Where(each => each.Topic is null).Select(each => each.Entry).ToArray() is [_, ..] commands)
            {
                yield return new ProposalBatch(commands);
            }

            WritePart[] runs = [.. planned.Where(each => each.Topic is not null).Select(each => new WritePart(each.Topic!, new(each.Entry, 0)))];
            foreach (ProposalBatch step in runs.Length == 0 ? [] : new WriteOperation(writes, WritePolicy.DueSchedule, runs).Run(isAtomic: false))
            {
                yield return step;
            }
        }
    }

    private static (Proposal, TopicMetadata?) Encode(BrokerCommand command) => (Proposal.Of(EntryKind.Command, command.Encode()), null);

    private static (Proposal, TopicMetadata?) Encode(StoredSchedule schedule, ScheduleState state, long nextUs) =>
        Encode(new PlanSchedule(schedule.Name, schedule.Version, state, nextUs));

    /// <summary>Returns a run with its topic, or a command.</summary>
    private (Proposal, TopicMetadata?) Plan(StoredSchedule schedule, CalendarTime now)
    {
        ScheduleDefinition definition = schedule.Definition;
        if (Broker.FindDestination(definition.Topic) is not { Config: var config } topic)
        {
            return Encode(schedule, ScheduleState.TopicDeleted, schedule.NextUs);
        }

        if (ScheduledRun.FindProblem(definition, config) is { } problem)
        {
            return Fail(schedule, problem);
        }

        CronCalendar calendar;
        try
        {
            calendar = new CronCalendar(definition.Cron, definition.TimeZone);
        }
        catch (FormatException error)
        {
            // A leader with newer zone data may have accepted the schedule.
            return Fail(schedule, error.Message);
        }

        long dueUs = schedule.NextUs;
        if (schedule.IsLate(now) && definition.Missed != MissedRuns.All)
        {
            long lastUs = calendar.FindLast(dueUs, now.Us);
            bool skipsLast = definition.Missed == MissedRuns.None && now.Us - lastUs > StoredSchedule.MissedAfterUs;
            logger.LogWarning(
                "SCHEDULE -> {Name} is {Seconds} s late; missed runs to publish: {Missed}",
                schedule.Name,
                (now.Us - dueUs) / TimeSpan.MicrosecondsPerSecond,
                definition.Missed == MissedRuns.Once ? "the latest" : "none");
            if (skipsLast || lastUs > dueUs)
            {
                // A separate command, so that the history records the gap.
                return Encode(schedule, ScheduleState.Active, calendar.FindUnpublished(schedule, skipsLast ? lastUs : lastUs - 1));
            }
        }

        long nextUs = calendar.FindUnpublished(schedule, dueUs);
        return definition.SkipsIfUnfinished && Broker.Jobs.ListUnfinishedRuns(schedule).Length > 0
            ? Encode(new SkipOccurrence(schedule.Name, schedule.Version, nextUs))
            : (ScheduledRun.Encode(schedule, config, dueUs, nextUs, choose: new KeyRouter(Broker).Choose), topic);
    }

    private (Proposal, TopicMetadata?) Fail(StoredSchedule schedule, string problem)
    {
        logger.LogWarning("SCHEDULE -> pausing {Name}: {Problem}", schedule.Name, problem);
        return Encode(schedule, ScheduleState.Failed, schedule.NextUs);
    }
}
