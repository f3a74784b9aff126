using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.Leases;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using MessageFilter = Wiber.Node.Broker.Reading.MessageFilter;
using TopicDescription = Wiber.Node.Broker.Model.TopicDescription;

namespace Wiber.Node.Api.Groups;

/// <summary>
/// Stores messages that a group gave up as dead letters: key, headers and payload as they were, and behind the headers why, and where
/// it came from (<see cref="DeadLetterHeaders"/>).
/// </summary>
internal sealed class DeadLetterWriter(MessageBroker broker, Leadership leadership, Publisher publisher)
{
    private const string FallbackSuffix = ".fallback" + DeadLetter.TopicSuffix;

    /// <summary>What is kept of a reason, in UTF-8.</summary>
    private const int ReasonBytesMax = 4_000;

    /// <summary>How often a message may have become a dead letter anew, for <see cref="Find"/>.</summary>
    private const int TimesMax = 20;

    /// <summary>An id has the hash of a group name that is longer, or that contains special characters.</summary>
    private const int GroupCharsMax = 180;

    /// <summary>Returns why the caller cannot store dead letters in a topic, or null.</summary>
    public async ValueTask<string?> CheckAsync(string deadTopic, HttpRequest request)
    {
        try
        {
            await RequireAsync(deadTopic, request);
            return null;
        }
        catch (ProblemException error) when (IsRejection(error))
        {
            return error.Problem.Detail;
        }
    }

    /// <summary>The position of a message's earlier dead letter, or null.</summary>
    public DeadLetterPlace? Find(FailedMessage failed, string deadTopic) =>
        ListTopics(failed, deadTopic).Select(topic => FindIn(failed, topic)).FirstOrDefault(place => place is not null);

    /// <summary>
    /// Stores a message as a dead letter, once however often it is requested. If the dead-letter topic rejects it, it goes to the
    /// fallback topic, so that it does not block its key or partition.
    /// </summary>
    /// <exception cref="ProblemException">The failure is transient, or the outcome is unknown.</exception>
    public async Task<LetterOutcome> StoreAsync(FailedMessage failed, string deadTopic, HttpRequest request)
    {
        // A dead letter is a copy of the message.
        Caller.Of(request).Require(ClientAction.ReadTopic, failed.Attempt.Topic);
        if (broker.FindMessage(failed.Attempt.Topic, failed.Partition.Partition, failed.Attempt.Offset) is not { } message)
        {
            return default;
        }

        string? rejection = null;
        foreach (string topic in ListTopics(failed, deadTopic))
        {
            try
            {
                await RequireAsync(topic, request);
                return new LetterOutcome(await StoreInAsync(message, failed, topic, request), rejection);
            }
            catch (ProblemException error) when (IsRejection(error))
            {
                rejection ??= $"cannot store the dead letter in topic \"{topic}\": {error.Problem.Detail}";
            }
        }

        return new LetterOutcome(null, rejection);
    }

    private static IEnumerable<string> ListTopics(FailedMessage failed, string deadTopic) =>
        new[] { deadTopic, failed.Attempt.Topic + FallbackSuffix }.Distinct().Where(name => TopicName.TryValidate(name, out _));

    /// <summary>Throttling is transient. An older cluster cannot record a rejection, so there the request fails.</summary>
    private bool IsRejection(ProblemException error) =>
        error.Problem.Status is (>= StatusCodes.Status400BadRequest and < StatusCodes.Status500InternalServerError)
            or StatusCodes.Status507InsufficientStorage
        && error.Problem.Code != ProblemCode.Overloaded
        && broker.Supports(ClusterFeature.JobControl);

    /// <exception cref="ProblemException">The caller may not publish to the topic, or it cannot be created.</exception>
    private async ValueTask RequireAsync(string deadTopic, HttpRequest request)
    {
        Caller.Of(request).Require(ClientAction.Publish, deadTopic);
        try
        {
            await publisher.ForeseeAsync(deadTopic, request.HttpContext.RequestAborted);
        }
        catch (ProblemException exception) when (exception.Problem.Code == ProblemCode.UnknownTopic)
        {
            // By its own code it would be taken for the topic that is consumed, which a node may not know yet.
            throw new ProblemException(GroupProblems.Invalid($"the dead-letter topic is not available: {exception.Problem.Detail}"));
        }

        if (broker.FindTopic(deadTopic)?.Config.Compaction is not null)
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"the dead-letter topic \"{deadTopic}\" is compacted, so dead letters with the same key would replace each other; "
                + "use a topic that is not compacted"));
        }
    }

    private DeadLetterPlace? FindIn(FailedMessage failed, string deadTopic)
    {
        for (int time = 1; time <= TimesMax; time++)
        {
            var read = new TopicRead
            {
                Topic = deadTopic,
                Filter = new MessageFilter { Id = Encoding.UTF8.GetBytes(IdOf(failed, time)) },
                MessagesMax = 1,
                BytesMax = 1,
            };
            if (broker.Read(read, TopicCursor.Start).Messages is [var found])
            {
                return PlaceOf(deadTopic, found.Partition, found.Offset);
            }
        }

        return null;
    }

    private async Task<DeadLetterPlace> StoreInAsync(StoredMessage message, FailedMessage failed, string deadTopic, HttpRequest request)
    {
        // A group that cannot store a dead letter cannot move past the message.
        Caller caller = Caller.Of(request) with { MayUseReserve = true, StoresDeadLetter = true };

        // One partition shows all of them in the order in which they failed.
        TopicDescription topic = await publisher.FindTopicAsync(deadTopic, caller, partitions: 1);
        for (int time = 1; ; time++)
        {
            PublishResult result = await publisher.StoreAsync(caller, topic, Write(topic, message, failed, time), ProposalAcks.Quorum);
            IReadOnlyList<ApplyOutcome> outcomes = PublishProblems.RequireApplied(leadership, result, request);
            PublishProblems.RequireStored(outcomes);
            MessageOutcome stored = outcomes[0][0];

            // The id of a letter that was taken out stays taken. A group that was set back, and fails again, needs another one.
            if (!stored.Duplicate || broker.FindMessage(deadTopic, stored.Partition, stored.Offset) is not null)
            {
                return PlaceOf(deadTopic, stored.Partition, stored.Offset);
            }
        }
    }

    private static DeadLetterPlace PlaceOf(string topic, int partition, long offset) =>
        new() { Topic = topic, Partition = partition, Offset = offset };

    /// <summary>
    /// The same for every attempt to store it. Positions recur in other clusters, whose dead letters a mirror may bring, so the
    /// id includes the cluster's history.
    /// </summary>
    private string IdOf(FailedMessage failed, int time)
    {
        string group = failed.Group.Length <= GroupCharsMax && TopicName.TryValidate(failed.Group, out _)
            ? failed.Group
            : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(failed.Group)));
        string position = $"{Text(failed.Partition.Topic)}:{Text(failed.Partition.Partition)}:{Text(failed.Attempt.Offset)}";
        string history = broker.HistoryId is { } id ? string.Create(CultureInfo.InvariantCulture, $"@{id:x}") : "";
        return $"dead:{group}:{position}{(time == 1 ? "" : $":{Text(time)}")}{history}";
    }

    private RoutedBatch Write(TopicDescription topic, StoredMessage stored, FailedMessage failed, int time)
    {
        MessageView message = stored.Open();
        List<MessageHeader> headers = [.. message.Headers.ToArray()];
        List<MessageHeader> own = Describe(message, stored.TimestampUs, failed);
        headers.RemoveAll(header => header.Name == DeadLetterHeaders.SentBackId);
        int ownFrom = headers.Count;
        if (own[0].Name == DeadLetterHeaders.Id && headers.Count + own.Count < MessageBatchLimits.WideHeadersMax)
        {
            // Older clients do not add this header when they send the letter back, but keep all that precede its own.
            headers.Add(new MessageHeader(DeadLetterHeaders.SentBackId, own[0].Value));
        }

        headers.AddRange(own);
        RoutedBatch batch = publisher.Begin(topic, partition: null, identity: null);
        MessageBatchError error;
        while (!batch.TryAdd(StoredContent.With(message, IdOf(failed, time), headers.ToArray()), out error))
        {
            if (headers.Count == ownFrom || error is not (MessageBatchError.TooManyHeaders or MessageBatchError.BatchTooLarge))
            {
                throw new ProblemException(PublishProblems.Of(
                    new MessageBatchProblem(error, MessageBatchProblem.WholeBatch) { IsWide = true }, batch.PayloadBytesMax));
            }

            // The sender's own come first: a message with as many as there may be must not hold up the group.
            headers.RemoveAt(headers.Count - 1);
        }

        return batch;
    }

    /// <summary>What makes it a dead letter, in the order of what would be missed most.</summary>
    private static List<MessageHeader> Describe(in MessageView message, long timestampUs, FailedMessage failed)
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
}
