using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using MessageFilter = Wiber.Node.Broker.Reading.MessageFilter;

namespace Wiber.Node.Api.Groups.Queues;

/// <summary>
/// Finds the delayed jobs of a declared queue for one request. Such a job is a message in <see cref="PlannedDelivery.WaitingTopic"/> until
/// it is due, and then has a new position, which its id leads to.
/// </summary>
internal sealed class DelayedJobs(MessageBroker broker, JobReader reader, Caller caller)
{
    private string Topic => field ??= FindTopic();

    /// <summary>By id. A dead job outlives its message.</summary>
    private ILookup<string?, QueueJob> DeadJobs => field ??= new JobLister(broker, reader, caller, new JobQuery(JobStatus.Dead, null, null))
        .List(default, QueueLimits.RecordsPerOutcome).Jobs.ToLookup(job => job.Id);

    /// <summary>Whether a job may have run, and have been removed since.</summary>
    private bool IsTrimmed => broker.FindTopic(Topic)?.Partitions.Any(each => each.FirstOffset > 0) != false;

    /// <exception cref="ProblemException">The range has only some of the fields of a delayed job.</exception>
    public static bool IsDelayed(JobRange range) => range switch
    {
        { Id: null, DeliverAt: null } => false,
        { Topic: PlannedDelivery.WaitingTopic, Partition: 0, Id: not null, DeliverAt: not null, Count: null or 1 } => true,
        _ => throw new ProblemException(GroupProblems.Invalid(
            "\"id\" and \"deliverAt\" are valid only together, with the position in wiber.delayed from a delayed job's publish response")),
    };

    /// <summary>Deletes a job's message unless it has been delivered.</summary>
    public async Task CancelAsync(JobRange range, TopicChanges changes, HttpContext context)
    {
        try
        {
            if (FindPending(range) is not null)
            {
                await changes.DeleteMessageAsync(context, range.Topic, range.Partition, range.Offset);
            }
        }
        catch (ProblemException error) when (error.Problem.Code == ProblemCode.UnknownMessage)
        {
            // It has just been delivered, so the queue cancels it.
        }
    }

    /// <summary>Returns the position of a job that has been delivered, or else its description.</summary>
    public (JobRange? Delivered, QueueJob? Undelivered) Find(JobRange range)
    {
        // In this order, because a delivery stores the job before it deletes the pending message.
        StoredMessage? pending = FindPending(range);

        // Before the job is due, its id can only belong to an earlier job. The margin covers the difference between the nodes' clocks.
        bool isDue = reader.Now + TimeSpan.FromSeconds(5) >= range.DeliverAt;
        if (pending is null && isDue && FindDelivered(range.Id!) is { } delivered)
        {
            return (delivered, null);
        }

        JobMessage? message = pending is { } stored ? reader.Summarize(Topic, stored, isLetter: false) : null;
        return (null, new QueueJob
        {
            Queue = reader.Queue,
            Topic = range.Topic,
            Offset = range.Offset,
            State = message is not null ? "postponed" : isDue && IsTrimmed ? "unknown" : "cancelled",
            Id = range.Id,
            Key = message?.Key is { } key ? Encoding.UTF8.GetString(key) : null,
            Preview = message?.Preview,
            Since = reader.ToTime(message?.TimestampUs),
            NextRetry = range.DeliverAt,
        });
    }

    private string FindTopic()
    {
        string topic = broker.Groups.FindPolicy(reader.Queue)?.Topic ?? throw DeclaredQueues.Unknown(broker, caller, reader.Queue);
        caller.Require(ClientAction.ReadTopic, topic);
        return topic;
    }

    /// <summary>The time identifies the message, because a position recurs if the topic of delayed messages is recreated.</summary>
    private StoredMessage? FindPending(JobRange range) =>
        broker.FindMessage(range.Topic, range.Partition, range.Offset) is { } message
        && PlannedDelivery.Find(message.Open().Headers.ToArray(), out _) is { } planned
        && planned.Topic == Topic && (planned.Time - range.DeliverAt!.Value).Duration() < TimeSpan.FromSeconds(1)
            ? message
            : null;

    private JobRange? FindDelivered(string id)
    {
        var read = new TopicRead { Topic = Topic, Filter = new MessageFilter { Id = Encoding.UTF8.GetBytes(id) }, MessagesMax = 1, BytesMax = 1 };
        return broker.Read(read, TopicCursor.Start).Messages is [var found]
            ? new JobRange { Topic = Topic, Partition = found.Partition, Offset = found.Offset }
            : DeadJobs[id].LastOrDefault()?.ToRange();
    }
}
