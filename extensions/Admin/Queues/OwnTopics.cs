using Wiber.Client;
using Wiber.Client.Consuming.Queues;

namespace Wiber.Admin.Queues;

/// <summary>
/// The topics and dead letters that belong to queues, which views for people fold into their queue. They are the letters and records of
/// every topic that a queue reads, and the topic that a queue has under its own name.
/// </summary>
internal sealed class OwnTopics
{
    private static readonly string[] Suffixes = [DeadLetter.TopicSuffix, ".fallback" + DeadLetter.TopicSuffix, JobOutput.TopicSuffix];

    private readonly Dictionary<string, string> _queueByTopic = [];
    private readonly HashSet<string> _queues = [];

    /// <param name="groups">The queues. Consumer groups are ignored.</param>
    public OwnTopics(IEnumerable<GroupDescription> groups)
    {
        foreach (GroupDescription queue in groups.Where(group => group.Jobs is not null))
        {
            _queues.Add(queue.Group);
            foreach (string topic in queue.Partitions.Select(each => each.Topic).Distinct())
            {
                if (topic == queue.Group && queue.Jobs!.Policy is not null)
                {
                    _queueByTopic[topic] = queue.Group;
                }

                Array.ForEach(Suffixes, suffix => _queueByTopic.TryAdd(topic + suffix, queue.Group));
            }
        }
    }

    /// <summary>Reads the queues. Nothing is folded for a Kafka cluster, or for a caller that may not list the queues.</summary>
    /// <exception cref="WiberApiException">A request timed out.</exception>
    public static async Task<OwnTopics> ReadAsync(WiberClient client, CancellationToken cancellationToken)
    {
        try
        {
            return new((await QueueSummary.ListAsync(client, cancellationToken).ConfigureAwait(false)).Select(queue => queue.Group));
        }
        catch (WiberApiException error) when (!error.IsTransient)
        {
            return new([]);
        }
    }

    /// <summary>Returns the queue that a topic belongs to, or null.</summary>
    public string? FindQueue(string topic) => _queueByTopic.GetValueOrDefault(topic);

    /// <summary>Whether a letter is that of a job. A consumer group's letters can be in the same topic, and stay visible.</summary>
    public bool IsJob(DeadLetter letter) => IsQueue(letter.Group);

    public bool IsQueue(string group) => _queues.Contains(group);
}
