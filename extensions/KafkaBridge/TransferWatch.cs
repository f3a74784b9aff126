using System.Text.Json;
using System.Text.Json.Serialization;

namespace Wiber.Kafka;

/// <summary>
/// Detects from the statistics of one librdkafka client that a long transfer advances. The client itself reports only complete
/// responses, and one fetch can take many seconds on a slow link.
/// </summary>
/// <param name="all">Also records this client's progress; it watches no client of its own.</param>
internal sealed class TransferWatch(TransferWatch? all = null)
{
    public const int IntervalMs = 500;

    /// <summary>Metadata requests and heartbeats stay below this in an interval.</summary>
    private const int SentBytesMin = 4_096;

    private readonly Dictionary<string, BrokerStatistics> _brokers = [];
    private long _queued;
    private long _lastProgress = long.MinValue / 2;

    public bool IsTransferring => Environment.TickCount64 - Volatile.Read(ref _lastProgress) < 3 * IntervalMs;

    /// <summary>Compares a statistics document with the previous one; see STATISTICS.md of librdkafka.</summary>
    public void Read(string statistics)
    {
        ClientStatistics client = JsonSerializer.Deserialize(statistics, StatisticsJsonContext.Default.ClientStatistics)!;
        long queued = client.QueuedMessages;
        bool hasMoved = queued < _queued;
        _queued = queued;
        foreach ((string name, BrokerStatistics now) in client.Brokers)
        {
            if (_brokers.TryGetValue(name, out BrokerStatistics? before))
            {
                bool isReceiving = now.ReceiveIdleUs is >= 0 and < IntervalMs * 1_000 && now.Responses == before.Responses && now.InFlight > 0;
                bool isSending = queued > 0 && now.SentBytes - before.SentBytes >= SentBytesMin && now.Retries == before.Retries;
                hasMoved |= isReceiving || isSending;
            }

            _brokers[name] = now;
        }

        if (hasMoved)
        {
            NoteProgress();
            all?.NoteProgress();
        }
    }

    private void NoteProgress() => Volatile.Write(ref _lastProgress, Environment.TickCount64);
}

internal sealed record ClientStatistics(
    [property: JsonPropertyName("msg_cnt")] long QueuedMessages,
    [property: JsonPropertyName("brokers")] Dictionary<string, BrokerStatistics> Brokers);

internal sealed record BrokerStatistics(
    [property: JsonPropertyName("rx")] long Responses,
    [property: JsonPropertyName("rxidle")] long ReceiveIdleUs,
    [property: JsonPropertyName("txbytes")] long SentBytes,
    [property: JsonPropertyName("txretries")] long Retries,
    [property: JsonPropertyName("waitresp_cnt")] long InFlight);

[JsonSerializable(typeof(ClientStatistics))]
internal sealed partial class StatisticsJsonContext : JsonSerializerContext;
