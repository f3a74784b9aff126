using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Broker.Groups.Queues;
using TopicDescription = Wiber.Node.Broker.Topics.TopicDescription;

namespace Wiber.Node.Api.Groups.Queues;

/// <summary>
/// Stores a job's output like its dead letter: within a lease request, with the worker's rights, in a topic beside the job's.
/// That topic is compacted, so a later attempt replaces the output.
/// </summary>
internal sealed class JobOutputWriter(NodeContext node, Publisher publisher)
{
    /// <summary>Does nothing unless the member holds the job, so a late request cannot replace another attempt's output.</summary>
    /// <exception cref="ProblemException">The output was rejected, or the outcome is unknown.</exception>
    public async Task StoreAsync(JobOutput output, ExchangeJobs poll, HttpRequest request)
    {
        JobRange job = output.Job;

        // If only acknowledgements free the backlog's space, rejecting the output would keep the disk or the quota full.
        Caller caller = Caller.Of(request) with { MayUseReserve = node.Broker.FindConfig(job.Topic)?.DeletesFinished == true };
        if (new GroupPartitions(node.Broker, caller).Find(job.Topic, job.TopicNumber, job.Partition) is not { } partition
            || !node.Broker.Groups.TryFindJobs(poll.Group, jobs => jobs.Find(new JobId(partition, job.Offset)), out FoundJob found)
            || found.State?.Holder != poll.Member)
        {
            return;
        }

        string name = job.Topic + JobOutput.TopicSuffix;
        node.Admission.Require(new Operation(caller, ClientAction.Publish, name));
        TopicDescription topic = await publisher.FindTopicAsync(name, caller);
        if (topic.Config.Compaction is null)
        {
            throw new ProblemException(GroupProblems.Invalid(
                $"the output topic \"{name}\" is not compacted; run: wiber topics alter {name} --compact"));
        }

        MessageHeader[] headers = output.Truncated ? [new(JobOutput.TruncatedHeader, "true")] : [];
        var message = new MessageContent
        {
            Key = JobOutput.KeyOf(poll.Group, partition.Topic, job.Partition, job.Offset),
            ContentType = output.ContentType,
            Headers = headers,
            Payload = new MessageField(output.Payload.Span),
            TakesBytes = true,
        };
        PublishResult result = await publisher.StoreAsync(caller, topic, message, partition: 0);
        PublishProblems.RequireStored(PublishProblems.RequireApplied(node.Leadership, result, request));
    }
}
