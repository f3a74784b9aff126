using System.Collections.Concurrent;
using Wiber.Admin.Queues;
using Wiber.Client;

namespace Wiber.Gateway.DeadLetters;

/// <summary>
/// Counts dead letters by who gave them up. A topic is read again only when it has changed, so that pages may ask often.
/// </summary>
internal sealed class DeadLetterCounter(WiberClient client)
{
    private const int TopicsMax = 100;
    private const int LettersMax = 1_000;
    private const int PageMax = 200;
    private const int ReadingMax = 4;
    private const int ReasonCharsMax = 200;

    private readonly ConcurrentDictionary<string, (string Content, DeadTopic Counted)> _known = new();
    private readonly DeadTopicFinder _finder = new(client);
    private readonly OwnTopicsCache _owners = new(client);

    /// <summary>All topics with dead letters, those with the most first.</summary>
    public async Task<DeadLetterSummary> CountAsync(CancellationToken cancellationToken)
    {
        (TopicDescription[] topics, int remaining) = await _finder.FindAsync(cancellationToken);
        TopicDescription[] dead = [.. topics.OrderByDescending(topic => topic.MessageCount).Take(TopicsMax)];
        foreach (string gone in _known.Keys.Except(dead.Select(topic => topic.Topic)))
        {
            _known.TryRemove(gone, out _);
        }

        var counted = new DeadTopic[dead.Length];
        await Parallel.ForAsync(
            0,
            dead.Length,
            new ParallelOptions { MaxDegreeOfParallelism = ReadingMax, CancellationToken = cancellationToken },
            async (i, token) => counted[i] = await CountAsync(dead[i], token));
        OwnTopics own = await _owners.GetAsync(counted.Sum(topic => topic.Groups.Count), cancellationToken);
        return new DeadLetterSummary(
            [.. counted.Select(topic => topic with { Groups = [.. topic.Groups.Select(each => each with { IsQueue = own.IsQueue(each.Group) })] })],
            remaining);
    }

    private async Task<DeadTopic> CountAsync(TopicDescription topic, CancellationToken cancellationToken)
    {
        string content = string.Join(' ', topic.Partitions.Select(each => $"{each.FirstOffset}-{each.EndOffset}-{each.MessageCount}"));
        if (_known.TryGetValue(topic.Topic, out (string Content, DeadTopic Counted) known) && known.Content == content)
        {
            return known.Counted;
        }

        List<GivenUp> letters;
        try
        {
            letters = await ReadAsync(topic.Topic, cancellationToken);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Forbidden)
        {
            // A token may see a topic that it cannot read.
            letters = [];
        }

        DeadLetterGroup[] groups = [.. letters
            .GroupBy(letter => (letter.Group, letter.From))
            .Select(each => new DeadLetterGroup(
                each.Key.Group,
                each.Key.From,
                each.Count(),
                LetterView.Cut(each.First().Reason, ReasonCharsMax),
                each.Select(letter => letter.Reason).Distinct().Count(),
                each.First().Time))
            .OrderByDescending(group => group.Count)];
        var counted = new DeadTopic(topic.Topic, topic.MessageCount, letters.Count, groups);
        _known[topic.Topic] = (content, counted);
        return counted;
    }

    /// <summary>The last letters, the newest first.</summary>
    private async Task<List<GivenUp>> ReadAsync(string topic, CancellationToken cancellationToken)
    {
        var letters = new List<GivenUp>();
        string? before = null;
        int read = 0;
        do
        {
            FetchAnswer answer = await client.FetchAsync(
                topic, FetchStart.Last(PageMax, before), consistency: ReadConsistency.Local, cancellationToken: cancellationToken);
            letters.AddRange(answer.Messages.Reverse().Select(DeadLetter.Find).OfType<DeadLetter>()
                .Select(letter => new GivenUp(letter.Group, letter.Topic, letter.Reason, letter.Message.Timestamp)));
            before = answer.Before;
            read += answer.Messages.Count;
        }
        while (before is not null && read < LettersMax);
        return letters;
    }

    /// <summary>What is counted of a letter: its payload may be large, and is let go of.</summary>
    private sealed record GivenUp(string Group, string From, string Reason, DateTimeOffset? Time);
}
