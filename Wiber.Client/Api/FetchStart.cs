using System.Globalization;

namespace Wiber.Client.Api;

/// <summary>Specifies the position at which a read starts.</summary>
public readonly record struct FetchStart
{
    private readonly string? _query;

    private FetchStart(string query, bool isLast = false)
    {
        _query = query;
        IsLast = isLast;
    }

    /// <summary>Counts from the end, so that there is nothing to limit or to wait for.</summary>
    internal bool IsLast { get; }

    /// <summary>Gets a position at the first retained message.</summary>
    public static FetchStart Earliest => default;

    /// <summary>Gets a position after the last message, to read only new messages.</summary>
    public static FetchStart Latest => new("from=latest");

    /// <summary>Returns a position at the specified offset.</summary>
    public static FetchStart At(long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return new(string.Create(CultureInfo.InvariantCulture, $"offset={offset}"));
    }

    /// <summary>Returns a position with a separate offset for each partition.</summary>
    public static FetchStart At(TopicPosition position)
    {
        ArgumentNullException.ThrowIfNull(position);
        string cursor = position.ToString();
        return cursor.Length == 0 ? Earliest : new FetchStart($"cursor={cursor}").InHistory(position.History);
    }

    /// <summary>Returns the position of a <see cref="FetchAnswer.Cursor"/>.</summary>
    public static FetchStart AtCursor(string cursor)
    {
        ArgumentException.ThrowIfNullOrEmpty(cursor);
        return new($"cursor={Uri.EscapeDataString(cursor)}");
    }

    /// <summary>Returns a position at the first message stored at or after the specified time.</summary>
    public static FetchStart Since(DateTimeOffset time) => new($"since={Uri.EscapeDataString(TimestampConverter.ToText(time))}");

    /// <summary>Returns a position that selects the most recent messages.</summary>
    /// <param name="count">The number of messages, up to 10,000.</param>
    /// <param name="before">A position from an earlier response to read backward from, or null for the end of the topic.</param>
    public static FetchStart Last(int count, string? before = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        string beforePart = before is null ? "" : $"&before={Uri.EscapeDataString(before)}";
        return new(string.Create(CultureInfo.InvariantCulture, $"last={count}{beforePart}"), isLast: true);
    }

    /// <summary>
    /// The same start in a topic that was not there when it was asked for: then its first message is the first new one.
    /// </summary>
    internal FetchStart InNewTopic() => IsLast || this == Latest ? Earliest : this;

    /// <summary>
    /// The same offset or cursor, to be rejected if the cluster has lost it since a <see cref="FetchAnswer.History"/>.
    /// </summary>
    internal FetchStart InHistory(string? history) =>
        history is null ? this : new($"{this}&history={Uri.EscapeDataString(history)}");

    /// <summary>Returns the position as a URL query string.</summary>
    public override string ToString() => _query ?? "from=earliest";
}
