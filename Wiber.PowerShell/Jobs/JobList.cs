using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Jobs;

/// <summary>Lists the jobs of a queue, one page at a time.</summary>
internal static class JobList
{
    public static IEnumerable<QueueJob> Read(ClusterCommand cmdlet, string queue, JobFilter filter, long max)
    {
        WiberClient client = cmdlet.Connect().Client;
        for (JobPage? page = null; max > 0 && page is not { Next: null }; max -= page.Jobs.Count)
        {
            int limit = (int)Math.Min(max, WiberClient.JobsPerRequest);
            page = cmdlet.Await(token => client.FindJobsAsync(queue, filter, page?.Next, limit, token));
            foreach (QueueJob job in page.Jobs)
            {
                yield return job;
            }
        }
    }
}
