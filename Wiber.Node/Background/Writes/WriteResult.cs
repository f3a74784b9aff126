using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Writes;

/// <summary>The result of a <see cref="WriteOperation"/>. Describing a duplicate reads its original from the log.</summary>
/// <param name="broker">The leader's state.</param>
/// <param name="append">The result of the log entries.</param>
/// <param name="parts">The parts of the write.</param>
/// <param name="queue">The queue whose jobs the messages are, or null.</param>
internal sealed class WriteResult(MessageBroker broker, AppendResult append, WritePart[] parts, string? queue)
{
    private string[]?[]? _ids;

    public AppendResult Append => append;

    /// <summary>The outcome of each part, if the write is applied.</summary>
    public IReadOnlyList<ApplyOutcome> Outcomes => append.Outcomes;

    public Originals Originals => field ??= Originals.Of(broker, Outcomes);

    /// <summary>Describes a message of a stored part.</summary>
    public MessageResult Describe(MessagePart place)
    {
        ApplyOutcome outcome = Outcomes[place.Part];
        MessageOutcome message = outcome[place.Position];
        var result = new MessageResult(outcome.Topic, message.Partition, message.Offset, outcome.TimestampUs) { DeliverAt = place.DeliverAt };
        bool isDelayed = parts[place.Part].IsDelayed;
        if (!message.Duplicate && !isDelayed)
        {
            return result;
        }

        bool differs = Originals.PayloadDiffers(place.Part, place.Position);
        result = result with
        {
            TimestampUs = Originals.FindTime(outcome, message),
            IsDuplicate = message.Duplicate || differs,
            PayloadDiffers = differs,
        };
        if (isDelayed)
        {
            string topic = parts[place.Part].Topic.Name;
            bool isCancelled = broker.FindTakenId(topic, FindId(place)) is var (partition, offset) && broker.IsCancelledJob(topic, partition, offset);
            return result with { IsCancelled = isCancelled };
        }

        // A parent that runs again repeats its children, with or without an id, and its run reports those that were cancelled.
        bool isChild = RunLink.IsIn(outcome.OpenBatch());
        return result with
        {
            PayloadDiffers = differs || (isChild && message.HasOtherBytes && Originals.FindId(outcome, message) is null),
            IsCancelled = !isChild && broker.RepeatsCancelledJob(outcome, message),
            IsSuperseded = Originals.IsSuperseded(place.Part, place.Position),
            IsNotQueued = queue is not null && StartedJobs.IsNotQueued(broker, queue, outcome, place.Position),

            // A duplicate does not change when its job is due.
            DeliverAt = place.DeliverAt is null ? null : Originals.FindDueTime(outcome, message),
        };
    }

    /// <summary>The id of a message of a stored part. A repeated child has that of its original.</summary>
    public string FindId(MessagePart place)
    {
        ApplyOutcome outcome = Outcomes[place.Part];
        bool isRepeatedChild = outcome[place.Position].Duplicate && RunLink.IsIn(outcome.OpenBatch());
        return (isRepeatedChild ? Originals.FindId(outcome, outcome[place.Position]) : null) ?? ListIds(place.Part)[place.Position];
    }

    /// <summary>The ids that the messages of a stored part have, or will have when they are delivered.</summary>
    public string[] ListIds(int part) => (_ids ??= new string[Outcomes.Count][])[part] ??= ReadIds(Outcomes[part]);

    /// <summary>Finds a stored job that its queue does not know. See <see cref="StartedJobs"/>.</summary>
    public (string Queue, string Topic)? FindLostJob()
    {
        for (int part = 0; queue is not null && part < Outcomes.Count; part++)
        {
            if (StartedJobs.IsLost(broker, queue, Outcomes[part]))
            {
                return (queue, Outcomes[part].Topic);
            }
        }

        return null;
    }

    private string[] ReadIds(ApplyOutcome outcome)
    {
        string[] ids = new string[outcome.Count];
        for (MessageBatchReader batch = outcome.OpenBatch(); batch.MoveNext();)
        {
            int position = batch.Position;
            if (outcome.Topic == PlannedDelivery.WaitingTopic)
            {
                ids[position] = PlannedDelivery.Find(batch.Current.Headers.ToArray(), out _)?.Id
                    ?? broker.GenerateDelayedId(batch.Current, outcome.IdIndex, position, Originals.FindTime(outcome, outcome[position]));
            }
            else
            {
                ids[position] = MessageId.ToString(batch.Current, outcome.IdIndex, position);
            }
        }

        return ids;
    }
}

/// <summary>Where a message is stored. For a duplicate, that is its original, whose timestamp is null if it is gone.</summary>
internal readonly record struct MessageResult(string Topic, int Partition, long Offset, long? TimestampUs)
{
    public bool IsDuplicate { get; init; }

    /// <summary>Whether the original has another payload.</summary>
    public bool PayloadDiffers { get; init; }

    /// <summary>Whether the original is a cancelled job.</summary>
    public bool IsCancelled { get; init; }

    /// <summary>Whether the original's key has a later message.</summary>
    public bool IsSuperseded { get; init; }

    /// <summary>Whether the original is a message that the queue will not run.</summary>
    public bool IsNotQueued { get; init; }

    /// <summary>When a delayed message or job is due.</summary>
    public DateTimeOffset? DeliverAt { get; init; }
}
