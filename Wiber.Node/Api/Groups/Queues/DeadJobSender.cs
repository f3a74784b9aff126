using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Queues;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using TopicDescription = Wiber.Node.Broker.Model.TopicDescription;

namespace Wiber.Node.Api.Groups.Queues;

/// <summary>
/// Sends the letters of dead jobs back with the caller's rights. It writes the same copy as <see cref="DeadLetter.ToOriginal"/>,
/// so repeating either is deduplicated, but it takes the destination from the queue instead of the letter's headers.
/// </summary>
internal sealed class DeadJobSender(MessageBroker broker, Leadership leadership, LogProposer proposer, Publisher publisher)
{
    private const int ConcurrentMax = 32;

    /// <summary>Stores the copies, has them recorded, and then deletes the letters. It skips a job whose letter is gone.</summary>
    public async Task SendBackAsync(HttpRequest request, string queue, IEnumerable<FoundJob> jobs, Func<SentBackJob[], Task> record)
    {
        foreach (FoundJob[] chunk in jobs.OrderBy(job => job.Id, JobId.Order).Chunk(ConcurrentMax))
        {
            SentBackJob[] copies = await Task.WhenAll(chunk.Select(job => CopyAsync(request, queue, job)));
            await record([.. copies.Where(copy => copy.IsValid)]);
            await Task.WhenAll(
                chunk.Where((_, i) => copies[i].IsValid).Select(job => DeleteAsync(request, job.State!.Value.Details.Link!.Value)));
        }
    }

    private async Task<SentBackJob> CopyAsync(HttpRequest request, string queue, FoundJob job)
    {
        if (job.State?.Details.Link is not { } link
            || broker.FindTopicName(link.Partition.Topic) is not { } deadTopic
            || broker.FindMessage(deadTopic, link.Partition.Partition, link.Offset) is not { } letter
            || broker.FindTopicName(job.Id.Partition.Topic) is not { } name
            || broker.FindTopic(name) is not { } topic)
        {
            return default;
        }

        PublishResult result = await StoreAsync(Caller.Of(request), letter, topic, job.Id.Partition.Partition, queue);
        IReadOnlyList<ApplyOutcome> outcomes = PublishProblems.RequireApplied(leadership, result, request);
        PublishProblems.RequireStored(outcomes);
        MessageOutcome copy = outcomes[0][0];
        return copy.Partition == job.Id.Partition.Partition ? new SentBackJob(job.Id, copy.Offset) : default;
    }

    private Task<PublishResult> StoreAsync(Caller caller, StoredMessage letter, TopicDescription topic, int partition, string queue)
    {
        MessageView message = letter.Open();
        string? id = DeadLetter.CreateRepublishedId(
            Encoding.UTF8.GetString(message.Id), DateTimeOffset.UnixEpoch.AddTicks(letter.TimestampUs * TimeSpan.TicksPerMicrosecond));
        MessageHeader[] headers = DeadLetter.CreateRepublishedHeaders(message.Headers.ToArray(), topic.Name, queue);
        return publisher.StoreAsync(caller, topic, StoredContent.With(message, id, headers), partition);
    }

    /// <summary>As with a client's send-back, the letter stays if the token may only publish.</summary>
    private Task DeleteAsync(HttpRequest request, JobId letter) =>
        Caller.Of(request).May(ClientAction.ManageTopic, broker.FindTopicName(letter.Partition.Topic))
            ? proposer.ProposeAsync(new DeleteMessage(letter.Partition.Topic, letter.Partition.Partition, letter.Offset), request)
            : Task.CompletedTask;
}
