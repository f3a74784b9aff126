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
        long count = 0;
        foreach (IReadOnlyList<QueueJob> page in cmdlet.Enumerate(token => client.ListJobsAsync(queue, filter, max, token)))
        {
            count += page.Count;
            if (count > WiberClient.JobsPerRequest)
            {
                cmdlet.Progress($"Listing the jobs of queue {queue}", $"{count} jobs so far");
            }

            foreach (QueueJob job in page)
            {
                yield return job;
            }
        }
    }
}
