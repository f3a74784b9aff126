using System.Globalization;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Builds one page of a search. Its passes over all queues find the job that the text names, the failed jobs, the cancelled jobs by
/// their errors, all other jobs in the log by their IDs and keys, and done jobs by the workers in their records.
/// </summary>
internal sealed class JobSearch(MessageBroker broker, Caller caller, string text, int limit)
{
    /// <summary>The messages that count as one job with a state, because they are examined where they lie.</summary>
    private const int MessagesPerJob = 10;

    private const int ReadBytesMax = 1 << 20;

    private readonly List<QueueJob> _found = [];
    private long _budget = (long)FailedJobScan.JobsPerRequest * MessagesPerJob;
    private long _readBytes;

    /// <summary>The job of the current queue that the first pass finds, and the others therefore skip.</summary>
    private (string Topic, FoundJob Job)? _named;

    /// <param name="queues">The readers of the queues, ordered by name.</param>
    /// <param name="first">The position of the first job to examine.</param>
    public JobPage Run(JobReader[] queues, QueueCursor first)
    {
        for (; first.Stage < 5; first = new QueueCursor(first.Stage + 1, default, ""))
        {
            foreach (JobReader reader in queues.Where(each => first.Reaches(each.Queue)))
            {
                _readBytes -= reader.ReadBytes;
                JobId start = first.StartIn(reader.Queue);
                _named = FindNamed(reader);
                JobId? end = first.Stage switch
                {
                    0 => AddNamed(reader, start),
                    1 => SearchErrors(reader, start, status: null),
                    2 => SearchErrors(reader, start, JobStatus.Cancelled),
                    3 => SearchLog(reader, start),
                    _ => SearchRecords(reader, start),
                };
                if (end is { } next)
                {
                    return new JobPage { Jobs = _found, Next = new QueueCursor(first.Stage, next, reader.Queue).ToString() };
                }

                _readBytes += reader.ReadBytes;
            }
        }

        return new JobPage { Jobs = _found };
    }

    private bool IsSpent(JobReader reader) =>
        _found.Count == limit || _budget <= 0 || _readBytes + reader.ReadBytes >= JobReader.ReadBytesMax;

    private bool HasText(string? field) => field is not null && ErrorCause.Contains(field, text);

    /// <summary>A worker needs its whole name or host, because any short number is a part of some process ID.</summary>
    private bool IsWorker(string? name) =>
        text.Equals(name, StringComparison.OrdinalIgnoreCase) || name?.StartsWith($"{text}/", StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>Finds a job by a name that its message does not contain: a handle, a generated ID or QUEUE/ID.</summary>
    private (string Topic, FoundJob Job)? FindNamed(JobReader reader)
    {
        JobId? id = null;
        if (JobNames.ParseHandle(text) is { DeliverAt: null } handle && broker.FindTopic(handle.Topic) is { } named)
        {
            bool exists = handle.Offset < broker.FindBounds(handle.Topic, handle.Partition)?.EndOffset;
            id = exists ? new JobId(new TopicPartition(named.Number, handle.Partition), handle.Offset) : null;
        }
        else if (DefaultMessageId.IsMatch(text) || text.StartsWith($"{reader.Queue}/", StringComparison.Ordinal))
        {
            id = reader.Runs.FindJob(reader.Queue, ParentJob.Split(text)?.Id ?? text)?.Job;
        }

        if (id is not { } position || !ListTopics(reader).Contains(position.Partition.Topic)
            || broker.FindTopicName(position.Partition.Topic) is not { } topic || !caller.May(ClientAction.ReadTopic, topic))
        {
            return null;
        }

        return reader.Find(topic, position) is { Status: not JobStatus.Unknown } job ? (topic, job) : null;
    }

    private JobId? AddNamed(JobReader reader, JobId first)
    {
        if (_named is not var (topic, job))
        {
            return null;
        }

        if (IsSpent(reader))
        {
            return first;
        }

        _found.Add(reader.Describe(topic, job));
        return null;
    }

    private void Add(JobReader reader, string topic, FoundJob job)
    {
        if (job.Id != _named?.Job.Id)
        {
            _found.Add(reader.Describe(topic, job));
        }
    }

    private int[] ListTopics(JobReader reader) => broker.Jobs.TryFindJobs(reader.Queue, jobs => jobs.ListTopics(), out int[] numbers) ? numbers : [];

    /// <summary>Whether a pass over the errors finds a job.</summary>
    private bool MatchesFailure(JobReader reader, string topic, FoundJob job)
    {
        bool isFailed = FailedJobScan.Includes(job.Status);
        JobNote note = (job.State ?? default).Details;
        bool hasWorker = IsWorker(WorkerName.Of(note.Worker, client: null)) || IsWorker(note.Client);
        return ((isFailed || job.Status == JobStatus.Cancelled) && (hasWorker || ErrorCause.Mentions(reader.ReadError(topic, job), text)))
            || (isFailed && HasIdOrKey(reader, topic, job));
    }

    /// <summary>Returns the position at which the page ended, or null at the end of the queue.</summary>
    private JobId? SearchErrors(JobReader reader, JobId first, JobStatus? status)
    {
        foreach ((string topic, FoundJob job) in new FailedJobScan(broker, caller, reader.Queue).List(first, status))
        {
            if (IsSpent(reader))
            {
                return job.Id;
            }

            _budget -= MessagesPerJob;
            if ((job.Status == JobStatus.Cancelled) == (status == JobStatus.Cancelled) && MatchesFailure(reader, topic, job))
            {
                Add(reader, topic, job);
            }
        }

        return null;
    }

    private JobId? SearchLog(JobReader reader, JobId first)
    {
        foreach (int number in ListTopics(reader).Where(number => number >= first.Partition.Topic))
        {
            if (broker.FindTopicName(number) is not { } topic || !caller.May(ClientAction.ReadTopic, topic))
            {
                continue;
            }

            int partitionCount = broker.FindConfig(topic)?.Partitions ?? 0;
            for (JobId next = number == first.Partition.Topic ? first : new JobId(new TopicPartition(number, 0), 0);
                next.Partition.Partition < partitionCount;
                next = Read(reader, topic, next))
            {
                if (IsSpent(reader))
                {
                    return next;
                }
            }
        }

        return null;
    }

    /// <summary>Searches the records of attempts. A position has the number of the jobs' topic, and an offset in their output topic.</summary>
    private JobId? SearchRecords(JobReader reader, JobId first)
    {
        bool Matches(in MessageView record)
        {
            _budget--;
            string? header = MessageHeader.ToTexts(record.Headers.ToArray()).GetValueOrDefault(JobAttempt.Header);
            return JobAttempt.Parse(header) is { } attempt && IsWorker($"{attempt.Host}/{attempt.ProcessId}");
        }

        foreach (int number in ListTopics(reader).Where(number => number >= first.Partition.Topic))
        {
            if (broker.FindTopicName(number) is not { } topic || !caller.May(ClientAction.ReadTopic, topic) || !reader.MayReadOutput(topic)
                || broker.FindConfig(topic + JobOutput.TopicSuffix)?.Compaction is null)
            {
                continue;
            }

            for (long? offset = number == first.Partition.Topic ? first.Offset : 0; offset is { } next;)
            {
                if (IsSpent(reader))
                {
                    return new JobId(new TopicPartition(number, 0), next);
                }

                var read = new TopicRead
                {
                    Topic = topic + JobOutput.TopicSuffix,
                    Partition = 0,
                    Filter = new ReadFilter { IsVisible = Matches, Current = true },
                    MessagesMax = Math.Min(limit - _found.Count, JobReader.ReadCount),
                    BytesMax = ReadBytesMax,
                };
                TopicReadResult result = broker.Read(read, TopicCursor.At(0, next));
                foreach (StoredMessage record in result.Messages)
                {
                    AddDone(reader, topic, number, Encoding.UTF8.GetString(record.Open().Key));
                }

                _budget = result.IsComplete || result.Messages.Count == read.MessagesMax ? _budget : 0;
                offset = result.IsComplete ? null : result.Next[0];
            }
        }

        return null;
    }

    /// <summary>Adds the job of a record, if it is done and no earlier pass has found it.</summary>
    private void AddDone(JobReader reader, string topic, int topicNumber, string recordKey)
    {
        _budget -= MessagesPerJob;
        if (recordKey.Split('/') is [.., var partitionText, var offsetText]
            && int.TryParse(partitionText, CultureInfo.InvariantCulture, out int partition)
            && long.TryParse(offsetText, CultureInfo.InvariantCulture, out long offset)
            && recordKey == JobOutput.KeyOf(reader.Queue, topicNumber, partition, offset)
            && offset >= 0 && offset < broker.FindBounds(topic, partition)?.EndOffset
            && reader.Find(topic, new JobId(new TopicPartition(topicNumber, partition), offset)) is { Status: JobStatus.Done } job
            && !HasIdOrKey(reader, topic, job))
        {
            Add(reader, topic, job);
        }
    }

    private bool HasIdOrKey(JobReader reader, string topic, FoundJob job) =>
        reader.FindMessage(topic, job) is { } message && (HasText(message.Id) || (message.Key is { } key && HasText(Encoding.UTF8.GetString(key))));

    /// <summary>Searches the next part of a partition, and returns the position after it.</summary>
    private JobId Read(JobReader reader, string topic, JobId first)
    {
        bool Matches(in MessageView message)
        {
            _budget--;
            return HasText(SentBackMark.FindProducerId(message, topic))
                || (message.Has(MessageFields.Key) && HasText(Encoding.UTF8.GetString(message.Key)));
        }

        int partition = first.Partition.Partition;
        var read = new TopicRead
        {
            Topic = topic,
            Partition = partition,
            Filter = new ReadFilter { IsVisible = Matches },
            MessagesMax = Math.Min(limit - _found.Count, JobReader.ReadCount),
            BytesMax = ReadBytesMax,
        };
        TopicReadResult result = broker.Read(read, TopicCursor.At(partition, first.Offset));
        if (result.Next.TopicNumber != first.Partition.Topic)
        {
            return first.StartOfNextPartition();
        }

        reader.Add(topic, first.Partition, result.Messages);
        foreach (JobId id in result.Messages.Select(message => first with { Offset = message.Offset }))
        {
            // The copy of a job that was sent back is found itself.
            _budget -= MessagesPerJob;
            if (reader.Find(topic, id) is { Status: not JobStatus.Unknown } job && job.Id == id
                && !FailedJobScan.Includes(job.Status) && !MatchesFailure(reader, topic, job))
            {
                Add(reader, topic, job);
            }
        }

        // A read that ends early without enough matches has used up its own budget.
        _budget = result.IsComplete || result.Messages.Count == read.MessagesMax ? _budget : 0;
        return result.IsComplete ? first.StartOfNextPartition() : first with { Offset = result.Next[partition] };
    }
}
