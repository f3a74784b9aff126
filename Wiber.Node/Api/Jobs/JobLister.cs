using System.Globalization;
using System.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Builds one page of a queue's jobs. Candidates come from the queue's indexes, or from the log if the queue keeps no state for
/// them. The work is bounded, so a page can end with fewer jobs than requested.
/// </summary>
internal sealed class JobLister(MessageBroker broker, JobReader reader, Caller caller, JobQuery query)
{
    private const int CandidatesMax = 10_000;
    private const int ReadBytesMax = 1 << 20;

    private readonly string? _id = query.Id is { } id ? Encoding.UTF8.GetString(id) : null;
    private int _budget = CandidatesMax;

    private bool IsFiltered => query.Key is not null || query.Id is not null;

    private bool IsIndexed => query.Status is not (null or JobStatus.Waiting or JobStatus.Done);

    /// <summary>A cursor is the position of the next candidate: <c>TOPIC:PARTITION:OFFSET</c>, with the topic's number.</summary>
    /// <exception cref="ProblemException">The text is not a cursor.</exception>
    public static JobId ParseCursor(string? text) =>
        text is null ? default
        : text.Split(':') is [var topicText, var partitionText, var offsetText]
            && int.TryParse(topicText, NumberStyles.None, CultureInfo.InvariantCulture, out int topic)
            && int.TryParse(partitionText, NumberStyles.None, CultureInfo.InvariantCulture, out int partition)
            && long.TryParse(offsetText, NumberStyles.None, CultureInfo.InvariantCulture, out long offset)
            ? new JobId(new TopicPartition(topic, partition), offset)
        : throw NotCursor(text);

    public static string ToCursor(JobId id) =>
        string.Create(CultureInfo.InvariantCulture, $"{id.Partition.Topic}:{id.Partition.Partition}:{id.Offset}");

    public static ProblemException NotCursor(string text) =>
        new(GroupProblems.Invalid($"\"{text}\" is not a cursor; set \"after\" to the field \"next\" of the previous page"));

    public JobPage List(JobId first, int limit)
    {
        reader.RequireReadableTopic();
        if (query.SelectsFailures)
        {
            return ListFailed(first, limit);
        }

        var jobs = new List<QueueJob>();
        var listed = new HashSet<JobId>();
        foreach (int number in reader.Read(queue => queue.ListTopics()).Where(number => number >= first.Partition.Topic))
        {
            if (broker.FindTopicName(number) is not { } topic || !caller.May(ClientAction.ReadTopic, topic))
            {
                continue;
            }

            JobId start = number == first.Partition.Topic ? first : new JobId(new TopicPartition(number, 0), 0);
            foreach (JobId id in ListCandidates(topic, start, IsFiltered || query.HasPeriod ? CandidatesMax : limit + 1))
            {
                if (jobs.Count == limit || _budget-- <= 0 || reader.IsSpent)
                {
                    return new JobPage { Jobs = jobs, Next = ToCursor(id) };
                }

                // The copy of a job that was sent back is a candidate itself, except that only the original has the id.
                FoundJob job = reader.Find(topic, id);
                if ((job.Id == id || _id is not null) && Matches(topic, id, job) && listed.Add(job.Id))
                {
                    jobs.Add(reader.Describe(topic, job));
                }
            }
        }

        return new JobPage { Jobs = jobs };
    }

    private JobPage ListFailed(JobId first, int limit)
    {
        var jobs = new List<QueueJob>();
        foreach ((int count, (string topic, FoundJob job)) in new FailedJobScan(broker, caller, reader.Queue).List(
            first, query.Status).Index())
        {
            if (jobs.Count == limit || count == FailedJobScan.JobsPerRequest || reader.IsSpent)
            {
                return new JobPage { Jobs = jobs, Next = ToCursor(job.Id) };
            }

            if (query.MatchesFailure(reader, topic, job))
            {
                jobs.Add(reader.Describe(topic, job));
            }
        }

        return new JobPage { Jobs = jobs };
    }

    private bool Matches(string topic, JobId candidate, FoundJob job)
    {
        if (query.Status is { } status ? job.Status != status : !IsFiltered && !query.HasPeriod && job.Status >= JobStatus.Done)
        {
            return false;
        }

        JobMessage? message = reader.FindMessage(topic, job);
        return message is not { IsForOtherGroup: true }
            && query.IsInPeriod(job, message)
            && (query.Run is not { } run || query.HasPrefix(message) || reader.Runs.Contains(run, reader.Queue, job.Id))
            && (query.Key is null || message?.Key?.AsSpan().SequenceEqual(query.Key) == true)
            && (_id is null || message?.Id == _id || reader.FindMessage(topic, job with { Id = candidate })?.Id == _id);
    }

    private IEnumerable<JobId> ListCandidates(string topic, JobId first, int count)
    {
        int partitionCount = broker.FindConfig(topic)?.Partitions ?? 0;
        if (IsIndexed)
        {
            return ListInChunks(first, count, (queue, next) => queue.ListInState(next, partitionCount, query.Status!.Value, count));
        }

        return Enumerable.Range(0, partitionCount).Skip(first.Partition.Partition).SelectMany(partition => ListInPartition(
            topic, partition == first.Partition.Partition ? first : new JobId(first.Partition with { Partition = partition }, 0), count));
    }

    private IEnumerable<JobId> ListInPartition(string topic, JobId first, int count)
    {
        PartitionBounds bounds = broker.FindBounds(topic, first.Partition.Partition) ?? default;
        if (query.HasPeriod && !IsFiltered)
        {
            long? FindOffset(long? us) => us is null ? null : broker.FindOffsetByTime(topic, first.Partition.Partition, us.Value);

            (long start, long end) = (FindOffset(query.SinceUs) ?? bounds.FirstOffset, FindOffset(query.UntilUs) ?? long.MaxValue);
            return ListInChunks(first, JobReader.ReadCount, (queue, next) => queue.ListKnown(next, start, JobReader.ReadCount))
                .Concat(ListInLog(topic, first with { Offset = Math.Max(first.Offset, start) }).TakeWhile(id => id.Offset < end));
        }

        if (IsFiltered || query.Status == JobStatus.Done)
        {
            // A job whose message was removed is found by its dead letter or its copy.
            return ListInChunks(first, count, (queue, next) => queue.ListLinked(next, IsFiltered ? bounds.FirstOffset : 0, count))
                .Concat(ListInLog(topic, first));
        }

        long scanOffset = reader.Read(queue => queue.FindScanOffset(first.Partition));
        return ListInChunks(first, count, (queue, next) => queue.ListUnfinished(next, query.Status == JobStatus.Waiting, count))
            .TakeWhile(id => id.Offset < scanOffset)
            .Concat(ListInLog(topic, first with { Offset = Math.Max(first.Offset, scanOffset) }).TakeWhile(id => id.Offset < bounds.EndOffset))
            .Concat(ListBlocked(first, bounds));
    }

    /// <summary>The jobs that wait for an open transaction. Their messages cannot be read yet.</summary>
    private static IEnumerable<JobId> ListBlocked(JobId first, PartitionBounds bounds)
    {
        for (long offset = Math.Max(first.Offset, bounds.EndOffset); offset < bounds.HighWatermark; offset++)
        {
            yield return first with { Offset = offset };
        }
    }

    /// <summary>Each chunk is read under the lock of all groups.</summary>
    private IEnumerable<JobId> ListInChunks(JobId first, int count, Func<JobFinder, JobId, JobId[]> list)
    {
        JobId[] chunk;
        do
        {
            chunk = reader.Read(queue => list(queue, first));
            foreach (JobId id in chunk)
            {
                yield return id;
                first = id with { Offset = id.Offset + 1 };
            }
        }
        while (chunk.Length == count);
    }

    private IEnumerable<JobId> ListInLog(string topic, JobId first)
    {
        int partition = first.Partition.Partition;
        long end = query is { Status: JobStatus.Done, Id: null }
            ? reader.Read(queue => queue.FindScanOffset(first.Partition))
            : broker.FindBounds(topic, partition)?.EndOffset ?? 0;
        var read = new TopicRead
        {
            Topic = topic,
            Partition = partition,
            Filter = new ReadFilter { Key = query.Key, Id = query.Id },
            MessagesMax = JobReader.ReadCount,
            BytesMax = ReadBytesMax,
        };
        while (first.Offset < end)
        {
            long offset = IsFiltered || query is { HasPeriod: true, Status: null } ? first.Offset : reader.Read(queue => queue.SkipEnded(first));
            TopicReadResult result = broker.Read(read, TopicCursor.At(partition, offset));
            if (result.Next.TopicNumber != first.Partition.Topic)
            {
                yield break;
            }

            reader.Add(topic, first.Partition, result.Messages);
            foreach (StoredMessage message in result.Messages)
            {
                yield return first with { Offset = message.Offset };
            }

            first = first with { Offset = result.IsComplete ? end : result.Next[partition] };
            if (result is { IsComplete: false, Messages.Count: < JobReader.ReadCount } && (IsFiltered || result.Messages.Count == 0))
            {
                // The read has used up its own budget, so the page ends with this position as its cursor.
                _budget = 0;
                yield return first;
            }
        }
    }
}
