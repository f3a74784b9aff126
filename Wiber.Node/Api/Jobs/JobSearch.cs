using System.Text;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Builds one page of a search. Its passes over all queues find the job that the text names, the failed jobs, the cancelled jobs by
/// their errors, and all other jobs in the log by their IDs and keys.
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
        for (; first.Stage < 4; first = new QueueCursor(first.Stage + 1, default, ""))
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
                    _ => SearchLog(reader, start),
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
        return ((isFailed || job.Status == JobStatus.Cancelled) && ErrorCause.Mentions(reader.ReadError(topic, job), text))
            || (isFailed && reader.FindMessage(topic, job) is { } message
                && (HasText(message.Id) || (message.Key is { } key && HasText(Encoding.UTF8.GetString(key)))));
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
            Filter = new MessageFilter { IsVisible = Matches },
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
