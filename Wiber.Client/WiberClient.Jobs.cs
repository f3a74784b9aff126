using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Callers start and await jobs one by one, and each request in flight takes a connection.</summary>
    internal const int JobRequestsMax = 16;

    private const int JobLongPollsMax = 16;

    private const int QueuePollMs = 250;

    private SharedJobPolls? _jobPolls;

    /// <summary>Long polls have a limit of their own, so that they cannot delay a start or a cancellation.</summary>
    internal SemaphoreSlim JobLongPolls { get; }

    internal SharedJobPolls SharedJobPolls => _jobPolls ?? LazyInitializer.EnsureInitialized(ref _jobPolls, () => new SharedJobPolls(this));

    /// <summary>Gets a page of a queue's jobs, ordered by topic, partition and offset.</summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="state">
    /// A <see cref="QueueJob.State"/>. Null selects the unfinished jobs, or jobs in any state if a key or ID is specified.
    /// </param>
    /// <param name="key">Selects the jobs with this key.</param>
    /// <param name="id">Selects the jobs with this message ID.</param>
    /// <param name="after">The <see cref="JobPage.Next"/> of the previous page.</param>
    /// <param name="limit">The maximum number of jobs, 1 to 1,000.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected or timed out.</exception>
    public Task<JobPage> GetJobsAsync(
        string queue,
        string? state = null,
        string? key = null,
        string? id = null,
        string? after = null,
        int limit = 100,
        CancellationToken cancellationToken = default) =>
        FindJobsAsync(queue, new JobFilter { State = state, Key = key, Id = id }, after, limit, cancellationToken);

    /// <summary>Gets a page of jobs like <see cref="GetJobsAsync"/>, and can also select them by time or by a schedule's run.</summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="filter">The conditions.</param>
    /// <param name="after">The <see cref="JobPage.Next"/> of the previous page.</param>
    /// <param name="limit">The maximum number of jobs, 1 to 1,000.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected or timed out.</exception>
    public async Task<JobPage> FindJobsAsync(
        string queue, JobFilter filter, string? after = null, int limit = 100, CancellationToken cancellationToken = default)
    {
        string query = limit.ToString(CultureInfo.InvariantCulture) + ToQuery(filter) + Pair("after", after);
        return await SendToQueueAsync(HttpMethod.Get, queue, $"jobs?limit={query}", [], WiberJsonContext.Default.JobPage, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Cancels jobs, and returns their states afterward. A running job is <c>cancelling</c> until its worker has stopped it.
    /// A dead job becomes cancelled, and its letter follows a queue's retention. Any other job that has ended keeps its state.
    /// </summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<IReadOnlyList<QueueJob>> CancelJobsAsync(
        string queue, IEnumerable<JobRange> jobs, CancellationToken cancellationToken = default) =>
        SendJobsAsync(queue, "cancel", jobs, cancellationToken);

    /// <summary>
    /// Runs retrying, postponed, delayed and dead jobs now, and returns the states afterward. A dead job gets all of its attempts
    /// again. Other jobs keep their state.
    /// </summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<IReadOnlyList<QueueJob>> RetryJobsAsync(
        string queue, IEnumerable<JobRange> jobs, CancellationToken cancellationToken = default) =>
        SendJobsAsync(queue, "retry", jobs, cancellationToken);

    /// <summary>Waits until the jobs have ended, and returns them in the given order. The wait outlasts an outage.</summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="jobs">The positions of the jobs' messages.</param>
    /// <param name="progress">Receives the last known state of all the jobs, about once a second.</param>
    /// <param name="cancellationToken">The token to cancel the wait. The jobs are not affected.</param>
    /// <exception cref="WiberApiException">A request was rejected, or the first one timed out.</exception>
    public async Task<IReadOnlyList<QueueJob>> WaitForJobsAsync(
        string queue,
        IEnumerable<JobRange> jobs,
        IProgress<IReadOnlyList<QueueJob>>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(jobs);
        JobRange[] ranges = [.. jobs];
        var reader = new JobStatusReader(this, queue);
        var watch = new JobWatch(
            reader,
            await reader.TryBeginAsync(ranges, cancellationToken).ConfigureAwait(false)
                ?? await SendJobsAsync(queue, "status", ranges, cancellationToken).ConfigureAwait(false));
        await watch.RunAsync(_ => (watch.IsRefreshed ? progress : null)?.Report([.. watch.Jobs]), cancellationToken)
            .ConfigureAwait(false);
        return watch.Jobs;
    }

    /// <summary>
    /// Waits for jobs, and yields each with the output of its last attempt, or null. The jobs keep the given order, except that a
    /// job that is retried does not hold back later ones. Outputs are read in batches as you enumerate. The wait outlasts an
    /// outage.
    /// </summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="jobs">The positions of the jobs' messages.</param>
    /// <param name="cancellationToken">The token to cancel the wait. The jobs are not affected.</param>
    /// <exception cref="WiberApiException">A request was rejected, or the first one timed out.</exception>
    public IAsyncEnumerable<(QueueJob Job, JobOutput? Output)> ReceiveJobsAsync(
        string queue, IEnumerable<JobRange> jobs, CancellationToken cancellationToken = default) =>
        new JobControl(this, queue, _ => { }).ReceiveAsync([.. jobs], timeout: null, cancellationToken);

    /// <summary>Limits the running jobs of a queue across all workers.</summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="maxRunning">The limit, or 0 to remove it.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<GroupDescription> LimitQueueAsync(string queue, int maxRunning, CancellationToken cancellationToken = default) =>
        SendToQueueAsync(
            HttpMethod.Post,
            queue,
            "limit",
            JsonSerializer.SerializeToUtf8Bytes(new QueueLimit { MaxRunning = maxRunning }, InternalJsonContext.Default.QueueLimit),
            WiberJsonContext.Default.GroupDescription,
            cancellationToken);

    /// <summary>
    /// Lists jobs page by page, and reads a page only when the caller asks for it. The list omits the dead jobs that were published after
    /// it began: a retry can publish a copy, so a caller that retries each page would otherwise never finish.
    /// </summary>
    internal async IAsyncEnumerable<IReadOnlyList<QueueJob>> ListJobsAsync(
        string queue, JobFilter filter, long max, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        bool mayBeDead = filter.State is null ? filter != default : filter.State == JobStatus.Dead.ToName();
        Dictionary<(string, int), long>? ends = null;
        for (JobPage? page = null; max > 0 && page is not { Next: null };)
        {
            page = await FindJobsAsync(queue, filter, page?.Next, (int)Math.Min(max, JobPage.JobsMax), cancellationToken)
                .ConfigureAwait(false);
            QueueJob[] jobs = [.. page.Jobs.Where(job => !IsNew(job))];
            max -= jobs.Length;
            if (mayBeDead && ends is null && page.Next is not null && max > 0)
            {
                // The first page was a linearizable read, so the node has caught up.
                GroupDescription group = await GetGroupAsync(queue, cancellationToken).ConfigureAwait(false);
                ends = group.Partitions.ToDictionary(each => (each.Topic, each.Partition), each => each.EndOffset);
            }

            yield return jobs;
        }

        bool IsNew(QueueJob job) =>
            job.Status == JobStatus.Dead && job.Offset >= ends?.GetValueOrDefault((job.Topic, job.Partition), long.MaxValue);
    }

    /// <summary>Gets a page for a view that refreshes. The filter's ID and run can be any name that a front end shows.</summary>
    internal async Task<JobPage> PollJobsAsync(string queue, JobFilter filter, string? after, int limit, CancellationToken cancellationToken)
    {
        if (filter.Run is { } run)
        {
            filter = filter with { Run = await RunLookup.ResolveForViewAsync(this, run, cancellationToken).ConfigureAwait(false) };
        }

        JobPage page = await FindJobsAsync(queue, filter, after, limit, cancellationToken).ConfigureAwait(false);
        if (filter.Id is { } name && name.AsSpan().ContainsAny('@', '/', JobNames.Ellipsis)
            && (page is { Jobs.Count: 0, Next: null } || JobNames.ParseHandle(name) is not null)
            && await new JobLookup(this, queue).TryReadAsync(name, cancellationToken).ConfigureAwait(false) is { } job)
        {
            page = new JobPage { Jobs = (filter.State ?? job.State) == job.State ? [job] : [] };
        }

        await FindProgressAsync(page.Jobs, cancellationToken).ConfigureAwait(false);
        return page;
    }

    /// <summary>Gets one job for a view that refreshes.</summary>
    internal async Task<QueueJob> PollJobAsync(string queue, JobRange job, CancellationToken cancellationToken)
    {
        IReadOnlyList<QueueJob> jobs = await SendJobsAsync(queue, "status", [job], cancellationToken).ConfigureAwait(false);
        await FindProgressAsync(jobs, cancellationToken).ConfigureAwait(false);
        return jobs[0];
    }

    /// <summary>Sends <c>status</c>, <c>cancel</c> or <c>retry</c> for any number of jobs, and returns one state per job.</summary>
    internal async Task<IReadOnlyList<QueueJob>> SendJobsAsync(
        string queue, string action, IEnumerable<JobRange> jobs, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(jobs);
        var states = new List<QueueJob>();
        IEnumerable<JobRange> singles = jobs.SelectMany(
            range => Enumerable.Range(0, range.Count ?? 1), (range, i) => range with { Offset = range.Offset + i, Count = null });
        foreach (JobRange[] chunk in singles.Chunk(JobPage.JobsMax))
        {
            JobPage page = await PostJobsAsync(queue, action, chunk, TimeSpan.Zero, cancellationToken).ConfigureAwait(false);
            states.AddRange(page.Jobs.Count == chunk.Length ? page.Jobs : throw NotOfThisApi(null));
        }

        return states;
    }

    /// <summary>
    /// Reads the state of the first of up to 1,000 single jobs, and of as many further ones as the node returns.
    /// </summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="jobs">The jobs.</param>
    /// <param name="wait">How long the node waits for the first job to end.</param>
    /// <param name="includesOutput">Whether the page has the outputs.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    internal async Task<JobPage> ReadJobsAsync(
        string queue, JobRange[] jobs, TimeSpan wait, bool includesOutput, CancellationToken cancellationToken)
    {
        JobPage page = await PostJobsAsync(queue, StatusAction(wait, includesOutput), jobs, wait, cancellationToken).ConfigureAwait(false);
        return page.Jobs.Count > 0 && page.Jobs.Count <= jobs.Length ? page : throw NotOfThisApi(null);
    }

    /// <summary>Waits until any of up to 1,000 single jobs has ended or fails, or until the next call with the same ID.</summary>
    internal async Task<JobPage> WatchJobsAsync(string queue, JobRange[] jobs, string id, TimeSpan wait, bool includesOutput)
    {
        JobPage page = await PostJobsAsync(queue, $"{StatusAction(wait, includesOutput)}&watch={id}", jobs, wait, CancellationToken.None)
            .ConfigureAwait(false);
        return page.Indexes?.Count == page.Jobs.Count ? page : throw NotOfThisApi(null);
    }

    private static string StatusAction(TimeSpan wait, bool includesOutput) => string.Create(
        CultureInfo.InvariantCulture, $"status?waitMs={(long)wait.TotalMilliseconds}{(includesOutput ? "&output=true" : "")}");

    private static string Pair(string name, string? value) => value is null ? "" : $"&{name}={Uri.EscapeDataString(value)}";

    /// <summary>Only the leader has progress, so running jobs without it make the client find the leader for its next request.</summary>
    private async Task FindProgressAsync(IReadOnlyList<QueueJob> jobs, CancellationToken cancellationToken)
    {
        if (jobs.Any(job => job.Status == JobStatus.Running) && jobs.All(job => job.Progress is null))
        {
            await PreferLeaderAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private Task<JobPage> PostJobsAsync(
        string queue, string action, JobRange[] singles, TimeSpan wait, CancellationToken cancellationToken)
    {
        var ranges = new List<JobRange>();
        foreach (JobRange job in singles)
        {
            if (ranges is [.., { Id: null, Topic: not PlannedDelivery.WaitingTopic } last]
                && job == last with { Offset = last.Offset + (last.Count ?? 1), Count = null })
            {
                ranges[^1] = last with { Count = (last.Count ?? 1) + 1 };
            }
            else
            {
                ranges.Add(job);
            }
        }

        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new JobSelectionRequest { Jobs = ranges }, InternalJsonContext.Default.JobSelectionRequest);
        return SendToQueueAsync(
            HttpMethod.Post, queue, $"jobs/{action}", body, WiberJsonContext.Default.JobPage, wait, cancellationToken);
    }

    private Task<T> SendToQueueAsync<T>(
        HttpMethod method, string queue, string path, byte[] body, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class => SendToQueueAsync(method, queue, path, body, type, TimeSpan.Zero, cancellationToken);

    private async Task<T> SendToQueueAsync<T>(
        HttpMethod method, string queue, string path, byte[] body, JsonTypeInfo<T> type, TimeSpan wait,
        CancellationToken cancellationToken)
        where T : class
    {
        RequireQueues();
        ApiRequest request = Change(method, $"{GroupPath(queue)}/{path}", body);
        request = wait > TimeSpan.Zero
            ? request with { Timeout = request.Timeout + wait, AttemptTimeout = request.AttemptTimeout + wait, Wait = wait }
            : request with { Limit = _jobLimit };
        return Read(await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false), type);
    }
}
