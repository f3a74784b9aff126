using System.Text;
using Microsoft.Extensions.Primitives;
using Wiber.Protocol.Text;

namespace Wiber.Kafka.Reading;

/// <summary>Which messages a read wants: all that is given must hold. Kafka has no such filters, so every message is looked at.</summary>
internal sealed class RecordFilter
{
    private static readonly string[] Parameters = ["sender", "recipient", "key", "keyBase64", "id", "text", "header", "until"];

    private byte[]? _sender;
    private byte[]? _recipient;
    private byte[]? _key;
    private byte[]? _id;
    private TextPattern? _text;
    private (string Name, byte[] Value)[] _headers = [];
    private long _fromUs = long.MinValue;
    private long _untilUs = long.MaxValue;

    /// <returns>Null if every message is wanted.</returns>
    /// <exception cref="BridgeProblem">A parameter cannot be.</exception>
    public static RecordFilter? Read(IQueryCollection query, long? fromUs)
    {
        if (fromUs is null && !Parameters.Any(query.ContainsKey))
        {
            return null;
        }

        if (query["text"] is [""])
        {
            throw BridgeProblem.Invalid("query parameter text is empty; specify a value or omit it");
        }

        return new RecordFilter
        {
            _sender = Bytes("sender"),
            _recipient = Bytes("recipient"),
            _key = Bytes("key") ?? (query.TryGetValue("keyBase64", out StringValues key) ? Convert.FromBase64String(key!) : null),
            _id = Bytes("id"),
            _text = Bytes("text") is { } text ? new TextPattern(text) : null,
            _headers = [.. query["header"].Select(each => ReadHeader(each!))],
            _fromUs = fromUs ?? long.MinValue,
            _untilUs = query.TryGetValue("until", out StringValues until) ? ReadTime("until", until!) : long.MaxValue,
        };

        byte[]? Bytes(string name) => query.TryGetValue(name, out StringValues value) ? Encoding.UTF8.GetBytes(value!) : null;
    }

    /// <summary>A time in microseconds since 1970.</summary>
    /// <exception cref="BridgeProblem">It is none.</exception>
    public static long ReadTime(string name, string text) => InstantText.TryParse(text, out DateTimeOffset time)
        ? (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond
        : throw BridgeProblem.Invalid($"{name} must be a time such as 2026-01-31T12:00:00Z, not \"{text}\"");

    public bool Matches(StoredRecord record) =>
        record.TimestampUs >= _fromUs
        && record.TimestampUs < _untilUs
        && Is(_sender, record.Sender)
        && Is(_recipient, record.Recipient)
        && Is(_key, record.Key)
        && (_id is null || Is(_id, record.Id ?? Encoding.ASCII.GetBytes(record.DefaultId)))
        && _headers.All(wanted => record.Headers.Any(
            header => header.Name == wanted.Name && !header.IsNull && header.Bytes is { } value && value.Span.SequenceEqual(wanted.Value)))
        && (_text is null || _text.IsIn(record.Payload));

    private static bool Is(byte[]? wanted, byte[]? value) => wanted is null || (value is not null && value.AsSpan().SequenceEqual(wanted));

    private static (string Name, byte[] Value) ReadHeader(string header)
    {
        int colon = header.IndexOf(':', StringComparison.Ordinal);
        return colon > 0
            ? (header[..colon], Encoding.UTF8.GetBytes(header[(colon + 1)..]))
            : throw BridgeProblem.Invalid($"the header filter must have the form name:value, such as trace:7, not \"{header}\"");
    }
}
