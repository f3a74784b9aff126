using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;

namespace Wiber.Node.Api.Jobs;

/// <summary><c>GET /v1/queue-history</c>: the done and dead jobs per hour, of one queue or of all. It is linearizable.</summary>
internal sealed class QueueHistoryEndpoint(MessageBroker broker, ClockSynchronizer clocks, ReadGate gate)
{
    private const long HourUs = TimeSpan.MicrosecondsPerHour;
    private const int HoursDefault = 24;

    /// <summary>Bounds the work of a request: the hours in which a job ended, in all of its queues.</summary>
    private const int RowsMax = 200_000;

    public async Task HandleAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "queue", "since");
        (string? queue, long? sinceUs, Caller caller) =
            (Query.Text(context.Request, "queue"), Query.Time(context.Request, "since"), Caller.Of(context.Request));
        if (queue is not null)
        {
            caller.Require(ClientAction.DescribeGroup, queue);
        }

        await gate.PassAsync(context, ReadGate.Linearizable);
        long last = clocks.ToCalendar(clocks.Timestamp).Us / HourUs;
        long first = Math.Clamp(sinceUs / HourUs ?? last - HoursDefault + 1, last - QueueHour.KeptCount + 1, last + 1);
        var counts = new (long Done, long Dead)[last - first + 1];

        // The counts are by timestamp, which differs from the date after a clock step.
        long fromHour = (Math.Min(clocks.FindTimestamp(new CalendarTime(first * HourUs)).Us, first * HourUs) / HourUs) - 1;
        int rows = 0;
        foreach (string name in queue is null ? broker.Jobs.ListQueues().Where(each => caller.May(ClientAction.DescribeGroup, each)) : [queue])
        {
            if (!broker.Jobs.TryFindJobs(name, jobs => jobs.ListHours(fromHour), out HourCount[]? hours) && queue is not null)
            {
                throw new ProblemException(QueueRules.NotQueue(broker, caller, name));
            }

            // A listed queue can have been deleted since.
            hours ??= [];
            if ((rows += hours.Length) > RowsMax)
            {
                throw new ProblemException(GroupProblems.Invalid(
                    $"the history of all queues exceeds the limit of {RowsMax} hours with jobs; specify a queue or a later time"));
            }

            foreach (HourCount hour in hours.GroupBy(each => each.Topic).Where(each => MayDescribe(caller, each.Key)).SelectMany(each => each))
            {
                long at = Math.Min(clocks.FindDate(new Timestamp((hour.Hour * HourUs) + (HourUs / 2))).Us / HourUs, last) - first;
                if (at >= 0)
                {
                    counts[at] = (counts[at].Done + hour.Done, counts[at].Dead + hour.Dead);
                }
            }
        }

        QueueHour[] all =
        [
            .. counts.Select((each, i) =>
                new QueueHour { Start = new CalendarTime((first + i) * HourUs).Date, Done = each.Done, Dead = each.Dead }),
        ];
        await context.Response.WriteAsJsonAsync(
            new QueueHistory { Hours = all }, FollowJsonContext.Default.QueueHistory, cancellationToken: context.RequestAborted);
    }

    private bool MayDescribe(Caller caller, int topic) => broker.FindTopicName(topic) is { } name && caller.May(ClientAction.DescribeTopic, name);
}
