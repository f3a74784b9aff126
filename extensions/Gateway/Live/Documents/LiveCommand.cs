namespace Wiber.Gateway.Live.Documents;

/// <summary>What a page asks for over its WebSocket.</summary>
internal sealed record LiveCommand
{
    /// <summary>
    /// <c>watch</c>: these <see cref="Feeds"/> and no others; <c>follow</c>: the topic, job or node's log that is named, under
    /// <see cref="Id"/>; <c>unfollow</c>: ends that.
    /// </summary>
    public string? Type { get; init; }

    public IReadOnlyList<string>? Feeds { get; init; }

    /// <summary>The page's name for what it follows.</summary>
    public string? Id { get; init; }

    /// <summary>Whose log to follow.</summary>
    public string? Node { get; init; }

    /// <summary>With how many of the last lines to begin.</summary>
    public int? Tail { get; init; }

    /// <summary>The job whose output to follow.</summary>
    public QueueJob? Job { get; init; }

    public string? Topic { get; init; }

    public int? Partition { get; init; }

    /// <summary>Behind which place to begin; null or empty for <see cref="From"/>.</summary>
    public string? Cursor { get; init; }

    /// <summary>
    /// Where to begin without a cursor: <c>earliest</c>, for a topic that was not there when the page asked, so that nothing is
    /// passed over that was stored since; else now.
    /// </summary>
    public string? From { get; init; }

    public string? Sender { get; init; }

    public string? Recipient { get; init; }

    public string? Key { get; init; }

    /// <summary>The key, if it is no text.</summary>
    public string? KeyBase64 { get; init; }

    /// <summary>The id of the message; <see cref="Id"/> is the page's name for what it follows.</summary>
    public string? MessageId { get; init; }

    /// <summary>A header as reads take it: <c>name:value</c>.</summary>
    public string? Header { get; init; }

    public string? Text { get; init; }

    /// <summary>Only messages before this time.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>
    /// Whether messages that come faster than anybody reads may be left out: the newest are sent, and how many they were.
    /// </summary>
    public bool IsThinned { get; init; }

    /// <summary>How much of each payload to send; null for what a row of a table shows.</summary>
    public int? PayloadCharsMax { get; init; }

    /// <summary>For the order of timestamps: how long to hold messages back.</summary>
    public double? WindowMs { get; init; }

    public FetchStart ToStart() =>
        Cursor is { Length: > 0 } cursor ? FetchStart.AtCursor(cursor)
        : From == "earliest" ? FetchStart.Earliest
        : FetchStart.Latest;

    /// <exception cref="FormatException">The header or the key is none.</exception>
    public MessageFilter ToFilter() => new()
    {
        Sender = NullIfEmpty(Sender),
        Recipient = NullIfEmpty(Recipient),
        Key = NullIfEmpty(Key),
        KeyBytes = string.IsNullOrEmpty(KeyBase64) ? null : Convert.FromBase64String(KeyBase64),
        Id = NullIfEmpty(MessageId),
        Headers = string.IsNullOrEmpty(Header) ? null : ReadHeader(Header),
        Text = NullIfEmpty(Text),
        Until = Until,
    };

    private static Dictionary<string, string> ReadHeader(string header) =>
        header.Split(':', 2) is [{ Length: > 0 } name, var value]
            ? new(StringComparer.Ordinal) { [name] = value }
            : throw new FormatException($"the header filter must have the form name:value, such as trace:7, not \"{header}\"");

    private static string? NullIfEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;
}
