using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Jobs.Legacy;

/// <summary>
/// On the leader, finds the letters of dead jobs that a queue forgot before cluster version 8, and restores the jobs. A cancelled job
/// also kept its letter, and the queue only counted its dead ones. If there are more letters than that count, they are reported as a
/// problem instead, until they are sent back or deleted.
/// </summary>
internal sealed class ForgottenDeadJobs(MessageBroker broker, Func<bool> isLeader) : IBackgroundTask
{
    private const int PageMessagesMax = 1_000;
    private const int PageBytesMax = 4 << 20;

    /// <summary>The number of messages at the last search of unclear letters. It is repeated only when that changes.</summary>
    private readonly Dictionary<(string Queue, int Topic, JobId End), long> _searched = [];

    public string Name => "forgotten_dead_jobs";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        foreach ((string queue, long forgottenCount, OldLetters[] all) in isLeader() ? broker.Jobs.ListOldLetters() : [])
        {
            OldLetters[] unsearched = Array.FindAll(all, letters => letters.UnclearCount == 0);
            bool areDead = unsearched.Sum(letters => Find(queue, letters).LongCount()) <= forgottenCount;
            foreach (OldLetters letters in all)
            {
                foreach (RestoreDeadJobs command in Plan(queue, letters, areDead && letters.UnclearCount == 0))
                {
                    var batch = ProposalBatch.Of(command);
                    yield return batch;
                    if (!batch.IsApplied)
                    {
                        _searched.Clear();
                        yield break;
                    }
                }
            }
        }
    }

    private static int ParseNumber(string? text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : 0;

    private IEnumerable<RestoreDeadJobs> Plan(string queue, OldLetters letters, bool areDead)
    {
        var command = new RestoreDeadJobs(queue, letters.Topic, letters.End);
        if (areDead)
        {
            return Find(queue, letters).Chunk(RestoreDeadJobs.JobsMax).Select(jobs => command with { Jobs = jobs }).Append(command);
        }

        long messageCount = broker.FindTopicName(letters.End.Partition.Topic) is { } name
            ? broker.FindTopic(name)?.Partitions.Sum(partition => partition.MessageCount) ?? 0
            : 0;
        if (letters.UnclearCount > 0 && _searched.GetValueOrDefault((queue, letters.Topic, letters.End), -1) == messageCount)
        {
            return [];
        }

        long count = Find(queue, letters).LongCount();
        _searched[(queue, letters.Topic, letters.End)] = messageCount;
        return count > 0 && count == letters.UnclearCount ? [] : [command with { UnclearCount = count }];
    }

    private IEnumerable<ForgottenJob> Find(string queue, OldLetters letters)
    {
        long offset = 0;
        while (offset < letters.End.Offset && broker.FindTopicName(letters.End.Partition.Topic) is { } name)
        {
            offset = Math.Max(offset, broker.FindBounds(name, letters.End.Partition.Partition)?.FirstOffset ?? 0);
            ReadResult page = broker.Read(name, letters.End.Partition.Partition, offset, PageMessagesMax, PageBytesMax);
            foreach (StoredMessage letter in page.Messages.Where(letter => letter.Offset < letters.End.Offset))
            {
                if (Read(queue, letters.Topic, letter) is { } job
                    && broker.Jobs.TryFindJobs(queue, jobs => jobs.Find(job.Id), out FoundJob found)
                    && found is { Status: JobStatus.Unknown, State: null } && found.Id == job.Id)
                {
                    yield return job;
                }
            }

            offset = page.NextOffset > offset ? page.NextOffset : long.MaxValue;
        }
    }

    /// <summary>The position in a mirrored letter is one in another cluster.</summary>
    private static ForgottenJob? Read(string queue, int topic, StoredMessage letter)
    {
        MessageView message = letter.Open();
        IReadOnlyDictionary<string, string> headers = MessageHeader.ToTexts(message.Headers.ToArray());
        int partition = ParseNumber(headers.GetValueOrDefault(DeadLetterHeaders.Partition));
        return headers.GetValueOrDefault(DeadLetterHeaders.Group) == queue
            && message.Headers.ToArray().Last(header => header.Name is DeadLetterHeaders.Group or OwnHeaders.MirrorOffset).Name
                == DeadLetterHeaders.Group
            && SentBackMark.FindOriginal(message, topic, partition) is { } offset
            ? new ForgottenJob(
                new JobId(new TopicPartition(topic, partition), offset),
                letter.Offset,
                ParseNumber(headers.GetValueOrDefault(DeadLetterHeaders.Attempts)),
                letter.LogTimeUs,
                JobNote.Shorten(headers.GetValueOrDefault(DeadLetterHeaders.Reason, "")))
            : null;
    }
}
