using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// The steps that store a failed message as a dead letter. The letter has the message's key, headers and payload, and further
/// headers with the reason and the origin (<see cref="DeadLetterHeaders"/>).
/// </summary>
internal sealed class DeadLetterWrite(MessageBroker broker, FailedMessage failed, string deadTopic)
{
    /// <summary>What is kept of a reason, in UTF-8.</summary>
    private const int ReasonBytesMax = 4_000;

    /// <summary>How many successive letters of one message <see cref="FindEarlier"/> looks for.</summary>
    private const int TimesMax = 20;

    /// <summary>An id has the hash of a group name that is longer, or that contains special characters.</summary>
    private const int GroupCharsMax = 180;

    public FailedMessage Failed => failed;

    /// <summary>Valid after the last step of <see cref="Run"/>.</summary>
    public LetterOutcome Outcome { get; private set; }

    private IEnumerable<string> Topics =>
        new[] { deadTopic, new QueueTopics(failed.Attempt.Topic).Fallback }.Distinct().Where(name => TopicName.TryValidate(name, out _));

    /// <summary>The steps that report why the client cannot store dead letters in a topic, or null.</summary>
    public static IEnumerable<QueueStep> Check(MessageBroker broker, string deadTopic, Action<string?> report)
    {
        var check = new QueueStep.CheckTopic(deadTopic, WriteKind.Letter);
        yield return check;
        report(check.Rejection ?? FindRejection(deadTopic, broker.FindConfig(deadTopic)));
    }

    /// <summary>The position of the message's letter, if an earlier request has stored it.</summary>
    public DeadLetterPlace? FindEarlier() => Topics.Select(FindIn).FirstOrDefault(place => place is not null);

    /// <summary>
    /// Stores the letter once, however often it is requested. If the dead-letter topic rejects it, it goes to the fallback topic,
    /// so that the message does not block its key or partition.
    /// </summary>
    public IEnumerable<QueueStep> Run()
    {
        if (broker.FindMessage(failed.Attempt.Topic, failed.Partition.Partition, failed.Attempt.Offset) is not { } message)
        {
            yield break;
        }

        foreach (QueueStep step in Topics.TakeWhile(_ => Outcome.Position is null).SelectMany(topic => StoreIn(topic, message)))
        {
            yield return step;
        }
    }

    private static string? FindRejection(string topic, TopicConfig? config) => config?.Compaction is null ? null
        : $"the dead-letter topic \"{topic}\" is compacted, so dead letters with the same key would replace each other; "
            + "use a topic that is not compacted";

    private static DeadLetterPlace PlaceOf(string topic, int partition, long offset) =>
        new() { Topic = topic, Partition = partition, Offset = offset };

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Shorten(string reason)
    {
        byte[] utf8 = Encoding.UTF8.GetBytes(reason);
        if (utf8.Length <= ReasonBytesMax)
        {
            return reason;
        }

        int end = ReasonBytesMax;
        while ((utf8[end] & 0b1100_0000) == 0b1000_0000)
        {
            // Within a character.
            end--;
        }

        return Encoding.UTF8.GetString(utf8, 0, end);
    }

    private IEnumerable<QueueStep> StoreIn(string topic, StoredMessage message)
    {
        var open = new QueueStep.OpenTopic(topic, WriteKind.Letter);
        yield return open;
        string? rejection = open.Rejection ?? FindRejection(topic, open.Topic!.Config);
        for (int time = 1; rejection is null; time++)
        {
            (QueueStep.Publish publish, rejection) = Encode(open.Topic!, message, time);
            if (rejection is null)
            {
                yield return publish;
                (MessageOutcome stored, rejection) = (publish.Stored, publish.Rejection);

                // The id of a deleted letter stays taken, so a message that fails again after a reset needs another one.
                if (rejection is null && (!stored.Duplicate || broker.FindMessage(topic, stored.Partition, stored.Offset) is not null))
                {
                    Outcome = Outcome with { Position = PlaceOf(topic, stored.Partition, stored.Offset) };
                    yield break;
                }
            }
        }

        Outcome = Outcome with { Error = Outcome.Error ?? $"cannot store the dead letter in topic \"{topic}\": {rejection}" };
    }

    private DeadLetterPlace? FindIn(string topic)
    {
        for (int time = 1; time <= TimesMax; time++)
        {
            var read = new TopicRead
            {
                Topic = topic,
                Filter = new ReadFilter { Id = Encoding.UTF8.GetBytes(IdOf(time)) },
                MessagesMax = 1,
                BytesMax = 1,
            };
            if (broker.Read(read, TopicCursor.Start).Messages is [var found])
            {
                return PlaceOf(topic, found.Partition, found.Offset);
            }
        }

        return null;
    }

    /// <summary>
    /// The same for every attempt to store it. Positions recur in other clusters, whose dead letters a mirror may bring, so the
    /// id includes the cluster's history.
    /// </summary>
    private string IdOf(int time)
    {
        string group = failed.Group.Length <= GroupCharsMax && TopicName.TryValidate(failed.Group, out _)
            ? failed.Group
            : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(failed.Group)));
        string position = $"{Text(failed.Partition.Topic)}:{Text(failed.Partition.Partition)}:{Text(failed.Attempt.Offset)}";
        string history = broker.HistoryId is { } id ? string.Create(CultureInfo.InvariantCulture, $"@{id:x}") : "";
        return $"dead:{group}:{position}{(time == 1 ? "" : $":{Text(time)}")}{history}";
    }

    private (QueueStep.Publish Step, string? Rejection) Encode(TopicMetadata topic, StoredMessage stored, int time)
    {
        MessageView message = stored.Open();
        List<MessageHeader> headers = [.. message.Headers.ToArray()];
        List<MessageHeader> own = Describe(message, stored.TimestampUs);
        headers.RemoveAll(header => header.Name == DeadLetterHeaders.SentBackId);
        int ownFrom = headers.Count;
        if (own[0].Name == DeadLetterHeaders.Id && headers.Count + own.Count < MessageBatchLimits.WideHeadersMax)
        {
            // Older clients do not add this header when they send the letter back, but keep all that precede its own.
            headers.Add(new MessageHeader(DeadLetterHeaders.SentBackId, own[0].Value));
        }

        headers.AddRange(own);
        int partitions = topic.Partitions.Count;
        int partition = message.Has(MessageFields.Key)
            ? KeyPartition.Of(message.Key, partitions, topic.Config.KeyHash)
            : (int)(stored.Offset % partitions);
        var publish = new QueueStep.Publish(topic, partition, WriteKind.Letter, chosenOutOf: partitions);
        while (publish.Add(StoredContent.With(message, IdOf(time), headers.ToArray())) is { } problem)
        {
            if (headers.Count == ownFrom || problem.Error is not (MessageBatchError.TooManyHeaders or MessageBatchError.BatchTooLarge))
            {
                return (publish, problem.ToString());
            }

            // The sender's headers take precedence: a message with the maximum number of them must not block the group.
            headers.RemoveAt(headers.Count - 1);
        }

        return (publish, null);
    }

    /// <summary>The dead-letter headers, the most important first.</summary>
    private List<MessageHeader> Describe(in MessageView message, long timestampUs)
    {
        var headers = new List<MessageHeader>();
        if (SentBackMark.FindProducerId(message, failed.Attempt.Topic) is { } id)
        {
            headers.Add(new MessageHeader(DeadLetterHeaders.Id, id));
        }

        headers.Add(new MessageHeader(DeadLetterHeaders.Reason, Shorten(failed.Attempt.Reason ?? JobNote.CrashError)));
        headers.Add(new MessageHeader(DeadLetterHeaders.Topic, failed.Attempt.Topic));
        headers.Add(new MessageHeader(DeadLetterHeaders.Partition, Text(failed.Partition.Partition)));
        headers.Add(new MessageHeader(DeadLetterHeaders.Offset, Text(failed.Attempt.Offset)));
        headers.Add(new MessageHeader(DeadLetterHeaders.Attempts, Text(failed.Count)));
        headers.Add(new MessageHeader(DeadLetterHeaders.Group, failed.Group));
        headers.Add(new MessageHeader(
            DeadLetterHeaders.Time, TimestampConverter.ToText(DateTimeOffset.UnixEpoch.AddMicroseconds(timestampUs))));
        return headers;
    }
}

/// <summary>The outcome of storing a dead letter. Both values are null if its message no longer exists.</summary>
/// <param name="Position">Where the letter is, or null.</param>
/// <param name="Error">Why the dead-letter topic rejected it, or null. The letter may be in the fallback topic.</param>
internal readonly record struct LetterOutcome(DeadLetterPlace? Position, string? Error)
{
    /// <summary>The shortest backoff after a rejection, which usually lasts until an operator acts.</summary>
    public const int BackoffMsMin = 10_000;

    public bool IsRejected => Position is null && Error is not null;

    public JobId? FindId(MessageBroker broker) => Position is { } dead && broker.FindTopic(dead.Topic) is { } topic
        ? new JobId(new(topic.Number, dead.Partition), dead.Offset)
        : null;
}

/// <summary>A message whose processing failed.</summary>
/// <param name="Group">The consumer group.</param>
/// <param name="Partition">The message's partition.</param>
/// <param name="Attempt">The last attempt.</param>
/// <param name="Count">The number of attempts.</param>
internal sealed record FailedMessage(string Group, TopicPartition Partition, GroupAttempt Attempt, int Count)
{
    public JobId Job => new(Partition, Attempt.Offset);

    /// <summary>A token can read dead letters without the right to read the job's output, so the reason quotes none.</summary>
    public static FailedMessage Of(string queue, string topic, JobId job, string? error, int attempts) => new(
        queue,
        job.Partition,
        new GroupAttempt
        {
            Topic = topic,
            Partition = job.Partition.Partition,
            Offset = job.Offset,
            Reason = error is null ? null : JobError.OmitOutput(error).Split(JobFailure.DetailSeparator, 2)[0],
        },
        attempts);
}
