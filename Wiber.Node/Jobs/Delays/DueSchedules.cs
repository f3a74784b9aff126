using Wiber.Client.Api;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Raft;

namespace Wiber.Node.Jobs.Delays;

/// <summary>The step of <see cref="DelayedDeliveryJob"/> that publishes one occurrence of each schedule that is due.</summary>
internal sealed class DueSchedules(MessageBroker broker, DiskBudget disk, Func<ScheduleDefinition, bool> mustWait, ILogger logger)
{
    private const int RunsPerBatch = 250;

    /// <summary>Set while all due schedules must wait. It delays no other schedule, because occurrences are whole seconds.</summary>
    private long _retryUs;

    /// <summary>When the next schedule is due; null if there is none.</summary>
    public long? NextDueUs =>
        broker.Schedules.NextDueUs is { } dueUs && broker.Supports(ClusterFeature.Schedules) ? Math.Max(dueUs, _retryUs) : null;

    public IEnumerable<ProposalBatch> Run(long nowUs)
    {
        long nextSecondUs = nowUs - (nowUs % TimeSpan.MicrosecondsPerSecond) + TimeSpan.MicrosecondsPerSecond;
        _retryUs = _retryUs == nextSecondUs ? _retryUs : 0;
        if (NextDueUs is not { } dueUs || dueUs > nowUs)
        {
            yield break;
        }

        _retryUs = nextSecondUs;
        foreach (StoredSchedule[] chunk in broker.Schedules.FindDue(nowUs)
            .Where(schedule => disk.FullDisk is null && !mustWait(schedule.Definition))
            .Chunk(RunsPerBatch))
        {
            Proposal[] proposals = Array.ConvertAll(chunk, schedule => Plan(schedule, nowUs));
            if (disk.Take(proposals.Sum(proposal => (long)proposal.Record.Length)) is null)
            {
                _retryUs = 0;
                yield return new ProposalBatch(proposals);
            }
        }
    }

    private static Proposal Encode(StoredSchedule schedule, ScheduleState state, long nextUs) =>
        Proposal.Of(EntryKind.Command, new PlanSchedule(schedule.Name, schedule.Version, state, nextUs).Encode());

    private Proposal Plan(StoredSchedule schedule, long nowUs)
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
        if (schedule.IsLate(nowUs) && definition.Missed != MissedRuns.All)
        {
            logger.LogWarning(
                "SCHEDULE -> {Name} is {Seconds} s late; missed runs to publish: {Missed}",
                schedule.Name,
                (nowUs - dueUs) / TimeSpan.MicrosecondsPerSecond,
                definition.Missed == MissedRuns.Once ? "the latest" : "none");
            dueUs = calendar.FindLast(dueUs, nowUs);
        }

        return nowUs - dueUs > StoredSchedule.MissedAfterUs && definition.Missed == MissedRuns.None
            ? Encode(schedule, ScheduleState.Active, calendar.FindNext(dueUs))
            : schedule.LastJob is { } job && broker.Groups.IsUnfinished(job)
            ? Proposal.Of(EntryKind.Command, new SkipOccurrence(schedule.Name, schedule.Version, calendar.FindNext(dueUs)).Encode())
            : ScheduledRun.Encode(schedule, config, dueUs, calendar.FindNext(dueUs));
    }

    private Proposal Fail(StoredSchedule schedule, string problem)
    {
        logger.LogWarning("SCHEDULE -> pausing {Name}: {Problem}", schedule.Name, problem);
        return Encode(schedule, ScheduleState.Failed, schedule.NextUs);
    }
}
