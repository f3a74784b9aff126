using System.Collections;
using System.Globalization;
using System.Text.Json;

namespace Wiber.Protocol.Api;

/// <summary>
/// The response to a publish of encoded messages without duplicates. It has one entry for each partition that received messages.
/// The result of a message is derived from it on demand, because most callers need only the count.
/// </summary>
internal sealed class PublishSummary : IReadOnlyList<PublishAnswer>
{
    private readonly string _topic;
    private readonly string?[] _ids;
    private readonly List<Batch> _batches = [];

    /// <summary>The batch of each message and its position in it; null if there is only one batch.</summary>
    private (int Batch, int Position)[]? _places;

    private PublishSummary(string topic, IReadOnlyList<OutgoingMessage> messages)
    {
        _topic = topic;
        _ids = new string?[messages.Count];
        for (int i = 0; i < _ids.Length; i++)
        {
            _ids[i] = messages[i].Id;
        }
    }

    public int Count => _ids.Length;

    /// <summary>The size of the request's body.</summary>
    public int RequestBytes { get; private init; }

    /// <summary>The number of partitions of the topic.</summary>
    public int PartitionCount { get; private set; }

    /// <summary>The highest number of messages that went to one partition.</summary>
    public int LargestBatchCount => _batches.Max(batch => batch.Count);

    public PublishAnswer this[int index]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)Count, nameof(index));
            (int number, int position) = _places?[index] ?? (0, index);
            Batch batch = _batches[number];
            return new PublishAnswer
            {
                Topic = _topic,
                Partition = batch.Partition,
                Offset = batch.BaseOffset + position,
                Id = batch.LogIndex is { } entry
                    ? _ids[index] ?? string.Create(CultureInfo.InvariantCulture, $"{entry}.{position}")
                    : null,
                Timestamp = batch.Timestamp,
            };
        }
    }

    /// <summary>Parses the response to a request.</summary>
    /// <exception cref="JsonException">It is not a summary of that request.</exception>
    public static PublishSummary Read(
        ReadOnlySpan<byte> body, string topic, IReadOnlyList<OutgoingMessage> messages, int requestBytes)
    {
        var summary = new PublishSummary(topic, messages) { RequestBytes = requestBytes };
        try
        {
            summary.Read(body);
        }
        catch (Exception error) when (error is InvalidOperationException or FormatException)
        {
            throw new JsonException(error.Message, error);
        }

        return summary;
    }

    public IEnumerator<PublishAnswer> GetEnumerator()
    {
        for (int i = 0; i < Count; i++)
        {
            yield return this[i];
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private static JsonException Mismatch() => new("the batches do not match the messages of the request");

    private static bool TryEnter(ref Utf8JsonReader json, ReadOnlySpan<byte> name) => json.ValueTextEquals(name) && json.Read();

    private static Batch ReadBatch(ref Utf8JsonReader json)
    {
        var batch = new Batch(Partition: -1);
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            if (TryEnter(ref json, "partition"u8))
            {
                batch = batch with { Partition = json.GetInt32() };
            }
            else if (TryEnter(ref json, "count"u8))
            {
                batch = batch with { Count = json.GetInt32() };
            }
            else if (TryEnter(ref json, "baseOffset"u8))
            {
                batch = batch with { BaseOffset = json.TokenType == JsonTokenType.Null ? null : json.GetInt64() };
            }
            else if (TryEnter(ref json, "logIndex"u8))
            {
                batch = batch with { LogIndex = json.TokenType == JsonTokenType.Null ? null : json.GetUInt64() };
            }
            else if (TryEnter(ref json, "timestamp"u8))
            {
                batch = batch with { Timestamp = TimestampConverter.TryRead(ref json, out DateTimeOffset time) ? time : null };
            }
            else
            {
                json.Skip();
            }
        }

        return batch.Partition >= 0 ? batch : throw new JsonException("a batch has no partition");
    }

    private void Read(ReadOnlySpan<byte> body)
    {
        var json = new Utf8JsonReader(body);
        var order = new List<int>();
        json.Read();
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            if (TryEnter(ref json, "partitionCount"u8))
            {
                PartitionCount = json.GetInt32();
            }
            else if (TryEnter(ref json, "batches"u8))
            {
                while (json.Read() && json.TokenType == JsonTokenType.StartObject)
                {
                    _batches.Add(ReadBatch(ref json));
                }
            }
            else if (TryEnter(ref json, "order"u8))
            {
                order.Capacity = Math.Max(order.Capacity, Count);
                while (json.Read() && json.TokenType == JsonTokenType.Number)
                {
                    order.Add(json.GetInt32());
                }
            }
            else
            {
                json.Skip();
            }
        }

        _places = _batches is [var only] && only.Count == Count ? null : FindPlaces(order);
    }

    private (int Batch, int Position)[] FindPlaces(List<int> order)
    {
        int[] counts = new int[_batches.Count];
        var places = new (int, int)[order.Count];
        for (int i = 0; i < places.Length; i++)
        {
            places[i] = (uint)order[i] < counts.Length ? (order[i], counts[order[i]]++) : throw Mismatch();
        }

        return places.Length == Count && counts.SequenceEqual(_batches.Select(batch => batch.Count)) ? places : throw Mismatch();
    }

    /// <summary>
    /// The messages for one partition. The nullable values are null if the request was acknowledged before its commit.
    /// </summary>
    private readonly record struct Batch(
        int Partition, int Count = 0, long? BaseOffset = null, ulong? LogIndex = null, DateTimeOffset? Timestamp = null);
}
