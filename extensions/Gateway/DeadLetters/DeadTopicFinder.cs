using System.Collections.Concurrent;
using Wiber.Client;

namespace Wiber.Gateway.DeadLetters;

/// <summary>
/// Finds dead-letter topics. The cluster has no record of custom names, which each consumer chooses, so a topic counts while its
/// newest message is a dead letter. Thread-safe.
/// </summary>
internal sealed class DeadTopicFinder(WiberClient client)
{
    private const int ProbesPerCall = 200;
    private const int ProbesAtOnce = 8;
    private const long RecheckMs = 60_000;

    private readonly ConcurrentDictionary<string, (bool IsDead, long End, long At)> _probed = new();

    /// <summary>Returns the dead-letter topics that have messages, and the number of topics left for later calls.</summary>
    public async Task<(TopicDescription[] Topics, int Unchecked)> FindAsync(CancellationToken cancellationToken)
    {
        TopicDescription[] topics = [.. (await client.GetTopicsAsync(cancellationToken)).Where(topic => topic.MessageCount > 0)];
        foreach (string gone in _probed.Keys.Except(topics.Select(topic => topic.Topic)))
        {
            _probed.TryRemove(gone, out _);
        }

        TopicDescription[] due = [.. topics.Where(IsDue).OrderBy(topic => _probed.GetValueOrDefault(topic.Topic).At)];
        await Parallel.ForEachAsync(
            due.Take(ProbesPerCall),
            new ParallelOptions { MaxDegreeOfParallelism = ProbesAtOnce, CancellationToken = cancellationToken },
            ProbeAsync);
        return ([.. topics.Where(topic => HasSuffix(topic) || _probed.GetValueOrDefault(topic.Topic).IsDead)], due.Count(topic => !_probed.ContainsKey(topic.Topic)));
    }

    private static long EndOf(TopicDescription topic) => topic.Partitions.Sum(partition => partition.EndOffset);

    private static bool HasSuffix(TopicDescription topic) => topic.Topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal);

    private bool IsDue(TopicDescription topic) => !HasSuffix(topic)
        && (!_probed.TryGetValue(topic.Topic, out (bool IsDead, long End, long At) last)
            || (last.End != EndOf(topic) && Environment.TickCount64 - last.At > RecheckMs));

    private async ValueTask ProbeAsync(TopicDescription topic, CancellationToken cancellationToken)
    {
        try
        {
            FetchAnswer newest = await client.FetchAsync(
                topic.Topic, FetchStart.Last(1), consistency: ReadConsistency.Leader, cancellationToken: cancellationToken);
            _probed[topic.Topic] = (newest.Messages.Any(message => DeadLetter.Find(message) is not null), EndOf(topic), Environment.TickCount64);
        }
        catch (WiberApiException error) when (!error.IsTransient)
        {
            // One unreadable topic must not hide the dead letters of the others. A denial is final, and is audited each time.
            _probed[topic.Topic] = (false, EndOf(topic), error.Code == WiberErrorCodes.Forbidden ? long.MaxValue : Environment.TickCount64);
        }
    }
}
