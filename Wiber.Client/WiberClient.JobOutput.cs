using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Client.Mirroring;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Gets the output of a job that is done.</summary>
    /// <returns>The output, or null if the job is not done, its worker stored none, or retention has removed it.</returns>
    /// <exception cref="WiberApiException">The request was rejected or timed out.</exception>
    public async Task<JobOutput?> GetJobOutputAsync(QueueJob job, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        string topic = job.Topic + JobOutput.TopicSuffix;
        if (job.State != "done" || !TopicName.TryValidate(topic, out _))
        {
            return null;
        }

        FetchAnswer found;
        try
        {
            found = await FetchAsync(
                topic,
                FetchStart.Earliest,
                limit: 1,
                partition: 0,
                filter: new MessageFilter { Key = JobOutput.KeyOf(job.Queue, job.TopicNumber, job.Partition, job.Offset), Current = true },
                consistency: ReadConsistency.Linearizable,
                cancellationToken: cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
        {
            return null;
        }

        // The key of a mirrored output is a position in another cluster.
        return found.Messages is [var stored] && stored.FindHeader(MirrorCopy.OffsetHeader) is null
            ? new JobOutput
            {
                Job = job.ToRange(),
                Payload = stored.GetStoredPayload(),
                ContentType = stored.ContentType,
                Truncated = stored.FindHeader(JobOutput.TruncatedHeader) is not null,
            }
            : null;
    }

    internal async Task StoreOutputAsync(string queue, string member, LeaseRequest request, CancellationToken cancellationToken)
    {
        try
        {
            await LeaseAsync(queue, member, request, cancellationToken: cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.IsOfRequestItself)
        {
            await ThrowIfOlderAsync(JobOutputVersion, "keeping the output of jobs", error, cancellationToken).ConfigureAwait(false);
            throw;
        }
    }
}
