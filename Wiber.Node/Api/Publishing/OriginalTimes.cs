using Wiber.Node.Broker;
using Wiber.Node.Broker.Reading;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// The timestamps of the originals of a request's duplicates. Originals with nearby offsets share one read, because a read for
/// each would load their log entry again and again: the retry of a large request would take longer than its timeout.
/// </summary>
internal sealed class OriginalTimes
{
    /// <summary>The largest distance between two offsets of one read.</summary>
    private const int GapMax = 16;

    private readonly Dictionary<(string Topic, int Partition, long Offset), long> _timesUs = [];

    public OriginalTimes(MessageBroker broker, IReadOnlyList<ApplyOutcome> outcomes)
    {
        var partitions = outcomes
            .Where(outcome => outcome.StoredCount < outcome.Count)
            .SelectMany(outcome => Enumerable.Range(0, outcome.Count), (outcome, i) => (outcome.Topic, Message: outcome[i]))
            .Where(each => each.Message.Duplicate)
            .GroupBy(each => (each.Topic, each.Message.Partition), each => each.Message.Offset);
        foreach (var offsets in partitions)
        {
            Load(broker, offsets.Key.Topic, offsets.Key.Partition, [.. offsets.Order()]);
        }
    }

    /// <summary>
    /// The time at which a message was stored. For a duplicate it is that of the original, or null if that is gone.
    /// </summary>
    public long? Of(ApplyOutcome outcome, MessageOutcome message) => !message.Duplicate ? outcome.Entry.Header.TimestampUs
        : _timesUs.TryGetValue((outcome.Topic, message.Partition, message.Offset), out long timeUs) ? timeUs
        : null;

    private void Load(MessageBroker broker, string topic, int partition, long[] offsets)
    {
        for (int next = 0, last = 0; next < offsets.Length;)
        {
            last = Math.Max(last, next);
            while (last + 1 < offsets.Length && offsets[last + 1] - offsets[last] <= GapMax)
            {
                last++;
            }

            long through = offsets[next];
            int count = (int)Math.Min(offsets[last] - through + 1, BrokerLimits.ReadMessagesMax);
            foreach (StoredMessage original in broker.FindOriginals(topic, partition, through, count))
            {
                _timesUs[(topic, partition, original.Offset)] = original.TimestampUs;
                through = original.Offset;
            }

            while (next < offsets.Length && offsets[next] <= through)
            {
                next++;
            }
        }
    }
}
