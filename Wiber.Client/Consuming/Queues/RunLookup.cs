namespace Wiber.Client.Consuming.Queues;

/// <summary>Finds a run by the names that front ends show and a node does not take: a shortened ID, or any name of its first job.</summary>
internal static class RunLookup
{
    private const int ListedMatchesMax = 3;

    /// <summary>
    /// Returns the name that a node takes. A name in one of the node's own forms is returned even if its run does not exist, because
    /// scripts list a run before it starts and after it expires.
    /// </summary>
    /// <exception cref="WiberApiException">
    /// A handle or a shortened name selects no run, a name matches several, or a request failed.
    /// </exception>
    public static Task<string> ResolveAsync(WiberClient client, string name, CancellationToken cancellationToken) =>
        ResolveAsync(client, name, isForView: false, cancellationToken);

    /// <summary>Resolves a name for each refresh of a view, which prefers a schedule's run to a search of all jobs.</summary>
    public static Task<string> ResolveForViewAsync(WiberClient client, string name, CancellationToken cancellationToken) =>
        ResolveAsync(client, name, isForView: true, cancellationToken);

    private static async Task<string> ResolveAsync(WiberClient client, string name, bool isForView, CancellationToken cancellationToken)
    {
        bool isShortened = name.Contains(JobNames.Ellipsis, StringComparison.Ordinal);
        bool isOwnForm = !isShortened;
        try
        {
            if (await ExistsAsync(client, name, cancellationToken).ConfigureAwait(false))
            {
                return name;
            }

            IReadOnlyList<Schedule> schedules = await client.GetSchedulesAsync(cancellationToken).ConfigureAwait(false);
            if (isShortened)
            {
                return await FindShortenedAsync(client, name, schedules, isForView, cancellationToken).ConfigureAwait(false);
            }

            isOwnForm = JobNames.ParseHandle(name) is null;
            bool isScheduled = isOwnForm && !name.Contains('/', StringComparison.Ordinal);
            if (isScheduled && schedules.Any(schedule => schedule.Name == name.Split('@', 2)[0]))
            {
                return name;
            }

            // A parent is a run before its first child. SCHEDULE@TIME stays valid after its schedule was removed.
            return await JobLookup.FindInAnyQueueAsync(client, name, cancellationToken).ConfigureAwait(false) switch
            {
                { Run.Id: { } run } => run,
                { Id: not null } job when !(isScheduled && name.Contains('@', StringComparison.Ordinal)) =>
                    ParentJob.NameOf(job.Queue, job.Id),
                _ => throw JobLookup.Unknown($"run \"{name}\" does not exist"),
            };
        }
        catch (WiberApiException error) when (isOwnForm && !error.IsTransient)
        {
            // The caller's own request reports the cause, and may need fewer rights.
            return name;
        }
    }

    private static async Task<bool> ExistsAsync(WiberClient client, string name, CancellationToken cancellationToken)
    {
        try
        {
            await client.GetRunAsync(name, null, null, limit: 1, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.UnknownSchedule or WiberErrorCodes.UnknownJob)
        {
            return false;
        }
    }

    private static async Task<string> FindShortenedAsync(
        WiberClient client, string name, IReadOnlyList<Schedule> schedules, bool isForView, CancellationToken cancellationToken)
    {
        string? time = name.Split(JobNames.Ellipsis)[^1].Split('@') is [_, var last] ? last : null;
        IEnumerable<string> scheduled = time is null || time.Contains('/', StringComparison.Ordinal)
            ? schedules.SelectMany(each => each.RecentRuns).Select(run => run.Id)
            : schedules.Select(each => $"{each.Name}@{time}");
        HashSet<string> runs = [.. scheduled.Where(id => JobNames.Matches(name, id))];

        // The name can also fit the run of a removed schedule, or one that was started by hand. A command must not miss those.
        bool isDecided = runs.Count > (isForView ? 0 : 1);
        foreach (string queue in isDecided ? [] : await JobLookup.ListQueuesAsync(client, cancellationToken).ConfigureAwait(false))
        {
            List<QueueJob> parents = await new JobLookup(client, queue).SearchAsync(name, StartsRun, cancellationToken).ConfigureAwait(false);
            runs.UnionWith(parents.Select(job => job.Run!.Id));
        }

        return runs.Count == 1 ? runs.First() : throw JobLookup.Unknown(runs.Count == 0
            ? $"run \"{name}\" does not exist"
            : $"\"{name}\" matches several runs; specify one, such as {string.Join(" or ", runs.Take(ListedMatchesMax))}");

        bool StartsRun(QueueJob job) => job.Run is { } run && (JobNames.Matches(name, run.Id) || JobNames.Matches(name, JobNames.Of(job)));
    }
}
