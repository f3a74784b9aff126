using System.Globalization;
using Wiber.Client.Messages;

namespace Wiber.Client.Api;

/// <summary>Specifies which messages to read. A message must match every property that is set.</summary>
public sealed record MessageFilter
{
    private readonly ReadOnlyMemory<byte>? _keyBytes;

    /// <summary>Gets the exact sender to match.</summary>
    public string? Sender { get; init; }

    /// <summary>Gets the exact recipient to match.</summary>
    public string? Recipient { get; init; }

    /// <summary>Gets the exact key to match.</summary>
    public string? Key { get; init; }

    /// <summary>Gets the exact binary key to match, instead of <see cref="Key"/>.</summary>
    public ReadOnlyMemory<byte>? KeyBytes
    {
        get => _keyBytes;
        init => _keyBytes = GivenBytes.Of(value);
    }

    /// <summary>Gets the exact ID to match, whether assigned by the sender or by the node.</summary>
    public string? Id { get; init; }

    /// <summary>Gets the header values to match.</summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>Gets the text that the payload must contain. The comparison ignores case.</summary>
    public string? Text { get; init; }

    /// <summary>Gets the exclusive upper bound of the message timestamp.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>
    /// Gets a value indicating whether to read only current values: the latest message of each key, unless it is a tombstone. The
    /// topic must be compacted. With a key, the read is an index lookup.
    /// </summary>
    public bool Current { get; init; }

    /// <summary>As the end of a query, with <c>&amp;</c> in front of every part.</summary>
    internal string ToQuery() => string.Concat(
        Part("sender", Sender),
        Part("recipient", Recipient),
        Part("key", Key),
        Part("keyBase64", KeyBytes is { } key ? Convert.ToBase64String(key.Span) : null),
        Part("id", Id),
        string.Concat(Headers?.Select(each => Part("header", $"{each.Key}:{each.Value}")) ?? []),
        Part("text", Text),
        Part("current", Current ? "true" : null),
        Part("until", Until is { } until ? TimestampConverter.ToText(until) : null));

    private static string Part(string name, string? value) => value is null ? "" : $"&{name}={Uri.EscapeDataString(value)}";
}

/// <summary>Specifies which earlier writes a read is guaranteed to see.</summary>
public enum ReadConsistency
{
    /// <summary>
    /// The read sees what the responding node has applied, which may be stale. It works without a majority.
    /// </summary>
    Local,

    /// <summary>
    /// The read sees what the leader has applied. A leader that has been replaced without knowing it yet can still return stale
    /// data.
    /// </summary>
    Leader,

    /// <summary>
    /// The read sees everything acknowledged before it began, on any node, at the cost of a round trip to a majority.
    /// It fails without a majority. This is the default.
    /// </summary>
    Linearizable,
}

/// <summary>
/// Specifies a read in corrected timestamp order. Each message is held back until earlier ones are unlikely to arrive. A
/// message that arrives too late anyway is delivered immediately, with <see cref="Message.Late"/> set.
/// </summary>
public sealed record TimestampOrder
{
    /// <summary>Gets how long a message is held back, up to 60 seconds.</summary>
    public TimeSpan Window { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Gets the maximum number of messages held back, up to 10,000. When it is exceeded, the first message is delivered early.
    /// </summary>
    public int BufferMax { get; init; } = 1_000;

    /// <summary>As the end of a query, with <c>&amp;</c> in front of every part.</summary>
    internal string ToQuery() => string.Create(
        CultureInfo.InvariantCulture, $"&order=timestamp&windowMs={(long)Window.TotalMilliseconds}&bufferMax={BufferMax}");
}
