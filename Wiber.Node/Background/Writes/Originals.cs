using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Writes;

/// <summary>
/// Compares the duplicates of a request with their originals. Originals with nearby offsets share one read, because a read for
/// each would load their log entry again and again: the retry of a large request would take longer than its timeout.
/// </summary>
internal sealed class Originals(MessageBroker broker)
{
    /// <summary>The largest distance between two offsets of one read.</summary>
    private const int GapMax = 16;

    /// <summary>Tracing gives these headers other values in each attempt of a parent.</summary>
    private static readonly string[] TraceHeaders = ["traceparent", "tracestate", "baggage", "Request-Id", "Correlation-Context"];

    private readonly Dictionary<(string Topic, int Partition, long Offset), (long TimeUs, string Id)> _stored = [];
    private readonly Dictionary<(string Topic, int Partition, long Offset), DateTimeOffset> _dueTimes = [];
    private readonly HashSet<(int Part, int Position)> _superseded = [];
    private readonly HashSet<(int Part, int Position)> _different = [];

    /// <summary>Reads the originals of the messages that were not stored.</summary>
    public static Originals Of(MessageBroker broker, IReadOnlyList<ApplyOutcome> outcomes)
    {
        var originals = new Originals(broker);
        originals.Load(outcomes.Index()
            .Where(part => part.Item.IsStored && part.Item.StoredCount < part.Item.Count)
            .SelectMany(part => ListDuplicates(part.Item, part.Index)));
        return originals;
    }

    /// <summary>
    /// The time at which a message was stored. For a duplicate it is that of the original, or null if that is gone.
    /// </summary>
    public long? FindTime(ApplyOutcome outcome, MessageOutcome message) => !message.Duplicate ? outcome.TimestampUs
        : _stored.TryGetValue((outcome.Topic, message.Partition, message.Offset), out var original) ? original.TimeUs
        : null;

    /// <summary>The id of a duplicate's original, or null if that is gone.</summary>
    public string? FindId(ApplyOutcome outcome, MessageOutcome message) =>
        _stored.GetValueOrDefault((outcome.Topic, message.Partition, message.Offset)).Id;

    /// <summary>The due time of a duplicate's original, or null if that is gone or is not a delayed job.</summary>
    public DateTimeOffset? FindDueTime(ApplyOutcome outcome, MessageOutcome message) =>
        _dueTimes.TryGetValue((outcome.Topic, message.Partition, message.Offset), out DateTimeOffset due) ? due : null;

    /// <summary>Whether the original of a message has another payload, or is another child.</summary>
    public bool PayloadDiffers(int part, int position) => _different.Contains((part, position));

    public void NoteDifferent(MessagePart message) => _different.Add((message.Part, message.Position));

    /// <summary>Whether the key of a duplicate in a compacted topic has a later message than its original.</summary>
    public bool IsSuperseded(int part, int position) => _superseded.Contains((part, position));

    /// <summary>Reads the originals that the state machine did not find, because they or their duplicates are delayed.</summary>
    public void LoadDelayed(string topic, MessageBatchReader batch, int part, string?[] ids, (int Partition, long Offset)?[] positions) =>
        Load(ListDuplicates(topic, batch, part, i => positions[i]).Select(each => each with { Id = ids[each.InRequest.Position] }));

    private static DateTimeOffset? ReadDueTime(in MessageView message) =>
        JobStart.ReadDueUs(message) is > 0 and var us ? new CalendarTime(us).Date : null;

    /// <summary>Returns a text that is equal for messages whose senders have set the same headers, in any order.</summary>
    private static string DescribeHeaders(in MessageView message) => string.Concat(message.Headers.ToArray()
        .Where(each => !each.Name.StartsWith("wiber-", StringComparison.Ordinal) && !TraceHeaders.Contains(each.Name))
        .OrderBy(each => each.Name, StringComparer.Ordinal)
        .Select(each => $"{each.Name}\0{each.FindText() ?? Convert.ToBase64String(each.Bytes.GetValueOrDefault().Span)}\0"));

    private static List<Duplicate> ListDuplicates(ApplyOutcome outcome, int part) =>
        ListDuplicates(outcome.Topic, outcome.OpenBatch(), part, i => outcome[i] is { Duplicate: true } at ? (at.Partition, at.Offset) : null);

    private static List<Duplicate> ListDuplicates(string topic, MessageBatchReader batch, int part, Func<int, (int, long)?> findOriginal)
    {
        var duplicates = new List<Duplicate>();
        bool areChildren = RunLink.IsIn(batch);
        while (batch.MoveNext())
        {
            if (findOriginal(batch.Position) is var (partition, offset))
            {
                byte[]? payload = batch.Current.IsPayloadNull ? null : batch.Current.Payload.ToArray();
                duplicates.Add(new Duplicate(topic, partition, offset, (part, batch.Position), payload)
                {
                    Id = batch.Current.Id.IsEmpty ? null : Encoding.UTF8.GetString(batch.Current.Id),
                    Type = areChildren ? JobTypeNames.Read(batch.Current) : null,
                    Key = batch.Current.Key.ToArray(),
                    ComparesKey = areChildren && batch.Current.Id.IsEmpty,
                    Headers = areChildren ? DescribeHeaders(batch.Current) : null,
                });
            }
        }

        return duplicates;
    }

    private void Load(IEnumerable<Duplicate> duplicates)
    {
        foreach (var partition in duplicates.GroupBy(each => (each.Topic, each.Partition)))
        {
            Load(partition.Key.Topic, partition.Key.Partition, partition.ToLookup(each => each.Offset));
            foreach (Duplicate duplicate in partition.Where(DiffersFromRemoved))
            {
                _different.Add(duplicate.InRequest);
            }

            if (broker.FindConfig(partition.Key.Topic)?.Compaction is not null)
            {
                _superseded.UnionWith(partition
                    .Where(each => broker.FindLatestOffset(each.Topic, each.Partition, each.Key) > each.Offset)
                    .Select(each => each.InRequest));
            }
        }
    }

    /// <summary>Of a deleted or compacted original, only the checksum is left. It does not record which kind it is.</summary>
    private bool DiffersFromRemoved(Duplicate duplicate) =>
        duplicate.Id is { } id
        && !_stored.ContainsKey((duplicate.Topic, duplicate.Partition, duplicate.Offset))
        && broker.FindRememberedId(duplicate.Topic, Encoding.UTF8.GetBytes(id)) is { Checksum: not 0 } original
        && (original.Partition, original.Offset) == (duplicate.Partition, duplicate.Offset)
        && original.Checksum != PayloadChecksum.OfBytes(duplicate.Payload, duplicate.Payload is null)
        && original.Checksum != PayloadChecksum.OfContent(duplicate.Payload, duplicate.Payload is null);

    private void Load(string topic, int partition, ILookup<long, Duplicate> byOffset)
    {
        long[] offsets = [.. byOffset.Select(each => each.Key).Order()];
        for (int next = 0, last = 0; next < offsets.Length;)
        {
            last = Math.Max(last, next);
            while (last + 1 < offsets.Length && offsets[last + 1] - offsets[last] <= GapMax)
            {
                last++;
            }

            long through = offsets[next];
            int count = (int)Math.Min(offsets[last] - through + 1, BrokerLimits.ReadMessagesMax);
            foreach (StoredMessage original in broker.FindOriginals(topic, partition, through, count, skipsTransactions: true))
            {
                _stored[(topic, partition, original.Offset)] =
                    (original.TimestampUs, MessageId.ToString(original.Open(), original.Entry.Index, original.Position));
                if (ReadDueTime(original.Open()) is { } due)
                {
                    _dueTimes[(topic, partition, original.Offset)] = due;
                }

                Compare(original.Open(), byOffset[original.Offset]);
                through = original.Offset;
            }

            while (next < offsets.Length && offsets[next] <= through)
            {
                next++;
            }
        }
    }

    /// <summary>Parses the original at most once, because every message of a request can have its id.</summary>
    private void Compare(in MessageView original, IEnumerable<Duplicate> duplicates)
    {
        string? normalized = null;
        string? originalHeaders = null;
        foreach (Duplicate duplicate in duplicates)
        {
            if ((duplicate.ComparesKey && !original.Key.SequenceEqual(duplicate.Key))
                || (duplicate.Headers is { } headers && headers != (originalHeaders ??= DescribeHeaders(original)))
                || (duplicate.Type is { } type && JobTypeNames.Read(original)?.IsSameAs(type) == false))
            {
                _different.Add(duplicate.InRequest);
                continue;
            }

            if (original.IsPayloadNull == (duplicate.Payload is null) && original.Payload.SequenceEqual(duplicate.Payload))
            {
                continue;
            }

            normalized ??= JsonEquivalence.Normalize(original.Payload.ToArray()) ?? "";
            if (normalized != JsonEquivalence.Normalize(duplicate.Payload))
            {
                _different.Add(duplicate.InRequest);
            }
        }
    }

    /// <summary>A message of the request, with the position of its original.</summary>
    private sealed record Duplicate(string Topic, int Partition, long Offset, (int Part, int Position) InRequest, byte[]? Payload)
    {
        public string? Id { get; init; }

        /// <summary>The type of a child, or null.</summary>
        public JobTypeNames? Type { get; init; }

        public required byte[] Key { get; init; }

        /// <summary>Whether it is a child that only its position identifies.</summary>
        public bool ComparesKey { get; init; }

        /// <summary>The user's headers of a child, or null.</summary>
        public string? Headers { get; init; }
    }
}
