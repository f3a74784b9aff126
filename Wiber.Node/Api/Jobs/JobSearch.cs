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
/// Builds one page of a search. The first pass examines the failed jobs of all queues, and the second the IDs and keys of all other
/// jobs in the log.
/// </summary>
internal sealed class JobSearch(MessageBroker broker, Caller caller, string text, int limit)
{
    /// <summary>The messages that count as one job with a state, because they are examined where they lie.</summary>
    private const int MessagesPerJob = 10;

    private const int ReadBytesMax = 1 << 20;

    private readonly List<QueueJob> _found = [];
    private long _budget = (long)FailedJobScan.JobsPerRequest * MessagesPerJob;
    private long _readBytes;

    /// <param name="queues">The readers of the queues, ordered by name.</param>
    /// <param name="first">The position of the first job to examine.</param>
    public JobPage Run(JobReader[] queues, QueueCursor first)
    {
        for (; first.Stage < 2; first = new QueueCursor(first.Stage + 1, default, ""))
        {
            foreach (JobReader reader in queues.Where(each => first.Reaches(each.Queue)))
            {
                _readBytes -= reader.ReadBytes;
                JobId start = first.StartIn(reader.Queue);
                if ((first.Stage == 0 ? SearchFailed(reader, start) : SearchLog(reader, start)) is { } next)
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

    /// <summary>Returns the position at which the page ended, or null at the end of the queue.</summary>
    private JobId? SearchFailed(JobReader reader, JobId first)
    {
        foreach ((string topic, FoundJob job) in new FailedJobScan(broker, caller, reader.Queue).List(first, status: null))
        {
            if (IsSpent(reader))
            {
                return job.Id;
            }

            _budget -= MessagesPerJob;
            if (FailedJobScan.Includes(job.Status)
                && (ErrorCause.Mentions(reader.ReadError(topic, job), text)
                    || (reader.FindMessage(topic, job) is { } message
                        && (HasText(message.Id) || (message.Key is { } key && HasText(Encoding.UTF8.GetString(key)))))))
            {
                _found.Add(reader.Describe(topic, job));
            }
        }

        return null;
    }

    private JobId? SearchLog(JobReader reader, JobId first)
    {
        broker.Jobs.TryFindJobs(reader.Queue, jobs => jobs.ListTopics(), out int[]? numbers);
        foreach (int number in (numbers ?? []).Where(number => number >= first.Partition.Topic))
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
                && !FailedJobScan.Includes(job.Status))
            {
                _found.Add(reader.Describe(topic, job));
            }
        }

        // A read that ends early without enough matches has used up its own budget.
        _budget = result.IsComplete || result.Messages.Count == read.MessagesMax ? _budget : 0;
        return result.IsComplete ? first.StartOfNextPartition() : first with { Offset = result.Next[partition] };
    }
}
