using System.Collections.Concurrent;
using System.Text.Json;
using Wiber.Admin.Queues;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>The messages that were stored last, in any topic that does not belong to a queue.</summary>
internal sealed class DeliveriesFeed(GatewayContext gateway, TopicWatch watch, OwnTopicsCache owners) : ILiveFeed
{
    private const int MessagesMax = 20;

    /// <summary>Where more topics than these got messages since the last look, those are shown that got them last.</summary>
    private const int TopicsMax = 8;

    /// <summary>Topics of which the newest message is looked for when nobody has watched them before.</summary>
    private const int FirstTopicsMax = 200;

    private static readonly (long, long, long) Unseen = (-1, 0, 0);

    private readonly Dictionary<string, (long, long, long)> _seen = [];
    private readonly ConcurrentDictionary<string, bool> _forbidden = new();
    private IReadOnlyList<MessageHead> _messages = [];

    public string Name => "deliveries";

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken)
    {
        TopicLook look = await watch.LookAsync(cancellationToken);
        OwnTopics own = await owners.GetAsync(look.Topics.Count, cancellationToken);
        WatchedTopic[] topics = [.. look.Topics.Where(each => !_forbidden.ContainsKey(each.Topic.Topic) && own.FindQueue(each.Topic.Topic) is null)];
        WatchedTopic[] changed = [.. topics.Where(topic => ContentOf(topic) != _seen.GetValueOrDefault(topic.Topic.Topic))];
        (IReadOnlyList<MessageHead> newest, _) = _seen.Count == 0 && changed.Length > TopicsMax
            ? await ReadAllAsync(changed.Take(FirstTopicsMax), 1, cancellationToken)
            : ([], []);
        Dictionary<string, DateTimeOffset?> times = newest.ToDictionary(message => message.Topic, message => message.Timestamp);
        WatchedTopic[] grown = [.. changed
            .OrderByDescending(topic => topic.GrownAt)
            .ThenByDescending(topic => times.GetValueOrDefault(topic.Topic.Topic))
            .Take(TopicsMax)];
        (IReadOnlyList<MessageHead> found, HashSet<string> behind) = await ReadAllAsync(grown, MessagesMax, cancellationToken);
        HashSet<string> existing = [.. topics.Select(topic => topic.Topic.Topic).Except(grown.Select(topic => topic.Topic.Topic))];
        _messages = [.. found
            .Concat(_messages.Concat(newest).Where(message => existing.Contains(message.Topic)))
            .OrderByDescending(message => message.Timestamp)
            .Take(MessagesMax)];
        _seen.Clear();
        foreach (WatchedTopic topic in topics)
        {
            // What the node did not have yet that was asked is looked for again.
            _seen[topic.Topic.Topic] = behind.Contains(topic.Topic.Topic) ? Unseen : ContentOf(topic);
        }

        return JsonSerializer.SerializeToUtf8Bytes(
            new DeliveriesFrame(_messages, HasForbidden: !_forbidden.IsEmpty), GatewayJsonContext.Default.DeliveriesFrame);
    }

    /// <summary>Whether a node that answered has all that another one said there is.</summary>
    internal static bool HasAll(FetchAnswer answer, TopicDescription topic)
    {
        TopicPosition end = answer.GetPosition();
        return topic.Partitions.All(partition => end[partition.Partition] >= partition.EndOffset);
    }

    /// <summary>Changes if a message is stored or deleted, or if the topic is recreated with other messages.</summary>
    private static (long EndOffset, long Count, long Bytes) ContentOf(WatchedTopic watched) =>
        (watched.EndOffset, watched.Topic.MessageCount, watched.Topic.Bytes ?? 0);

    /// <summary>
    /// The last messages of several topics, and which of these the nodes that answered did not have whole. A few are asked for at a
    /// time: each answer may be large.
    /// </summary>
    private async Task<(IReadOnlyList<MessageHead> Messages, HashSet<string> Behind)> ReadAllAsync(
        IEnumerable<WatchedTopic> topics, int messagesMax, CancellationToken cancellationToken)
    {
        var found = new List<MessageHead>();
        var behind = new HashSet<string>();
        foreach (WatchedTopic[] some in topics.Chunk(TopicsMax))
        {
            FetchAnswer?[] answers = await Task.WhenAll(some.Select(topic => FindAsync(topic.Topic.Topic, messagesMax, cancellationToken)));
            foreach ((WatchedTopic topic, FetchAnswer? answer) in some.Zip(answers))
            {
                found.AddRange(answer?.Messages.Select(message => MessageHead.Of(message, answer)) ?? []);
                if (answer is null || !HasAll(answer, topic.Topic))
                {
                    behind.Add(topic.Topic.Topic);
                }
            }
        }

        return (found, behind);
    }

    /// <summary>The last messages of a topic; null if the node does not know it: yet, or any more.</summary>
    private async Task<FetchAnswer?> FindAsync(string topic, int messagesMax, CancellationToken cancellationToken)
    {
        try
        {
            return await gateway.Poller.FetchAsync(
                topic, FetchStart.Last(messagesMax), consistency: ReadConsistency.Local, cancellationToken: cancellationToken);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
        {
            return null;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Forbidden && gateway.LimitedToken is not null)
        {
            // Asking again would flood the audit log. A token whose rights change gets a new feed.
            _forbidden[topic] = true;
            return null;
        }
    }
}
