using System.Globalization;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>
    /// Counts dead and retrying jobs by the cause of their last error. It takes a request for every 25,000 jobs.
    /// </summary>
    /// <param name="queue">The queue name, or null for all queues that the caller may read.</param>
    /// <param name="filter">The conditions, such as a run. A state must be <c>dead</c> or <c>retrying</c>.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">A request was rejected or timed out.</exception>
    public async Task<JobCauseList> GetJobCausesAsync(
        string? queue, JobFilter filter = default, CancellationToken cancellationToken = default)
    {
        var counter = new CauseCounter();
        (long asOf, string? next, string? warning) = (0, null, null);
        do
        {
            JobCauseList page = await ReadAcrossQueuesAsync(
                "causes", Pair("queue", queue) + ToQuery(filter) + Pair("after", next), WiberJsonContext.Default.JobCauseList,
                    cancellationToken)
                .ConfigureAwait(false);
            foreach (JobCause cause in page.Causes)
            {
                asOf = Math.Max(asOf, cause.AsOf);
                counter.Add(cause);
            }

            warning ??= page.Warning;
            (next, filter) = (page.Next, filter with { Run = page.Run ?? filter.Run });
        }
        while (next is not null || counter.TryBeginSecondPass());

        return new JobCauseList { Causes = counter.List(), Count = counter.JobCount, Filter = filter with { AsOf = asOf }, Warning = warning };
    }

    /// <summary>
    /// Gets a page of the jobs of all queues whose ID, key or last error contains a text, or that have the text as their handle
    /// or QUEUE/ID. Errors are those of dead, retrying and cancelled jobs. The named job and failed jobs come first. A node limits its work per request, so the search is complete only when
    /// <see cref="JobPage.Next"/> is null.
    /// </summary>
    /// <param name="text">The text. Case is ignored.</param>
    /// <param name="after">The <see cref="JobPage.Next"/> of the previous page.</param>
    /// <param name="limit">The maximum number of jobs, 1 to 1,000.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected or timed out.</exception>
    public Task<JobPage> SearchJobsAsync(
        string text, string? after = null, int limit = 100, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(text);
        string query = Pair("text", text) + Pair("limit", limit.ToString(CultureInfo.InvariantCulture)) + Pair("after", after);
        return ReadAcrossQueuesAsync("search", query, WiberJsonContext.Default.JobPage, cancellationToken);
    }

    /// <summary>
    /// Retries any number of dead and retrying jobs, and returns how many it has retried. Jobs that were started after a run come
    /// last, so that they wait for it again. Jobs that fail after the call are not included.
    /// </summary>
    /// <param name="queue">The queue name, or null for all queues that the caller may read.</param>
    /// <param name="filter">The conditions, such as a <see cref="JobCauseList.Filter"/>.</param>
    /// <param name="progress">Receives the number of jobs so far.</param>
    /// <param name="warn">Receives a warning for each run whose follow-up is retried while other jobs of it stay dead.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The jobs so far stay retried.</param>
    /// <exception cref="WiberApiException">
    /// A request was rejected or was not confirmed in time, or a job could not be retried, which does not stop the others.
    /// </exception>
    public Task<long> RetryFailedJobsAsync(
        string? queue, JobFilter filter, IProgress<long>? progress = null, Action<string>? warn = null,
        CancellationToken cancellationToken = default)
    {
        var change = new JobChange(this, JobAction.Retry)
        {
            Warn = warn,
            FormatRetry = _ => $"{nameof(RetryFailedJobsAsync)} with only JobFilter.Run",
        };
        return ChangeFailedJobsAsync(change, queue, filter, progress, cancellationToken);
    }

    /// <summary>
    /// Cancels any number of dead and retrying jobs, and returns how many it has cancelled. Jobs that fail after the call are not included.
    /// </summary>
    /// <param name="queue">The queue name, or null for all queues that the caller may read.</param>
    /// <param name="filter">The conditions, such as a <see cref="JobCauseList.Filter"/>.</param>
    /// <param name="progress">Receives the number of jobs so far.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The jobs so far stay cancelled.</param>
    /// <exception cref="WiberApiException">
    /// A request was rejected or was not confirmed in time, or a job could not be cancelled, which does not stop the others.
    /// </exception>
    public Task<long> CancelFailedJobsAsync(
        string? queue, JobFilter filter, IProgress<long>? progress = null, CancellationToken cancellationToken = default) =>
        ChangeFailedJobsAsync(new JobChange(this, JobAction.Cancel), queue, filter, progress, cancellationToken);

    /// <summary>Continues a search until it has found enough jobs, has ended, or has sent its number of requests.</summary>
    internal async Task<JobPage> SearchJobPagesAsync(
        string text, string? after, int limit, int requestsMax, CancellationToken cancellationToken)
    {
        var jobs = new List<QueueJob>();
        string? warning;
        do
        {
            JobPage page = await SearchJobsAsync(text, after, limit - jobs.Count, cancellationToken).ConfigureAwait(false);
            jobs.AddRange(page.Jobs);
            (after, warning) = (page.Next, page.Warning);
        }
        while (after is not null && jobs.Count < limit && --requestsMax > 0);

        return new JobPage { Jobs = jobs, Next = after, Warning = warning };
    }

    private static string ToQuery(JobFilter filter)
    {
        static string? ToText(DateTimeOffset? time) => time is { } value ? TimestampConverter.ToText(value) : null;

        return Pair("state", filter.State) + Pair("key", filter.Key) + Pair("id", filter.Id) + Pair("run", filter.Run)
            + Pair("since", ToText(filter.Since)) + Pair("until", ToText(filter.Until))
            + Pair("error", filter.Error) + Pair("cause", filter.Cause) + Pair(
                "asOf", filter.AsOf?.ToString(CultureInfo.InvariantCulture));
    }

    private async Task<long> ChangeFailedJobsAsync(
        JobChange change, string? queue, JobFilter filter, IProgress<long>? progress, CancellationToken cancellationToken)
    {
        FailedJobSet jobs = await FailedJobSet.CountAsync(this, queue, filter, cancellationToken).ConfigureAwait(false);
        await foreach (JobChangeResult[] _ in change.RunAsync(jobs.ListAsync(cancellationToken), cancellationToken).ConfigureAwait(false))
        {
            progress?.Report(change.Count);
        }

        if (change.FirstError is { } error)
        {
            // The other jobs have changed despite the error.
            throw new WiberApiException("invalid_argument", null, $"{change.Effect} {change.Count} of {jobs}; {error}") { MayBeStored = true };
        }

        return change.Count;
    }

    private async Task<T> ReadAcrossQueuesAsync<T>(
        string route, string query, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        RequireQueues();
        ApiRequest request =
            Change(HttpMethod.Get, $"/v1/jobs/{route}?{query.TrimStart('&')}", default) with { Limit = _jobLimit };
        return Read(await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false), type);
    }
}
