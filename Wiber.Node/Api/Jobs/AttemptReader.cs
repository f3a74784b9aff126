using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Reads the records that <see cref="Background.Jobs.RecordWrite"/> has stored, through the key index, for one request.
/// </summary>
internal sealed class AttemptReader(MessageBroker broker, Caller caller, string queue)
{
    private readonly Dictionary<(string Topic, long Offset), Record?> _records = [];

    public long ReadBytes { get; private set; }

    /// <summary>Must be set before the first read if the request calls <see cref="FindOutput"/>.</summary>
    public bool KeepsPayloads { get; set; }

    /// <summary>The last recorded attempt at a job, or null.</summary>
    public JobAttempt? Find(string jobTopic, FoundJob job)
    {
        string topic = jobTopic + JobOutput.TopicSuffix;
        return HasRun(job) && caller.May(ClientAction.ReadTopic, topic)
            && FindRecord(topic, KeyOf(job))?.Attempt is { } attempt && !attempt.IsObsolete(job.Status)
                ? attempt
                : null;
    }

    /// <summary>The output of a job's last recorded attempt, or null.</summary>
    /// <exception cref="ProblemException">The caller may not read it, or it cannot be read now.</exception>
    public JobOutput? FindOutput(string jobTopic, FoundJob job) => FindStored(jobTopic, job)?.Output;

    /// <inheritdoc cref="FindOutput"/>
    public StoredOutput? FindStored(string jobTopic, FoundJob job)
    {
        if (!HasRun(job) || JobOutput.FindTopicProblem(jobTopic) is not null)
        {
            return null;
        }

        (string topic, byte[] key) = (jobTopic + JobOutput.TopicSuffix, KeyOf(job));
        caller.Require(ClientAction.ReadTopic, topic);
        Record? record = FindRecord(topic, key) ?? ReadCurrent(topic, key);

        // Workers of 0.5.0 store the output of a successful job without its attempt.
        return record is null || (record.Attempt?.IsObsolete(job.Status) ?? job.Status != JobStatus.Done)
            ? null
            : new StoredOutput(ToOutput(jobTopic, job, record), record.Index);
    }

    private static JobOutput ToOutput(string jobTopic, FoundJob job, Record record) => new()
    {
        Job = new JobRange
        {
            Topic = jobTopic,
            TopicNumber = job.Id.Partition.Topic,
            Partition = job.Id.Partition.Partition,
            Offset = job.Id.Offset,
        },
        Payload = record.Payload,
        ContentType = record.ContentType,
        StandardError = record.StandardError,
        Truncated = record.IsTruncated,
        Attempt = record.Attempt,
    };

    /// <summary>A job that has not run can still have a record from before a reset of its queue.</summary>
    private static bool HasRun(FoundJob job) => job.Status is JobStatus.Done or JobStatus.Cancelled || job.State?.Attempts > 0;

    private byte[] KeyOf(FoundJob job) =>
        Encoding.UTF8.GetBytes(JobOutput.KeyOf(queue, job.Id.Partition.Topic, job.Id.Partition.Partition, job.Id.Offset));

    private Record? FindRecord(string topic, byte[] key)
    {
        if (broker.FindLatestOffset(topic, partition: 0, key) is not { } offset)
        {
            return null;
        }

        if (_records.TryAdd((topic, offset), null))
        {
            // Read ahead only for consecutive records.
            int count = _records.ContainsKey((topic, offset - 1)) ? JobReader.ReadCount : 1;
            foreach (StoredMessage stored in broker.FindOriginals(topic, partition: 0, offset, count))
            {
                _records[(topic, stored.Offset)] = ToRecord(stored);
            }
        }

        return _records[(topic, offset)];
    }

    /// <summary>
    /// Unlike <see cref="FindRecord"/>, it fails if a record is corrupt or not indexed yet, so null means none.
    /// </summary>
    private Record? ReadCurrent(string topic, byte[] key)
    {
        var filter = new ReadFilter { Key = key, Current = true };
        if (broker.FindConfig(topic)?.Compaction is null)
        {
            return null;
        }

        FilterQuery.RequireApplicable(broker, topic, filter);
        var read = new TopicRead { Topic = topic, Partition = 0, Filter = filter, MessagesMax = 1, BytesMax = 1 };
        return broker.Read(read, TopicCursor.Start).Messages is [var stored] ? ToRecord(stored) : null;
    }

    private Record? ToRecord(StoredMessage stored)
    {
        MessageView message = stored.Open();
        var headers = MessageHeader.ToTexts(message.Headers.ToArray());
        ReadBytes += stored.Bytes;

        // The key of a mirrored record is a position in another cluster.
        return message.IsPayloadNull || headers.ContainsKey(OwnHeaders.MirrorOffset) ? null : new Record(
            JobAttempt.Parse(headers.GetValueOrDefault(JobAttempt.Header)),
            KeepsPayloads ? message.Payload.ToArray() : [],
            message.Has(MessageFields.ContentType) ? Encoding.UTF8.GetString(message.ContentType) : null,
            KeepsPayloads ? headers.GetValueOrDefault(JobOutput.StandardErrorHeader) : null,
            headers.ContainsKey(JobOutput.TruncatedHeader),
            (long)stored.Entry.Index.Value);
    }

    private sealed record Record(JobAttempt? Attempt, byte[] Payload, string? ContentType, string? StandardError, bool IsTruncated, long Index);
}

/// <summary>A job's record. Its log index is between the lease of its attempt and the job's next lease.</summary>
internal sealed record StoredOutput(JobOutput Output, long Index);
