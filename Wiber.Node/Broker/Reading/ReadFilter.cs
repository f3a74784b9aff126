using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Protocol.Text;

namespace Wiber.Node.Broker.Reading;

/// <summary>
/// What messages a reader wants: all conditions that are given must hold. Texts are UTF-8 and compared byte by byte. It looks at
/// messages where they lie and copies nothing.
/// </summary>
internal sealed class ReadFilter
{
    /// <summary>Every message.</summary>
    public static readonly ReadFilter None = new();

    private byte[]? _mark;

    /// <summary>Returns whether a message matches.</summary>
    public delegate bool Condition(in MessageView message);

    /// <summary>Selects the messages that the reader is authorized to see.</summary>
    public Condition? IsVisible { get; init; }

    /// <summary>Selects the latest message of each key unless it is a tombstone. <see cref="CurrentValues"/> decides this.</summary>
    public bool Current { get; init; }

    public byte[]? Sender { get; init; }

    public byte[]? Recipient { get; init; }

    public byte[]? Key { get; init; }

    /// <summary>The id as it is shown: the sender's, or the one made from the place in the log.</summary>
    public byte[]? Id { get; init; }

    public IReadOnlyList<HeaderCondition> Headers { get; init; } = [];

    /// <summary>Occurs in the payload.</summary>
    public TextPattern? Text { get; init; }

    /// <summary>Not before this time of the leader, microseconds since 1970.</summary>
    public long FromUs { get; init; } = long.MinValue;

    /// <summary>Before this time of the leader, microseconds since 1970.</summary>
    public long UntilUs { get; init; } = long.MaxValue;

    /// <summary>
    /// Bytes that every matching message has in it as they are: the longest value asked for. Empty if there is none. An id may be
    /// one that is not stored but made, and letters of <see cref="Text"/> may be large or small.
    /// </summary>
    public ReadOnlySpan<byte> Mark => _mark ??= FindMark();

    /// <summary>No condition is given.</summary>
    public bool IsNone => Key is null && !HasOtherThanKey;

    /// <summary>The key is the only condition.</summary>
    public bool IsKeyOnly => Key is not null && !HasOtherThanKey;

    private bool HasOtherThanKey =>
        Sender is not null || Recipient is not null || Id is not null || Headers.Count > 0 || Text is not null || HasTime
        || IsVisible is not null || Current;

    private bool HasTime => FromUs != long.MinValue || UntilUs != long.MaxValue;

    /// <summary>Whether messages of this time may match.</summary>
    public bool MatchesTime(long timestampUs) => timestampUs >= FromUs && timestampUs < UntilUs;

    /// <summary>Whether a message matches. Its time is for <see cref="MatchesTime"/>.</summary>
    /// <param name="message">The message.</param>
    /// <param name="index">The entry that it lies in.</param>
    /// <param name="position">Its place in the entry.</param>
    public bool Matches(in MessageView message, LogIndex index, int position) =>
        Is(Sender, message, MessageFields.Sender, message.Sender)
        && Is(Recipient, message, MessageFields.Recipient, message.Recipient)
        && Is(Key, message, MessageFields.Key, message.Key)
        && (Id is null || Id.AsSpan().SequenceEqual(MessageId.Of(message, index, position, stackalloc byte[MessageId.BytesMax])))
        && HasHeaders(message)
        && (!Current || message.Has(MessageFields.Key))
        && (IsVisible is null || IsVisible(message))
        && (Text is null || Text.IsIn(message.Payload));

    /// <summary>The hash of the required value that the fewest messages are likely to have; null if no value is required.</summary>
    public uint? HashSelectiveValue() =>
        Recipient is not null ? FieldHash.Of(MessageFields.Recipient, Recipient)
        : Key is not null ? FieldHash.Of(MessageFields.Key, Key)
        : Headers is [var header, ..] ? FieldHash.OfHeader(header.Name, header.Value)
        : Sender is not null ? FieldHash.Of(MessageFields.Sender, Sender)
        : null;

    /// <summary>What a block of messages must hold for one of them to match.</summary>
    public BlockProbe ToProbe(TimeRewinds rewinds)
    {
        var hashes = new List<uint>();
        void Add(MessageFields field, byte[]? value)
        {
            if (value is not null)
            {
                hashes.Add(FieldHash.Of(field, value));
            }
        }

        Add(MessageFields.Sender, Sender);
        Add(MessageFields.Recipient, Recipient);
        Add(MessageFields.Key, Key);
        hashes.AddRange(Headers.Select(header => FieldHash.OfHeader(header.Name, header.Value)));
        return new BlockProbe([.. hashes], rewinds.ToLog(FromUs), rewinds.ToLog(UntilUs));
    }

    private static bool Is(byte[]? wanted, in MessageView message, MessageFields field, ReadOnlySpan<byte> value) =>
        wanted is null || (message.Has(field) && value.SequenceEqual(wanted));

    private byte[] FindMark()
    {
        IEnumerable<byte[]?> values = [Sender, Recipient, Key, .. Headers.Select(header => header.Value)];
        return values.MaxBy(value => value?.Length) ?? [];
    }

    private bool HasHeaders(in MessageView message)
    {
        foreach (HeaderCondition wanted in Headers)
        {
            if (!HasHeader(message, wanted))
            {
                return false;
            }
        }

        return true;
    }

    private static bool HasHeader(in MessageView message, HeaderCondition wanted)
    {
        MessageHeaderReader headers = message.Headers;
        while (headers.MoveNext())
        {
            if (!headers.IsNull && headers.Name.SequenceEqual(wanted.Name) && headers.Value.SequenceEqual(wanted.Value))
            {
                return true;
            }
        }

        return false;
    }
}

/// <summary>A header that a message must have. Of a name that it has several times, one value must be the one given.</summary>
/// <param name="Name">The name in UTF-8.</param>
/// <param name="Value">The value in UTF-8.</param>
internal readonly record struct HeaderCondition(byte[] Name, byte[] Value);

/// <summary>Picks the messages of an entry that are wanted.</summary>
internal sealed class EntryMatcher(TopicRead read, ReadBudget budget)
{
    private LogEntry? _held;

    /// <summary>
    /// Gives the matches of the entry that the scanner is at, one after the other, until it is told that it is enough.
    /// </summary>
    /// <param name="scanner">The scanner.</param>
    /// <param name="take">Takes a message; false if it does not, and wants no more.</param>
    /// <returns>Whether all matches were taken.</returns>
    public bool TakeAll(LogScanner scanner, Func<StoredMessage, bool> take)
    {
        ReadFilter filter = read.Filter;
        CurrentValues? snapshot = read.Snapshot;
        LogEntry entry = scanner.Entry;
        if (!filter.MatchesTime(read.Rewinds.ToCluster(entry.Header.TimestampUs)))
        {
            return true;
        }

        long next = scanner.Cursor.Next;
        PartitionEntry messages = scanner.Messages;
        long offset = messages.BaseOffset;
        ReadOnlySpan<byte> body = entry.Body.Span;
        var marks = new MarkFinder(body, filter.Mark);
        if (!marks.IsAnywhere)
        {
            return true;
        }

        // A copy that an earlier release stored in a compacted topic can be the only value of its key.
        bool mayHaveCopy = read.SkipsCopy is not null && !filter.Current && SentBackMark.MayBeIn(body);
        MessageBatchReader batch = scanner.OpenBatch();
        while (batch.Skip())
        {
            if (messages.Skipped?.Contains(batch.Position) is true)
            {
                continue;
            }

            bool isMatch = offset >= next
                && messages.IsReadable(offset)
                && marks.IsIn(batch.CurrentRange)
                && (snapshot is null || snapshot.Contains(scanner.Cursor.Partition, offset))
                && (filter.IsNone || filter.Matches(Parse(body[batch.CurrentRange]), entry.Index, batch.Position))
                && !(mayHaveCopy && IsSkippedCopy(Parse(body[batch.CurrentRange]), scanner.Cursor.Partition, offset));
            if (isMatch && !take(ToMessage(entry, offset, batch)))
            {
                return false;
            }

            offset++;
        }

        return true;
    }

    private static MessageView Parse(ReadOnlySpan<byte> encoded)
    {
        bool parsed = MessageView.TryParse(encoded, out MessageView message, out _);
        Invariant.Require(parsed);
        return message;
    }

    private bool IsSkippedCopy(in MessageView message, PartitionState partition, long offset) =>
        SentBackMark.FindAddressee(message, read.Topic) is { } group
        && SentBackMark.IsCopy(message)
        && read.SkipsCopy!(new SentBackCopy(group, partition.Topic, partition.Partition, offset));

    private StoredMessage ToMessage(LogEntry entry, long offset, in MessageBatchReader batch)
    {
        (int start, int bytes) = batch.CurrentRange.GetOffsetAndLength(entry.Body.Length);
        return new StoredMessage(Hold(entry), offset, batch.Position, start, bytes) { Rewinds = read.Rewinds };
    }

    /// <summary>
    /// Entries share the memory that they were read into. A few matches out of much would keep all of that, so their entries are
    /// copied.
    /// </summary>
    private LogEntry Hold(LogEntry entry)
    {
        if (read.Filter.IsNone)
        {
            return entry;
        }

        if (_held?.Index != entry.Index)
        {
            Invariant.Require(LogEntry.Read(entry.Record.ToArray(), out _held) > 0);
            budget.SpendHeldBytes(entry.Record.Length);
        }

        return _held!;
    }
}
