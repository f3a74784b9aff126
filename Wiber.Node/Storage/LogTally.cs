using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>
/// Adds up the bytes of each topic in the log, from the <see cref="PositionTable"/> of each segment. It reads no file, and visits
/// each entry once. Not thread-safe.
/// </summary>
internal sealed class LogTally
{
    private Dictionary<Segment, SegmentTally> _segments = [];

    /// <param name="spans">The segments of the log.</param>
    /// <param name="archived">The last entry whose live messages are in the archive.</param>
    public LogUsage Measure(IEnumerable<SegmentSpan> spans, LogIndex archived)
    {
        Dictionary<Segment, SegmentTally> current = [];
        Dictionary<uint, TopicLogBytes> topics = [];
        long bytes = 0;
        long uncheckedBytes = 0;
        foreach (SegmentSpan span in spans)
        {
            bytes += span.End;
            if (!span.Segment.IsChecked)
            {
                uncheckedBytes += span.Last > archived ? span.End : 0;
                continue;
            }

            // A truncation shortens a segment.
            SegmentTally tally = _segments.GetValueOrDefault(span.Segment) is { } known && known.Last <= span.Last
                ? known
                : new SegmentTally(span.First.Previous);
            tally.Extend(span);
            current.Add(span.Segment, tally);
            foreach ((uint topic, long topicBytes) in tally.Topics)
            {
                TopicLogBytes sum = topics.GetValueOrDefault(topic);
                topics[topic] = new TopicLogBytes(sum.All + topicBytes, sum.Unarchived + (span.Last > archived ? topicBytes : 0));
            }
        }

        _segments = current;
        return new LogUsage(bytes, uncheckedBytes, topics);
    }

    private sealed class SegmentTally(LogIndex previous)
    {
        public LogIndex Last { get; private set; } = previous;

        public Dictionary<uint, long> Topics { get; } = [];

        public void Extend(SegmentSpan span)
        {
            PositionTable positions = span.Segment.Positions;
            for (LogIndex index = Last.Next; index <= span.Last; index = index.Next)
            {
                long end = index == span.Last ? span.End : positions.PositionOf(index.Next);
                uint topic = EntryTag.TopicOf(positions.TagOf(index));
                Topics[topic] = Topics.GetValueOrDefault(topic) + end - positions.PositionOf(index);
            }

            Last = span.Last;
        }
    }
}

/// <summary>The size of the log.</summary>
/// <param name="Bytes">The size of all segments.</param>
/// <param name="UncheckedBytes">The unarchived segments that were not read since the start, and whose topics are unknown.</param>
/// <param name="Topics">The bytes of each topic, by <see cref="EntryTag.TopicOf"/>.</param>
internal sealed record LogUsage(long Bytes, long UncheckedBytes, IReadOnlyDictionary<uint, TopicLogBytes> Topics);

/// <summary>The bytes of a topic's entries in all segments, and in those that are not archived.</summary>
internal readonly record struct TopicLogBytes(long All, long Unarchived);
