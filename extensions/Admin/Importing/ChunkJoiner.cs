using Wiber.Client.Messages;
using Wiber.Client.Publishing;

namespace Wiber.Admin.Importing;

/// <summary>
/// Decides which chunks of an import share a request. Large requests are faster, but must not change which messages are stored,
/// or where. Only the batcher's loop calls it.
/// </summary>
/// <param name="hasPartition">Whether the user specified the partition.</param>
internal sealed class ChunkJoiner(bool hasPartition)
{
    /// <summary>
    /// Each partition's share of a request is one log entry, which a node reads whole even for a single message.
    /// </summary>
    private const int EntryBytesMax = 1 << 20;

    public static readonly MessageBatcherOptions Limits =
        new(queuedMax: 16, requestMessagesMax: 8_000, requestBytesMax: 4 << 20) { AllowSynchronousContinuations = true };

    private readonly HashSet<string> _ids = new(StringComparer.Ordinal);
    private bool _hasOneTarget;
    private double _messagesMax;
    private double _bytesMax;
    private LineChunk? _first;
    private long _messages;
    private long _bytes;

    /// <summary>How long a request should take.</summary>
    public TimeSpan DurationMax { get; init; } = TransferSizer.Target;

    /// <summary>Sets the limits of the next request from the previous one.</summary>
    /// <param name="summary">
    /// Null if the node returned a result per message. The partition count is then unknown, so nothing is joined.
    /// </param>
    /// <param name="duration">The duration of the request.</param>
    public void NoteResponse(PublishSummary? summary, TimeSpan duration)
    {
        _hasOneTarget = hasPartition || summary?.PartitionCount == 1;
        if (summary is null)
        {
            _messagesMax = 0;
            return;
        }

        double growth = DurationMax / duration;

        // On a link too slow to reach the limit of a request, saving round trips matters more than the size of an entry.
        if (summary.RequestBytes * growth > Limits.RequestBytesMax)
        {
            double bytesMax = Math.Min(Limits.RequestBytesMax, (double)EntryBytesMax * summary.Count / summary.LargestBatchCount);
            growth = bytesMax / summary.RequestBytes;
        }

        // Both limits apply, because the size of a line omits the fields of the template.
        (_messagesMax, _bytesMax) = (summary.Count * growth, summary.RequestBytes * growth);
    }

    /// <summary>
    /// Adds a chunk to the request that starts with <paramref name="first"/>. After false, that request is complete.
    /// </summary>
    public bool TryJoin(LineChunk first, LineChunk next)
    {
        if (_first != first)
        {
            (_first, _messages, _bytes) = (first, 0, 0);
            _ids.Clear();
            return TryAdd(first) && TryAdd(next);
        }

        return TryAdd(next);
    }

    private bool TryAdd(LineChunk chunk)
    {
        _messages += chunk.Messages.Count;
        _bytes += chunk.Bytes;

        // The limit of delayed messages is checked once per request.
        if (_messages > _messagesMax || _bytes > _bytesMax || chunk.HasDelayed)
        {
            return false;
        }

        // Messages without a key move to the next partition with each request. A request is stored partition by partition, so of
        // two messages with the same id, the later one could be kept.
        return _hasOneTarget
            || (!chunk.HasKeyless && chunk.Messages.TrueForAll(message => message.Id is null || _ids.Add(message.Id)));
    }
}

/// <summary>The messages of consecutive lines.</summary>
/// <param name="capacity">The number of lines.</param>
internal sealed class LineChunk(int capacity)
{
    public List<OutgoingMessage> Messages { get; } = new(capacity);

    /// <summary>The line number of each message.</summary>
    public List<long> Lines { get; } = new(capacity);

    /// <summary>The size of the lines, which includes the keys and headers that they specify.</summary>
    public long Bytes { get; private set; }

    public bool HasKeyless { get; private set; }

    public bool HasDelayed { get; private set; }

    public void Add(InputLine line, OutgoingMessage message)
    {
        Lines.Add(line.Number);
        Bytes += line.Text.Length;
        HasKeyless |= message is { Key: null, KeyBytes: null };
        HasDelayed |= message.IsDelayed;
        Messages.Add(message);
    }
}
