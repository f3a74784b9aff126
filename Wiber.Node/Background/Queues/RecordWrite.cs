using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Queues;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Queues;

/// <summary>
/// The steps that store the output of jobs, within a lease request, in a topic beside the jobs' own. That topic is compacted, so a
/// later attempt replaces the record.
/// </summary>
/// <remarks>
/// A quota never rejects a record, because its job has already run. Output that does not fit is omitted, and the record is marked as
/// truncated. A part of it could be unreadable, as PowerShell's compressed objects are. Even empty records end at twice the quota.
/// </remarks>
internal static class RecordWrite
{
    /// <summary>Skips a job that the member does not hold, so a late request cannot replace another attempt's record.</summary>
    public static IEnumerable<QueueStep> Run(MessageBroker broker, ExchangeJobs poll, IReadOnlyList<JobOutput> outputs)
    {
        bool IsHeld(JobId id) =>
            broker.Groups.TryFindJobs(poll.Group, jobs => jobs.Find(id), out FoundJob found) && found.State?.Holder == poll.Member;

        return outputs.GroupBy(output => output.Job.Topic)
            .SelectMany(ofTopic => broker.FindDestination(ofTopic.Key) is not { } topic ? [] : Store(
            new QueueTopics(topic.Name).Records,
            [
                .. from output in ofTopic
                   let job = output.Job
                   where (job.TopicNumber ?? topic.Number) == topic.Number
                       && IsHeld(new JobId(new(topic.Number, job.Partition), job.Offset))
                   select (JobOutput.KeyOf(poll.Group, topic.Number, job.Partition, job.Offset), output),
            ]));
    }

    private static IEnumerable<QueueStep> Store(string topic, (string Key, JobOutput Output)[] records)
    {
        if (records.Length == 0)
        {
            yield break;
        }

        var open = new QueueStep.OpenTopic(topic, WriteKind.Record);
        yield return open;
        if (open.Topic!.Config.Compaction is null)
        {
            yield return new QueueStep.Reject($"the output topic \"{topic}\" is not compacted; run: wiber topics alter {topic} --compact");
        }

        (long used, long max) = open.Quota ?? (0, long.MaxValue);
        if (used / 2 >= max)
        {
            yield break;
        }

        var publish = new QueueStep.Publish(open.Topic, partition: 0, WriteKind.Record);
        foreach ((string key, JobOutput output) in records)
        {
            bool fits = output.Payload.IsEmpty || used + publish.Batch.BodyBytes + output.Payload.Length <= max;
            if (publish.Add(ToMessage(key, fits ? output : OmitPayload(output))) is { } problem)
            {
                yield return new QueueStep.Reject($"cannot store the output of a job: {problem}");
            }
        }

        yield return publish;
    }

    private static JobOutput OmitPayload(JobOutput output) =>
        new() { Job = output.Job, Payload = default, Truncated = true, Attempt = output.Attempt };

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
}
