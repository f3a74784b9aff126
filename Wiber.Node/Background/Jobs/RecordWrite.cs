using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// The steps that store the output of jobs, within a lease request, in a topic beside the jobs' own. That topic is compacted, so a
/// later attempt replaces the record. The records of acknowledged jobs are an <see cref="AcknowledgingBatch"/>.
/// </summary>
/// <remarks>
/// A quota never rejects a record, because its job has already run. Output that does not fit is omitted, and the record is marked as
/// truncated. A part of it could be unreadable, as PowerShell's compressed objects are. Even empty records end at twice the quota.
/// </remarks>
internal sealed class RecordWrite(MessageBroker broker, ExchangeJobs command, IReadOnlyList<JobOutput> outputs)
{
    private readonly HashSet<JobId> _acknowledged = [];

    /// <summary>The acknowledgements that were applied with their records.</summary>
    public IReadOnlyList<JobResult> Acknowledged => [.. _acknowledged.Select(ToAcknowledgement)];

    /// <summary>The command's other results, and any acknowledgement that was not applied.</summary>
    public IReadOnlyList<JobResult> Remaining => _acknowledged.Count == 0 ? command.Results :
    [
        .. command.Results.SelectMany(result => result.Kind == JobResultKind.Acknowledged
            ? ListJobs(result).Where(job => !_acknowledged.Contains(job)).Select(ToAcknowledgement)
            : [result]),
    ];

    /// <summary>Skips a job that the member does not hold, so a late request cannot replace another attempt's record.</summary>
    public IEnumerable<QueueStep> Run()
    {
        bool IsHeld(JobId id) =>
            broker.Jobs.TryFindJobs(command.Group, jobs => jobs.Find(id), out FoundJob found)
                && found.State?.Holder == command.Member;

        HashSet<JobId> done = [.. command.Results.Where(result => result.Kind == JobResultKind.Acknowledged).SelectMany(ListJobs)];
        return
            from ofTopic in outputs.GroupBy(output => output.Job.Topic)
            let topic = broker.FindDestination(ofTopic.Key)
            where topic is not null
            from records in
                from output in ofTopic
                let id = new JobId(new(topic.Number, output.Job.Partition), output.Job.Offset)
                where (output.Job.TopicNumber ?? topic.Number) == topic.Number && IsHeld(id)
                group (id, output) by done.Contains(id)
            from step in Store(new QueueTopics(topic.Name).Records, [.. records], acknowledges: records.Key)
            select step;
    }

    private static IEnumerable<JobId> ListJobs(JobResult result) =>
        Enumerable.Range(0, result.Count).Select(i => result.First with { Offset = result.First.Offset + i });

    private static JobResult ToAcknowledgement(JobId job) => new(job, 1, JobResultKind.Acknowledged);

    private IEnumerable<QueueStep> Store(string topic, (JobId Job, JobOutput Output)[] records, bool acknowledges)
    {
        var open = new QueueStep.OpenTopic(topic, WriteKind.Record);
        yield return open;
        if (open.Topic!.Config.Compaction is null)
        {
            yield return new QueueStep.Reject(
                $"the output topic \"{topic}\" is not compacted; change it with: wiber topics alter {topic} --compact");
        }

        (long used, long max) = open.Quota ?? (0, long.MaxValue);
        if (used / 2 >= max)
        {
            yield break;
        }

        var publish = new QueueStep.Publish(open.Topic, partition: 0, WriteKind.Record)
        {
            AcknowledgesFor = acknowledges ? command : null,
        };
        foreach ((JobId job, JobOutput output) in records)
        {
            string key = JobOutput.KeyOf(command.Group, job.Partition.Topic, job.Partition.Partition, job.Offset);
            int size = output.Payload.Length + (output.StandardError?.Length ?? 0);
            bool fits = size == 0 || used + publish.Batch.BodyBytes + size <= max;
            if (publish.Add(ToMessage(key, fits ? output : OmitPayload(output))) is { } problem)
            {
                yield return new QueueStep.Reject($"cannot store the output of a job: {problem}");
            }
        }

        yield return publish;
        if (publish.Outcome!.Group?.Queue is { } outcome)
        {
            _acknowledged.UnionWith(records.Select(record => record.Job).Except(outcome.Rejected));
        }
    }

    private static JobOutput OmitPayload(JobOutput output) =>
        new() { Job = output.Job, Payload = default, Truncated = true, Attempt = output.Attempt };

    private static MessageContent ToMessage(string key, JobOutput output)
    {
        MessageHeader[] headers = output.Truncated ? [new(JobOutput.TruncatedHeader, "true")] : [];
        if (output.StandardError is { } error)
        {
            headers = [.. headers, new(JobOutput.StandardErrorHeader, error)];
        }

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
