using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Queues;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using TopicDescription = Wiber.Node.Broker.Model.TopicDescription;

namespace Wiber.Node.Api.Groups.Queues;

/// <summary>
/// Stores a job's output like its dead letter: within a lease request, with the worker's rights, in a topic beside the job's.
/// That topic is compacted, so a later attempt replaces the output.
/// </summary>
internal sealed class JobOutputWriter(
    MessageBroker broker, Leadership leadership, AdmissionControl admission, Publisher publisher)
{
    /// <summary>Skips a job that the member does not hold, so a late request cannot replace another attempt's output.</summary>
    /// <exception cref="ProblemException">The output was rejected, or the outcome is unknown.</exception>
    public async Task StoreAsync(IReadOnlyList<JobOutput> outputs, ExchangeJobs poll, HttpRequest request)
    {
        foreach (IGrouping<string, JobOutput> ofTopic in outputs.GroupBy(output => output.Job.Topic))
        {
            var partitions = new GroupPartitions(broker, Caller.Of(request));
            (string Key, JobOutput Output)[] held =
            [
                .. from output in ofTopic
                   let job = output.Job
                   let partition = partitions.Find(job.Topic, job.TopicNumber, job.Partition)
                   where partition is not null && IsHeld(poll, new JobId(partition.Value, job.Offset))
                   select (JobOutput.KeyOf(poll.Group, partition!.Value.Topic, job.Partition, job.Offset), output),
            ];
            if (held.Length > 0)
            {
                await StoreBatchAsync(ofTopic.Key, held, request);
            }
        }
    }

    private static MessageContent ToMessage(string key, JobOutput output)
    {
        MessageHeader[] headers = output.Truncated ? [new(JobOutput.TruncatedHeader, "true")] : [];
        if (output.Attempt is { } attempt)
        {
            headers = [.. headers, new(JobAttempt.Header, JsonSerializer.Serialize(attempt, WiberJsonContext.Default.JobAttempt))];
        }

        return new MessageContent
        {
            Key = key,
            ContentType = output.ContentType,
            Headers = headers,
            Payload = new MessageField(output.Payload.Span),
            TakesBytes = true,
        };
    }

    private bool IsHeld(ExchangeJobs poll, JobId id) =>
        broker.Groups.TryFindJobs(poll.Group, jobs => jobs.Find(id), out FoundJob found) && found.State?.Holder == poll.Member;

    private async Task StoreBatchAsync(string jobTopic, (string Key, JobOutput Output)[] outputs, HttpRequest request)
    {
        // If only acknowledgements free the backlog's space, rejecting the output would keep the disk or the quota full.
        Caller caller = Caller.Of(request) with { MayUseReserve = broker.FindConfig(jobTopic)?.DeletesFinished == true };
        string name = jobTopic + JobOutput.TopicSuffix;
        admission.Require(new Operation(caller, ClientAction.Publish, name));
        TopicDescription topic = await publisher.FindTopicAsync(name, caller);
        if (topic.Config.Compaction is null)
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"the output topic \"{name}\" is not compacted; run: wiber topics alter {name} --compact"));
        }

        RoutedBatch batch = publisher.Begin(topic, partition: 0, identity: null);
        foreach ((string key, JobOutput output) in outputs)
        {
            batch.Add(ToMessage(key, output));
        }

        PublishResult result = await publisher.StoreAsync(caller, topic, batch, ProposalAcks.Quorum);
        PublishProblems.RequireStored(PublishProblems.RequireApplied(leadership, result, request));
    }
}
