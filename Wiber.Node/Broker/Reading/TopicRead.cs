using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Reading;

/// <summary>What to read of a topic.</summary>
internal sealed record TopicRead
{
    public required string Topic { get; init; }

    /// <summary>The only partition to read; all of them if it is not given.</summary>
    public int? Partition { get; init; }

    /// <summary>Which messages.</summary>
    public ReadFilter Filter { get; init; } = ReadFilter.None;

    /// <summary>Selects the sent-back copies to skip; null skips none. Unlike a filter, it keeps a read on the unfiltered path.</summary>
    public Func<SentBackCopy, bool>? SkipsCopy { get; init; }

    /// <summary>Set by the broker while it scans for <see cref="ReadFilter.Current"/>.</summary>
    public CurrentValues? Snapshot { get; init; }

    /// <summary>Set by the broker; see <see cref="StateMachine.MessageBroker.SkipsTransactions"/>.</summary>
    public bool SkipsTransactions { get; init; }

    /// <summary>Set by the broker.</summary>
    public TimeRewinds Rewinds { get; init; }

    /// <summary>Buffers for an unfiltered forward read. If it is set, the messages are valid only until it is disposed.</summary>
    public RentedMemory? Memory { get; init; }

    /// <summary>1 to <see cref="BrokerLimits.ReadMessagesMax"/>.</summary>
    public required int MessagesMax { get; init; }

    /// <summary>Bounds the encoded messages together; one message is given even if it is larger.</summary>
    public required int BytesMax { get; init; }
}

/// <summary>A dead letter that was sent back to a group, and its new position.</summary>
internal readonly record struct SentBackCopy(string Group, int Topic, int Partition, long Offset);

/// <summary>Messages of one or several partitions of a topic.</summary>
internal sealed record TopicReadResult
{
    /// <summary>Whether there is such a topic and partition; if not, the rest is empty.</summary>
    public required ReadStatus Status { get; init; }

    /// <summary>The messages in the order of the log.</summary>
    public IReadOnlyList<StoredMessage> Messages { get; init; } = [];

    /// <summary>Where to go on towards newer messages, and of which topic: one that is made again has another number.</summary>
    public TopicCursor Next { get; init; } = TopicCursor.Start;

    /// <summary>
    /// For a read of the last messages: the rest, if there may be more, lies before this place.
    /// </summary>
    public LogPlace? Before { get; init; }

    /// <summary>
    /// Everything was looked at: behind <see cref="Next"/> there was nothing when the read began, or, for a read of the last
    /// messages, nothing that matches before them. If not, one of the limits ended the read; there may be more.
    /// </summary>
    public bool IsComplete { get; init; } = true;

    /// <summary>What there was to read of the partition, if the read was of one only.</summary>
    public PartitionBounds Bounds { get; init; }

    /// <summary>The last entry that was looked at, if <see cref="IsComplete"/>: what to wait behind.</summary>
    public LogIndex Through { get; init; }

    internal static TopicReadResult NotFound(ReadStatus status) => new() { Status = status };
}

/// <summary>A piece of a partition.</summary>
/// <param name="Status">Whether there is such a partition; if not, the rest is empty.</param>
/// <param name="Messages">Messages in the order of their offsets; a gap between them was deleted.</param>
/// <param name="NextOffset">Where to go on reading.</param>
/// <param name="FirstOffset">The first message that the partition has.</param>
/// <param name="EndOffset">The offset of the message that comes next to the partition.</param>
internal sealed record ReadResult(
    ReadStatus Status, IReadOnlyList<StoredMessage> Messages, long NextOffset, long FirstOffset, long EndOffset);

/// <summary>Whether a read found its partition.</summary>
internal enum ReadStatus
{
    Found,
    UnknownTopic,
    UnknownPartition,
}

/// <summary>What one read may cost, however little of what it looks at matches.</summary>
internal sealed class ReadBudget
{
    private long _logBytes = BrokerLimits.ReadLogBytesMax;
    private int _blocks = BrokerLimits.ReadBlocksMax;
    private long _heldBytes = BrokerLimits.ReadHeldBytesMax;

    /// <summary>The read must end with what it has.</summary>
    public bool IsSpent => _logBytes <= 0 || _blocks <= 0 || _heldBytes <= 0;

    /// <summary>Bytes of the log were looked through.</summary>
    public void SpendLogBytes(long bytes) => _logBytes -= bytes;

    /// <summary>Filters of blocks were asked.</summary>
    public void SpendBlocks(int blocks) => _blocks -= blocks;

    /// <summary>Entries are held in memory until the answer is written.</summary>
    public void SpendHeldBytes(long bytes) => _heldBytes -= bytes;
}

/// <summary>What was read for clients. For any number of threads; one addition for a read of many messages.</summary>
internal sealed class ReadCounters
{
    private long _messages;
    private long _batches;

    /// <summary>Messages that were found one by one.</summary>
    public long Messages => Interlocked.Read(ref _messages);

    /// <summary>Batches that were given as they lie in the log.</summary>
    public long Batches => Interlocked.Read(ref _batches);

    public TopicReadResult Note(TopicReadResult result)
    {
        Interlocked.Add(ref _messages, result.Messages.Count);
        return result;
    }

    public BatchReadResult Note(BatchReadResult result)
    {
        Interlocked.Add(ref _batches, result.Batches.Count);
        return result;
    }
}
