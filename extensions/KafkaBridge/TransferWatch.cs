using System.Text.Json;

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

    private readonly Dictionary<string, Counters> _brokers = [];
    private long _queued;
    private long _lastProgress = long.MinValue / 2;

    public bool IsTransferring => Environment.TickCount64 - Volatile.Read(ref _lastProgress) < 3 * IntervalMs;

    /// <summary>Compares a statistics document with the previous one; see STATISTICS.md of librdkafka.</summary>
    public void Read(string statistics)
    {
        using var document = JsonDocument.Parse(statistics);
        long queued = document.RootElement.GetProperty("msg_cnt").GetInt64();
        bool hasMoved = queued < _queued;
        _queued = queued;
        foreach (JsonProperty broker in document.RootElement.GetProperty("brokers").EnumerateObject())
        {
            long Field(string name) => broker.Value.GetProperty(name).GetInt64();
            var now = new Counters(Field("rx"), Field("txbytes"), Field("txretries"));
            if (_brokers.TryGetValue(broker.Name, out Counters before))
            {
                bool isReceiving = Field("rxidle") is >= 0 and < IntervalMs * 1_000 && now.Responses == before.Responses && Field("waitresp_cnt") > 0;
                bool isSending = queued > 0 && now.SentBytes - before.SentBytes >= SentBytesMin && now.Retries == before.Retries;
                hasMoved |= isReceiving || isSending;
            }

            _brokers[broker.Name] = now;
        }

        if (hasMoved)
        {
            NoteProgress();
            all?.NoteProgress();
        }
    }

    private void NoteProgress() => Volatile.Write(ref _lastProgress, Environment.TickCount64);

    private readonly record struct Counters(long Responses, long SentBytes, long Retries);
}
