using System.Globalization;
using Wiber.Client.Publishing;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    private const int ChildBytesPerRequest = 512 * 1024;
    private const int EarlierJobsPerPage = 100;

    /// <summary>
    /// Starts any number of jobs in the run of a parent. A child's ID gets the parent's ID and a slash as a prefix, and a child
    /// without an ID is identified by its position, so a parent that runs again starts no job twice. Do not start children
    /// without IDs concurrently.
    /// </summary>
    /// <param name="queue">The queue of the children.</param>
    /// <param name="parent">The parent as <c>QUEUE/ID</c>, or <see cref="Message.JobName"/>.</param>
    /// <param name="jobs">The children.</param>
    /// <param name="cancellationToken">The token to cancel the operation. Some jobs might still be stored.</param>
    /// <exception cref="WiberApiException">
    /// A request was rejected or timed out. Or a child's ID belongs to an earlier child with another payload or other headers:
    /// the code is then <see cref="WiberErrorCodes.RunConflict"/>, and the other children are started.
    /// </exception>
    public Task<IReadOnlyList<JobHandle>> StartChildrenAsync(
        string queue, string parent, IEnumerable<OutgoingMessage> jobs, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(jobs);
        return StartInRunAsync(queue, new(parent, WaitsForRun: false), jobs.Select(job => new ChildJob(job)), cancellationToken);
    }

    /// <summary>
    /// Starts a child that waits until no other job of the parent's run is unfinished, whatever their outcomes. Its handler
    /// receives the counts in <see cref="Message.Run"/>.
    /// </summary>
    /// <param name="queue">The queue of the child.</param>
    /// <param name="parent">The parent as <c>QUEUE/ID</c>, or <see cref="Message.JobName"/>.</param>
    /// <param name="job">The child. It must not have a delay.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The job might still be stored.</param>
    /// <exception cref="WiberApiException">
    /// The request was rejected or timed out, or the ID belongs to another payload.
    /// </exception>
    public async Task<JobHandle> StartJobAfterAsync(
        string queue, string parent, OutgoingMessage job, CancellationToken cancellationToken = default) =>
        (await StartInRunAsync(queue, new(parent, WaitsForRun: true), [new(job)], cancellationToken).ConfigureAwait(false))[0];

    /// <summary>
    /// Gets a run's summary, and a page of its jobs in all queues: dead, cancelled, unfinished, and then done ones.
    /// </summary>
    /// <param name="run">A <see cref="RunSummary.Id"/>, or a schedule's name for its latest run.</param>
    /// <param name="state">A <see cref="QueueJob.State"/>, or null for all jobs.</param>
    /// <param name="after">The <see cref="JobPage.Next"/> of the previous page.</param>
    /// <param name="limit">The maximum number of jobs, 1 to 1,000.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">
    /// The cluster does not know the run, or the request was rejected or timed out.
    /// </exception>
    public async Task<JobPage> GetRunAsync(
        string run, string? state = null, string? after = null, int limit = 100, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(run);
        RequireQueues();
        string path = "/v1/jobs?limit=" + limit.ToString(CultureInfo.InvariantCulture)
            + Pair("run", run) + Pair("state", state) + Pair("after", after);
        ApiRequest request = Change(HttpMethod.Get, path, default) with { Limit = _jobLimit };
        JobPage page =
            Read(await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false), WiberJsonContext.Default.JobPage);
        return page.Run is null ? throw NotOfThisApi(null) : page;
    }

    internal async Task<IReadOnlyList<JobHandle>> StartInRunAsync(
        string queue, ParentJob parent, IEnumerable<ChildJob> jobs, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(parent.Name, nameof(parent));
        var handles = new List<JobHandle>();
        var conflicts = new IdConflicts();
        foreach (List<ChildJob> request in SplitIntoRequests(jobs))
        {
            List<OutgoingMessage> messages = request.ConvertAll(job => job.Message);
            PublishAnswer[] results = [.. await PublishAsync(PublishTarget.Queue(queue, parent), messages, cancellationToken).ConfigureAwait(false)];
            await AcceptEarlierJobsAsync(request, results, cancellationToken).ConfigureAwait(false);
            conflicts.Add(messages, results);
            handles.AddRange(results.Select(result => new JobHandle(this, queue, result)));
        }

        if (handles.Count == 0)
        {
            // A mistyped queue fails on a night without children too.
            await GetQueueAsync(queue, cancellationToken).ConfigureAwait(false);
        }

        return conflicts.ChildProblem is { } problem
            ? throw new WiberApiException(WiberErrorCodes.RunConflict, 409, problem)
            : handles;
    }

    private static IEnumerable<List<ChildJob>> SplitIntoRequests(IEnumerable<ChildJob> jobs)
    {
        (List<ChildJob> request, long bytes) = ([], 0);
        foreach (ChildJob job in jobs)
        {
            request.Add(job);
            bytes += job.Message.Payload.Length;
            if (request.Count == JobPage.JobsMax || bytes >= ChildBytesPerRequest)
            {
                yield return request;
                (request, bytes) = ([], 0);
            }
        }

        if (request.Count > 0)
        {
            yield return request;
        }
    }

    /// <summary>
    /// Clears <see cref="PublishAnswer.PayloadDiffers"/> where a child accepts the job of an earlier attempt as its own.
    /// </summary>
    private async Task AcceptEarlierJobsAsync(
        List<ChildJob> children, PublishAnswer[] results, CancellationToken cancellationToken)
    {
        var earlier = new Dictionary<(int, long?), Message>();
        foreach (int i in Enumerable.Range(0, results.Length)
            .Where(i => results[i].PayloadDiffers && children[i].Accepts is not null)
            .OrderBy(i => results[i].Offset).ToArray())
        {
            PublishAnswer result = results[i];
            try
            {
                if (!earlier.ContainsKey((result.Partition, result.Offset)))
                {
                    FetchAnswer page = await FetchPageAsync(
                        result.Topic,
                        new(FetchStart.At(result.Offset!.Value), Limit: Math.Min(results.Length, EarlierJobsPerPage))
                            { EndsAtStableOffset = true },
                        result.Partition,
                        consistency: ReadConsistency.Linearizable,
                        cancellationToken: cancellationToken).ConfigureAwait(false);
                    foreach (Message job in page.Messages)
                    {
                        earlier[(job.Partition, job.Offset)] = job;
                    }
                }
            }
            catch (WiberApiException error) when (!error.IsTransient)
            {
                // Without the right to read, or after retention, the conflict stands.
                return;
            }

            if (earlier.TryGetValue((result.Partition, result.Offset), out Message? stored) && children[i].Accepts!(stored))
            {
                results[i] = result with { PayloadDiffers = false };
            }
        }
    }
}

/// <summary>A job to start in a run.</summary>
/// <param name="Message">The job.</param>
/// <param name="Accepts">
/// Whether a stored job with the same identity and another payload is the same job; or null if none is.
/// </param>
internal readonly record struct ChildJob(OutgoingMessage Message, Func<Message, bool>? Accepts = null);
