using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// The steps that send the letters of dead jobs back. The copy is the same as that of <see cref="DeadLetter.ToOriginal"/>, so
/// repeating either is deduplicated, but its destination comes from the queue instead of the letter's headers.
/// </summary>
/// <param name="broker">The leader's state.</param>
/// <param name="queue">The queue.</param>
/// <param name="mayDelete">Whether the client may delete from a topic. As with its own send-back, the letters stay otherwise.</param>
internal sealed class SendBack(MessageBroker broker, string queue, Func<string?, bool> mayDelete)
{
    private const int ConcurrentMax = 32;

    /// <summary>Stores the copies, links them to their jobs, and then deletes the letters. It skips a job whose letter is gone.</summary>
    public IEnumerable<QueueStep> Run(IEnumerable<FoundJob> jobs)
    {
        foreach (FoundJob[] chunk in jobs.OrderBy(job => job.Id, JobId.Order).Chunk(ConcurrentMax))
        {
            Copy[] copies = [.. chunk.Select(Plan).OfType<Copy>()];
            yield return new QueueStep.Fork(copies.Select(copy => new[] { copy.Step }));
            copies = Array.FindAll(
                copies, copy => copy.Step is QueueStep.Publish step && step.Stored.Partition == copy.Job.Partition.Partition);
            if (copies.Length > 0)
            {
                yield return new QueueStep.Propose(new SteerJobs(queue)
                {
                    SentBack = [.. copies.Select(copy => new SentBackJob(copy.Job, ((QueueStep.Publish)copy.Step).Stored.Offset))],
                });
                yield return new QueueStep.Fork(copies.Select(copy => Delete(copy.Letter)));
            }
        }
    }

    private Copy? Plan(FoundJob job)
    {
        if (job.State?.Details.Link is not { } link
            || broker.FindTopicName(link.Partition.Topic) is not { } deadTopic
            || broker.FindMessage(deadTopic, link.Partition.Partition, link.Offset) is not { } letter
            || broker.FindTopicName(job.Id.Partition.Topic) is not { } name
            || broker.FindTopic(name) is not { } topic)
        {
            return null;
        }

        return new Copy(job.Id, link, Encode(letter, topic, job.Id.Partition.Partition));
    }

    private QueueStep Encode(StoredMessage letter, TopicMetadata topic, int partition)
    {
        MessageView message = letter.Open();
        string? id = DeadLetter.CreateRepublishedId(
            Encoding.UTF8.GetString(message.Id), DateTimeOffset.UnixEpoch.AddTicks(letter.TimestampUs * TimeSpan.TicksPerMicrosecond));
        MessageHeader[] headers = DeadLetter.CreateRepublishedHeaders(message.Headers.ToArray(), topic.Name, queue);
        var publish = new QueueStep.Publish(topic, partition, WriteKind.Copy);
        return publish.Add(StoredContent.With(message, id, headers)) is { } problem
            ? new QueueStep.Reject($"cannot send the dead letter at offset {letter.Offset} back: {problem}")
            : publish;
    }

    private IEnumerable<QueueStep> Delete(JobId letter) => mayDelete(broker.FindTopicName(letter.Partition.Topic))
        ? [new QueueStep.Propose(new DeleteMessage(letter.Partition.Topic, letter.Partition.Partition, letter.Offset))]
        : [];

    private sealed record Copy(JobId Job, JobId Letter, QueueStep Step);
}
