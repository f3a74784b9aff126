using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.DeadLetters;

/// <summary>The answer to <c>GET /cluster/dead-letters</c>.</summary>
/// <param name="Topics">The dead-letter topics.</param>
/// <param name="Unchecked">The number of topics that later requests will check for dead letters.</param>
internal sealed record DeadLetterSummary(IReadOnlyList<DeadTopic> Topics, int Unchecked);

/// <summary>A topic with dead letters.</summary>
/// <param name="Topic">Its name.</param>
/// <param name="Count">How many messages it has.</param>
/// <param name="Counted">How many of the last ones the groups are made of.</param>
/// <param name="Groups">Who gave them up, and where they came from.</param>
internal sealed record DeadTopic(string Topic, long Count, int Counted, IReadOnlyList<DeadLetterGroup> Groups);

/// <summary>The letters of one group from one topic.</summary>
/// <param name="Group">The group that gave them up.</param>
/// <param name="From">The topic that they came from.</param>
/// <param name="Count">How many there are.</param>
/// <param name="Reason">Why the last one was given up; the beginning.</param>
/// <param name="ReasonCount">How many different reasons there are.</param>
/// <param name="Newest">When the last one was given up.</param>
internal sealed record DeadLetterGroup(
    string Group, string From, int Count, string Reason, int ReasonCount, DateTimeOffset? Newest)
{
    /// <summary>Whether the letters are those of a queue's jobs, which the queue lists and counts.</summary>
    public bool IsQueue { get; init; }
}

/// <summary>The answer to <c>GET /cluster/dead-letters/{topic}</c>.</summary>
/// <param name="Letters">The newest first, or with <c>after=</c> the oldest.</param>
/// <param name="Before">Where older ones are, for <c>before=</c>; null if there are none.</param>
/// <param name="After">Where newer ones are, for <c>after=</c>; null if there are none.</param>
internal sealed record DeadLetterPage(IReadOnlyList<LetterView> Letters, string? Before, string? After);

/// <summary>A dead letter as lists show it.</summary>
internal sealed record LetterView
{
    private const int ReasonCharsMax = 1_000;

    /// <summary>The message, with the beginning of its payload.</summary>
    public required MessageHead Message { get; init; }

    public required string Group { get; init; }

    public required string Reason { get; init; }

    public required int Attempts { get; init; }

    /// <summary>Where it came from.</summary>
    public required string FromTopic { get; init; }

    public required int FromPartition { get; init; }

    public required long FromOffset { get; init; }

    public static LetterView Of(DeadLetter letter, FetchAnswer response) => new()
    {
        Message = MessageHead.Of(letter.Message, response),
        Group = letter.Group,
        Reason = Cut(letter.Reason, ReasonCharsMax),
        Attempts = letter.Attempts,
        FromTopic = letter.Topic,
        FromPartition = letter.Partition,
        FromOffset = letter.Offset,
    };

    public static string Cut(string text, int charsMax) => text.Length <= charsMax ? text : $"{text[..charsMax]} …";
}

/// <summary>Which letters to send back or to remove.</summary>
internal sealed record LetterChoice(IReadOnlyList<LetterPlace>? Letters)
{
    public const int LettersMax = 500;
}

/// <summary>Where a dead letter is in its topic. With a topic number, a recreated topic does not have it.</summary>
internal sealed record LetterPlace(int Partition, long Offset, int? TopicNumber = null);

/// <summary>What came of it.</summary>
/// <param name="Done">Letters that were sent back, or removed.</param>
/// <param name="Kept">Those of them that are still among the dead letters: the gateway's token may not delete.</param>
/// <param name="Errors">The others.</param>
internal sealed record LettersDone(int Done, int Kept, IReadOnlyList<LetterError> Errors);

/// <summary>Why nothing came of a letter.</summary>
internal sealed record LetterError(int Partition, long Offset, string Error);
