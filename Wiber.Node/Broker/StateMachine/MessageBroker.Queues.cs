using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;

namespace Wiber.Node.Broker.StateMachine;

internal sealed partial class MessageBroker
{
    private const int ScanBytesMax = QueueLimits.KibibytesPerLease * 1024;

    /// <summary>Sizes the reads of a lease. Larger messages only take more reads.</summary>
    private const int BytesPerJobGuess = 4 * 1024;

    /// <inheritdoc cref="JobQueries.FindOverdue"/>
    public OverdueJobs? FindOverdue(string queue, int max) => Jobs.FindOverdue(queue, max, FindOffsetAfter);

    /// <summary>Reads the keys and sizes of a topic's next messages for a queue. Returns null if there are none.</summary>
    public JobScan? ScanJobs(string group, TopicBacklog backlog, int jobsMax)
    {
        TopicCursor from = TopicCursor.Start;
        for (int partition = 0; partition < backlog.ScanOffsets.Count; partition++)
        {
            from[partition] = backlog.ScanOffsets[partition];
        }

        TopicReadResult read = Find(new TopicRead { Topic = backlog.Name, MessagesMax = jobsMax, BytesMax = ScanBytesMax }, from);
        if (read.Next.TopicNumber != backlog.Topic)
        {
            return null;
        }

        ScannedRange[] ranges =
        [
            .. Enumerable.Range(0, read.Next.LastPartition + 1)
                .Select(partition => new ScannedRange(partition, from[partition], read.Next[partition]))
                .Where(range => range.From < range.To),
        ];
        var runs = new List<ScannedJobs>();
        var sentBack = new List<SentBackJob>();
        int sentBackCount = 0;
        foreach (StoredMessage stored in read.Messages)
        {
            MessageView message = stored.Open();
            var id = new JobId(new TopicPartition(backlog.Topic, stored.Partition), stored.Offset);
            var start = JobStart.Read(message, backlog.Name, id);
            if ((start.SentBackTo ?? group) != group)
            {
                continue;
            }

            var job = JobArrival.Of(message, id, stored.Bytes, start);
            AddToRuns(runs, new ScannedJobs(stored.Partition, stored.Offset, 1, job.Key, job.Kibibytes) { DueUs = start.DueUs });
            sentBackCount += start.SentBackTo is null ? 0 : 1;
            if (start.Original is { } original)
            {
                sentBack.Add(new SentBackJob(id with { Offset = original }, id.Offset));
            }
        }

        return ranges.Length == 0
            ? null
            : new JobScan(backlog.Topic, ranges, runs, sentBackCount) { Gaps = FindGaps(ranges, read.Messages), SentBack = sentBack };
    }

    /// <summary>Reads the messages of a lease. An item is null if its message was removed.</summary>
    public StoredMessage?[] ReadJobs(string topic, IReadOnlyList<LeaseItem> jobs)
    {
        var messages = new StoredMessage?[jobs.Count];
        int[] order = [.. Enumerable.Range(0, jobs.Count).OrderBy(i => jobs[i].Id.Partition.Partition)];
        JobId IdAt(int position) => jobs[order[position]].Id;

        for (int position = 0; position < order.Length;)
        {
            JobId first = IdAt(position);
            int count = 1;
            while (position + count < order.Length && IdAt(position + count) == first with { Offset = first.Offset + count })
            {
                count++;
            }

            int partition = first.Partition.Partition;
            int bytesMax = count * BytesPerJobGuess;
            TopicReadResult read = Read(
                new TopicRead { Topic = topic, Partition = partition, MessagesMax = count, BytesMax = bytesMax },
                TopicCursor.At(partition, first.Offset));
            if (read.Next.TopicNumber != first.Partition.Topic)
            {
                break;
            }

            foreach (StoredMessage message in read.Messages.TakeWhile(message => message.Offset < first.Offset + count))
            {
                messages[order[position + (int)(message.Offset - first.Offset)]] = message;
            }

            // If the read ended at one of its limits, continue after the offsets that it covered.
            position += read.IsComplete ? count : (int)Math.Clamp(read.Next[partition] - first.Offset, 0, count);
        }

        return messages;
    }

    /// <summary>Whether a message is a duplicate of a cancelled job. A value that compaction removed was only superseded.</summary>
    public bool RepeatsCancelledJob(ApplyOutcome outcome, MessageOutcome message) =>
        message.Duplicate && IsCancelledJob(outcome.Topic, message.Partition, message.Offset);

    /// <summary>The position of the message whose ID would make a delayed message a duplicate on delivery, or null.</summary>
    public (int Partition, long Offset)? FindTakenId(string topic, string id) =>
        FindRememberedId(topic, Encoding.UTF8.GetBytes(id)) is { } place ? (place.Partition, place.Offset) : null;

    public MessagePlace? FindRememberedId(string topic, ReadOnlySpan<byte> id) =>
        _state.Topics.Find(topic) is { } found
        && FindId(found.Number, id) is { } place
        && found.FindPartition(place.Partition)?.RemembersId(place.Offset) == true
            ? place
            : null;

    /// <summary>Whether a topic remembers an id of a batch. It waits for the applying thread once, and not for each id.</summary>
    public bool RemembersAnyId(string topic, MessageBatchReader batch)
    {
        lock (_applyGate)
        {
            while (batch.MoveNext())
            {
                if (!batch.Current.Id.IsEmpty && FindRememberedId(topic, batch.Current.Id) is not null)
                {
                    return true;
                }
            }
        }

        return false;
    }

    public bool IsCancelledJob(string topic, int partition, long offset) =>
        _state.Topics.Find(topic) is { } known && known.FindPartition(partition) is { } found
        && !(known.Config.Compaction is not null && found.IsHole(offset))
        && Groups.Jobs.IsCancelled(new JobId(new(found.Topic, partition), offset));

    private static void AddToRuns(List<ScannedJobs> runs, ScannedJobs job)
    {
        if (runs is [.., var last] && job == last with { Offset = last.Offset + last.Count, Count = 1 })
        {
            runs[^1] = last with { Count = last.Count + 1 };
        }
        else
        {
            runs.Add(job);
        }
    }

    private static List<ScannedRange> FindGaps(ScannedRange[] ranges, IReadOnlyList<StoredMessage> messages)
    {
        if (ranges.Sum(range => range.To - range.From) == messages.Count)
        {
            return [];
        }

        var gaps = new List<ScannedRange>();
        ILookup<int, long> offsets = messages.ToLookup(message => message.Partition, message => message.Offset);
        foreach (ScannedRange range in ranges)
        {
            long from = range.From;
            foreach (long to in offsets[range.Partition].Append(range.To))
            {
                if (from < to)
                {
                    gaps.Add(new ScannedRange(range.Partition, from, to));
                }

                from = to + 1;
            }
        }

        return gaps;
    }
}
