using System.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs.Delayed;

/// <summary>
/// Presents <see cref="DelayedMessages"/> as postponed jobs, for one request. Such a job has a new position when it is due, which its id
/// leads to.
/// </summary>
internal sealed class DelayedJobs(MessageBroker broker, DelayedMessages messages, JobReader reader, Caller caller)
{
    /// <summary>The topic number in a cursor, which sorts these jobs after all others.</summary>
    private const int CursorTopic = int.MaxValue;

    private const int ReadsPerPage = 10;

    /// <summary>Null unless the queue has a policy.</summary>
    private readonly string? _topic = broker.Jobs.FindPolicy(reader.Queue)?.Topic;

    private string Topic => field ??= RequireTopic();

    /// <summary>By id. Before cluster version 8, a dead job outlived its message.</summary>
    private ILookup<string?, QueueJob> DeadJobs => field ??= new JobLister(broker, reader, caller, new JobQuery(JobStatus.Dead, null, null))
        .List(default, QueueLimits.RecordsPerOutcome).Jobs.ToLookup(job => job.Id);

    /// <summary>Whether a job may have run, and have been removed since.</summary>
    private bool IsTrimmed => broker.FindTopic(Topic)?.Partitions.Any(each => each.MessageCount < each.EndOffset) != false;

    /// <summary>Whether a range is a position in the topic of delayed messages. Any other position needs neither id nor time.</summary>
    /// <exception cref="ProblemException">The range has only some of the fields of a delayed job.</exception>
    public bool IsDelayed(JobRange range) => range switch
    {
        { Topic: PlannedDelivery.WaitingTopic, Partition: 0, Count: null or 1, Id: null, DeliverAt: null } =>
            _topic is not (null or PlannedDelivery.WaitingTopic),
        { Topic: PlannedDelivery.WaitingTopic, Partition: 0, Count: null or 1, Id: not null, DeliverAt: not null } => true,
        { Id: null, DeliverAt: null }
            or { Topic: not PlannedDelivery.WaitingTopic, Count: null or 1, Id: not null, DeliverAt: not null } => false,
        _ => throw new ProblemException(GroupProblems.Invalid(
            "\"id\" and \"deliverAt\" are valid only together, with the position from a delayed job's publish response")),
    };

    /// <summary>Continues the last page of a queue's other jobs.</summary>
    public JobPage Append(JobPage page, JobQuery query, JobId first, int limit)
    {
        bool selectsPostponed = query is { Status: null or JobStatus.Postponed, SelectsFailures: false };
        if (page.Next is not null || !selectsPostponed || _topic is null || !caller.May(ClientAction.ReadTopic, _topic))
        {
            return page;
        }

        List<QueueJob> jobs = [.. page.Jobs];
        JobPage EndAt(long? offset) =>
            new() { Jobs = jobs, Next = offset is null ? null : FormattableString.Invariant($"{CursorTopic}:0:{offset}") };

        long? next = first.Partition.Topic == CursorTopic ? first.Offset : 0;
        for (int reads = 0; next is { } offset && reads < ReadsPerPage; reads++)
        {
            (StoredMessage[] found, next) = messages.Work.ReadMessages(_topic, offset);
            foreach (StoredMessage stored in found)
            {
                if (jobs.Count == limit)
                {
                    return EndAt(stored.Offset);
                }

                (QueueJob job, JobMessage message) = Describe(stored);
                if (Matches(query, message))
                {
                    jobs.Add(job);
                }
            }
        }

        return EndAt(next);
    }

    /// <summary>Adds the id and the time to the bare position of a pending job, so that it is still found after a change.</summary>
    public JobRange Complete(JobRange range) =>
        IsDelayed(range) && range.Id is null && FindPending(range) is { } pending ? Describe(pending).Job.ToRange() : range;

    /// <summary>
    /// Moves pending messages into the queue's topic as delayed jobs, so that the queue can cancel or run them like any other. A
    /// cancellation only deletes a message that another group would receive there, or that cannot become a job, and returns it.
    /// </summary>
    public async Task<JobId[]> AdoptAsync(HttpContext context, IEnumerable<JobRange> ranges, bool cancels)
    {
        if (ranges.Where(IsDelayed).ToArray() is not [_, ..] delayed)
        {
            return [];
        }

        HashSet<long> adopted = [];
        JobId[] deleted = await messages.DeleteAsync(Caller.Of(context.Request), async () =>
        {
            StoredMessage[] pending = [.. delayed.Select(FindPending).OfType<StoredMessage>().DistinctBy(each => each.Offset)];
            if (broker.FindTopic(Topic) is { } topic && (!cancels || broker.Groups.IsOnlyReader(reader.Queue, topic.Number)))
            {
                bool[] areJobs = await Task.WhenAll(
                    pending.Select(each => messages.TryStoreAsJobAsync(each, IdOf(each), topic, context.Request)));
                adopted.UnionWith(pending.Where((_, i) => areJobs[i]).Select(each => each.Offset));
            }

            return pending.Where(each => cancels || adopted.Contains(each.Offset));
        }, context.RequestAborted);
        return Array.FindAll(deleted, each => !adopted.Contains(each.Offset));
    }

    /// <summary>Returns the position of a job that has been delivered, or else its description.</summary>
    public (JobRange? Delivered, QueueJob? Undelivered) Find(JobRange range)
    {
        // In this order, because a delivery stores the job before it deletes the pending message.
        if (FindPending(range) is { } pending)
        {
            return (null, Describe(pending).Job);
        }

        // The margin covers the difference between the nodes' clocks.
        bool isDue = reader.Now + TimeSpan.FromSeconds(5) >= range.DeliverAt;
        return range.Id is not null && FindDelivered(range, isDue) is { } delivered ? (delivered, null) : (null, new QueueJob
        {
            Queue = reader.Queue,
            Topic = range.Topic,
            Offset = range.Offset,
            State = (range.Id is null || (isDue && IsTrimmed) ? JobStatus.Unknown : JobStatus.Cancelled).ToName(),
            Id = range.Id,
            NextRetry = range.DeliverAt,
        });
    }

    private static bool Matches(JobQuery query, JobMessage message) =>
        query.IsInPeriod(new FoundJob(default, JobStatus.Postponed, null), message)
        && (query.Run is null || query.HasPrefix(message))
        && (query.Key is null || message.Key?.AsSpan().SequenceEqual(query.Key) == true)
        && (query.Id is null || message.Id == Encoding.UTF8.GetString(query.Id));

    private (QueueJob Job, JobMessage Message) Describe(StoredMessage pending)
    {
        PlannedDelivery planned = messages.Work.FindDelivery(pending, Topic) ?? throw new ProblemException(Problem.UnknownTopic(Topic));
        JobMessage message = reader.Summarize(Topic, pending, isLetter: false) with { Id = IdOf(pending) };
        return (new QueueJob
        {
            Queue = reader.Queue,
            Topic = PlannedDelivery.WaitingTopic,
            Offset = pending.Offset,
            State = JobStatus.Postponed.ToName(),
            Id = message.Id,
            Key = message.Key is { } key ? Encoding.UTF8.GetString(key) : null,
            Preview = message.Preview,
            Since = reader.ToTime(message.TimestampUs),
            NextRetry = planned.Time,
        }, message);
    }

    private string IdOf(StoredMessage pending) => messages.Work.FindDelivery(pending, Topic)?.Id
        ?? broker.GenerateDelayedId(pending.Open(), pending.Entry.Index, pending.Position, pending.TimestampUs);

    private string RequireTopic()
    {
        caller.Require(ClientAction.ReadTopic, _topic ?? throw new ProblemException(QueueRules.NoPolicy(broker, caller, reader.Queue)));
        return _topic;
    }

    /// <summary>The time identifies the message, because a position recurs if the topic of delayed messages is recreated.</summary>
    private StoredMessage? FindPending(JobRange range) =>
        Topic is var topic && broker.FindMessage(range.Topic, range.Partition, range.Offset) is { } message
        && messages.Work.FindDelivery(message, topic) is { } planned
        && (planned.Time - (range.DeliverAt ?? planned.Time)).Duration() < TimeSpan.FromSeconds(1)
            ? message
            : null;

    /// <summary>Before the job is due, its id belongs to an earlier job, unless the message also has its time.</summary>
    private JobRange? FindDelivered(JobRange range, bool isDue) =>
        broker.FindMessageById(Topic, range.Id!) is { } found && (isDue || DelayedMessages.IsDueAt(found, range.DeliverAt!.Value))
            ? new JobRange { Topic = Topic, Partition = found.Partition, Offset = found.Offset }
        : isDue ? DeadJobs[range.Id].LastOrDefault()?.ToRange()
        : null;
}
