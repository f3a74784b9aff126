using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Reading;

/// <summary>Matches the new messages of a topic against all its filtered <see cref="WaitedReads"/> in one scan.</summary>
internal sealed class FilteredReads(MessageBroker broker, string topic, FilteredRead[] reads)
{
    /// <summary>
    /// The bytes that one check may read and compare. Beyond that, reads are reported as ready, because a fetch can skip blocks.
    /// </summary>
    public const long BudgetBytes = 16 << 20;

    private const int PageMessages = 1_000;

    private readonly ILookup<uint?, FilteredRead> _byValue = reads.ToLookup(read => read.Filter.HashSelectiveValue());

    /// <summary>The position before which every match has been reported.</summary>
    public TopicCursor Scanned { get; private set; } = TopicCursor.Start;

    public void AddReady(TopicCursor end, HashSet<int> ready, ref long budget)
    {
        TopicCursor before = Scanned.TopicNumber == end.TopicNumber ? Scanned : TopicCursor.Start;
        Scanned = end;
        for (int partition = end.LastPartition; partition >= 0; partition--)
        {
            long stop = end[partition];
            FilteredRead[] lagging =
                before[partition] < stop ? Array.FindAll(reads, read => read.Wants(partition, stop - 1)) : [];
            if (lagging.Length > 0)
            {
                long start = Math.Max(before[partition], lagging.Min(read => read.Cursor[partition]));
                ready.UnionWith(TryScan(partition, start, stop, ready, ref budget) ? [] : lagging.Select(read => read.Index));
            }
        }
    }

    /// <summary>Null selects the filters that require no field value.</summary>
    private static List<uint?> HashValues(in MessageView message)
    {
        List<uint?> values =
        [
            null,
            FieldHash.Of(MessageFields.Recipient, message.Recipient),
            FieldHash.Of(MessageFields.Key, message.Key),
            FieldHash.Of(MessageFields.Sender, message.Sender),
        ];
        for (MessageHeaderReader headers = message.Headers; headers.MoveNext();)
        {
            values.Add(FieldHash.OfHeader(headers.Name, headers.Value));
        }

        return values;
    }

    private bool TryScan(int partition, long next, long stop, HashSet<int> ready, ref long budget)
    {
        // Unlike Read, this method does not count the messages as delivered.
        while (next < stop && budget > 0 && broker.FindOriginals(topic, partition, next, PageMessages) is [_, ..] page)
        {
            foreach (StoredMessage stored in page)
            {
                if (!TryMatch(stored, partition, ready, ref budget))
                {
                    return false;
                }
            }

            next = page[^1].Offset + 1;
        }

        return next >= stop;
    }

    private bool TryMatch(StoredMessage stored, int partition, HashSet<int> ready, ref long budget)
    {
        MessageView message = stored.Open();
        budget -= stored.Bytes;
        foreach (FilteredRead read in HashValues(message).SelectMany(value => _byValue[value]))
        {
            if ((budget -= stored.Bytes - (read.Filter.Text is null ? message.Payload.Length : 0)) < 0)
            {
                return false;
            }

            if (read.Wants(partition, stored.Offset)
                && read.Filter.MatchesTime(stored.ClusterTimeUs)
                && read.Filter.Matches(message, stored.Entry.Index, stored.Position))
            {
                ready.Add(read.Index);
            }
        }

        return true;
    }
}

/// <summary>A read with a filter, and its index in the request.</summary>
internal sealed record FilteredRead(int Index, int? Partition, TopicCursor Cursor, ReadFilter Filter)
{
    public bool Wants(int partition, long offset) => (Partition ?? partition) == partition && offset >= Cursor[partition];
}
