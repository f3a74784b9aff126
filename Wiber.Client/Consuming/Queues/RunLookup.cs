using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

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
    public static async Task<string> ResolveAsync(WiberClient client, string name, CancellationToken cancellationToken)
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
                return await FindShortenedAsync(client, name, schedules, cancellationToken).ConfigureAwait(false);
            }

            if (schedules.Any(schedule => schedule.Name == name.Split('@', 2)[0]) && ParentJob.Split(name) is null)
            {
                return name;
            }

            isOwnForm = JobNames.ParseHandle(name) is null;
            QueueJob? job = await JobLookup.FindInAnyQueueAsync(client, name, cancellationToken).ConfigureAwait(false);
            return job?.Run?.Id ?? throw JobLookup.Unknown(
                $"run \"{name}\" does not exist{(job is null ? "" : $": job {JobNames.Of(job)} has started no jobs")}");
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
            return await new RunJobs(client, new JobFilter { Run = name }).FindMissingAsync(cancellationToken).ConfigureAwait(false) is null;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownSchedule)
        {
            return false;
        }
    }

    private static async Task<string> FindShortenedAsync(
        WiberClient client, string name, IReadOnlyList<Schedule> schedules, CancellationToken cancellationToken)
    {
        // A name with its whole time needs no search of the jobs, of which there may be too many.
        if (name.Split(JobNames.Ellipsis)[^1].Split('@') is [_, var time] && !time.Contains('/', StringComparison.Ordinal)
            && schedules.Select(each => $"{each.Name}@{time}").Where(id => JobNames.Matches(name, id)).ToArray() is [var only])
        {
            return only;
        }

        HashSet<string> runs = [.. schedules.SelectMany(each => each.RecentRuns).Select(run => run.Id).Where(id => JobNames.Matches(name, id))];
        foreach (string queue in runs.Count > 1 ? [] : await JobLookup.ListQueuesAsync(client, cancellationToken).ConfigureAwait(false))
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
