using Wiber.Client;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Jobs;

/// <summary>Lists the jobs of a queue or a run, one page at a time.</summary>
internal static class JobList
{
    public static IEnumerable<QueueJob> Read(ClusterCommand cmdlet, string queue, JobFilter filter, long max, Action<string[]>? takeNames = null)
    {
        WiberClient client = cmdlet.Connect().Client;
        return Read(cmdlet, $"queue {queue}", token => client.ListJobsAsync(queue, filter, max, token), takeNames);
    }

    /// <summary>Passes the names on each page to <paramref name="takeNames"/> before it returns the page's jobs.</summary>
    public static IEnumerable<QueueJob> Read(
        ClusterCommand cmdlet,
        string subject,
        Func<CancellationToken, IAsyncEnumerable<IReadOnlyList<QueueJob>>> list,
        Action<string[]>? takeNames = null)
    {
        long count = 0;
        foreach (IReadOnlyList<QueueJob> page in cmdlet.Enumerate(list))
        {
            takeNames?.Invoke([.. page.Select(JobNames.Of)]);
            count += page.Count;
            if (count > JobPage.JobsMax)
            {
                cmdlet.Progress($"Listing the jobs of {subject}", $"{count} jobs so far");
            }

            foreach (QueueJob job in page)
            {
                yield return job;
            }
        }
    }
}
