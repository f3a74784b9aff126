using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Reading;

/// <summary>Decides which reads of one request to <see cref="WaitEndpoint"/> are ready. Not thread-safe.</summary>
internal sealed class WaitedReads(MessageBroker broker, WaitedRead[] reads, Caller caller)
{
    // Estimates. A cursor has a tree node for every few characters.
    private const int BytesPerRead = 256;
    private const int BytesPerChar = 8;

    /// <summary>A read that lags further is reported as ready, because its own fetch can skip blocks.</summary>
    private const int ScannedRepliesMax = 4_096;

    private readonly TopicCursor[] _cursors = Array.ConvertAll(reads, read => ParseCursor(read.Cursor));
    private readonly ILookup<string, int> _byTopic = Enumerable.Range(0, reads.Length).ToLookup(index => reads[index].Topic);
    private readonly TopicCursor _scanned = TopicCursor.Start;
    private readonly Dictionary<string, FilteredReads> _filtered = reads.Index()
        .Where(each => each.Item is { Filter: not null, CorrelationId: null })
        .GroupBy(each => each.Item.Topic, each => ToFiltered(each.Index, each.Item, caller))
        .ToDictionary(topic => topic.Key, topic => new FilteredReads(broker, topic.Key, [.. topic]));

    public IEnumerable<string> Topics => _byTopic.Select(topic => topic.Key);

    /// <summary>The memory that the reads hold while they wait.</summary>
    public long Bytes => reads.Sum(
        read => (read.Filter is null ? BytesPerRead : 2 * BytesPerRead) + (BytesPerChar
            * (read.Topic.Length + (read.Cursor?.Length ?? 0L) + (read.CorrelationId?.Length ?? 0) + (read.Filter?.Length ?? 0))));

    /// <inheritdoc cref="WaitResponse.Cursors"/>
    public Dictionary<string, string> Cursors => _filtered.Where(topic => topic.Value.Scanned.LastPartition >= 0)
        .ToDictionary(topic => topic.Key, topic => topic.Value.Scanned.ToString());

    /// <inheritdoc cref="WaitResponse.RepliesCursor"/>
    public string? RepliesCursor => _scanned.LastPartition < 0 ? null : _scanned.ToString();

    /// <summary>Returns the indexes of the reads of these topics that have new messages, or whose topic was deleted.</summary>
    public int[] FindReady(IEnumerable<string> topics)
    {
        HashSet<int> ready = [];
        long budget = FilteredReads.BudgetBytes;
        List<int> replies = [];
        foreach (string topic in topics)
        {
            TopicCursor end = broker.FindEnd(topic, partition: null);
            _filtered.GetValueOrDefault(topic)?.AddReady(end, ready, ref budget);
            foreach (int index in _byTopic[topic])
            {
                (WaitedRead read, TopicCursor cursor) = (reads[index], _cursors[index]);
                if (cursor.TopicNumber is { } number && number != end.TopicNumber)
                {
                    ready.Add(index);
                }
                else if (read.CorrelationId is not null)
                {
                    replies.Add(index);
                }
                else if (read.Filter is null
                    && (read.Partition is { } partition ? cursor[partition] < end[partition] : !cursor.HasReached(end)))
                {
                    ready.Add(index);
                }
            }
        }

        return [.. ready.Concat(replies.GroupBy(index => reads[index].Partition!.Value).SelectMany(FindReplies)).Order()];
    }

    private static FilteredRead ToFiltered(int index, WaitedRead read, Caller caller) =>
        new(index, read.Partition, ParseCursor(read.Cursor), FilterQuery.Parse(read.Filter!, caller, read.Topic));

    private static TopicCursor ParseCursor(string? text) =>
        text is null ? TopicCursor.Start
        : TopicCursor.TryParse(text, out TopicCursor? cursor) ? cursor
        : OrderedCursor.TryParse(text, out OrderedCursor? ordered) ? ordered.Reached
        : throw new ProblemException(Problem.InvalidArgument("each cursor must be a value from an earlier response, such as 7~0-12"));

    /// <summary>One scan serves all reads of a partition, so its cost does not grow with the number of requests that wait.</summary>
    private IEnumerable<int> FindReplies(IGrouping<int, int> waiting)
    {
        int partition = waiting.Key;
        long from = Math.Max(_scanned[partition], waiting.Min(index => _cursors[index][partition]));
        if (broker.FindBounds(ReplyAddress.RepliesTopic, partition) is not { } bounds || from >= bounds.HighWatermark)
        {
            return [];
        }

        if (bounds.HighWatermark - from > ScannedRepliesMax)
        {
            return waiting;
        }

        ILookup<string?, int> byId = waiting.ToLookup(index => reads[index].CorrelationId);
        HashSet<int> found = [];
        bool Collect(in MessageView message)
        {
            found.UnionWith(
                message.Headers.ToArray().Where(each => each.Name == ReplyHeaders.CorrelationId).SelectMany(each => byId[each.FindText()]));
            return false;
        }

        var scan = new TopicRead
        {
            Topic = ReplyAddress.RepliesTopic,
            Partition = partition,
            Filter = new ReadFilter { IsVisible = Collect },
            MessagesMax = 1,
            BytesMax = 1,
        };
        TopicReadResult result = broker.Read(scan, TopicCursor.At(partition, from));
        _scanned.MoveTo(result.Next);
        return result.IsComplete ? found : waiting;
    }
}
