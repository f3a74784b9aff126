using Wiber.Protocol.Messages;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Gets the output of a job that is done.</summary>
    /// <returns>The output, or null if the job is not done, its worker stored none, or retention has removed it.</returns>
    /// <exception cref="WiberApiException">The request was rejected or timed out.</exception>
    public async Task<JobOutput?> GetJobOutputAsync(QueueJob job, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        return job.Status == JobStatus.Done ? await GetLastOutputAsync(job, cancellationToken).ConfigureAwait(false) : null;
    }

    /// <summary>Gets the output of a job's <see cref="QueueJob.LastAttempt"/>, even if that attempt failed.</summary>
    /// <returns>The output, or null if its worker stored none, or retention has removed it.</returns>
    /// <exception cref="WiberApiException">The request was rejected or timed out.</exception>
    public async Task<JobOutput?> GetLastOutputAsync(QueueJob job, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);

        // Workers of 0.5.0 store the output of a successful job without its attempt.
        if (job is { Status: not JobStatus.Done, LastAttempt: null } || JobOutput.FindTopicProblem(job.Topic) is not null)
        {
            return null;
        }

        FetchAnswer found;
        try
        {
            found = await FetchAsync(
                job.Topic + JobOutput.TopicSuffix,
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
        return found.Messages is [var stored] && stored.FindHeader(OwnHeaders.MirrorOffset) is null
            && JobAttempt.Parse(stored.FindHeader(JobAttempt.Header)) is var attempt && attempt?.IsObsolete(job.Status) != true
            ? new JobOutput
            {
                Job = job.ToRange(),
                Payload = stored.GetStoredPayload(),
                ContentType = stored.ContentType,
                StandardError = stored.FindHeader(JobOutput.StandardErrorHeader),
                Truncated = stored.FindHeader(JobOutput.TruncatedHeader) is not null,
                Attempt = attempt,
            }
            : null;
    }
}
