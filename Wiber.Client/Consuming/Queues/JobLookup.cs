using Wiber.Protocol.Text;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Finds the jobs of a queue by the names that front ends show: an ID, QUEUE/ID, a handle, or a name that
/// <see cref="JobNames.Shorten"/> has shortened. A name that matches several jobs selects none, whatever their states.
/// </summary>
/// <param name="client">The client.</param>
/// <param name="queue">The queue.</param>
internal sealed class JobLookup(WiberClient client, string queue)
{
    /// <summary>The node has no index of shortened names, so the client reads the jobs.</summary>
    private const int SearchedJobsMax = 100_000;

    private const int ListedMatchesMax = 3;

    private HashSet<string>? _topics;

    /// <summary>Splits QUEUE/ID or a handle, for a command that has no queue. Returns null for any other text.</summary>
    public static string? FindQueue(string name) =>
        JobNames.ParseHandle(name) is { Topic: not PlannedDelivery.WaitingTopic } handle ? handle.Topic
        : ParentJob.Split(name) is ({ Length: > 0 } first, { Length: > 0 }) && !first.Contains(JobNames.Ellipsis, StringComparison.Ordinal) ? first
        : null;

    public static async Task<string[]> ListQueuesAsync(WiberClient client, CancellationToken cancellationToken) =>
        [.. (await client.GetGroupsAsync(cancellationToken).ConfigureAwait(false)).Where(each => each.Kind == "queue").Select(each => each.Group)];

    /// <summary>Finds a job without its queue. Returns null if no queue has it.</summary>
    /// <exception cref="WiberApiException">The name matches several jobs, or a request failed.</exception>
    public static async Task<QueueJob?> FindInAnyQueueAsync(WiberClient client, string name, CancellationToken cancellationToken)
    {
        var found = new List<QueueJob>();
        foreach (string each in await ListQueuesAsync(client, cancellationToken).ConfigureAwait(false))
        {
            if (await new JobLookup(client, each).TryReadAsync(name, cancellationToken).ConfigureAwait(false) is { } job)
            {
                found.Add(job);
            }
        }

        return found.Count <= 1
            ? found.FirstOrDefault()
            : throw Unknown($"several queues have a job \"{name}\"; specify one of them: {string.Join(", ", found.Select(job => job.Queue))}");
    }

    /// <summary>
    /// Finds the job that a command was given in place of a queue. Returns null if such a queue exists, if no queue has the job, or if
    /// the caller cannot search the queues.
    /// </summary>
    /// <exception cref="WiberApiException">The name matches several jobs, or a request timed out.</exception>
    public static async Task<QueueJob?> FindUnlessQueueAsync(WiberClient client, string name, CancellationToken cancellationToken)
    {
        try
        {
            return (await ListQueuesAsync(client, cancellationToken).ConfigureAwait(false)).Contains(name)
                ? null
                : await FindInAnyQueueAsync(client, name, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (!error.IsTransient && error.Code != WiberErrorCodes.UnknownJob)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns a parent as QUEUE/ID, the only form that a node takes. A child's ID has that form too, so the name is read as QUEUE/ID
    /// first. Returns null if no job has the name, unless it has that form: the node then reports what is missing.
    /// </summary>
    /// <exception cref="WiberApiException">The name matches several jobs, or a request failed.</exception>
    public static async Task<string?> FindParentAsync(WiberClient client, string name, CancellationToken cancellationToken)
    {
        string? asGiven = ParentJob.Split(name) is null ? null : name;
        try
        {
            return await HasQueueAndIdAsync(client, name, cancellationToken).ConfigureAwait(false) ? name
                : await FindInAnyQueueAsync(client, name, cancellationToken).ConfigureAwait(false) is { Id: not null } job
                ? ParentJob.NameOf(job.Queue, job.Id)
                : asGiven;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Forbidden && asGiven is not null)
        {
            // Starting a child needs no right to read jobs.
            return asGiven;
        }
    }

    /// <summary>Returns the positions of the named jobs, each once, in the given order. A handle is not checked.</summary>
    /// <exception cref="WiberApiException">
    /// A name matches no job or several (<see cref="WiberErrorCodes.UnknownJob"/>), or a request failed.
    /// </exception>
    public async Task<JobRange[]> FindAsync(IEnumerable<string> names, CancellationToken cancellationToken)
    {
        var jobs = new List<JobRange>();
        foreach (string name in names)
        {
            jobs.Add(await FindAsync(name, cancellationToken).ConfigureAwait(false));
        }

        return [.. jobs.Distinct()];
    }

    /// <inheritdoc cref="FindAsync(IEnumerable{string}, CancellationToken)"/>
    public async Task<JobRange> FindAsync(string name, CancellationToken cancellationToken) =>
        await TryFindAsync(name, cancellationToken).ConfigureAwait(false)
        ?? JobNames.ParseHandle(name)
        ?? throw Unknown($"queue {queue} has no job \"{name}\"");

    /// <summary>Reads the named job. Returns null if the queue does not have it.</summary>
    /// <exception cref="WiberApiException">The name matches several jobs, or a request failed.</exception>
    public async Task<QueueJob?> TryReadAsync(string name, CancellationToken cancellationToken)
    {
        if (await TryFindAsync(name, cancellationToken).ConfigureAwait(false) is not { } position || _topics is { Count: 0 })
        {
            return null;
        }

        try
        {
            return (await client.SendJobsAsync(queue, "status", [position], cancellationToken).ConfigureAwait(false))
                .FirstOrDefault(job => job.Status != JobStatus.Unknown);
        }
        catch (WiberApiException error) when (error.Status is 400 or 404 or 409 && error.Code != WiberErrorCodes.UnknownGroup)
        {
            // The handle is past the end of its partition, or in one that does not exist.
            return null;
        }
    }

    /// <summary>Reads the jobs of the queue to find those that a shortened name matches. It stops after the page with the second.</summary>
    /// <exception cref="WiberApiException">The queue has too many jobs, or a request failed.</exception>
    public async Task<List<QueueJob>> SearchAsync(string name, Func<QueueJob, bool> isMatch, CancellationToken cancellationToken)
    {
        var jobs = new List<QueueJob>();
        int searched = 0;
        var all = new JobFilter { Since = DateTimeOffset.UnixEpoch };
        await foreach (IReadOnlyList<QueueJob> page in client.ListJobsAsync(queue, all, long.MaxValue, cancellationToken).ConfigureAwait(false))
        {
            jobs.AddRange(page.Where(isMatch));
            if (jobs.Count > 1)
            {
                break;
            }

            if ((searched += page.Count) > SearchedJobsMax)
            {
                throw Unknown($"queue {queue} has too many jobs to search for the shortened name \"{name}\"; specify the whole ID");
            }
        }

        return jobs;
    }

    public static WiberApiException Unknown(string text) => new(WiberErrorCodes.UnknownJob, 404, TerminalText.Escape(text));

    private static async Task<bool> HasQueueAndIdAsync(WiberClient client, string name, CancellationToken cancellationToken)
    {
        try
        {
            return ParentJob.Split(name) is ({ Length: > 0 } owner, { Length: > 0 } id)
                && await new JobLookup(client, owner).ListByIdAsync(id, cancellationToken).ConfigureAwait(false) is [_, ..];
        }
        catch (WiberApiException error) when (error.Status is 400 or 404 or 409)
        {
            // The first part is not the name of a queue.
            return false;
        }
    }

    private async Task<JobRange?> TryFindAsync(string name, CancellationToken cancellationToken)
    {
        if (JobNames.ParseHandle(name) is { } handle && await MayReadAsync(handle.Topic, cancellationToken).ConfigureAwait(false))
        {
            return handle;
        }

        List<QueueJob> jobs = await ListAsync(name, cancellationToken).ConfigureAwait(false);
        if (jobs.Count == 0 && ParentJob.Split(name) is (var owner, { Length: > 0 } id) && owner == queue)
        {
            jobs = await ListAsync(id, cancellationToken).ConfigureAwait(false);
        }

        if (jobs.Count <= 1)
        {
            return jobs.FirstOrDefault()?.ToRange();
        }

        IEnumerable<string> names =
            jobs.Take(ListedMatchesMax).Select(job => jobs[0].Id == jobs[1].Id ? JobNames.HandleOf(job.ToRange()) : JobNames.Of(job));
        throw Unknown($"\"{name}\" matches several jobs of queue {queue}; specify one, such as {string.Join(" or ", names)}");
    }

    /// <summary>Accepts any topic if the queue's topics are unknown, because it does not exist or the caller cannot describe it.</summary>
    private async Task<bool> MayReadAsync(string topic, CancellationToken cancellationToken)
    {
        if (topic == queue || topic == PlannedDelivery.WaitingTopic)
        {
            return true;
        }

        try
        {
            _topics ??= [.. (await client.GetGroupAsync(queue, cancellationToken).ConfigureAwait(false)).Partitions.Select(each => each.Topic)];
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.UnknownGroup or WiberErrorCodes.Forbidden)
        {
            _topics = [];
        }

        return _topics.Count == 0 || _topics.Contains(topic);
    }

    private async Task<List<QueueJob>> ListByIdAsync(string id, CancellationToken cancellationToken)
    {
        var jobs = new List<QueueJob>();
        await foreach (IReadOnlyList<QueueJob> page in
            client.ListJobsAsync(queue, new JobFilter { Id = id }, ListedMatchesMax, cancellationToken).ConfigureAwait(false))
        {
            jobs.AddRange(page);
        }

        return jobs;
    }

    private async Task<List<QueueJob>> ListAsync(string id, CancellationToken cancellationToken)
    {
        List<QueueJob> jobs = await ListByIdAsync(id, cancellationToken).ConfigureAwait(false);
        return jobs.Count > 0 || !id.Contains(JobNames.Ellipsis, StringComparison.Ordinal)
            ? jobs
            : await SearchAsync(id, job => JobNames.Matches(id, JobNames.Of(job)), cancellationToken).ConfigureAwait(false);
    }
}
