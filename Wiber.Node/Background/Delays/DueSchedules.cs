using Wiber.Client.Api;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Delays;

/// <summary>The step of <see cref="DelayedDeliveryJob"/> that publishes one occurrence of each schedule that is due.</summary>
internal sealed class DueSchedules(MessageBroker broker, DiskBudget disk, Func<ScheduleDefinition, bool> mustWait, ILogger logger)
{
    private const int RunsPerBatch = 250;

    /// <summary>Set while all due schedules must wait. It delays no other schedule, because occurrences are whole seconds.</summary>
    private long _retryUs;

    /// <summary>When the next schedule is due; null if there is none.</summary>
    public long? NextDueUs => broker.Schedules.NextDueUs is { } dueUs ? Math.Max(dueUs, _retryUs) : null;

    public IEnumerable<ProposalBatch> Run(CalendarTime now)
    {
        long nextSecondUs = now.Us - (now.Us % TimeSpan.MicrosecondsPerSecond) + TimeSpan.MicrosecondsPerSecond;
        _retryUs = _retryUs == nextSecondUs ? _retryUs : 0;
        if (NextDueUs is not { } dueUs || dueUs > now.Us)
        {
            yield break;
        }

        _retryUs = nextSecondUs;
        foreach (StoredSchedule[] chunk in broker.Schedules.FindDue(now)
            .Where(schedule => disk.FullDisk is null && !mustWait(schedule.Definition))
            .Where(schedule => !broker.IsKeyBlocked(schedule.Definition.Topic, schedule.Definition.OpenMessage().Key))
            .Chunk(RunsPerBatch))
        {
            Proposal[] proposals = Array.ConvertAll(chunk, schedule => Plan(schedule, now));
            if (disk.Take(proposals.Sum(proposal => (long)proposal.Record.Length)) is null)
            {
                _retryUs = 0;
                var runs = new ProposalBatch(proposals);
                yield return runs;
                if (broker.PlanOutdated(runs.Results.Select(result => result.Outcome), out _) is [_, ..] deletions)
                {
                    yield return ProposalBatch.Of(deletions);
                }
            }
        }
    }

    private static Proposal Encode(StoredSchedule schedule, ScheduleState state, long nextUs) =>
        Proposal.Of(EntryKind.Command, new PlanSchedule(schedule.Name, schedule.Version, state, nextUs).Encode());

    private Proposal Plan(StoredSchedule schedule, CalendarTime now)
    {
        ScheduleDefinition definition = schedule.Definition;
        if (broker.FindConfig(definition.Topic) is not { } config)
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
        return definition.SkipsIfUnfinished && broker.Jobs.ListUnfinishedRuns(schedule).Length > 0
            ? Proposal.Of(EntryKind.Command, new SkipOccurrence(schedule.Name, schedule.Version, nextUs).Encode())
            : ScheduledRun.Encode(schedule, config, dueUs, nextUs, choose: new KeyRouter(broker).Choose);
    }

    private Proposal Fail(StoredSchedule schedule, string problem)
    {
        logger.LogWarning("SCHEDULE -> pausing {Name}: {Problem}", schedule.Name, problem);
        return Encode(schedule, ScheduleState.Failed, schedule.NextUs);
    }
}
