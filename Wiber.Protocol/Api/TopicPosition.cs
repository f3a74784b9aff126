using System.Globalization;

namespace Wiber.Client.Api;

/// <summary>
/// Represents the next offset to read in each partition of a topic. Its string form is the API cursor: <c>7~0-12.1-40</c> means
/// offset 12 in partition 0 and offset 40 in partition 1 of topic number 7. A partition that is not listed is read from its
/// first message. Without a topic number, the position applies to whichever topic has the name.
/// </summary>
public sealed class TopicPosition
{
    private const char BehindTopicNumber = '~';

    /// <summary>How the cursor of a read in the order of timestamps begins, and which of its parts have topic and offsets.</summary>
    private const string OrderedPrefix = "ts1_";

    private const int OrderedTopicAt = 2;
    private const int OrderedPartitionsAt = 5;

    private readonly SortedDictionary<int, long> _next = [];

    /// <summary>Gets the topic number, which changes if the topic is deleted and recreated.</summary>
    public int? TopicNumber { get; private set; }

    /// <summary>
    /// Gets or sets the <see cref="FetchAnswer.History"/> that the offsets belong to, or null if it is unknown. The string form
    /// does not include it, so save both. With it, a read fails with <see cref="WiberErrorCodes.UnknownPosition"/> if a restore
    /// lost the position.
    /// </summary>
    public string? History { get; set; }

    /// <summary>Gets or sets the next offset to read in a partition.</summary>
    public long this[int partition]
    {
        get => _next.GetValueOrDefault(partition);
        set => _next[partition] = value;
    }

    /// <summary>
    /// Parses a cursor. For the cursor of a timestamp-ordered read, the result is the position up to which everything was
    /// delivered.
    /// </summary>
    /// <exception cref="FormatException">The text is not a valid cursor.</exception>
    public static TopicPosition Parse(string cursor)
    {
        ArgumentNullException.ThrowIfNull(cursor);
        var position = new TopicPosition();
        foreach (string part in position.TakeTopicNumber(cursor).Split('.', StringSplitOptions.RemoveEmptyEntries))
        {
            int dash = part.IndexOf('-', StringComparison.Ordinal);
            if (dash <= 0
                || !int.TryParse(part.AsSpan(0, dash), NumberStyles.None, CultureInfo.InvariantCulture, out int partition)
                || !long.TryParse(FirstOf(part[(dash + 1)..]), NumberStyles.None, CultureInfo.InvariantCulture, out long offset))
            {
                throw NoCursor(cursor);
            }

            position[partition] = offset;
        }

        return position;
    }

    /// <summary>Determines whether a message is before this position.</summary>
    public bool HasPassed(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return message.Offset < this[message.Partition];
    }

    /// <summary>
    /// Advances this position past a message. For a streamed message, it also adopts the topic number and history.
    /// </summary>
    public void Pass(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (message.Origin is TopicPosition origin)
        {
            Enter(origin);
        }

        this[message.Partition] = Math.Max(this[message.Partition], message.Offset + 1);
    }

    /// <summary>
    /// Resets this position to the beginning if the other position belongs to a different topic with the same name, and adopts
    /// its topic number and history.
    /// </summary>
    public void Enter(TopicPosition other)
    {
        ArgumentNullException.ThrowIfNull(other);
        if (TopicNumber is not null && other.TopicNumber is not null && TopicNumber != other.TopicNumber)
        {
            _next.Clear();
        }

        TopicNumber = other.TopicNumber ?? TopicNumber;
        History = other.History ?? History;
    }

    /// <summary>
    /// Advances each partition to the other position if that is later. Offsets move back only if the topic was recreated.
    /// </summary>
    public void MoveTo(TopicPosition other)
    {
        Enter(other);
        foreach ((int partition, long offset) in other._next)
        {
            this[partition] = Math.Max(this[partition], offset);
        }
    }

    /// <summary>Determines whether this position is at or past another one in every partition.</summary>
    public bool HasReached(TopicPosition end)
    {
        ArgumentNullException.ThrowIfNull(end);
        return end._next.All(each => this[each.Key] >= each.Value);
    }

    /// <summary>Returns the position as a cursor.</summary>
    public override string ToString()
    {
        string offsets = string.Join(
            '.', _next.Select(each => string.Create(CultureInfo.InvariantCulture, $"{each.Key}-{each.Value}")));
        return TopicNumber is { } number && _next.Count > 0
            ? string.Create(CultureInfo.InvariantCulture, $"{number}{BehindTopicNumber}{offsets}")
            : offsets;
    }

    /// <summary>Takes the topic's number out of the text of a cursor, and gives the partitions that are left.</summary>
    private string TakeTopicNumber(string cursor)
    {
        if (cursor.StartsWith(OrderedPrefix, StringComparison.Ordinal))
        {
            string[] parts = cursor.Split('_');
            bool isNumbered = int.TryParse(
                parts.ElementAtOrDefault(OrderedTopicAt), NumberStyles.None, CultureInfo.InvariantCulture, out int ordered);
            TopicNumber = isNumbered ? ordered : null;
            return parts.ElementAtOrDefault(OrderedPartitionsAt) ?? "";
        }

        int end = cursor.IndexOf(BehindTopicNumber, StringComparison.Ordinal);
        if (end >= 0)
        {
            TopicNumber = int.TryParse(cursor.AsSpan(0, end), NumberStyles.None, CultureInfo.InvariantCulture, out int number)
                ? number
                : throw NoCursor(cursor);
        }

        return cursor[(end + 1)..];
    }

    private static string FirstOf(string offsets) => offsets.Split('-')[0];

    private static FormatException NoCursor(string text) => new(
        $"\"{text}\" is not a valid cursor; expected a value such as 7~0-12.1-40");
}
