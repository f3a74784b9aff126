using Wiber.Client.Api;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Raft;

namespace Wiber.Node.Jobs.Delays;

/// <summary>The step of <see cref="DelayedDeliveryJob"/> that publishes one occurrence of each schedule that is due.</summary>
internal sealed class DueSchedules(MessageBroker broker, DiskBudget disk, ILogger logger)
{
    /// <summary>A schedule that is later than this has missed its occurrence. A failover takes much less.</summary>
    private const long MissedAfterUs = TimeSpan.MicrosecondsPerMinute;

    private const int RunsPerBatch = 250;

    /// <summary>When the next schedule is due; null if there is none, or if the cluster cannot publish now.</summary>
    public long? NextDueUs => disk.FullDisk is null && broker.Supports(ClusterFeature.Schedules) ? broker.Schedules.NextDueUs : null;

    public IEnumerable<ProposalBatch> Run(long nowUs)
    {
        StoredSchedule[] due = NextDueUs <= nowUs ? broker.Schedules.FindDue(nowUs) : [];
        foreach (StoredSchedule[] chunk in due.Chunk(RunsPerBatch))
        {
            Proposal[] proposals = Array.ConvertAll(chunk, schedule => Plan(schedule, nowUs));
            if (disk.Take(proposals.Sum(proposal => (long)proposal.Record.Length)) is not null)
            {
                yield break;
            }

            yield return new ProposalBatch(proposals);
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
        if (nowUs - dueUs > MissedAfterUs && definition.Missed != MissedRuns.All)
        {
            logger.LogWarning(
                "SCHEDULE -> {Name} is {Seconds} s late; missed runs to publish: {Missed}",
                schedule.Name,
                (nowUs - dueUs) / TimeSpan.MicrosecondsPerSecond,
                definition.Missed == MissedRuns.Once ? "the latest" : "none");
            dueUs = calendar.FindLast(dueUs, nowUs);
        }

        return nowUs - dueUs > MissedAfterUs && definition.Missed == MissedRuns.None
            ? Encode(schedule, ScheduleState.Active, calendar.FindNext(dueUs))
            : ScheduledRun.Encode(schedule, config, dueUs, calendar.FindNext(dueUs));
    }

    private Proposal Fail(StoredSchedule schedule, string problem)
    {
        logger.LogWarning("SCHEDULE -> pausing {Name}: {Problem}", schedule.Name, problem);
        return Encode(schedule, ScheduleState.Failed, schedule.NextUs);
    }
}
