using System.Text;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Client.Mirroring;
using Wiber.Node.Api.Admission;
using Wiber.Node.Broker.Queues;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Groups.Queues;

/// <summary>
/// Reads the attempts that <see cref="Background.Queues.RecordWrite"/> has stored, through the key index, for one request.
/// </summary>
internal sealed class AttemptReader(MessageBroker broker, Caller caller, string queue)
{
    private readonly Dictionary<(string Topic, long Offset), string?> _headers = [];

    public long ReadBytes { get; private set; }

    /// <summary>The last recorded attempt at a job, or null.</summary>
    public JobAttempt? Find(string jobTopic, FoundJob job)
    {
        // A job that has not run can still have a record from before a reset of its queue.
        bool hasRun = job.Status is JobStatus.Done or JobStatus.Cancelled || job.State?.Attempts > 0;
        string topic = jobTopic + JobOutput.TopicSuffix;
        if (!hasRun || !caller.May(ClientAction.ReadTopic, topic))
        {
            return null;
        }

        string key = JobOutput.KeyOf(queue, job.Id.Partition.Topic, job.Id.Partition.Partition, job.Id.Offset);
        return broker.FindLatestOffset(topic, partition: 0, Encoding.UTF8.GetBytes(key)) is { } offset
            && JobAttempt.Parse(ReadHeader(topic, offset)) is { } attempt
            && !attempt.IsObsolete(job.Status)
                ? attempt
                : null;
    }

    private string? ReadHeader(string topic, long offset)
    {
        if (_headers.TryAdd((topic, offset), null))
        {
            // Read ahead only for consecutive records.
            int count = _headers.ContainsKey((topic, offset - 1)) ? JobReader.ReadCount : 1;
            foreach (StoredMessage stored in broker.FindOriginals(topic, partition: 0, offset, count))
            {
                var headers = MessageHeader.ToTexts(stored.Open().Headers.ToArray());
                ReadBytes += stored.Bytes;

                // The key of a mirrored record is a position in another cluster.
                _headers[(topic, stored.Offset)] =
                    headers.ContainsKey(MirrorCopy.OffsetHeader) ? null : headers.GetValueOrDefault(JobAttempt.Header);
            }
        }

        return _headers[(topic, offset)];
    }
}
